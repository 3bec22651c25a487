/**
 * Requests to keyspaces through whole nodes, on simulated machines.
 *
 * Longer than 400 lines because one test runs every operation.
 */
import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { test, type TestContext } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { executeOf } from '../node/server.js';
import { WriteOrder } from '../service/batch.js';
import type * as Kv from '../service/kv-service.js';
import type { Operation } from '../service/operation.js';
import { operations } from '../service/operations/operations.js';
import { WATCHES_PER_CONNECTION_MAX } from '../service/watch/limits.js';
import { hostOf } from '../testing/machines/world.js';
import { ROUTED_BYTES_MAX } from './router.js';
import { bytes, RequestRig, text } from './testing/sharded-rig.js';
import { ownListingOf } from '../service/list-pages.js';

/** Pages are Buffers on a replica, and plain bytes after forwarding. */
const asJson = (result: object): string =>
  JSON.stringify(result, (name, value: Uint8Array[]) => (name === 'pages' ? value.map((page) => [...page]) : value));
const key = bytes('k');
const MIB = 1024 * 1024;

/** A cluster with the keyspace `a`. */
class Rig extends RequestRig {
  static async open(t: TestContext, nodes: number, replicas: number): Promise<Rig> {
    const rig = new Rig({ nodes });
    await rig.serve(t);
    await rig.create('a', replicas);
    return rig;
  }

  async create(name: string, replicas: number): Promise<void> {
    await this.drive(this.node(1).cluster.keyspaces.create(name, { replicas }));
    await this.pass(300);
  }

  kv(id: number, name = 'a'): Kv.KvService {
    return this.node(id).keyspace(name);
  }

  shardOn(id: number, name = 'a'): Kv.ShardStatus | undefined {
    if (this.machine(id).life?.isAlive !== true) return undefined;
    const { shards } = this.node(id).status();
    return shards.find(({ keyspace }) => keyspace === name);
  }

  /** A node without a replica. */
  outsider(name = 'a'): number {
    return this.ids.find((id) => this.shardOn(id, name) === undefined) ?? assert.fail('all nodes have a replica');
  }

  shardLeader(name = 'a'): number {
    return this.ids.find((id) => this.shardOn(id, name)?.role === 'leader') ?? assert.fail('no leader');
  }

  async metric(id: number, name: string): Promise<number> {
    const metrics = await this.drive(this.node(id).metricsText());
    return Number(new RegExp(`^kvorum_forwarding_${name}_total (\\d+)`, 'm').exec(metrics)?.[1]);
  }

  async fill(id: number, count: number, valueBytes = 1): Promise<void> {
    const puts = Array.from({ length: count }, (_, at) =>
      this.kv(id).put(bytes(`k${String(at).padStart(5, '0')}`), new Uint8Array(valueBytes)),
    );
    await this.drive(Promise.all(puts));
  }

  /** The stream of one replica. That of `kv.backup` asks a replica only when it is read. */
  openBackup(id: number): Promise<Kv.Backup> {
    const call = { keyspace: 'a', caller: 'local', timeoutMs: undefined } as const;
    return this.drive(executeOf(this.node(id))(operations.backup, {}, call));
  }

  /** Takes the replica from a node that goes on running. */
  async drain(id: number): Promise<void> {
    await this.drive(this.node(id).cluster.setWantedVoters(3));
    await this.drive(this.node(id).cluster.demote(id));
    await this.until(() => this.shardOn(id) === undefined, 'the replica to be deleted');
  }
}

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

type Send = <Request, Result>(operation: Operation<Request, Result>, request: NoInfer<Request>) => Promise<Result>;

/** Uses every operation, and notes each result or error. Times and random ids are left out. */
async function useEverything(execute: Send): Promise<{ used: Set<string>; seen: unknown[] }> {
  const used = new Set<string>();
  const seen: unknown[] = [];
  const send: Send = (operation, request) => {
    used.add(operation.name);
    return execute(operation, request);
  };
  const note = async (work: Promise<unknown>): Promise<void> => {
    seen.push(await work.catch((error: KvorumError) => [error.code, error.message, error.details]));
  };
  await useKeys(send, note);
  await useLeasesAndSessions(send, note);
  await useStreams(send, note);
  return { used, seen };
}

