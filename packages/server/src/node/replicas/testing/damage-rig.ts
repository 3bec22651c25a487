/** A cluster in virtual time in which a test can damage a stored value. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { FEATURE_LEVEL_MAX } from '@kvorum/core/kv/feature-level.js';
import type { WarningCode } from '../../../env/warnings.js';
import { messagesOf } from '../../../testing/warnings.js';
import { operations } from '../../../service/operations/operations.js';
import { installSnapshot } from '../../../storage/snapshots/snapshot-decoder.js';
import { MemoryRevisionStore } from '../../../storage/stores/memory-revision-store.js';
import { NodeFailedError } from '../../errors.js';
import { executeOf, type Server } from '../../server.js';
import type { StartOptions } from '../../start.js';
import { PlacedCluster } from './placed-cluster.js';

export const key = Buffer.from('balance');
export const other = Buffer.from('other');
export const value = Buffer.from('1000');

export async function setUp(
  t: TestContext,
  keyspace: string,
  nodes: number,
  replicas = nodes,
  storeCheckIntervalMs: number | 'off' = 1_000,
  more: StartOptions = {},
) {
  const cluster = await PlacedCluster.of(t, { nodes, node: { storeCheckIntervalMs, ...more } });
  const shard = keyspace === 'default' ? 1 : await cluster.create(keyspace, replicas);
  const replica = (id: number) => cluster.replica(id, shard) ?? assert.fail();
  const kv = (id: number) => cluster.node(id).keyspace(keyspace);
  const [holder = 0] = cluster.running(shard);
  await cluster.until(() => replica(holder).machine?.featureLevel === FEATURE_LEVEL_MAX, 'the level');
  for (const each of [key, other]) await cluster.drive(kv(1).put(each, value));
  await cluster.pass(200);
  return {
    ...{ cluster, shard, holder, replica, kv },
    read: async (id: number, wanted = key) =>
      Buffer.from((await cluster.drive(kv(id).get(wanted))).kv?.value ?? []).toString(),
    damage: (id: number): void => {
      replica(id).machine?.limitRing(Number.POSITIVE_INFINITY, 0);
      // A snapshot of a store in memory has the store's own arrays.
      const { source } = replica(id).state.openSnapshot() ?? assert.fail();
      source.scan(2, 0, (_main, _sub, record) => record.fill(0x39, -1).length === 0);
      source.close();
    },
    warning: (id: number, code: WarningCode) => messagesOf(cluster.node(id).status(), code),
  };
}

/** Does what `kvorum serve` does. Resolves with the reason. */
export async function joinsAnew(cluster: PlacedCluster, id: number): Promise<string> {
  const machine = cluster.machine(id);
  await cluster.until(() => machine.life?.failure !== undefined, 'the end of the node');
  const failure = machine.life?.failure;
  assert.ok(failure instanceof NodeFailedError && failure.isToJoinAnew, failure);
  machine.kill();
  await cluster.restart(id);
  await cluster.drive(cluster.node(id).ready(15_000));
  return failure.message;
}

export async function backUp(node: Server, keyspace: string, shard: number) {
  const { chunks } = await executeOf(node)(operations.backup, {}, { keyspace, caller: 'local', timeoutMs: undefined });
  const store = new MemoryRevisionStore('backup');
  return { store, ...(await installSnapshot(chunks, shard, store)) };
}

export function testRepair(keyspace: string, finder: string): void {
  test(`${keyspace}: damage that is found by ${finder} is repaired, and no client sees it`, async (t) => {
    const { cluster, shard, replica, kv, read, damage } = await setUp(t, keyspace, 3);
    const leader = await cluster.leader(shard);
    const id = finder === 'increment' ? (leader % 3) + 1 : leader;
    const { guard } = replica(id);
    damage(id);
    if (finder === 'get') assert.equal(await read(id), '1000');
    else if (finder === 'backup')
      await assert.rejects(cluster.drive(backUp(cluster.node(id), keyspace, shard)), /checksum/);
    else await cluster.drive(kv(leader).increment(key));
    await cluster.until(() => guard.corruption !== undefined, 'the alarm');
    assert.equal(guard.corruption?.detail, 'a value of revision 2 does not match its checksum');
    await (keyspace === 'default' ? joinsAnew(cluster, id) : cluster.settle(shard, 3));
    for (const each of cluster.ids) assert.equal(await read(each), finder === 'increment' ? '1001' : '1000');
  });
}
