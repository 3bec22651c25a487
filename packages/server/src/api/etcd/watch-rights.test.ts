import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Metadata, Status } from '@kvorum/grpc';
import { leaseMethods } from '@kvorum/protocol/etcd/lease.js';
import { lockMethods } from '@kvorum/protocol/etcd/lock.js';
import { watchMethods } from '@kvorum/protocol/etcd/watch.js';
import { addUser, enable, prefixed, startWithRights, tokenOf } from '../../rights/testing/closed-node.js';
import { bytes, StreamClient } from './testing/stream-client.js';

const DENIED = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied';

test('a missing right refuses one watch; a revoked one ends a waiter, and the stream so that clients open it again', async (t) => {
  const { node, rights } = await startWithRights(t, { clientAddress: '127.0.0.1:0' });
  await addUser(rights, 'ann', ['readwrite', 'a/'], ['read', 'b/']);
  await enable(rights);
  const metadata = new Metadata();
  metadata.set('token', tokenOf('ann'));
  const client = new StreamClient(t, node);
  const stream = client.open(watchMethods.watch, { metadata });
  const next = async () => {
    const { watchId, created, canceled, cancelReason, events } = await stream.next();
    return [watchId, created, canceled, cancelReason, events.length];
  };
  for (const key of ['a/k', 'b/k', 'c/k']) stream.send({ createRequest: { key: bytes(key) } });
  assert.deepEqual(await next(), [0n, true, false, '', 0]);
  assert.deepEqual(await next(), [1n, true, false, '', 0]);
  assert.deepEqual(await next(), [-1n, true, true, DENIED, 0]);

  const denied = { code: Status.PERMISSION_DENIED, message: 'etcdserver: permission denied' };
  const { ID: lease } = await client.call(leaseMethods.leaseGrant, { TTL: 600 }, { metadata });
  await assert.rejects(client.call(lockMethods.lock, { name: bytes('b'), lease }, { metadata }), denied);
  await client.call(lockMethods.lock, { name: bytes('a') }, { metadata });
  const waiting = assert.rejects(client.call(lockMethods.lock, { name: bytes('a'), lease }, { metadata }), denied);
  for await (const { events } of (await node.kv.watch({ fromRevision: 3 })).batches) if (events.length > 0) break;

  await rights.change({ kind: 'revoke', role: 'ann', keyspace: 'default', permission: 'readwrite', ...prefixed('a/') });
  await node.put('a/k', '');
  await assert.rejects(next(), { ...denied, code: Status.UNAVAILABLE });
  await waiting;

  const again = client.open(watchMethods.watch, { metadata });
  for (const key of ['a/k', 'b/k']) again.send({ createRequest: { key: bytes(key) } });
  assert.deepEqual([(await again.next()).cancelReason, (await again.next()).cancelReason], [DENIED, '']);
  await rights.change({ kind: 'deleteUser', user: 'ann' });
  await node.put('b/k', '');
  await assert.rejects(again.next(), { code: Status.UNAVAILABLE, message: 'etcdserver: invalid auth token' });
});