async function useKeys(send: Send, note: (work: Promise<unknown>) => Promise<void>): Promise<void> {
  const { get, put, increment, expire, txn, count } = operations;
  await note(send(get, { key, options: {} }));
  await note(send(put, { key, value: bytes('v'), options: {} }));
  await note(send(put, { key, value: bytes('v'), options: { ifAbsent: true } }));
  await note(send(put, { key: bytes(''), value: key, options: {} }));
  await note(send(put, { key: bytes('large'), value: new Uint8Array(1.5 * MIB - 5).fill(7), options: {} }));
  for (const options of [{}, { consistency: 'serializable' }, { revision: 1 }, { revision: 99 }] as const)
    await note(send(get, { key, options }));
  await note(send(get, { key, options: { budget: { bytesLeft: -1 } } }));
  for (const options of [{}, { revision: 99 }]) {
    const paging = send(operations.getPage, {
      keys: [key, bytes('missing'), bytes('large')],
      options,
      bytesMax: 1_000,
    });
    await note(paging.then((page) => ({ ...page, rows: [...page.rows] })));
  }
  await note(send(increment, { key, options: {} }));
  await note(send(increment, { key: bytes('n'), options: { by: -(2 ** 40) } }));
  await note(send(increment, { key: bytes('n'), options: { min: 0 } }));
  await note(send(expire, { key, ttlMs: 'never', options: {} }));
  const read = { kind: 'get', key: bytes('a'), rangeEnd: bytes('l'), limit: 0, keysOnly: false } as const;
  const compare = { key, rangeEnd: undefined, result: 'equal', target: 'lease', operand: 0n } as const;
  let deepest: Kv.Txn = { compares: [compare], success: [read], failure: [] };
  for (let depth = 0; depth < 9; depth += 1) {
    if (depth >= 6) await note(send(txn, { txn: deepest, options: {} }));
    deepest = { compares: [], success: [{ kind: 'transaction', transaction: deepest }], failure: [] };
  }
  await note(send(operations.delete, { key: bytes('n'), options: { ifModRevision: 1 } }));
  await note(send(operations.delete, { key: bytes('n'), options: {} }));
  await note(send(count, { prefix: key }));
  await note(send(operations.position, { prefix: key }));
  for (const revision of [undefined, 99]) {
    await note(send(operations.range, { key: read.key, rangeEnd: read.rangeEnd, revision }).then(asJson));
    await note(send(operations.hashRecords, { revision }));
  }
  await note(send(operations.wholeTxn, { txn: { compares: [compare], success: [read], failure: [] } }).then(asJson));
}

async function useLeasesAndSessions(send: Send, note: (work: Promise<unknown>) => Promise<void>): Promise<void> {
  const { grantLease, keepLease, revokeLease, listLeases, listLeaseKeys, put } = operations;
  const id = 2n ** 63n - 1n;
  for (const each of [id, id, 5n]) await note(send(grantLease, { ttlMs: 60_000, id: each }));
  await note(send(keepLease, { id }));
  await note(send(put, { key: bytes('leased'), value: key, options: { lease: id } }));
  await note(send(operations.expire, { key: bytes('leased'), ttlMs: 1000, options: {} }));
  for (const request of [{}, { limit: 1 }, { cursor: 1 }]) {
    const pages = await collect(await send(listLeases, request));
    await note(Promise.resolve(pages.map(({ leases, cursor }) => [leases.map((lease) => lease.id), cursor])));
  }
  for (const each of [id, 6n])
    await note(send(listLeaseKeys, { id: each }).then(async ({ lease, pages }) => [lease.id, await collect(pages)]));
  await note(send(revokeLease, { id }));
  await note(send(keepLease, { id }));
  const session = { id: (await send(operations.openSession, {})).id, sequence: 1, firstUnacknowledged: 1 };
  for (let round = 0; round < 2; round += 1) await note(send(put, { key, value: key, options: { session } }));
  await note(send(operations.keepSession, { id: session.id }));
  await note(send(operations.closeSession, { id: session.id }));
  await note(send(operations.keepSession, { id: session.id }));
}

async function useStreams(send: Send, note: (work: Promise<unknown>) => Promise<void>): Promise<void> {
  const firstBatch = async (watch: Kv.Watch) => {
    watch.requestProgress();
    for await (const batch of watch.batches) return [watch.fromRevision, batch];
    return 'ended';
  };
  const whole = async ({ revision, pages, nextKey }: Kv.Listing) => [revision, await collect(pages), nextKey()];
  for (const request of [{}, { limit: 1 }, { limit: 1, reverse: true }, { prefix: bytes('x') }, { revision: 99 }])
    await note(send(operations.list, request).then(ownListingOf).then(whole));
  await note(send(operations.watch, { key, fromRevision: 1, prevKv: true, connection: send }).then(firstBatch));
  await note(send(operations.watch, {}).then(firstBatch));
  for (const revision of [4, 4, 99]) await note(send(operations.compact, { revision }));
  await note(send(operations.watch, { fromRevision: 1 }));
  await send(operations.put, { key: bytes('j/1'), value: key, options: {} });
  const wait = await send(operations.waitUnclaimed, { prefix: bytes('j/'), marks: bytes('m/') });
  await note(collect(wait.answers));
  const backup = await send(operations.backup, {});
  await note(send(operations.backup, {}));
  await note(collect(backup.chunks).then((chunks) => [backup.revision, Buffer.concat(chunks).length > 1.5 * MIB]));
  await send(operations.findKeyspace, {});
}

