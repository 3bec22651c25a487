import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ChildRebuild } from './child-rebuild.js';
import { encodeCompact, encodeDelete, encodePut, encodeSetFeatureLevel } from './command.js';
import { buildBatch } from './entry-codec.js';
import { FEATURE_LEVEL_MAX } from './feature-level.js';
import { ADMIT_EVERY, CACHED_RECORD_BYTES_MAX, RecordCache } from './record-cache.js';
import { revisionKeyMain, revisionKeySub } from './revision.js';
import type { StateMachine } from './state-machine.js';
import { MemoryStore } from './testing/memory-store.js';

const MIB = 1 << 20;
const all = { start: new Uint8Array(0), end: undefined };
const keyOf = (number: number): Uint8Array => new TextEncoder().encode(`k${1000 + number}`);

/** Counts the records that are read. */
class CountingStore extends MemoryStore {
  reads = 0;

  override get(main: number, sub: number): Uint8Array | undefined {
    this.reads += 1;
    return super.get(main, sub);
  }

  override scan(...[main, sub, visit]: Parameters<MemoryStore['scan']>): void {
    super.scan(main, sub, (...record) => (this.reads += 1) > 0 && visit(...record));
  }
}

class Shard {
  store = new CountingStore();
  machine: StateMachine;
  readonly #recordCache: RecordCache | undefined;

  constructor(recordCache?: RecordCache) {
    this.#recordCache = recordCache;
    this.machine = this.store.open({ recordCache });
    this.apply(encodeSetFeatureLevel(FEATURE_LEVEL_MAX));
  }

