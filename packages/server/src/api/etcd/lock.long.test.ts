import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Metadata, Status } from '@kvorum/grpc';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { electionMethods } from '@kvorum/protocol/etcd/election.js';
import { leaseMethods } from '@kvorum/protocol/etcd/lease.js';
import { lockMethods } from '@kvorum/protocol/etcd/lock.js';
import { watchMethods } from '@kvorum/protocol/etcd/watch.js';
import type { Server } from '../../node/server.js';
import { defaultShardOf, startCluster } from '../../testing/cluster.js';
import { LongCall } from './long-call.js';
import { bytes, startWithClient, StreamClient, text } from './testing/stream-client.js';

const { lock, unlock } = lockMethods;
const { campaign, proclaim, leader, observe, resign } = electionMethods;
const name = bytes('n');

function grant(client: StreamClient, ...ids: bigint[]): Promise<unknown> {
  return Promise.all(ids.map((ID) => client.call(leaseMethods.leaseGrant, { ID, TTL: 600 })));
}

async function start(t: TestContext) {
  const started = await startWithClient(t);
  await grant(started.client, 1n, 2n, 3n, -26n);
  return started;
}

/** Resolves when the store has reached this revision. */
async function reached(node: Server, revision: number): Promise<void> {
  const { batches } = await node.kv.watch({ fromRevision: revision });
  for await (const { events } of batches) if (events.length > 0) return;
}

test('one connection has hundreds of waiters, who get the lock in order, across a compaction', async (t) => {
  const { node, client } = await startWithClient(t);
  const ids = Array.from({ length: 300 }, (_, n) => BigInt(300 - n));
  await grant(client, ...ids);
  const order: bigint[] = [];
  const first = await client.call(lock, { name });
  const all = ids.map(async (lease) => {
    const { key } = await client.call(lock, { name, lease });
    assert.equal(text(key), `n/${lease.toString(16)}`);
    order.push(lease);
    await client.call(unlock, { key });
  });
  await reached(node, 302);
  await node.kv.compact(302);
  assert.deepEqual(order, []);
  await client.call(unlock, { key: first.key });
  await Promise.all(all);
  assert.deepEqual(order, ids);
});

test('a waiter that leaves, or whose lease ends, loses its key; those behind it wait on', async (t) => {
  const { node, client } = await start(t);
  const { key } = await client.call(lock, { name, lease: -26n });
  assert.equal(text(key), 'n/-1a');
  const leaving = new AbortController();
  const left = assert.rejects(client.call(lock, { name, lease: 1n }, { signal: leaving.signal }));
  const expired = assert.rejects(client.call(lock, { name, lease: 2n }), {
    code: Status.UNKNOWN,
    message: 'mutex: session is expired',
  });
  const last = client.call(lock, { name, lease: 3n });
  await reached(node, 5);
  await client.call(leaseMethods.leaseRevoke, { ID: 2n });
  leaving.abort();
  await Promise.all([left, expired, reached(node, 7)]);
  assert.deepEqual((await client.call(lock, { name, lease: -26n })).key, key, 'the holder may ask again');
  assert.equal((await client.call(unlock, { key })).header?.revision, 9);
  assert.equal((await last).header?.revision, 9);
  await assert.rejects(client.call(lock, { name, lease: 2n }), {
    code: Status.UNKNOWN,
    message: 'etcdserver: requested lease not found',
  });
});

test('a call that is given up after it was repeated does not delete the key', async (t) => {
  const { node, client } = await start(t);
  const { key } = await client.call(lock, { name, lease: 1n });
  const leaving = new AbortController();
  const left = assert.rejects(client.call(lock, { name, lease: 2n }, { signal: leaving.signal }));
  const repeated = client.call(lock, { name, lease: 2n });
  await reached(node, 4);
  leaving.abort();
  await left;
  await grant(client, 9n);
  await client.call(unlock, { key });
  await repeated;
  assert.equal((await node.kv.get(bytes('n/2'))).kv?.createRevision, 3);
});

