import assert from 'node:assert/strict';
import { readdir, stat } from 'node:fs/promises';
import { test } from 'node:test';
import { encodeRevisionKey, revisionKeyMain } from '@kvorum/core/kv/revision.js';
import { type Failpoint, failpoints } from '../../env/failpoints.js';
import type { Log, LogFields, Random } from '../../env/env.js';
import { createRealDisk } from '../../env/real-disk.js';
import { silentLog } from '../../env/silent-log.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { MemoryDisk } from '../../env/testing/memory-disk.js';
import { below, createSeededRandom } from '../../env/testing/seeded-random.js';
import { temporaryDirectory } from '../../testing/temporary-directory.js';
import { FreeSpace } from '../free-space.js';
import { FlushMutex } from './flush-mutex.js';
import { lmdbStoreKind } from './lmdb-revision-store.js';
import { MemoryStoreDisk } from '../testing/memory-store-disk.js';
import { type RevisionStore, StoreError, type StorePut } from '../revision-store.js';
import { StoreGenerations, type StoreGenerationsDeps } from './store-generations.js';
import { StoreRewriter } from './store-rewriter.js';
import { metaOf, recordOf } from '../testing/revision-store-suite.js';

const ROOT = 'd/shards';
const options = { lookMs: 100, unusedBytesMin: 20_000, unusedMsMin: 1_000 };

const REWRITTEN = 'store shrunk';

/** One shard's store with its rewriter, and a model of the rows after each commit. */
class World {
  readonly clock = new ManualClock();
  readonly gate = new FlushMutex();
  readonly lines: string[] = [];
  readonly failures: Error[] = [];
  readonly stores: StoreGenerations;
  readonly rewriter: StoreRewriter;
  readonly space: FreeSpace;
  /** Rows after each commit, by its number. */
  readonly states: ReadonlyMap<string, number>[] = [new Map()];
  /** Commits that have resolved. */
  durable = 0;
  #nextMain = 1;

  constructor(
    deps: Pick<StoreGenerationsDeps, 'disk' | 'kind' | 'failpoints'>,
    path = ROOT,
    reserveBytes = 0,
    sliceRows = 30,
  ) {
    const { clock, gate } = this;
    const info = (message: string) => void this.lines.push(message);
    const warn = (message: string, fields?: LogFields) => void this.lines.push(`${message}: ${fields?.['error']}`);
    const log: Log = { ...silentLog, info, warn };
    this.stores = new StoreGenerations({ ...deps, gate, log }, path);
    const fail = (error: Error) => void this.failures.push(error);
    this.space = new FreeSpace(deps.disk, { diskReserveBytes: reserveBytes, walSegmentBytes: 0 }, path);
    const rewriterDeps = { clock, space: this.space, log, stores: this.stores, gate, fail };
    this.rewriter = new StoreRewriter(rewriterDeps, path, { ...options, sliceRows });
    this.rewriter.start();
  }

  async open(): Promise<RevisionStore> {
    const shard = await this.stores.open(1);
    await shard.wasRead();
    return shard.store;
  }