test('every operation gives the same results and errors as in default, on a replica and through another node', async (t) => {
  const rig = await Rig.open(t, 2, 1);
  await rig.create('b', 1);
  const use = (id: number, keyspace: string) => {
    const call = { keyspace, caller: 'anonymous', timeoutMs: undefined } as const;
    return rig.drive(useEverything((operation, request) => executeOf(rig.node(id))(operation, request, call)));
  };
  const expected = await use(1, '');
  assert.deepEqual(expected.used, new Set(Object.keys(operations)));
  const [holder, outsider] = [rig.shardLeader('a'), rig.outsider('b')];
  const before = await rig.metric(holder, 'sent_requests');
  assert.deepEqual(await use(holder, 'a'), expected);
  assert.equal(await rig.metric(holder, 'sent_requests'), before);
  assert.deepEqual(await use(outsider, 'b'), expected);
  assert.ok((await rig.metric(outsider, 'sent_requests')) > 40);
  assert.ok((await rig.metric(rig.shardLeader('b'), 'received_requests')) > 40);
});

test('a write whose answer is lost is not sent again, and says that it may have happened', async (t) => {
  const rig = await Rig.open(t, 4, 3);
  const [outsider, leader] = [rig.outsider(), rig.shardLeader()];
  for (const [timeoutMs, code] of [
    [500, 'TIMEOUT'],
    [10_000, 'UNAVAILABLE'],
  ] as const) {
    await rig.drive(rig.kv(outsider).increment(key));
    rig.network.cut(hostOf(leader), hostOf(outsider));
    const error = await rig.drive(
      rig
        .kv(outsider)
        .increment(key, { timeoutMs })
        .catch((cause: unknown) => cause),
    );
    assert.ok(error instanceof KvorumError);
    assert.deepEqual([error.code, error.details.mayHaveHappened], [code, true]);
    rig.network.heal();
    await rig.pass(100);
  }
  assert.equal(text((await rig.drive(rig.kv(outsider).get(key))).kv?.value), '4');
});

test('reads go to another replica when theirs hangs, and so do later writes; a backup waits for its own', async (t) => {
  const rig = await Rig.open(t, 4, 3);
  const [outsider, leader] = [rig.outsider(), rig.shardLeader()];
  await rig.drive(rig.kv(outsider).put(key, key));
  const backup = await rig.openBackup(outsider);
  rig.cutLink(outsider, leader);
  const chunks = collect(backup.chunks);
  assert.equal(text((await rig.drive(rig.kv(outsider).get(key, { timeoutMs: 2000 }))).kv?.value), 'k');
  assert.equal((await rig.drive(rig.kv(outsider).put(key, key, { timeoutMs: 500 }))).version, 2);
  rig.network.heal();
  assert.ok((await rig.drive(chunks)).length > 0);
});

test('writes wait for a new leader in their order, and fail for certain without a majority', async (t) => {
  const rig = await Rig.open(t, 7, 3);
  const outsider = rig.outsider();
  const kv = rig.kv(outsider);
  rig.machine(rig.shardLeader()).kill();
  await rig.pass(30);
  const value = bytes('0');
  const puts = Array.from({ length: 10 }, (_, at) => kv.put(key, value.fill(48 + at)));
  value.fill(0);
  assert.deepEqual(
    (await rig.drive(Promise.all(puts))).map(({ version }) => version),
    [1, 2, 3, 4, 5, 6, 7, 8, 9, 10],
  );
  assert.equal(text((await rig.drive(kv.get(key))).kv?.value), '9');
  rig.machine(rig.shardLeader()).kill();
  await rig.pass(500);
  const sinceMs = rig.clock.nowMs();
  await assert.rejects(rig.drive(kv.put(key, key, { timeoutMs: 500 })), {
    code: 'UNAVAILABLE',
    message:
      /^no replica of keyspace "a" served the request in time \(last asked node \d: its replica knows no leader\)/,
    details: { mayHaveHappened: false, leader: undefined },
  });
  assert.ok(rig.clock.nowMs() - sinceMs <= 500);
  assert.equal(text((await rig.drive(kv.get(key, { consistency: 'serializable' }))).kv?.value), '9');
});