test('an election is won in the order of arrival, and observers hear each leader and value', async (t) => {
  const { node, client } = await start(t);
  await assert.rejects(client.call(leader, { name }), { code: Status.UNKNOWN, message: 'election: no leader' });
  const news = client.open(observe);
  news.send({ name });
  news.endRequests();
  const hear = async (): Promise<string> => {
    const { kv } = await news.next();
    return `${text(kv?.value)} ${kv?.lease}`;
  };
  const ann = (await client.call(campaign, { name, lease: -26n, value: bytes('ann') })).leader;
  assert.deepEqual(ann, { name, key: bytes('n/-1a'), rev: 2, lease: -26n });
  assert.equal(await hear(), 'ann -26');
  const bob = client.call(campaign, { name, lease: 1n, value: bytes('bob') });
  await reached(node, 3);
  await client.call(proclaim, { leader: ann, value: bytes('again') });
  assert.equal(await hear(), 'again -26');
  assert.equal(text((await client.call(leader, { name })).kv?.value), 'again');
  await client.call(resign, { leader: ann });
  assert.equal((await bob).leader?.rev, 3);
  assert.equal(await hear(), 'bob 1');
  for (const rev of [2, 0, -1]) {
    const failure = { code: Status.UNKNOWN, message: 'election: not leader' };
    await assert.rejects(client.call(proclaim, { leader: { ...ann, rev } }), failure);
  }
  assert.equal((await client.call(resign, { leader: ann })).header?.revision, 5);
  await assert.rejects(client.call(resign, {}), { message: '"leader" field must be provided' });
  await node.close();
  await assert.rejects(hear(), { code: Status.UNAVAILABLE, message: 'etcdserver: server stopped' });
});

test('waiters outlast the leader, leave with their node, and `hasleader` tells of a lost majority', async (t) => {
  const cluster = await startCluster(3, { clientAddress: '127.0.0.1:0', heartbeatMs: 100, electionTimeoutMs: 1_500 });
  t.after(() => cluster.close());
  const [old, [follower, other]] = [await cluster.leader(), await cluster.followers()];
  assert.ok(follower && other);
  const client = new StreamClient(t, follower);
  await grant(client, 1n, 2n, 3n);
  const { key } = await client.call(lock, { name, lease: 1n });
  const stopped = assert.rejects(new StreamClient(t, old).call(lock, { name, lease: 2n }), {
    code: Status.UNAVAILABLE,
    message: 'etcdserver: server stopped',
  });
  await reached(follower, 3);
  const waiting = client.call(lock, { name, lease: 3n });
  await reached(follower, 4);
  await Promise.all([cluster.stop(old.status().nodeId), stopped]);
  await cluster.leader();
  assert.equal((await follower.kv.get(bytes('n/2'))).kv, undefined);
  await client.call(unlock, { key });
  assert.equal(text((await waiting).key), 'n/3');

  const metadata = new Metadata();
  metadata.set('hasleader', 'true');
  const [strict, patient] = [client.open(watchMethods.watch, { metadata }), client.open(watchMethods.watch)];
  for (const stream of [strict, patient]) stream.send({ createRequest: { key } });
  await Promise.all([strict.next(), patient.next()]);
  await cluster.stop(other.status().nodeId);
  await assert.rejects(strict.next(), { code: Status.UNAVAILABLE, message: 'etcdserver: no leader' });
  patient.send({ progressRequest: {} });
  assert.equal((await patient.next()).watchId, -1n);
});

for (const isBack of [true, false]) {
  test(`a node that stops without a leader ${isBack ? "deletes its waiter's key after the election" : 'waits for the drain time at most'}`, async (t) => {
    const cluster = await startCluster(2, {
      clientAddress: '127.0.0.1:0',
      heartbeatMs: 50,
      electionTimeoutMs: 500,
      drainTimeoutMs: isBack ? 60_000 : 100,
    });
    t.after(() => cluster.close());
    await cluster.leader();
    const node = cluster.nodes.get(1) ?? assert.fail();
    const client = new StreamClient(t, node);
    await grant(client, 1n, 2n);
    await client.call(lock, { name, lease: 1n });
    const watches = t.mock.method(LongCall.prototype, 'watch').mock;
    const stopped = assert.rejects(client.call(lock, { name, lease: 2n }), { code: Status.UNAVAILABLE });
    // With both watches open, the waiter has no read that would delay the stop.
    await waitFor(() => watches.calls[1]?.result, 'the second watch');
    await cluster.stop(2);
    await waitFor(() => defaultShardOf(node).leader === undefined || undefined, 'the loss of the leader');
    const startMs = performance.now();
    await Promise.all([cluster.stop(1), stopped, isBack && cluster.start(2)]);
    assert.ok(performance.now() - startMs < 30_000, 'the stop waited until the attempts to delete the key had ended');
    if (!isBack) return;
    await cluster.start(1);
    assert.equal((await (await cluster.leader()).kv.get(bytes('n/2'))).kv, undefined);
  });
}
