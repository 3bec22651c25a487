/** Saved key indexes in whole nodes, in virtual time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { encodeDelete, encodePut } from '@kvorum/core/kv/command.js';
import { PlacedCluster } from './testing/placed-cluster.js';

const savePace = { lookMs: 200, keysMin: 100, partBytes: 1024, pauseMs: 5 };
const PATH = 'data/shards/shard-1/INDEX';

async function startCluster(t: TestContext, nodes = 1) {
  const cluster = await PlacedCluster.of(t, { nodes, deps: () => ({ savePace }) });
  const headOf = (id = 1, shard = 1) => cluster.replica(id, shard)?.state.store.savedIndex?.head;
  const warnings = () => cluster.lines.filter((line) => line.includes('key index'));
  return { cluster, headOf, warnings };
}

test('an index is saved from some size on, again after enough changes, and is used after a power cut', async (t) => {
  const { cluster, headOf, warnings } = await startCluster(t);
  const keysSavedAfter = async (puts: number): Promise<number | undefined> => {
    await cluster.fill(1, puts);
    await cluster.pass(2000);
    return headOf()?.keys;
  };
  const saved = [];
  for (const puts of [99, 51, 49, 1, 20]) saved.push(await keysSavedAfter(puts));
  assert.deepEqual(saved, [undefined, 150, 150, 200, 200]);
  cluster.machine(1).cut();
  await cluster.restart(1);
  assert.deepEqual([headOf()?.keys, cluster.keyCounts(1), warnings()], [200, [220], []]);
});

test('overwrites count as changes, and the file is removed when few keys are left', async (t) => {
  const { cluster, headOf, warnings } = await startCluster(t);
  const change = async (count: number, commandOf: (key: Uint8Array) => Uint8Array): Promise<void> => {
    const requests = cluster.loop(1).requests(1);
    for (let n = 0; n < count; n += 1) requests.propose(commandOf(Buffer.from(`key-${n}`)), 2000, () => undefined);
    await cluster.pass(1000);
  };
  await cluster.fill(1, 120);
  await cluster.until(() => headOf() !== undefined, 'a saved index');
  const first = headOf()?.revision ?? 0;
  await change(30, (key) => encodePut(key, key));
  assert.deepEqual([headOf()?.revision, cluster.replica(1, 1)?.machine?.writtenRecords], [first + 30, 150]);
  await change(60, (key) => encodeDelete(key));
  assert.deepEqual([headOf(), await cluster.machine(1).disk.exists(PATH), warnings()], [undefined, false, []]);
});

test('a damaged index costs a warning, and is saved again', async (t) => {
  const { cluster, headOf, warnings } = await startCluster(t);
  await cluster.fill(1, 100);
  await cluster.until(() => headOf() !== undefined, 'a saved index');
  cluster.machine(1).cut();
  const { disk } = cluster.machine(1);
  await disk.placeFile(PATH, (await disk.readFile(PATH)).slice(0, -1));
  await cluster.restart(1);
  assert.deepEqual([cluster.keyCounts(1), warnings().length], [[100], 1]);
  assert.match(warnings()[0] ?? '', /cannot use the saved key index, so this start takes longer; no data is lost/);
  await cluster.until(() => headOf() !== undefined, 'a new index');
});

test('a drop and a stop end a running save, and leave no files', async (t) => {
  const { cluster, warnings } = await startCluster(t);
  const unfinished = () =>
    cluster
      .machine(1)
      .disk.files()
      .filter(({ path }) => path.endsWith('INDEX.tmp'));
  const shard = await cluster.create('a', 1);
  await cluster.fill(shard, 1000);
  await cluster.until(() => unfinished().length > 0, 'a save');
  await cluster.drive(cluster.node(1).cluster.keyspaces.drop('a'));
  await cluster.until(() => cluster.running(shard).length === 0, 'the drop');
  await cluster.pass(500);
  assert.deepEqual([await cluster.storing(shard), unfinished()], [[], []]);
  await cluster.fill(1, 1000);
  await cluster.until(() => unfinished().length > 0, 'a save');
  await cluster.drive(cluster.node(1).close());
  assert.deepEqual([unfinished(), await cluster.machine(1).disk.exists(PATH), warnings()], [[], false, []]);
});

test('a shard that began from its saved index splits, and its children save and use their own', async (t) => {
  const { cluster, headOf, warnings } = await startCluster(t);
  const keysAfterRestart = async (shards: readonly number[]) => {
    await cluster.until(() => shards.every((shard) => headOf(1, shard)), 'the saved indexes');
    cluster.machine(1).cut();
    await cluster.restart(1);
    await cluster.until(() => shards.every((shard) => cluster.replica(1, shard)), 'the replicas');
    return shards.flatMap((shard) => [headOf(1, shard)?.keys, ...cluster.keyCounts(shard)]);
  };
  const parent = await cluster.create('a', 1, { shards: 1 });
  await cluster.fill(parent, 400);
  assert.deepEqual(await keysAfterRestart([parent]), [400, 400]);
  assert.deepEqual(await keysAfterRestart(await cluster.split('a', 2)), [202, 202, 198, 198]);
  await cluster.pass(500);
  assert.deepEqual([await cluster.storing(parent), warnings()], [[], []]);
});
