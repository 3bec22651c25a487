/** The background check of the stores in whole nodes, in virtual time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { StoreCheck } from '../../storage/stores/store-check.js';
import { PlacedCluster } from './testing/placed-cluster.js';

const INTERVAL_MS = 1000;
const checkPace = { rows: 10, bytes: 1 << 20, ms: 1, pauseMs: 20 };
const FINISHED = 'background check of the stores finished';

function startCluster(t: TestContext, nodes: number): Promise<PlacedCluster> {
  return PlacedCluster.of(t, { nodes, node: { storeCheckIntervalMs: INTERVAL_MS }, deps: () => ({ checkPace }) });
}

const linesOf = (cluster: PlacedCluster, text: string): string[] => cluster.lines.filter((line) => line.includes(text));

async function passEnds(cluster: PlacedCluster, id: number): Promise<void> {
  const count = (): number => linesOf(cluster, `node-${id}: ${FINISHED}`).length;
  const before = count();
  await cluster.until(() => count() > before, 'the end of a pass');
}

/** Resolves when a check of that replica has made its first step. */
async function checkBegins(cluster: PlacedCluster, id: number, shard: number): Promise<StoreCheck> {
  const running = () => cluster.replica(id, shard)?.state.check;
  await cluster.until(() => running() === undefined, 'the end of a check');
  await cluster.until(() => (running()?.bytes ?? 0) > 0, 'a check');
  return running() ?? assert.fail();
}

async function metricsOf(cluster: PlacedCluster): Promise<readonly number[]> {
  const text = await cluster.drive(cluster.node(1).metricsText());
  return [...text.matchAll(/^kvorum_store_check_\w+ (.*)$/gm)].map(([, value]) => Number(value));
}

test('passes begin an interval after the start, take one paced step at a time, and end with the node', async (t) => {
  const cluster = await startCluster(t, 1);
  const shards = [1, await cluster.create('a', 1), await cluster.create('b', 1)];
  for (const shard of shards) await cluster.fill(shard, 100, 1000);
  assert.ok(cluster.clock.nowMs() < INTERVAL_MS - 100);
  assert.deepEqual(await metricsOf(cluster), [0, 0, 0]);
  await checkBegins(cluster, 1, 0);
  assert.ok(cluster.clock.nowMs() >= INTERVAL_MS);
  await passEnds(cluster, 1);
  const [ended = 0, seconds = 0, bytes = 0] = await metricsOf(cluster);
  assert.ok(Math.abs(ended * 1000 - cluster.clock.wallMs()) < 50, `ended at ${ended}`);
  assert.ok(seconds * 1000 >= (300 / checkPace.rows) * checkPace.pauseMs, `${seconds} s`);
  assert.ok(bytes > 300_000 && bytes < 330_000, `${bytes} bytes`);

  const check = await checkBegins(cluster, 1, 1);
  const { bytes: bytesAtStop } = check;
  await cluster.drive(cluster.node(1).close());
  await cluster.pass(2 * INTERVAL_MS);
  assert.deepEqual([check.bytes, linesOf(cluster, FINISHED).length], [bytesAtStop, 1]);

  const life = cluster.machine(1).start({ storeCheckIntervalMs: 'off' });
  await cluster.pass(3 * INTERVAL_MS);
  assert.deepEqual([life.node?.status().isReady, linesOf(cluster, FINISHED).length], [true, 1]);
});

test('a damaged replica is copied again; a snapshot or a drop under a check raises no alarm', async (t) => {
  const cluster = await startCluster(t, 3);
  const shard = await cluster.create('a', 3);
  await cluster.fill(shard, 400);
  await cluster.pass(200);
  const id = await cluster.leader(shard);
  const damaged = cluster.replica(id, shard) ?? assert.fail();
  // A snapshot of a store in memory has the store's own arrays.
  const { source } = damaged.state.openSnapshot() ?? assert.fail();
  source.scan(200, 0, (_main, _sub, record) => record.fill(1, -1).length === 0);
  source.close();
  await cluster.until(() => !damaged.isServing, 'the alarm');
  assert.equal(
    damaged.guard.corruption?.detail,
    'the background check found damage in the store: the records do not match their checksum',
  );
  await cluster.settle(shard, 3);
  await passEnds(cluster, id);

  const leader = await cluster.leader(shard);
  const behind = cluster.ids.find((one) => one !== leader) ?? assert.fail();
  const check = await checkBegins(cluster, behind, shard);
  const replica = cluster.replica(behind, shard) ?? assert.fail();
  const endless = t.mock.method(check, 'step', () => true);
  const deaf = t.mock.method(replica, 'step', () => undefined);
  for (let round = 0; round < 5; round += 1) {
    await cluster.fill(shard, 10, 2000);
    await cluster.pass(100);
  }
  deaf.mock.restore();
  const { machine } = replica;
  await cluster.until(() => replica.machine !== machine, 'a snapshot');
  endless.mock.restore();
  await passEnds(cluster, behind);

  await checkBegins(cluster, id, shard);
  await cluster.drive(cluster.node(id).cluster.keyspaces.drop('a'));
  await cluster.until(() => cluster.running(shard).length === 0, 'the drop');
  await passEnds(cluster, id);
  assert.equal(linesOf(cluster, 'is corrupt, so it has stopped serving').length, 1);
});
