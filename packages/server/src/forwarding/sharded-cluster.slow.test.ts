/** Sharded keyspaces through whole nodes, on simulated machines. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvorumError, keyAfter, slotOf, slotOfLease } from '@kvorum/protocol';
import type { Random } from '../env/env.js';
import { below, createSeededRandom } from '../env/testing/seeded-random.js';
import { executeOf } from '../node/kvorum-node.js';
import type * as Kv from '../service/kv-service.js';
import { operations } from '../service/operations/operations.js';
import { ROUTED_BYTES_MAX } from './router.js';
import { bytes, keyIn, rowsOf, ShardedRig, text } from './testing/sharded-rig.js';

const MIB = 1024 * 1024;
const value = bytes('v');
const put = (key: string, lease = 0n): Kv.TxnOperation => ({
  kind: 'put',
  key: bytes(key),
  value,
  lease,
  ttlMs: undefined,
});
const ascending = (a: bigint, b: bigint): number => Number(a - b);
const txnOf = (...success: Kv.TxnOperation[]): Kv.Txn => ({ compares: [], success, failure: [] });

test('transactions, leases and sessions stay within their slot or shard', async (t) => {
  const rig = await ShardedRig.open(t, 3, 1, 4);
  const [kv, other] = [rig.kv(1), rig.kv(2)];
  const work = async (): Promise<void> => {
    const { revision } = await kv.txn(txnOf(put('{a}1'), put('x{a}2')));
    assert.equal((await other.get(bytes('x{a}2'))).kv?.modRevision, revision);
    await assert.rejects(kv.txn(txnOf(put('a'), put('b'))), { code: 'CROSS_SLOT' });
    assert.deepEqual(await kv.txn(txnOf()), { succeeded: true, results: [], revision: 0, isCompacted: false });
    const listing = await other.list({ prefix: bytes('{a}'), revision });
    assert.deepEqual([listing.revision, listing.cursor, (await rowsOf(listing)).length], [revision, undefined, 1]);

    const ids = new Set<bigint>();
    for (const key of [0, 1, 1, 3].map((shard) => keyIn(shard, 4))) {
      const { id } = await kv.grantLease(60_000, 0n, { key });
      assert.equal(slotOfLease(id), slotOf(key));
      await other.put(key, value, { lease: id });
      await assert.rejects(other.put(bytes('a'), value, { lease: id }), { code: 'CROSS_SLOT' });
      await other.keepLease(id);
      assert.deepEqual((await other.getLease(id, true)).keys, [key]);
      ids.add(id);
    }
    ids.add((await kv.grantLease(60_000, BigInt(slotOf(bytes('a'))))).id);
    await kv.put(bytes('a'), value, { lease: 15_495n });
    await assert.rejects(kv.grantLease(60_000), { code: 'INVALID_ARGUMENT', message: /needs a key/ });
    for (const limit of [0, 1, 2, 5]) assert.deepEqual(await leaseIds(other, limit), [...ids].sort(ascending));
    assert.equal((await other.revokeLease(15_495n)).deleted, 1);

    const key = keyIn(2, 4);
    await assert.rejects(kv.openSession(), { code: 'INVALID_ARGUMENT', message: /needs a key/ });
    const session = { id: (await kv.openSession({ key })).id, sequence: 1, firstUnacknowledged: 1 };
    for (const each of [kv, other]) assert.equal((await each.increment(key, { session })).value, 1);
    const refusal = { code: 'SESSION_EXPIRED', message: /only in the shard/, details: { mayHaveHappened: false } };
    await assert.rejects(kv.put(keyIn(0, 4), value, { session }), refusal);
    await other.keepSession(session.id, { key });
    await other.closeSession(session.id, { key });
    await assert.rejects(kv.keepSession(session.id, { key }), { code: 'SESSION_EXPIRED' });
  };
  await rig.drive(work());
});

async function leaseIds(kv: Kv.KvService, limit: number): Promise<bigint[]> {
  const ids: bigint[] = [];
  for (let cursor: number | undefined = 0; cursor !== undefined; ) {
    const before = ids.length;
    for await (const page of await kv.listLeases({ cursor, limit })) {
      ids.push(...page.leases.map(({ id }) => id));
      cursor = page.cursor as number | undefined;
    }
    assert.ok(limit === 0 || ids.length - before <= limit);
  }
  return ids.sort(ascending);
}

test('one shard has all rules of slots, and revisions and cursors are refused where they mean nothing', async (t) => {
  const rig = await ShardedRig.open(t, 1, 1, 1);
  const { keyspaces } = rig.node(1).cluster;
  const kv = rig.kv(1);
  const work = async (): Promise<void> => {
    await assert.rejects(kv.txn(txnOf(put('a'), put('b'))), { code: 'CROSS_SLOT' });
    const numbered = [
      kv.list({ revision: 1 }),
      kv.count({ revision: 1 }),
      kv.watch({ fromRevision: 1 }),
      kv.compact(1),
    ];
    await Promise.all(numbered.map((call) => assert.rejects(call, { code: 'CROSS_SLOT', message: /cursor/ })));
    const { cursor = '' } = await kv.list();
    await keyspaces.create('plain', { replicas: 1 });
    await keyspaces.create('other', { replicas: 1, shards: 1 });
    const refuses = (own: Kv.KvService, given: string, code: string) =>
      Promise.all(
        [own.list({ cursor: given }), own.watch({ cursor: given }), own.compact(given)].map((call) =>
          assert.rejects(call, { code }),
        ),
      );
    await refuses(rig.kv(1, 'plain'), cursor, 'INVALID_ARGUMENT');
    await refuses(rig.kv(1, 'default'), cursor, 'INVALID_ARGUMENT');
    await refuses(rig.kv(1, 'other'), cursor, 'HISTORY_CHANGED');
    await refuses(kv, cursor.slice(0, -1), 'INVALID_ARGUMENT');
    await refuses(kv, '', 'INVALID_ARGUMENT');
  };
  await rig.drive(work());
});

test('a shard that is down stalls only its own keys, and no list, count or watch leaves it out', async (t) => {
  const rig = await ShardedRig.open(t, 4, 1, 4);
  const replicas = await rig.replicas();
  const down = replicas.findIndex((nodes) => nodes.includes(4));
  const kv = rig.kv(1);
  const watch = await rig.drive(kv.watch({ prefix: bytes('none') }));
  const reading = assert.rejects(watch.batches[Symbol.asyncIterator]().next(), { code: 'UNAVAILABLE' });
  rig.machine(4).kill();
  await rig.pass(2_000);

  const large = new Uint8Array(MIB);
  const stalled = Array.from({ length: ROUTED_BYTES_MAX / MIB }, () =>
    kv.put(keyIn(down, 4), large).catch((error: KvorumError) => error.code),
  );
  const beforeMs = rig.clock.nowMs();
  await rig.drive(kv.put(keyIn((down + 1) % 4, 4), large));
  assert.ok(rig.clock.nowMs() - beforeMs < 500);
  assert.deepEqual(new Set(await rig.drive(Promise.all(stalled))), new Set(['UNAVAILABLE', 'TOO_MANY_REQUESTS']));

  const message = new RegExp(`no replica of slots ${down * 4096} to ${down * 4096 + 4095} of keyspace "s"`);
  const calls = [kv.list(), kv.count(), kv.watch(), kv.leases(), kv.compact(watch.cursor ?? '')];
  await rig.drive(
    Promise.all([reading, ...calls.map((call) => assert.rejects(call, { code: 'UNAVAILABLE', message }))]),
  );
  const call = { keyspace: 's', caller: 'local', timeoutMs: undefined } as const;
  const view = await rig.drive(executeOf(rig.node(1))(operations.findKeyspace, {}, call));
  assert.deepEqual(
    view?.shards?.map(({ leader, voters }) => [leader, voters]),
    replicas.map((nodes, at) => [at === down ? undefined : nodes[0], nodes]),
  );
});

test('a stopped list holds its revisions in all shards; after a compaction, older cursors are refused', async (t) => {
  const rig = await ShardedRig.open(t, 2, 1, 4);
  const kv = rig.kv(1);
  const keys = [0, 1, 2].map((shard) => keyIn(shard, 4));
  const writeAll = () => Promise.all([...keys, ...keys].map((key) => kv.increment(key)));
  const now = async (): Promise<string> => {
    const listing = await kv.list();
    await rowsOf(listing);
    return listing.cursor ?? '';
  };
  const work = async (): Promise<void> => {
    const old = await now();
    await writeAll();
    const first = await kv.list({ limit: 1 });
    await rowsOf(first);
    await writeAll();
    assert.equal((await kv.compact(await now())).cursor, first.cursor);
    assert.equal((await kv.compact(old)).cursor, first.cursor);
    const rest = await rowsOf(await kv.list({ cursor: first.cursor, from: first.nextKey() }));
    assert.deepEqual(
      rest.map((row) => text(row.value)),
      ['2', '2'],
    );
    for (const call of [() => kv.watch({ cursor: old }), () => kv.list({ cursor: old })])
      await assert.rejects(call, { code: 'COMPACTED', details: { field: 'cursor' } });
  };
  await rig.drive(work());
});

test('a transaction in fragments is not interleaved, and a cursor resumes after any of its events', async (t) => {
  const rig = await ShardedRig.open(t, 2, 1, 4);
  const kv = rig.kv(1);
  const names = Array.from({ length: 1_500 }, (_, at) => `{t}${String(at).padStart(4, '0')}`);
  await rig.drive(Promise.all(names.map((name) => kv.put(bytes(name), value))));
  // The watch ends within the range of the delete, so no event tells that the revision is complete.
  const options = { range: { start: bytes('a'), end: bytes('{t}1000') }, fragment: true };
  const watch = await rig.drive(kv.watch(options));
  const others = [0, 1, 2, 3].map((shard) => keyIn(shard, 4));
  const deleteAll = kv.txn(txnOf({ kind: 'delete', key: bytes('{t}'), rangeEnd: bytes('{t~') }));
  await rig.drive(Promise.all([deleteAll, ...others.map((key) => kv.put(key, value))]));
  const batches = await rig.drive(batchesUntil(watch, 1_004));
  const seen = batches.flatMap(({ events }) => events.map(({ kv }) => text(kv.key)));
  assert.ok(batches.some(({ isFragment }) => isFragment));
  assert.deepEqual(seen.slice(seen.indexOf('{t}0000')).slice(0, 1_000), names.slice(0, 1_000));
  const cursors = batches.flatMap(({ events, cursorAfter }) => events.map((_, at) => cursorAfter?.(at + 1)));
  for (const count of [1, 7, 500, 501, 999, 1_003]) {
    const resumed = await rig.drive(rig.kv(2).watch({ ...options, cursor: cursors[count - 1] }));
    const rest = await rig.drive(batchesUntil(resumed, 1_004 - count));
    const keys = rest.flatMap(({ events }) => events.map(({ kv }) => text(kv.key)));
    assert.deepEqual(keys.sort(), seen.slice(count).sort());
  }
});

async function batchesUntil(watch: Kv.Watch, events: number): Promise<Kv.WatchBatch[]> {
  const batches: Kv.WatchBatch[] = [];
  let left = events;
  for await (const batch of watch.batches) {
    batches.push(batch);
    left -= batch.events.length;
    if (left <= 0 && !batch.isFragment) break;
  }
  return batches;
}

test('an idle watch reports progress once for all shards', async (t) => {
  const rig = await ShardedRig.open(t, 2, 1, 8);
  const watch = await rig.drive(rig.kv(1).watch({ prefix: bytes('x'), progress: true }));
  const cursors: (string | undefined)[] = [];
  const reading = (async () => {
    for await (const { cursor } of watch.batches) cursors.push(cursor);
  })();
  await rig.drive(rig.kv(1).put(bytes('a'), value));
  await rig.pass(11_000);
  watch.requestProgress();
  await rig.pass(500);
  watch.close();
  await rig.drive(reading);
  assert.equal(cursors.length, 2);
  assert.notEqual(cursors[0], watch.cursor);
});

test('a long list goes on without gap or repeat when a node dies', async (t) => {
  const rig = await ShardedRig.open(t, 4, 3, 4);
  const keys = Array.from({ length: 400 }, (_, at) => `k${String(at).padStart(3, '0')}`);
  await rig.drive(Promise.all(keys.map((key) => rig.kv(1).put(bytes(key), new Uint8Array(6_000)))));
  const replicas = await rig.replicas();
  const remote = replicas.findIndex((nodes) => !nodes.includes(1));
  const { shards } = await rig.drive(rig.node(1).cluster.keyspaces.describe('s'));
  const listings = await rig.drive(Promise.all([rig.kv(1).list(), rig.kv(1).list({ reverse: true })]));
  await rig.drive(rig.kv(1).delete(bytes('k200')));
  rig.machine(shards[remote]?.leader ?? 0).kill();
  const lists = await rig.drive(Promise.all(listings.map(rowsOf)));
  assert.deepEqual(
    lists.map((rows) => rows.map((row) => text(row.key))),
    [keys, [...keys].reverse()],
  );
});

for (const seed of [2, 3]) {
  test(`lists and watches match a model while replicas move and a node dies (seed ${seed})`, async (t) => {
    const rig = await ShardedRig.open(t, 5, 3, 2 ** seed);
    const model = new Model(rig, seed);
    await rig.drive(model.write(60));
    const listing = await rig.drive(rig.kv(1).list());
    const mirror = new Map((await rig.drive(rowsOf(listing))).map((row) => [text(row.key), row.version]));
    const following = model.follow(mirror, listing.cursor);
    for (let round = 0; round < 12; round += 1) {
      const slow = await rig.drive(rig.kv(1).list({ keysOnly: round % 2 === 0, limit: 1_000 }));
      const before = model.keys();
      if (round === 2) await rig.drive(rig.node(1).cluster.keyspaces.alter('s', { replicas: 1 }));
      if (round === 5) await rig.drive(rig.node(1).cluster.keyspaces.alter('s', { replicas: 5 }));
      if (round === 9) rig.machine(5).kill();
      await rig.pass(round === 8 || round === 9 ? 6_000 : 300);
      await rig.drive(model.write(25));
      assert.deepEqual(
        (await rig.drive(rowsOf(slow))).map((row) => text(row.key)),
        before,
      );
      await rig.drive(model.checkList());
    }
    await rig.until(() => model.unseen === 0, 'all events');
    model.stop();
    await rig.drive(following);
    assert.deepEqual(mirror, model.versions);
  });
}

/** The version of each key shows a missed or repeated event. */
class Model {
  readonly versions = new Map<string, number>();
  /** Events that the follower has not got. */
  unseen = 0;
  readonly #rig: ShardedRig;
  readonly #random: Random;
  #watch: Kv.Watch | undefined;
  #isStopped = false;

