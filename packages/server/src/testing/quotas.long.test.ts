/** Quotas and caches in clusters of three nodes, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ENTRY_EVICTIONS_MAX } from '@kvorum/core/kv/quota.js';
import { bytes, keyIn, type RequestRig, rowsOf, ShardedRig } from '../forwarding/testing/sharded-rig.js';
import type { KeyspaceChange } from '../placement/keyspace-changes.js';

const value = new Uint8Array(600);
const TTL_MS = 3_600_000;

function copiesOf(rig: RequestRig, ids: readonly number[] = rig.ids) {
  return ids.flatMap(
    (id) =>
      rig
        .machine(id)
        .life?.node?.status()
        .shards.filter(({ keyspace }) => keyspace === 's') ?? [],
  );
}

test('each shard has its part of the quota as soon as alter ends, through any node', async (t) => {
  const rig = await ShardedRig.open(t, 3, 1, 2);
  const { keyspaces } = rig.node(2).cluster;
  await rig.drive(keyspaces.alter('s', { maxBytes: '2KiB' }));
  const large = new Uint8Array(1_000);
  const refusal = {
    code: 'NO_SPACE',
    message: /^the keyspace s has no room .* this shard's part of its quota is 1KiB\./,
  };
  for (const shard of [0, 1]) {
    const key = keyIn(shard, 2);
    for (const id of rig.ids) {
      const kv = rig.kv(id);
      await rig.drive(kv.put(key, value));
      const [, { deleted }] = await rig.drive(
        Promise.all([assert.rejects(kv.put(key, large), refusal), kv.delete(key)]),
      );
      assert.equal(Number(deleted), 1);
    }
  }
  await rig.drive(keyspaces.alter('s', { maxBytes: 'none' }));
  await rig.drive(rig.kv(1).put(keyIn(0, 2), large));
});

test('new and restarted replicas of a cache evict the same keys, and a stopped one does not keep its history', async (t) => {
  const rig = await ShardedRig.open(t, 3, 1, 1);
  const { keyspaces } = rig.node(1).cluster;
  let next = 0;
  const fill = () =>
    rig.drive(
      Promise.all(Array.from({ length: 70 }, () => rig.kv(1).put(bytes(`${next++}`), value, { ttlMs: TTL_MS }))),
    );
  await rig.drive(rig.node(1).cluster.changeSettings({ history: 'everything' }));
  await rig.drive(keyspaces.alter('s', { maxBytes: 60_000, whenFull: 'evict' }));
  await fill();
  await rig.drive(keyspaces.alter('s', { replicas: 3 }));
  while ((await rig.drive(keyspaces.describe('s'))).movesLeft > 0) await rig.pass(200);
  await rig.machine(3).stop();
  await fill();
  await rig.pass(8_000);
  assert.deepEqual(
    copiesOf(rig, [1, 2]).map(({ historyBytes }) => historyBytes < 15_000),
    [true, true],
  );
  rig.machine(3).start();
  await fill();
  const areEqual = () => copiesOf(rig).length === 3 && new Set(copiesOf(rig).map((one) => one.contentHash)).size === 1;
  await rig.until(areEqual, 'equal replicas');
  for (const { maxBytes, liveBytes, corruption } of copiesOf(rig))
    assert.deepEqual([maxBytes, Math.ceil(liveBytes / 1_000), corruption], [60_000, 60, undefined]);
});

test('replicas keep the same newest keys over a change of policy, snapshots, a restart and a split', async (t) => {
  const rig = await ShardedRig.open(t, 3, 1, 1);
  const { keyspaces } = rig.node(1).cluster;
  let next = 0;
  /** Each ttl ends before the earlier ones. */
  const fill = async (): Promise<void> => {
    for (const end = next + 60; next < end; next += 1)
      await rig.drive(rig.kv(1).put(bytes(`${next}`), value, { ttlMs: (1_000 - next) * TTL_MS }));
  };
  const alter = async (change: KeyspaceChange): Promise<void> => {
    await rig.drive(keyspaces.alter('s', change));
    while ((await rig.drive(keyspaces.describe('s'))).movesLeft > 0) await rig.pass(200);
  };
  const expectKept = async (shards: number, isNewestKept: boolean): Promise<void> => {
    const states = () => new Set(copiesOf(rig).map(({ shard, contentHash }) => `${shard} ${contentHash}`));
    await rig.until(() => copiesOf(rig).length === 3 * shards && states().size === shards, 'equal replicas');
    const kept = (await rig.drive(rowsOf(await rig.drive(rig.kv(1).list({}))))).length;
    assert.ok(kept > 80 && kept < 92, `${kept}`);
    for (let at = next - 20; at < next; at += 1)
      assert.equal((await rig.drive(rig.kv(2).get(bytes(`${at}`)))).kv !== undefined, isNewestKept, `${at}`);
  };
  await alter({ maxBytes: 60_000, whenFull: 'evict' });
  await fill();
  await alter({ whenFull: 'evict-oldest' });
  await fill();
  await alter({ replicas: 3 });
  await rig.machine(3).stop();
  await fill();
  rig.machine(3).start();
  await fill();
  await expectKept(1, true);
  const evictions = Math.max(120, ...copiesOf(rig).map(({ evictedKeys = 0 }) => evictedKeys));
  assert.deepEqual((await rig.drive(keyspaces.describe('s'))).cache, { hits: 20, misses: 0, evictions });
  await alter({ shards: 2 });
  await fill();
  await expectKept(2, true);
  await alter({ whenFull: 'evict' });
  await fill();
  await expectKept(2, false);
  assert.equal((await rig.drive(keyspaces.describe('s'))).cache?.misses, 20);
});

