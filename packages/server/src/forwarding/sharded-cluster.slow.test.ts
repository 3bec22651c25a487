/** Further cases of `sharded-cluster.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvorumError, keyAfter } from '@kvorum/protocol';
import type { Random } from '../env/env.js';
import { below, createSeededRandom } from '../env/testing/seeded-random.js';
import { executeOf } from '../node/server.js';
import type * as Kv from '../service/kv-service.js';
import { operations } from '../service/operations/operations.js';
import { ROUTED_BYTES_MAX } from './router.js';
import { bytes, keyIn, rowsOf, ShardedRig, text } from './testing/sharded-rig.js';
import { txnOf, value } from './testing/sharded-writes.js';

const MIB = 1024 * 1024;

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
    for (let cursor = first; !this.#isStopped;) {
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