test('a write of a batch that waits for a new leader never takes effect after a later one', async (t) => {
  const rig = await Rig.open(t, 4, 3);
  const execute = executeOf(rig.node(rig.outsider()));
  const call = { keyspace: 'a', caller: 'local', timeoutMs: undefined, order: new WriteOrder() } as const;
  rig.machine(rig.shardLeader()).kill();
  await rig.pass(30);
  // Parts of a large batch leave at different times, and only some of them meet the new leader.
  const puts: Promise<number | KvorumError>[] = [];
  let hasSucceeded = false;
  const succeeded = ({ revision }: Kv.PutResult): number => {
    hasSucceeded = true;
    return revision;
  };
  for (let count = 0; count < 2_000; count += 1) {
    if (hasSucceeded) break;
    puts.push(
      execute(operations.put, { key, value: key, options: {} }, call).then(succeeded, (error: KvorumError) => error),
    );
    await rig.pass(2);
  }
  const results = await rig.drive(Promise.all(puts));
  const revisions = results.filter((result) => typeof result === 'number');
  assert.deepEqual(
    revisions,
    revisions.toSorted((a, b) => a - b),
  );
  const refusals = results.filter((result) => result instanceof KvorumError);
  assert.ok(revisions.length > 0 && refusals.length > 0);
  for (const { code, details } of refusals) assert.deepEqual([code, details.mayHaveHappened], ['UNAVAILABLE', false]);
  assert.equal((await rig.drive(execute(operations.get, { key, options: {} }, call))).kv?.version, revisions.length);
});

test('no write fails and a watch misses nothing while the replica moves away from the node, and the next stops', async (t) => {
  const rig = await Rig.open(t, 4, 3);
  const first = rig.shardLeader();
  const kv = rig.kv(first);
  const watch = await rig.drive(kv.watch({ key }));
  const batches = collect(watch.batches);
  const state = { isWriting: true, count: 0 };
  const write = async (): Promise<void> => {
    for (; state.isWriting; state.count += 1) await kv.increment(key);
  };
  const writers = Promise.all([write(), write()]);
  writers.catch(() => undefined);
  await rig.drain(first);
  await rig.pass(200);
  await rig.machine(rig.shardLeader()).stop();
  await rig.pass(300);
  state.isWriting = false;
  await rig.drive(writers);
  await rig.pass(100);
  watch.close();
  const values = (await rig.drive(batches)).flatMap(({ events }) => events.map(({ kv }) => Number(text(kv.value))));
  assert.ok(state.count > 50);
  assert.deepEqual(
    values,
    Array.from({ length: state.count }, (_, at) => at + 1),
  );
});

test('lists and fragmented watches go on where they were when their replica dies; a backup fails', async (t) => {
  const rig = await Rig.open(t, 4, 3);
  const outsider = rig.outsider();
  const kv = rig.kv(outsider);
  await rig.fill(outsider, 1500, 300);
  const lists = await rig.drive(Promise.all([kv.list({ limit: 1400 }), kv.list({ reverse: true })]));
  const backup = await rig.openBackup(outsider);
  const watch = await rig.drive(kv.watch({ fragment: true, prevKv: true }));
  const deletes = [{ kind: 'delete', key, rangeEnd: bytes('l') }] as const;
  await rig.drive(kv.txn({ compares: [], success: deletes, failure: [] }));
  const { promise: killed, resolve: onKilled } = Promise.withResolvers<void>();
  const readList = async ({ pages, nextKey }: Kv.Listing) => {
    const keys: string[] = [];
    for await (const page of pages) await killed.then(() => keys.push(...page.map((row) => text(row.key))));
    return [keys, text(nextKey())];
  };
  const readWatch = async () => {
    const keys: string[] = [];
    for await (const { events, isFragment } of watch.batches) {
      assert.ok(keys.length > 0 || isFragment);
      await killed.then(() => keys.push(...events.map((event) => text(event.kv.key))));
      if (!isFragment) break;
    }
    return keys;
  };
  const all = Promise.all([...lists.map(readList), readWatch()]);
  await rig.pass(100);
  rig.machine(rig.shardLeader()).kill();
  onKilled();
  const keys = Array.from({ length: 1500 }, (_, at) => `k${String(at).padStart(5, '0')}`);
  assert.deepEqual(await rig.drive(all), [[keys.slice(0, 1400), 'k01400'], [keys.toReversed(), ''], keys]);
  await assert.rejects(rig.drive(collect(backup.chunks)), { code: 'UNAVAILABLE', message: /broke off/ });
});

