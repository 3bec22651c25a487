/** Reads with `maxStalenessMs`, against servers that are too far behind. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { Consistency } from '@kvorum/protocol/kvorum/v1/read.js';
import { createClient } from '../connect.js';
import { failure } from '../testing/client-error.js';
import { type FakeCall, FakeCluster } from '../testing/fake-cluster.js';

const addresses = ['a:1', 'b:1', 'c:1'];
const stale = new KvorumError('UNAVAILABLE', 'the data on this node is up to 20 ms old', { field: 'max_staleness_ms' });
const bounded = { consistency: { maxStalenessMs: 1 } } as const;

test("if a server's data is too old for a read, it stays in use, and another follower and then the leader are asked", async () => {
  const cluster = new FakeCluster(addresses);
  const { clock } = cluster;
  const client = createClient(addresses, {}, cluster.deps);
  await clock.advance(10);
  await clock.until(client.set('k', 'v'));
  await cluster.warmUp(client);
  cluster.fate = ({ address, method }) =>
    address !== 'a:1' && ['Get', 'Batch', 'ListPage'].includes(method) ? stale : 'ok';
  cluster.calls.length = 0;
  const beganMs = clock.nowMs();
  assert.equal((await clock.until(client.get('k', bounded)))?.text(), 'v');
  assert.ok(clock.nowMs() - beganMs < 10, 'without a pause');
  assert.deepEqual(cluster.seen('Get').sort(), ['a:1 Get', 'b:1 Get', 'c:1 Get']);
  await clock.until(Promise.all(Array.from({ length: 5 }, () => client.get('k', bounded))));
  assert.equal((await clock.until(client.list(bounded).next())).done, false);
  assert.deepEqual(
    client.stats().servers.map(({ failures }) => failures),
    [0, 0, 0],
  );
  cluster.fate = () => 'ok';
  cluster.calls.length = 0;
  for (let at = 0; at < 4; at += 1) await clock.until(client.get('k'));
  assert.deepEqual(cluster.seen('Get').sort(), ['b:1 Get', 'b:1 Get', 'c:1 Get', 'c:1 Get']);
  await clock.until(client.close());
});

test("if the leader's data is too old as well, it gets a linearizable read", async () => {
  const cluster = new FakeCluster(addresses);
  const { clock } = cluster;
  const client = createClient(addresses, {}, cluster.deps);
  await clock.advance(10);
  await clock.until(client.set('k', 'v'));
  const { get, list } = kvMethods;
  const isBounded = ({ method, request }: FakeCall): boolean =>
    (method === 'ListPage' ? list : get).request.decode(request).consistency === Consistency.MAX_STALENESS;
  cluster.fate = (call) => (['Get', 'ListPage'].includes(call.method) && isBounded(call) ? stale : 'ok');
  cluster.calls.length = 0;
  const beganMs = clock.nowMs();
  assert.equal((await clock.until(client.get('k', bounded)))?.text(), 'v');
  assert.ok(clock.nowMs() - beganMs < 10, 'without a pause');
  assert.deepEqual(cluster.seen('Get').slice(2), ['a:1 Get', 'a:1 Get']);
  assert.equal((await clock.until(client.list(bounded).toArray())).length, 1);
  assert.deepEqual(cluster.seen('ListPage').slice(2), ['a:1 ListPage', 'a:1 ListPage']);
  await clock.until(client.close());
});

test('if no server has data that is new enough, the call times out, and the servers stay in use', async () => {
  const cluster = new FakeCluster(addresses);
  const { clock } = cluster;
  const client = createClient(addresses, {}, cluster.deps);
  await clock.advance(10);
  cluster.fate = ({ method }) => (method === 'Get' ? stale : 'ok');
  const error = await clock.until(failure(client.get('k', { ...bounded, timeoutMs: 2_000 })));
  assert.deepEqual([error.code, error.mayHaveHappened], ['TIMEOUT', false]);
  assert.match(error.message, /up to 20 ms old/);
  assert.ok(cluster.seen('Get').length < 20, 'with pauses');
  assert.ok(client.stats().servers.every(({ failures }) => failures === 0));
  await clock.until(client.close());
});
