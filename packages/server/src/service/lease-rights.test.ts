/** What callers may do with the leases and sessions of others, and with their own after a grant is gone. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { executeOf, type Server } from '../node/server.js';
import { startServer } from '../node/start.js';
import { createKv } from './kv-facade.js';
import type { KvService, Txn, TxnOperation } from './kv-service.js';
import { endLease, REVOKE_BYTES_MAX } from './lease-rights.js';
import { rangeOf } from './operations/list-operations.js';
import type { Owner } from './owner.js';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (key: Uint8Array): string => new TextDecoder().decode(key);
const value = bytes('1');
const TTL_MS = 600_000;

let node: Server;
before(async () => {
  node = await startServer({ storage: 'memory', clientAddress: 'off' });
  await node.ready();
});
after(() => node.close());

function ownerOf(id: number, write: readonly string[] = [''], read = write, isRoot = false): Owner {
  const granted: Owner['granted'] = (access, key) => {
    const prefix = (access === 'read' ? read : write).find((each) => text(key).startsWith(each));
    return prefix === undefined ? undefined : rangeOf({ prefix: bytes(prefix) });
  };
  return { id, isRoot, granted };
}

function as(...who: Parameters<typeof ownerOf>): KvService {
  return createKv((operation, request, call) => {
    const run: typeof operation.run = (service, checked, ms) => operation.run(service, checked, ms, ownerOf(...who));
    return executeOf(node)({ ...operation, run }, request, call);
  });
}

const [ann, bob, anonymous, root] = [as(11), as(12), as(0), as(13, [], [], true)];
const txnOf = (...success: TxnOperation[]): Txn => ({ compares: [], success, failure: [] });
const putOn = (lease: bigint): TxnOperation => ({ kind: 'put', key: bytes('k'), value, lease, ttlMs: undefined });

const leaseUses: Record<string, (kv: KvService, lease: bigint) => Promise<unknown>> = {
  put: (kv, lease) => kv.put(bytes('k'), value, { lease }),
  txn: (kv, lease) => kv.txn(txnOf(putOn(lease))),
  'the other branch of a nested txn': (kv, lease) =>
    kv.txn(txnOf({ kind: 'transaction', transaction: { ...txnOf(), failure: [putOn(lease)] } })),
  compare: (kv, operand) =>
    kv.txn({
      ...txnOf(),
      compares: [{ key: bytes('k'), rangeEnd: undefined, target: 'lease', result: 'equal', operand }],
    }),
  keep: (kv, lease) => kv.keepLease(lease),
  inspect: (kv, lease) => kv.getLease(lease),
  keys: (kv, lease) => kv.getLease(lease, true),
  revoke: (kv, lease) => kv.revokeLease(lease),
};

const stamp = (id: number, sequence = 1) => ({ session: { id, sequence, firstUnacknowledged: sequence } });
const sessionUses: Record<string, (kv: KvService, id: number) => Promise<unknown>> = {
  put: (kv, id) => kv.put(bytes('s'), value, stamp(id)),
  delete: (kv, id) => kv.delete(bytes('s'), stamp(id)),
  increment: (kv, id) => kv.increment(bytes('s'), stamp(id)),
  expire: (kv, id) => kv.expire(bytes('s'), TTL_MS, stamp(id)),
  txn: (kv, id) => kv.txn(txnOf(), stamp(id)),
  keep: (kv, id) => kv.keepSession(id),
  close: (kv, id) => kv.closeSession(id),
};

for (const [name, use] of Object.entries(leaseUses)) {
  test(`a lease is for its owner and root, one without an owner for all: ${name}`, async () => {
    for (const [owner, allowed] of [
      [ann, ann],
      [ann, root],
      [root, root],
      [ann, node.kv],
    ] as const) {
      const { id } = await owner.grantLease(TTL_MS);
      const message = 'the lease belongs to another user; only its owner and root may use it';
      await assert.rejects(use(bob, id), { code: 'PERMISSION_DENIED', message, details: { mayHaveHappened: false } });
      await assert.rejects(use(anonymous, id), { code: 'UNAUTHENTICATED' });
      await use(allowed, id);
    }
    for (const creator of [node.kv, anonymous])
      for (const kv of [bob, anonymous]) await use(kv, (await creator.grantLease(TTL_MS)).id);
  });
}

for (const [name, use] of Object.entries(sessionUses)) {
  test(`a session is for its owner and root: ${name}`, async () => {
    for (const allowed of [ann, root]) {
      const { id } = await ann.openSession();
      const message = 'the session belongs to another user; open a new one';
      await assert.rejects(use(bob, id), { code: 'SESSION_EXPIRED', message });
      await assert.rejects(use(anonymous, id), { code: 'UNAUTHENTICATED' });
      await use(allowed, id);
    }
  });
}

test('another user can neither use up, acknowledge nor read the numbers of a session', async () => {
  const { id } = await ann.openSession();
  const first = await ann.increment(bytes('n'), stamp(id));
  for (const sequence of [1, 2, 500])
    await assert.rejects(bob.increment(bytes('m'), stamp(id, sequence)), { code: 'SESSION_EXPIRED' });
  assert.deepEqual(await ann.increment(bytes('n'), stamp(id)), first);
  assert.equal((await ann.increment(bytes('n'), stamp(id, 2))).value, 2);
});

test('a session without an owner goes to its first user, with its results', async () => {
  for (const creator of [node.kv, anonymous]) {
    const { id } = await creator.openSession();
    const first = await anonymous.increment(bytes('adopted'), stamp(id));
    assert.deepEqual(await ann.increment(bytes('adopted'), stamp(id)), first);
    await assert.rejects(bob.keepSession(id), { code: 'SESSION_EXPIRED' });
  }
});

test('a write that was denied without credentials can be repeated with them', async () => {
  const options = { ...stamp((await anonymous.openSession()).id), lease: (await ann.grantLease(TTL_MS)).id };
  await assert.rejects(anonymous.put(bytes('again'), value, options), { code: 'UNAUTHENTICATED' });
  assert.equal((await ann.put(bytes('again'), value, options)).version, 1);
});

test('a user lists only own leases, also in pages', async () => {
  const own = as(14);
  const ids: bigint[] = [];
  for (const kv of [own, ann, node.kv, own]) ids.push((await kv.grantLease(TTL_MS)).id);
  const idsOf = async (kv: KvService) => (await kv.leases()).map(({ id }) => id).filter((id) => ids.includes(id));
  assert.deepEqual(new Set(await idsOf(own)), new Set([ids[0], ids[3]]));
  assert.deepEqual(new Set(await idsOf(root)), new Set(ids));
  const sizes: number[] = [];
  for await (const { leases } of await own.listLeases({ limit: 1 })) sizes.push(leases.length);
  assert.deepEqual(sizes, [1]);
});

test('to end a lease needs write on its keys, and to list them read, also for its owner', async () => {
  for (const creator of [ann, node.kv]) {
    const { id } = await creator.grantLease(TTL_MS);
    for (const key of ['a/1', 'a/2', 'c/1']) await creator.put(bytes(key), value, { lease: id });
    const code = 'PERMISSION_DENIED';
    const lacking = (right: string) => ({
      code,
      message: `the lease has keys that you may not ${right}; root can list them with: kvorum lease show ID`,
    });
    const [reader, writer] = [as(11, ['a/'], ['']), as(11, ['a/', 'c/'], ['c/'])];
    await assert.rejects(reader.revokeLease(id), lacking('write'));
    if (creator === ann) await assert.rejects(reader.keepLease(id), lacking('write'));
    else await reader.keepLease(id);
    assert.equal((await reader.getLease(id, true)).keys.length, 3);
    assert.equal((await writer.getLease(id)).ttlMs, TTL_MS);
    const { pages } = await writer.listLeaseKeys(id, bytes('c/'));
    await assert.rejects(pages[Symbol.asyncIterator]().next(), lacking('read'));
    await writer.keepLease(id);
    assert.equal((await writer.revokeLease(id)).deleted, 3);
  }
});

test('a key that is attached while a lease is being revoked is checked, too', async () => {
  const service = await executeOf(node)(
    { name: 'service', access: 'read', needs: 'user', ranges: () => [], run: (found) => Promise.resolve(found) },
    {},
    { keyspace: '', caller: 'local', timeoutMs: undefined },
  );
  const granted = ['1', '2', '3', '4', '5'];
  const revokeWith = async (...keys: string[]) => {
    const { id: lease } = await node.kv.grantLease(TTL_MS);
    const propose: typeof service.propose = async (...all) => {
      for (const key of keys.splice(0, 1)) await node.kv.put(bytes(key), value, { lease });
      return service.propose(...all);
    };
    return (await endLease({ reader: service.reader, propose }, lease, undefined, ownerOf(12, granted))).kind;
  };
  assert.equal(await revokeWith(...granted.slice(1)), 'leaseRevoked');
  await assert.rejects(revokeWith(...granted), { code: 'UNAVAILABLE', details: { mayHaveHappened: false } });
  await assert.rejects(revokeWith('1', 'secret'), { code: 'PERMISSION_DENIED' });
  assert.ok((await node.kv.get(bytes('secret'))).kv);
});

test("whoever may write a key may change or detach it, though it is on another user's lease", async () => {
  const { id } = await ann.grantLease(TTL_MS);
  for (const key of ['kept', 'taken']) await ann.put(bytes(key), value, { lease: id });
  await bob.put(bytes('kept'), value, { ttlMs: 'keep' });
  await bob.put(bytes('taken'), value);
  assert.deepEqual((await ann.getLease(id, true)).keys.map(text), ['kept']);
});

test('the ranges of a revocation have a limit', async () => {
  const { id: lease } = await ann.grantLease(TTL_MS);
  // The command has 16 bytes, and 8 more for each range.
  const lengths = [43_000, 43_000, (REVOKE_BYTES_MAX - 16 - 3 * 8) / 2 - 86_000];
  const keys = lengths.map((length, at) => `${at}`.repeat(length + 1));
  for (const key of keys) await ann.put(bytes(key), value, { lease });
  const grants = keys.map((key) => key.slice(1));
  await assert.rejects(as(11, [...keys.slice(0, 1), ...grants]).revokeLease(lease), { code: 'REQUEST_TOO_LARGE' });
  assert.equal((await as(11, grants).revokeLease(lease)).deleted, 3);
});