test('a cache without writes shrinks to a much lower quota', async (t) => {
  const rig = await ShardedRig.open(t, 1, 1, 1);
  for (let from = 0; from < 3 * ENTRY_EVICTIONS_MAX; from += 500)
    await rig.drive(
      Promise.all(
        Array.from({ length: 500 }, (_, at) => rig.kv(1).put(bytes(`${from + at}`), bytes('1'), { ttlMs: TTL_MS })),
      ),
    );
  await rig.drive(rig.node(1).cluster.keyspaces.alter('s', { maxBytes: 1_024, whenFull: 'evict' }));
  await rig.pass(200);
  // The memory of each key counts 126 bytes.
  assert.equal(copiesOf(rig)[0]?.keys, 8);
});

test('writes remove the history of a cache, also if one flush follows the other', async (t) => {
  const rig = await ShardedRig.open(t, 1, 1, 1);
  await rig.drive(rig.node(1).cluster.keyspaces.alter('s', { maxBytes: 2_000, whenFull: 'evict' }));
  const machine = rig.machine(1).life?.shards?.shard(2)?.machine ?? assert.fail('no replica');
  Object.defineProperty(machine, 'isFlushing', { value: true });
  for (let at = 0; at < 100; at += 1) {
    await rig.drive(rig.kv(1).put(bytes(`${at}`), value, { ttlMs: TTL_MS }));
    await rig.pass(100);
  }
  assert.ok(machine.sizes.historyBytes < 30 * value.length, `${machine.sizes.historyBytes}`);
});

test('without a quota, too, writes compact during a flush, and a large delete only for a bounded time', async (t) => {
  const rig = await ShardedRig.open(t, 1, 1, 1);
  const replica = rig.machine(1).life?.shards?.shard(2) ?? assert.fail('no replica');
  const machine = replica.machine ?? assert.fail('no state');
  const { mock } = t.mock.method(machine, 'compactSlice');
  let written = machine.writtenRecords;
  for (const name of ['isFlushing', 'isCompacting'] as const) t.mock.getter(machine, name, () => true);
  t.mock.getter(machine, 'writtenRecords', () => written);
  for (const more of [3, 0, 1_000_000]) {
    written += more;
    replica.state.compactSome();
  }
  const slices = mock.calls.map((call) => call.arguments[0]);
  t.mock.restoreAll();
  assert.deepEqual(slices, [6, 5_000]);
});

test('a list that nobody reads does not keep the history of a cache', async (t) => {
  const rig = await ShardedRig.open(t, 1, 1, 1);
  await rig.drive(rig.node(1).cluster.keyspaces.alter('s', { maxBytes: '8MiB', whenFull: 'evict' }));
  const fill = async (): Promise<void> => {
    for (let at = 0; at < 20; at += 1)
      await rig.drive(rig.kv(1).put(bytes(`${at}`), new Uint8Array(300_000), { ttlMs: TTL_MS }));
  };
  await fill();
  const listing = await rig.drive(rig.kv(1).list({}));
  await fill();
  await rig.pass(9_000);
  assert.ok(Number(copiesOf(rig)[0]?.historyBytes) < 2 ** 21);
  await assert.rejects(rig.drive(rowsOf(listing)), { code: 'COMPACTED' });
});