  apply(command: Uint8Array): void {
    const { machine } = this;
    machine.apply(buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, [command]), machine.appliedIndex + 1, 1);
  }

  /** Afterwards, only the store has the records. */
  flush(): void {
    const batch = this.machine.takeFlushBatch();
    this.store.commit(batch);
    this.machine.flushDone(batch);
    this.machine.limitRing(Number.POSITIVE_INFINITY, 0);
  }

  compact(): void {
    this.apply(encodeCompact(this.machine.currentRevision));
    while (this.machine.compactSlice());
  }

  /** As after a snapshot or a restore. Later writes can then take revisions that other records have had. */
  replaceWith(source: MemoryStore): void {
    this.store = Object.assign(new CountingStore(), { meta: source.meta, records: new Map(source.records) });
    this.machine = this.store.open({ recordCache: this.#recordCache });
  }

  /** It goes on as the child with the keys of this parity. */
  split(parity: number): void {
    this.flush();
    const { meta, records } = this.store;
    const child = new ChildRebuild({ store: this.store }, meta, { recordCache: this.#recordCache });
    for (const [name, record] of [...records].sort(([a], [b]) => a.localeCompare(b))) {
      const key = Buffer.from(name, 'hex');
      const number = Number(/k(1\d{3})/.exec(Buffer.from(record.subarray(48)).toString('latin1'))?.[1]);
      if (number % 2 === parity) child.add(revisionKeyMain(key), revisionKeySub(key), record);
      else records.delete(name);
    }
    this.machine = child.finishAt(meta);
    this.flush();
  }

  /** What all kinds of reads return, or their error. */
  seen(key: Uint8Array, back: number, reverse: boolean): unknown {
    const { machine } = this;
    const revision = Math.max(1, machine.currentRevision - back);
    try {
      const scanned: Uint8Array[] = [];
      const end = machine.scan(all, { revision, reverse, costMax: 300 }, (row) => scanned.push(row.value.slice()) > 0);
      const range = machine.range(all, { revision });
      const peeked = machine.peek(key, revision)?.keyValue.slice();
      return { scanned, end, range, peeked, value: machine.get(key, revision)?.value.slice() };
    } catch (error) {
      return String(error);
    }
  }

  /** How many records of the store this takes. */
  cost(read: (machine: StateMachine) => unknown): number {
    const before = this.store.reads;
    read(this.machine);
    return this.store.reads - before;
  }
}

test('reads return the same with and without the cache, whatever happens to the shards that share it', async () => {
  const kinds = ['put', 'put', 'fill', 'delete', 'flush', 'compact', 'save', 'restore', 'split', 'limit'] as const;
  const step = fc.record({
    kind: fc.constantFrom(...kinds),
    shard: fc.nat(1),
    key: fc.nat(5),
    bytes: fc.constantFrom(0, 1, 100, 8_000, CACHED_RECORD_BYTES_MAX),
    back: fc.constantFrom(0, 0, 1, 5),
    flag: fc.boolean(),
  });
  const property = fc.asyncProperty(fc.array(step, { minLength: 10, maxLength: 30 }), async (steps) => {
    const cache = new RecordCache();
    const pairs = [0, 1].map(() => [new Shard(cache), new Shard()]);
    const saved = new Map<Shard, MemoryStore>();
    for (const [at, { kind, shard: number, key, bytes, back, flag }] of steps.entries()) {
      const value = new Uint8Array(bytes).fill(at);
      for (const shard of pairs[number] ?? assert.fail()) {
        if (kind === 'put') shard.apply(encodePut(keyOf(key), value));
        if (kind === 'fill') for (let each = 0; each < 40; each += 1) shard.apply(encodePut(keyOf(each), value));
        if (kind === 'delete') shard.apply(encodeDelete(keyOf(key)));
        if (kind === 'compact') shard.compact();
        if (kind === 'flush' || kind === 'save' || flag) shard.flush();
        if (kind === 'save') saved.set(shard, shard.store.fork());
        if (kind === 'restore') shard.replaceWith(saved.get(shard) ?? shard.store);
        if (kind === 'split') shard.split(key % 2);
        if (kind === 'limit') cache.limitTo(key * MIB);
      }
      for (const pair of pairs) {
        const [cached, plain] = pair.map((shard) => shard.seen(keyOf(key), back, flag));
        assert.deepEqual(cached, plain);
      }
    }
  });
  await fc.assert(property, { numRuns: 25 });
});

for (const [order, factor] of [
  ['in order', 1],
  ['shuffled', 37],
] as const) {
  test(`a second read takes nothing from the store: ${order}`, () => {
    const shard = new Shard(new RecordCache());
    for (let at = 0; at < 100; at += 1) shard.apply(encodePut(keyOf((at * factor) % 100), keyOf(at)));
    shard.flush();
    const list = (machine: StateMachine) => machine.range(all);
    const get = (machine: StateMachine) => machine.get(keyOf(99));
    assert.deepEqual([shard.cost(list), shard.cost(list), shard.cost(get)], [100, 0, 0]);
  });
}

test('a restored shard does not find the record that its revision had before', () => {
  const shard = new Shard(new RecordCache());
  shard.flush();
  const empty = shard.store.fork();
  for (const value of [keyOf(1), keyOf(2)]) {
    shard.replaceWith(empty);
    shard.apply(encodePut(keyOf(0), value));
    shard.flush();
    const row = shard.machine.get(keyOf(0));
    assert.deepEqual([row?.modRevision, row?.value], [2, value]);
  }
});

test('an older record always comes from the store, which alone knows whether it is compacted', () => {
  const shard = new Shard(new RecordCache());
  for (const value of [keyOf(1), keyOf(2)]) {
    shard.apply(encodePut(keyOf(0), value));
    shard.flush();
    shard.machine.get(keyOf(0));
  }
  const old = (machine: StateMachine) => assert.deepEqual(machine.get(keyOf(0), 2)?.value, keyOf(1));
  assert.deepEqual([shard.cost(old), shard.cost(old)], [2, 2]);
});

test('a damaged record is never cached, and verify finds damage behind a copy', () => {
  const shard = new Shard(new RecordCache());
  for (const key of [0, 1]) shard.apply(encodePut(keyOf(key), keyOf(7)));
  shard.flush();
  const { machine } = shard;
  machine.get(keyOf(0));
  for (const record of shard.store.records.values()) record.fill(0, -1);
  assert.deepEqual(machine.get(keyOf(0))?.value, keyOf(7));
  const damaged = { name: 'DamagedValueError' };
  assert.throws(() => machine.verify(keyOf(0)), damaged);
  for (let round = 0; round < 2; round += 1) assert.throws(() => machine.get(keyOf(1)), damaged);
  machine.verify(keyOf(2));
});

test('a copy is found only under its own name, also when the chunks are used again', () => {
  const cache = new RecordCache();
  cache.limitTo(3 * MIB);
  const names = [1, 2].flatMap((owner) =>
    [2, 2 ** 32 + 2, 3].flatMap((main) => Array.from({ length: 500 }, (_, sub) => [owner, main, sub] as const)),
  );
  // Each record looks like many slots, of other records too.
  const recordOf = (at: number) => new Uint8Array(new Float64Array(500 + (at % 7)).fill(at).buffer);
  let hits = 0;
  for (let round = 0; round < 5; round += 1) {
    for (const [at, name] of names.entries()) {
      const found = cache.get(...name);
      if (found === undefined) cache.add(...name, recordOf(at));
      else assert.deepEqual(found, recordOf(at));
      hits += Number(found !== undefined);
    }
  }
  assert.ok(hits > 0);
  assert.equal(cache.usedBytes, 2.5 * MIB);
});

test('it grows only as far as it is filled, and follows its limit at once', () => {
  const cache = new RecordCache();
  const record = new Uint8Array(CACHED_RECORD_BYTES_MAX);
  let main = 0;
  const usedAfter = (count: number, added = record): number => {
    for (let at = 0; at < count; at += 1) cache.add(1, (main += 1), 0, added);
    return cache.usedBytes / MIB;
  };
  assert.deepEqual([usedAfter(1, new Uint8Array(record.length + 1)), usedAfter(128), usedAfter(1)], [0, 1.25, 2]);
  const limited = [5, 4.99, 1.25, 1.24, -1].map((mebibytes) => {
    cache.limitTo(mebibytes * MIB);
    assert.ok(cache.usedBytes <= Math.max(0, mebibytes * MIB));
    return usedAfter(1_000);
  });
  assert.deepEqual(limited, [5, 2.5, 1.25, 0, 0]);
  cache.limitTo(Number.POSITIVE_INFINITY);
  assert.equal(cache.limitBytes, 80 * MIB);
});

test('a full cache takes only a part of a long list, and any record that is read often', () => {
  const cache = new RecordCache();
  cache.limitTo(5 * MIB);
  const record = new Uint8Array(4_096);
  const readAll = (first: number, count: number): number => {
    const mains = Array.from({ length: count }, (_, at) => first + at);
    return mains.filter((main) => cache.get(1, main, 0) ?? cache.add(1, main, 0, record)).length;
  };
  readAll(10_000, 2_000);
  for (let round = 0; round < 10 * ADMIT_EVERY; round += 1) readAll(1, 16);
  assert.equal(readAll(1, 16), 16);
  // Twice the size of the cache.
  readAll(20_000, 2_048);
  assert.equal(readAll(1, 16), 16);
});
