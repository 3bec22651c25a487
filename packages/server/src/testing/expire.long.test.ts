/** The operation `expire` in clusters of three nodes. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { FEATURE_LEVEL_MAX } from '@kvorum/core/kv/feature-level.js';
import { MemberCluster } from './membership/member-cluster.js';

const IDS = [1, 2, 3];
const key = Buffer.from('key');

async function startCluster(t: TestContext): Promise<MemberCluster> {
  const cluster = new MemberCluster({ nodes: 3, first: { voters: IDS } });
  t.after(() => cluster.end());
  await cluster.start();
  await untilLevel(cluster, FEATURE_LEVEL_MAX);
  await cluster.put(1, 'key', 'value');
  return cluster;
}

function untilLevel(cluster: MemberCluster, level: number): Promise<void> {
  const hasLevel = (id: number): boolean =>
    cluster.machine(id).life?.node !== undefined && cluster.replica(id).machine?.featureLevel === level;
  return cluster.until(() => IDS.every(hasLevel), `feature level ${level}`);
}

test('a retry happens once at a new leader that got the session in a snapshot, and the key ends on time', async (t) => {
  const cluster = await startCluster(t);
  await cluster.leads(1);
  await cluster.machine(3).stop();
  const { kv } = cluster.node(1);
  const session = { id: (await cluster.drive(kv.openSession())).id, sequence: 1, firstUnacknowledged: 1 };
  const askedMs = cluster.clock.nowMs();
  const first = await cluster.drive(kv.expire(key, 25_000, { session }));
  const { lastIndex } = cluster.replica(1).raw.basicStatus();
  while (cluster.replica(1).log.firstIndex() <= lastIndex) await cluster.put(1, 'other', 'x'.repeat(4_000));
  cluster.machine(3).start();
  await cluster.settle();
  await cluster.leads(3);
  const other = cluster.node(3).kv;
  assert.deepEqual(await cluster.drive(other.expire(key, 25_000, { session })), first);
  assert.equal((await cluster.drive(other.get(key))).kv?.version, 2);
  await assert.rejects(cluster.drive(other.put(key, key, { session })), { code: 'SEQUENCE_REFUSED' });
  await cluster.until(() => cluster.replica(3).machine?.get(key) === undefined, 'the key to expire');
  const livedMs = cluster.clock.nowMs() - askedMs;
  assert.ok(livedMs >= 25_000 && livedMs < 25_500, `the key lived ${livedMs} ms`);
  await cluster.settle();
  assert.equal(new Set(IDS.map((id) => JSON.stringify(cluster.replica(id).machine?.stateHashes))).size, 1);
});

test('after a power failure of all nodes the new deadline counts, and the old one does not', async (t) => {
  const cluster = await startCluster(t);
  const permanent = Buffer.from('permanent');
  const { kv } = cluster.node(2);
  for (const name of [key, permanent]) await cluster.drive(kv.put(name, name, { ttlMs: 2_000 }));
  const askedMs = cluster.clock.nowMs();
  await cluster.drive(Promise.all([kv.expire(key, 8_000), kv.expire(permanent, 'never')]));
  for (const id of IDS) cluster.machine(id).cut();
  await cluster.start();
  await cluster.settle();
  await cluster.until(() => cluster.replica(1).machine?.get(key) === undefined, 'the key to expire');
  assert.ok(cluster.clock.nowMs() - askedMs >= 8_000);
  assert.equal(cluster.replica(1).machine?.get(permanent)?.deadlineMs, 0);
});

test('a restored backup has the time to live', async (t) => {
  const cluster = await startCluster(t);
  const { kv } = cluster.node(1);
  await cluster.drive(kv.expire(key, 3_600_000));
  const backup: Uint8Array[] = [];
  const read = async (): Promise<void> => {
    for await (const chunk of (await kv.backup()).chunks) backup.push(chunk.slice());
  };
  await cluster.drive(read());
  for (const id of IDS) await cluster.machine(id).stop();
  for (const id of IDS) await cluster.machine(id).restore(backup, { bumpRevision: 1e9 });
  for (const id of IDS) cluster.machine(id).start();
  await cluster.start();
  const { ttlMs = 0 } = await cluster.drive(cluster.node(cluster.leader() ?? 0).kv.get(key));
  assert.ok(ttlMs > 3_500_000 && ttlMs <= 3_600_000, String(ttlMs));
});