  constructor(rig: ShardedRig, seed: number) {
    this.#rig = rig;
    this.#random = createSeededRandom(seed);
  }

  keys(): string[] {
    return [...this.versions.keys()].sort();
  }

  async write(count: number): Promise<void> {
    const keys = new Set(Array.from({ length: count }, () => this.#key()));
    await Promise.all([...keys].map((key) => this.#change(key)));
  }

  /** In pages, each from another node. */
  async checkList(): Promise<void> {
    const [start = '', end = ''] = this.#below(2) === 0 ? ['', 'z'] : [this.#key(), this.#key()].sort();
    const expected = this.keys().filter((key) => key >= start && key < end);
    const reverse = this.#below(2) === 0;
    let options: Kv.ListOptions = { from: bytes(start), end: bytes(end), reverse, limit: 1 + this.#below(30) };
    assert.equal((await this.#kv().count({ from: options.from, end: options.end })).count, expected.length);
    const keys: string[] = [];
    for (;;) {
      const listing = await this.#kv().list(options);
      keys.push(...(await rowsOf(listing)).map((row) => text(row.key)));
      const next = listing.nextKey();
      if (next === undefined) break;
      options = { ...options, cursor: listing.cursor, ...(reverse ? { end: keyAfter(next) } : { from: next }) };
    }
    assert.deepEqual(keys, reverse ? expected.reverse() : expected);
  }

  /** Now and then it breaks off within a batch, and resumes on another node. */
  async follow(mirror: Map<string, number>, first: string | undefined): Promise<void> {
    this.unseen = 0;
    for (let cursor = first; !this.#isStopped; ) {
      this.#watch = await this.#kv().watch({ cursor });
      if (this.#isStopped) this.#watch.close();
      for await (const { events, cursor: after, cursorAfter } of this.#watch.batches) {
        const isBreak = events.length > 0 && this.#below(8) === 0;
        const taken = isBreak ? events.slice(0, 1 + this.#below(events.length)) : events;
        for (const event of taken) this.#apply(mirror, event);
        cursor = isBreak ? cursorAfter?.(taken.length) : after;
        if (isBreak) break;
      }
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#watch?.close();
  }

  #apply(mirror: Map<string, number>, { type, kv }: Kv.WatchEvent): void {
    const key = text(kv.key);
    this.unseen -= 1;
    if (type === 'delete') assert.ok(mirror.delete(key), key);
    else assert.equal(kv.version, (mirror.get(key) ?? 0) + 1, key);
    if (type === 'put') mirror.set(key, kv.version);
  }

  async #change(key: string): Promise<void> {
    const version = this.versions.get(key) ?? 0;
    const isDelete = version > 0 && this.#below(3) === 0;
    const content = new Uint8Array(this.#below(40) === 0 ? 300_000 : 10);
    const send = () => (isDelete ? this.#kv().delete(bytes(key)) : this.#kv().put(bytes(key), content));
    const hasHappened = async () => ((await this.#kv().get(bytes(key))).kv?.version ?? 0) !== version;
    this.unseen += 1;
    if (isDelete) this.versions.delete(key);
    else this.versions.set(key, version + 1);
    await send().catch(async (error: unknown) => {
      if (!(error instanceof KvorumError)) throw error;
      if (!(await hasHappened())) await send();
    });
  }

  #key(): string {
    return this.#below(3) === 0 ? `t{${this.#below(3)}}${this.#below(20)}` : `k${this.#below(100)}`;
  }

  #kv(): Kv.KvService {
    return this.#rig.kv(1 + this.#below(4));
  }

  #below(end: number): number {
    return below(this.#random, end);
  }
}

test('the seal ends watches and writes while the drop waits for another shard; that wait ends with its node', async (t) => {
  const rig = await ShardedRig.open(t, 4, 1, 4);
  const up = (await rig.replicas()).findIndex((nodes) => nodes.includes(1));
  const key = keyIn(up, 4);
  const watches = await rig.drive(Promise.all([1, 2].map((id) => rig.kv(id).watch({ key }))));
  const seen = watches.map(async ({ batches }) => {
    const values: string[] = [];
    const read = async (): Promise<void> => {
      for await (const { events } of batches) values.push(...events.map(({ kv }) => text(kv.value)));
    };
    await assert.rejects(read(), { code: 'KEYSPACE_NOT_FOUND' });
    return values;
  });
  await rig.drive(rig.kv(2).put(key, value));
  rig.machine(4).kill();
  await rig.pass(1_000);
  const drop = assert.rejects(rig.node(2).cluster.keyspaces.drop('s', { timeoutMs: 600_000 }), {
    code: 'STOPPED',
    details: { mayHaveHappened: true },
  });
  assert.deepEqual(await rig.drive(Promise.all(seen)), [['v'], ['v']]);
  await assert.rejects(rig.drive(rig.kv(1).put(key, value)), { code: 'KEYSPACE_NOT_FOUND' });
  assert.ok(
    rig
      .node(1)
      .status()
      .shards.some(({ keyspace }) => keyspace === 's'),
  );
  await rig.drive(Promise.all([drop, rig.node(2).close()]));
});