  /** Like a flush: new rows, some side rows written again, some old rows removed. */
  async commit(store: RevisionStore, random: Random, rows: number, share: number): Promise<void> {
    await this.gate.run(async () => {
      const state = new Map(this.states.at(-1));
      const number = this.states.length;
      const puts: StorePut[] = [];
      const put = (main: number, sub: number, length: number): void => {
        state.set(`${main}.${sub}`, length);
        puts.push({ key: encodeRevisionKey(main, sub), record: recordOf(main, sub, length) });
      };
      for (let side = below(random, 4); side > 0; side -= 1) put(0, below(random, 20), 20 + below(random, 200));
      const deletes: Uint8Array[] = [];
      for (const key of state.keys()) {
        const [main = 0, sub = 0] = key.split('.').map(Number);
        if (random.float() >= share || puts.some(({ key: one }) => revisionKeyMain(one) === main)) continue;
        state.delete(key);
        deletes.push(encodeRevisionKey(main, sub));
      }
      for (let at = 0; at < rows; at += 1) put(this.#nextMain++, 0, 20 + below(random, 300));
      this.states.push(state);
      await store.commit({ puts, deletes, meta: metaOf(number) });
      this.durable = number;
    });
  }

  /** Lets a little time pass, also for real threads and disks. */
  async pass(): Promise<void> {
    this.clock.advance(20);
    for (let i = 0; i < 80; i += 1) await Promise.resolve();
    await new Promise((resolve) => setImmediate(resolve));
  }

  async passMs(ms: number): Promise<void> {
    for (let at = 0; at < ms; at += 20) await this.pass();
  }

  /** Fills the store and removes most of it again. */
  async waste(store: RevisionStore, random: Random, rows = 1_500): Promise<void> {
    await this.commit(store, random, rows, 0);
    await this.commit(store, random, 0, 0.9);
  }

  /** Continues to write until something is logged. */
  async commitUntilLogged(store: RevisionStore, random: Random): Promise<void> {
    for (let i = 0; this.lines.length === 0; i += 1) {
      assert.ok(i < 300, 'nothing was rewritten');
      await Promise.all([this.commit(store, random, below(random, 20), 0.01), this.pass()]);
    }
  }

  async close(): Promise<void> {
    await this.rewriter.close();
    await this.stores.close();
  }
}

/** The number of the commit whose complete state a store has. */
function stateOf(store: RevisionStore, states: readonly ReadonlyMap<string, number>[]): number {
  const meta = store.readMeta();
  const number = meta === undefined ? 0 : revisionKeyMain(meta);
  const rows = new Map<string, number>();
  store.scan(0, 0, (main, sub, record) => {
    assert.deepEqual(record.slice(0, 12), encodeRevisionKey(main, sub));
    rows.set(`${main}.${sub}`, record.length);
    return true;
  });
  assert.deepEqual(rows, states[number]);
  return number;
}

test('a power failure at any step of a rewrite leaves one complete store with everything durable', async () => {
  let cuts = 0;
  const points = new Set<Failpoint>();
  for (let seed = 1; seed <= 4; seed += 1) {
    const random = createSeededRandom(seed);
    const chance = createSeededRandom(seed + 1000);
    const left: { disk: MemoryDisk; kind: MemoryStoreDisk; from: number; to: number }[] = [];
    let isRewriting = false;
    const cut = (): void => {
      if (!isRewriting) return;
      left.push({ disk: disk.cut(chance), kind: kind.cut(chance), from: world.durable, to: world.states.length - 1 });
    };
    const step = async (): Promise<void> => {
      if (chance.float() < 0.25) cut();
      for (let i = below(chance, 20); i > 0; i -= 1) await Promise.resolve();
      if (chance.float() < 0.25) cut();
    };
    const hit = (name: Failpoint): void => {
      if (isRewriting) points.add(name);
      cut();
    };
    const disk = new MemoryDisk();
    const kind = new MemoryStoreDisk({ commit: step, flush: step });
    const world = new World({ disk, kind, failpoints: { hit } });
    const store = await world.open();
    await world.waste(store, random);
    await world.passMs(1_000);
    isRewriting = true;
    await world.commitUntilLogged(store, random);
    for (let i = 0; i < 3; i += 1) await world.commit(store, random, 5, 0.01);
    isRewriting = false;
    assert.deepEqual(world.lines, [REWRITTEN]);
    assert.equal(stateOf(store, world.states), world.durable);
    await world.close();
    cuts += left.length;
    for (const { disk: after, kind: stores, from, to } of left) {
      const again = new World({ disk: after, kind: stores });
      const number = stateOf(await again.open(), world.states);
      assert.ok(number >= from && number <= to, `seed ${seed}: state ${number} of ${from} to ${to}`);
      await again.close();
      const left = (await after.list(`${ROOT}/shard-1`)).filter((name) => name.startsWith('store-'));
      assert.equal(left.length, 1, left.join());
    }
  }
  assert.ok(cuts > 150, `${cuts} cuts`);
  const onTheWay = failpoints.filter((name) => /^(generation|current)/.test(name));
  assert.deepEqual([...points].sort(), [...onTheWay].sort());
});

test('LMDB: the file of an emptied store shrinks during writes; afterwards it stays as it is', async () => {
  const path = await temporaryDirectory();
  const random = createSeededRandom(1);
  const world = new World({ disk: createRealDisk(), kind: lmdbStoreKind }, path, 0, 500);
  const store = await world.open();
  const fileBytes = async (generation: number) => (await stat(`${path}/shard-1/store-${generation}/data.mdb`)).size;
  await world.waste(store, random, 20_000);
  const before = await fileBytes(1);
  const isBegun = async () => (await readdir(`${path}/shard-1`)).includes('store-2');
  const early = store.openSnapshot();
  await world.passMs(2_000);
  assert.equal(await isBegun(), false, 'the file would stay for its reader');
  early.close();
  for (let i = 0; !(await isBegun()); i += 1) {
    assert.ok(i < 1_000);
    await world.pass();
  }
  const snapshot = store.openSnapshot();
  const states = world.states.length - 1;
  await world.commitUntilLogged(store, random);
  assert.deepEqual(world.lines, [REWRITTEN]);
  assert.ok((await fileBytes(2)) < before / 2, `${await fileBytes(2)} of ${before}`);
  assert.equal(snapshot.meta && revisionKeyMain(snapshot.meta), states, 'a reader keeps what it began with');
  snapshot.close();
  await world.passMs(2_000);
  await world.commit(store, random, 10, 0.01);
  assert.equal(stateOf(store, world.states), world.durable);
  await world.close();
  assert.deepEqual(world.lines, [REWRITTEN]);
  assert.deepEqual(await readdir(`${path}/shard-1`), ['CURRENT', 'store-2']);
});

test('a rewrite needs free space besides half of the reserve, and time, unless the disk is full', async () => {
  const cases = [
    { freeBytes: 4e6, reserveBytes: 3e6, waitMs: 800, isRewritten: false },
    { freeBytes: 4e6, reserveBytes: 3e6, waitMs: 2_500, isRewritten: true },
    { freeBytes: 4e6, reserveBytes: 5e6, waitMs: 800, isRewritten: true },
    { freeBytes: 4e6, reserveBytes: 7.9e6, waitMs: 2_500, isRewritten: false },
    { freeBytes: 5e5, reserveBytes: 0, waitMs: 2_500, isRewritten: false },
  ];
  for (const { freeBytes, reserveBytes, waitMs, isRewritten } of cases) {
    const disk = new MemoryDisk();
    const world = new World({ disk, kind: new MemoryStoreDisk() }, ROOT, reserveBytes);
    await world.waste(await world.open(), createSeededRandom(1));
    disk.space = () => Promise.resolve({ freeBytes, totalBytes: 1e9 });
    await world.passMs(waitMs);
    assert.deepEqual(world.lines, isRewritten ? [REWRITTEN] : [], `${freeBytes} free, ${reserveBytes} in reserve`);
    await world.close();
  }
});

test('a rewrite waits for the room that another copy needs, and keeps its own while it runs', async () => {
  const disk = new MemoryDisk();
  const world = new World({ disk, kind: new MemoryStoreDisk() });
  await world.waste(await world.open(), createSeededRandom(1));
  disk.space = () => Promise.resolve({ freeBytes: 4e6, totalBytes: 1e9 });
  await world.space.keepFor(
    () => 3e6,
    () => world.passMs(2_500),
  );
  assert.deepEqual(world.lines, []);
  // It stops at the gate, before its first slice.
  await world.gate.run(async () => {
    await world.passMs(200);
    assert.ok(world.space.promisedBytes > 2 ** 20);
  });
  await world.passMs(1_000);
  assert.deepEqual([world.lines, world.space.promisedBytes], [[REWRITTEN], 0]);
  await world.close();
});

test('a new snapshot, or the end of the node, ends a rewrite at any moment', async () => {
  for (let moment = 0; moment < 60; moment += 3) {
    const random = createSeededRandom(moment);
    const kind = new MemoryStoreDisk();
    const disk = new MemoryDisk();
    const world = new World({ disk, kind }, ROOT, Number.MAX_SAFE_INTEGER / 4);
    disk.space = () => Promise.resolve({ freeBytes: Number.MAX_SAFE_INTEGER / 5, totalBytes: 1 });
    const shard = await world.stores.open(1);
    await shard.wasRead();
    await world.waste(shard.store, random);
    world.clock.advance(100);
    for (let i = 0; i < moment * 5; i += 1) await Promise.resolve();
    if (moment % 2 === 0) {
      const install = await shard.beginInstall();
      await install.store.commit({ puts: [], deletes: [], meta: metaOf(77) });
      await install.activate();
      assert.deepEqual(shard.store.readMeta(), metaOf(77));
    }
    await world.close();
    assert.deepEqual([world.failures, world.lines.filter((line) => line !== REWRITTEN)], [[], []]);
  }
});

test('a disk failure during the copy leaves the store in use; during the switch it stops the node', async () => {
  for (const isSwitch of [false, true]) {
    const disk = new MemoryDisk();
    const kind = new MemoryStoreDisk();
    const world = new World({ disk, kind });
    const store = await world.open();
    const random = createSeededRandom(3);
    await world.waste(store, random);
    if (isSwitch) disk.faults.fail({ operation: 'syncDir', path: 'store-2', skip: 1 }, 'EIO');
    else disk.faults.fail({ operation: 'makeDir', path: 'store-2' }, 'ENOSPC');
    await world.passMs(2_000);
    assert.equal(world.failures.length, isSwitch ? 1 : 0);
    if (isSwitch) await assert.rejects(world.commit(store, random, 1, 0), StoreError);
    else await world.commit(store, random, 1, 0);
    await world.close();
  }
});

test('a rewrite that takes an hour is given up, unless the store is large', async () => {
  for (const [bytes, line] of [
    [2 ** 20, /shrinking could not keep up with new writes$/],
    [2 ** 36, /^store shrunk$/],
  ] as const) {
    const world = new World({ disk: new MemoryDisk(), kind: new MemoryStoreDisk() });
    await world.waste(await world.open(), createSeededRandom(1));
    const { store } = world.stores.inUse[0] ?? assert.fail();
    store.sizeBytes = () => bytes;
    store.unusedBytes = () => bytes - 1_000;
    const beginCopy = store.beginCopy.bind(store);
    store.beginCopy = (...args) => {
      world.clock.advance(3_600_000);
      return beginCopy(...args);
    };
    while (world.lines.length === 0) await world.pass();
    assert.match(world.lines.join('\n'), line);
    await world.close();
  }
});
