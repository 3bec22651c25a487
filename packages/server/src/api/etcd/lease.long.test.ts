import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Status } from '@kvorum/grpc';
import { leaseMethods } from '@kvorum/protocol/etcd/lease.js';
import { bytes, startWithClient, text } from './testing/stream-client.js';

const { leaseGrant, leaseRevoke, leaseKeepAlive, leaseTimeToLive, leaseLeases } = leaseMethods;

test('a lease has any id but 0, and lives from 2 to 9,000,000,000 seconds', async (t) => {
  const { client } = await startWithClient(t);
  const rows = [
    [1n, -5, 2],
    [-1n, 0, 2],
    [2n ** 63n - 1n, 60, 60],
    [-(2n ** 63n), 9_000_000_000, 9_000_000_000],
  ] as const;
  for (const [ID, TTL, expected] of rows) {
    const granted = await client.call(leaseGrant, { ID, TTL });
    assert.deepEqual([granted.ID, granted.TTL, granted.header?.revision], [ID, expected, 1]);
    if (expected > 2) assert.equal((await client.call(leaseTimeToLive, { ID })).grantedTTL, expected);
  }
  const chosen = (await client.call(leaseGrant, { TTL: 60 })).ID;
  assert.ok(chosen > 0n);
  const listed = (await client.call(leaseLeases, {})).leases.map(({ ID }) => ID);
  for (const ID of [chosen, rows[2][0], rows[3][0]]) assert.ok(listed.includes(ID));
  await assert.rejects(client.call(leaseGrant, { ID: chosen, TTL: 5 }), {
    code: Status.FAILED_PRECONDITION,
    message: 'etcdserver: lease already exists',
  });
  for (const TTL of [9_000_000_001, Number.MAX_SAFE_INTEGER]) {
    const failure = { code: Status.OUT_OF_RANGE, message: 'etcdserver: too large lease TTL' };
    await assert.rejects(client.call(leaseGrant, { TTL }), failure);
  }
});

test('a lease lists its keys and takes them along; then only a revoke fails', async (t) => {
  const { node, client } = await startWithClient(t);
  await client.call(leaseGrant, { ID: -7n, TTL: 600 });
  for (const key of ['b', 'a']) await node.kv.put(bytes(key), bytes(''), { lease: 2n ** 64n - 7n });
  const { TTL, keys } = await client.call(leaseTimeToLive, { ID: -7n, keys: true });
  assert.ok(TTL > 500 && TTL <= 600);
  assert.deepEqual(keys.map(text), ['a', 'b']);
  assert.deepEqual((await client.call(leaseTimeToLive, { ID: -7n })).keys, []);
  assert.equal((await client.call(leaseRevoke, { ID: -7n })).header?.revision, 4);
  for (const ID of [-7n, 0n]) {
    const gone = await client.call(leaseTimeToLive, { ID, keys: true });
    assert.deepEqual([gone.ID, gone.TTL, gone.grantedTTL], [ID, -1, 0]);
    const failure = { code: Status.NOT_FOUND, message: 'etcdserver: requested lease not found' };
    await assert.rejects(client.call(leaseRevoke, { ID }), failure);
  }
});

test('keep-alives are answered in order, and share log entries', async (t) => {
  const { node, client } = await startWithClient(t);
  await client.call(leaseGrant, { ID: -1n, TTL: 600 });
  const { id } = await node.kv.grantLease(60_001);
  const expected = [
    [-1n, 600],
    [0n, 0],
    [id, 61],
    [5n, 0],
  ] as const;
  const entries = (): number => node.status().shards.at(-1)?.appliedIndex ?? 0;
  const before = entries();
  const stream = client.open(leaseKeepAlive);
  const sent = Array.from({ length: 300 }, () => expected).flat();
  for (const [ID] of sent) stream.send({ ID });
  stream.endRequests();
  for (const row of sent) {
    const { ID, TTL } = await stream.next();
    assert.deepEqual([ID, TTL], row);
  }
  await assert.rejects(stream.next(), { message: 'the stream has ended' });
  assert.ok(entries() - before < 300, `${entries() - before} entries`);
});

test('a stream of keep-alives ends with Unavailable when the node stops', async (t) => {
  const { node, client } = await startWithClient(t);
  const stream = client.open(leaseKeepAlive);
  stream.send({ ID: 1n });
  await stream.next();
  await node.close();
  await assert.rejects(stream.next(), { code: Status.UNAVAILABLE, message: 'etcdserver: server stopped' });
});
