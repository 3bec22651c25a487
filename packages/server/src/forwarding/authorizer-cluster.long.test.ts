/** The authorizer on several nodes: forwarded and merged requests, and copies of the rights that are old. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { executeOf } from '../node/server.js';
import type { RightsStore } from '../rights/rights-store.js';
import { actingAs, addUser, bytes, enable, prefixed } from '../rights/testing/closed-node.js';
import { WAITING_BYTES_MAX } from '../service/authorizer.js';
import { operations } from '../service/operations/operations.js';
import { rowsOf, ShardedRig, text } from './testing/sharded-rig.js';
import { listingOf } from '../service/list-pages.js';

const denied = { code: 'PERMISSION_DENIED' };
const value = bytes('1');

function rightsOf(rig: ShardedRig, id: number): RightsStore {
  return rig.machine(id).life?.rights ?? assert.fail('the node is not up');
}

test('a node that forwards or merges a request does not lend its identity', async (t) => {
  const rig = await ShardedRig.open(t, 3, 1, 4);
  const rights = rightsOf(rig, 1);
  const annCaller = await rig.drive(addUser(rights, 'ann', ['readwrite', 'a/', 's']));
  const bobCaller = await rig.drive(addUser(rights, 'bob', ['readwrite', 'b/', 's']));
  await rig.drive(enable(rights));
  const through = async (id: number): Promise<void> => {
    const [ann, bob] = [actingAs(rig.node(id), annCaller, 's'), actingAs(rig.node(id), bobCaller, 's')];
    const key = bytes('a/{t}');
    const lease = await ann(operations.grantLease, { ttlMs: 60_000, id: 0n, key });
    const session = await ann(operations.openSession, { key });
    await ann(operations.put, { key, value, options: { lease: lease.id } });
    assert.equal((await rowsOf(listingOf(await ann(operations.list, { prefix: bytes('a/') })))).length, 1);
    await assert.rejects(bob(operations.get, { key, options: {} }), denied);
    await assert.rejects(bob(operations.list, { prefix: bytes('a/') }), denied);
    await assert.rejects(bob(operations.count, {}), denied);
    await assert.rejects(bob(operations.watch, {}), denied);
    await assert.rejects(bob(operations.put, { key: bytes('b/{t}'), value, options: { lease: lease.id } }), denied);
    await assert.rejects(bob(operations.revokeLease, lease), denied);
    await assert.rejects(bob(operations.listLeaseKeys, lease), denied);
    await assert.rejects(bob(operations.closeSession, { id: session.id, key }), { code: 'SESSION_EXPIRED' });
    for await (const { leases } of await bob(operations.listLeases, {})) assert.deepEqual(leases, []);
    await ann(operations.keepLease, lease);
    const owned = await ann(operations.listLeaseKeys, lease);
    const names: string[] = [];
    for await (const keys of owned.pages) names.push(...keys.map(text));
    assert.deepEqual(names, ['a/{t}']);
    assert.equal((await ann(operations.revokeLease, lease)).deleted, 1);
  };
  for (const id of rig.ids) await rig.drive(through(id));
  const watch = await rig.drive(actingAs(rig.node(2), annCaller, 's')(operations.watch, { prefix: bytes('a/') }));
  const ended = assert.rejects(watch.batches[Symbol.asyncIterator]().next(), { code: 'UNAUTHENTICATED' });
  await rig.drive(Promise.all([ended, rights.change({ kind: 'deleteUser', user: 'ann' })]));
});

test('a node that has missed a revocation lets only serializable reads pass, and then refuses', async (t) => {
  const rig = await ShardedRig.open(t, 3, 3, 1);
  const rights = rightsOf(rig, 1);
  const caller = await rig.drive(addUser(rights, 'ann', ['readwrite', 'a/'], ['readwrite', 'b/']));
  await rig.drive(enable(rights));
  const ann = actingAs(rig.node(3), caller);
  const [key, kept] = [bytes('a/1'), bytes('b/1')];
  const watch = await rig.drive(ann(operations.watch, { key }));
  await rig.drive(ann(operations.put, { key, value, options: {} }));
  for (const other of [1, 2]) rig.cutLink(3, other);
  await rig.pass(1000);
  await rig.drive(rights.change({ kind: 'revoke', role: 'ann', keyspace: 'default', ...prefixed('a/') }));
  assert.equal(
    text((await rig.drive(ann(operations.get, { key, options: { consistency: 'serializable' } }))).kv?.value),
    '1',
  );

  const large = { key: kept, value: new Uint8Array(1_000_000), options: {} };
  const flood = Array.from({ length: Math.ceil(WAITING_BYTES_MAX / 1_000_000) }, () =>
    executeOf(rig.node(3))(operations.put, large, { keyspace: '', caller, timeoutMs: 50 }).catch(({ code }) => code),
  );
  assert.deepEqual([...new Set(await rig.drive(Promise.all(flood)))], ['UNAVAILABLE', 'TOO_MANY_REQUESTS']);

  const refused = [
    assert.rejects(watch.batches[Symbol.asyncIterator]().next(), denied),
    assert.rejects(ann(operations.put, { key, value, options: {} }), denied),
    assert.rejects(ann(operations.get, { key, options: {} }), denied),
  ];
  // One buffer for all, as a connection has.
  const reused = new Uint8Array(1);
  const writes = Array.from({ length: 20 }, (_, at) =>
    ann(operations.put, { key: kept, value: reused.fill(at), options: {} }),
  );
  reused.fill(255);
  await rig.pass(100);
  rig.network.heal();
  await rig.drive(Promise.all(refused));
  const versions = (await rig.drive(Promise.all(writes))).map(({ version }) => version);
  assert.deepEqual(
    versions,
    writes.map((_, at) => at + 1),
  );
  assert.deepEqual((await rig.drive(rig.node(1).get(kept))).kv?.value, Uint8Array.of(19));
});

test('rights hold on a node that got them in a snapshot', async (t) => {
  const rig = await ShardedRig.open(t, 3, 1, 1);
  const rights = rightsOf(rig, 1);
  const caller = await rig.drive(addUser(rights, 'ann', ['read', 'a/']));
  await rig.drive(enable(rights));
  const get = (key: string) =>
    rig.drive(actingAs(rig.node(3), caller)(operations.get, { key: bytes(key), options: {} }));
  await get('a/1');
  const replaced = rig.loop(3).shard(0)?.machine;
  for (const other of [1, 2]) rig.cutLink(3, other);
  await rig.pass(1000);
  const grant = { kind: 'grant', role: 'ann', keyspace: 'default', permission: 'read' } as const;
  const prefixes = ['b/', ...Array.from({ length: 60 }, (_, at) => `${at}`.padEnd(1000, 'x'))];
  const revoked = rights.change({ ...grant, ...prefixed('a/'), kind: 'revoke' });
  await rig.drive(Promise.all([revoked, ...prefixes.map((each) => rights.change({ ...grant, ...prefixed(each) }))]));
  rig.network.heal();
  await rig.until(() => rightsOf(rig, 3).local().revision === rights.local().revision, 'node 3 to catch up');
  assert.ok(rig.loop(3).shard(0)?.machine !== replaced, 'a snapshot was installed');
  await assert.rejects(get('a/1'), denied);
  assert.equal((await get('b/1')).kv, undefined);
});