test('a drop ends watches and refuses writes; the id of a dropped keyspace is refused when its name is back', async (t) => {
  const rig = await Rig.open(t, 2, 1);
  const watches = await rig.drive(Promise.all(rig.ids.map((id) => rig.kv(id).watch())));
  const [reading, late] = [await rig.drive(rig.kv(1).watch()), await rig.drive(rig.kv(2).watch())];
  const ends = watches.map(({ batches }) => assert.rejects(collect(batches), { code: 'KEYSPACE_NOT_FOUND' }));
  await rig.drive(rig.node(1).cluster.keyspaces.drop('a'));
  await rig.drive(Promise.all(ends));
  const refusal = { code: 'KEYSPACE_NOT_FOUND', details: { field: 'keyspace', mayHaveHappened: false } };
  for (const id of rig.ids) await assert.rejects(rig.drive(rig.kv(id).put(key, key)), refusal);
  await rig.create('a', 1);
  for (const { batches } of [reading, late])
    await assert.rejects(rig.drive(collect(batches)), { code: 'KEYSPACE_NOT_FOUND' });
  const call = { keyspace: 'a', caller: 'anonymous', timeoutMs: undefined, historyId: String(late.historyId) } as const;
  for (const id of rig.ids) {
    const put = executeOf(rig.node(id))(operations.put, { key, value: key, options: {} }, call);
    await assert.rejects(rig.drive(put), { code: 'HISTORY_CHANGED', details: { mayHaveHappened: false } });
  }
  assert.equal((await rig.drive(rig.kv(2).count())).count, 0);
});

test('a node that is cut off does not call a keyspace unknown', async (t) => {
  const rig = await Rig.open(t, 3, 1);
  for (const id of [1, 2]) rig.cutLink(3, id);
  await assert.rejects(rig.drive(rig.kv(3, 'new').put(key, key, { timeoutMs: 200 })), {
    code: 'UNAVAILABLE',
    message: 'this node cannot look up keyspace "new": no quorum answered in time; to see the reason: kvorum health',
  });
});

test('large answers come in parts, and the memory for waiting requests has a limit', async (t) => {
  const rig = await Rig.open(t, 2, 1);
  await rig.create('b', 1);
  const outsider = rig.outsider();
  const kv = rig.kv(outsider);
  await rig.fill(outsider, 9, MIB);
  const watch = await rig.drive(kv.watch({ prevKv: true }));
  const get = (options = {}) => kv.get(bytes('k00000'), options);
  const gets = await rig.drive(Promise.all(Array.from({ length: 20 }, () => get())));
  assert.ok(gets.every((found) => found.kv?.value.length === MIB));
  assert.ok((await rig.metric(outsider, 'retries')) > 0);
  const budget = { bytesLeft: MIB };
  const shared = await rig.drive(Promise.allSettled([get({ budget }), get({ budget })]));
  assert.deepEqual([shared[0].status, shared[1].status], ['fulfilled', 'rejected']);
  await rig.drive(kv.txn({ compares: [], success: [{ kind: 'delete', key, rangeEnd: bytes('l') }], failure: [] }));
  const batch = await rig.drive(watch.batches[Symbol.asyncIterator]().next());
  assert.equal(batch.done === true ? 0 : batch.value.events.length, 9);

  rig.cutLink(1, 2);
  const put = (name: string) => rig.kv(outsider, name).put(key, new Uint8Array(MIB - 600), { timeoutMs: 20 });
  const count = ROUTED_BYTES_MAX / 2 / MIB;
  const puts = [...Array.from({ length: count + 1 }, () => put('a')), put('b')];
  const codes = await rig.drive(Promise.all(puts.map((each) => each.then(String, ({ code }: KvorumError) => code))));
  assert.deepEqual(
    codes.flatMap((code, at) => (code === 'TOO_MANY_REQUESTS' ? at : [])),
    [count],
  );
});

test('forwarded watches count for their connection', async (t) => {
  const rig = await Rig.open(t, 2, 1);
  const kv = rig.kv(rig.outsider());
  const open = () => kv.watch({ key, connection: rig });
  const watches = await rig.drive(Promise.all(Array.from({ length: WATCHES_PER_CONNECTION_MAX }, open)));
  await assert.rejects(rig.drive(open()), { code: 'TOO_MANY_REQUESTS' });
  watches[0]?.close();
  (await rig.drive(open())).close();
});
