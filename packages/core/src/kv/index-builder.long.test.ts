import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { compareBytes } from '../base/bytes.js';
import { IndexBuilder } from './index-builder.js';
import { IndexItems } from './index-items.js';
import { KeyIndex, type Scan } from './key-index.js';
import { KeyValueReader } from './key-value.js';
import { Lifetimes } from './lifetimes.js';
import { ContentHash } from './state-hash.js';

/** Keys that collide, that are prefixes of each other, with zeros and high bytes, and too long for a page. */
const keyShapes: readonly ((n: number) => string)[] = [
  (n) => String.fromCharCode(n % 256),
  (n) => '\0'.repeat(1 + (n % 70)),
  (n) => `\xff${(n % 200).toString(3)}`,
  (n) => `registry/pods/default/a-prefix-of-more-than-32-bytes/${n % 500}`,
  (n) => `${'p'.repeat(240)}${n % 700}`,
  (n) => `${'l'.repeat(250 + (n % 12))}${n % 50}`,
  (n) => `load/${String(n).padStart(11, '0')}`,
  () => 'hot',
  (n) => `\x80\xff\0window${'\0\xff'.repeat(n % 6)}`.slice(0, 1 + (n % 19)),
];

interface Written {
  readonly fields: KeyValueReader;
  readonly sub: number;
  readonly deadlineMs: number;
  readonly recordBytes: number;
}

async function recordsOf(seed: number, count: number, shapes: readonly number[]): Promise<Written[]> {
  const live = new Map<string, KeyValueReader>();
  return (await fc.sample(fc.noBias(fc.nat(2 ** 30)), { seed, numRuns: count })).map((n, at) => {
    const key = keyShapes[shapes[n % shapes.length] ?? 0]?.(n >>> 8) ?? '';
    const kind = (n >>> 4) % 5;
    const before = live.get(key);
    const fields = Object.assign(new KeyValueReader(), { keyBytes: Buffer.from(`..${key}.`, 'latin1'), keyStart: 2 });
    fields.keyEnd = 2 + key.length;
    fields.modRevision = 2 ** 32 - 100 + at;
    if (kind === 0) live.delete(key);
    else {
      fields.createRevision = before?.createRevision ?? fields.modRevision;
      fields.version = (before?.version ?? 2 ** 32 - 2) + 1;
      live.set(key, fields);
    }
    if (kind === 1) Object.assign(fields, { leaseLow: 2 ** 31 + (n % 2), leaseHigh: 2 ** 32 - 1 });
    return { fields, sub: n % 7, deadlineMs: kind === 2 ? 2 ** 40 + n : 0, recordBytes: 50 + (n % 5000) };
  });
}

class Indexed {
  readonly index = new KeyIndex();
  readonly lifetimes = new Lifetimes(new ContentHash({ low: 0, high: 0 }));

  /** One record at a time, as applying does it. */
  put({ fields, sub, deadlineMs, recordBytes }: Written): void {
    const { index } = this;
    const { keyBytes, keyStart, keyEnd, modRevision: main, createRevision, version } = fields;
    const isKnown = index.locate(keyBytes, keyStart, keyEnd);
    if (!isKnown) index.state.clearLifetime();
    this.lifetimes.change(index.state, fields, sub, deadlineMs);
    Object.assign(index.state, { main, sub, createRevision, version, recordBytes, isTombstone: version === 0 });
    if (isKnown) index.update();
    else index.insert(keyBytes, keyStart, keyEnd);
  }

  keysOf(scan: Scan): Uint8Array[] {
    const keys: Uint8Array[] = [];
    const bound = scan.reverse ? undefined : new Uint8Array(0);
    for (let isThere = this.index.seek(bound, scan); isThere; isThere = this.index.next(scan))
      keys.push(this.index.copyKey());
    return keys;
  }

  /** Everything that can be asked of the index and the lifetimes. */
  answers(changedAfter: number): string[] {
    const { index, lifetimes } = this;
    const text = (keys: readonly Uint8Array[]) => keys.map((key) => Buffer.from(key).toString('latin1')).join();
    const rows = this.keysOf({ changedAfter: -1, withLive: true, reverse: false }).map((key) => {
      assert.ok(index.locate(key));
      const state = Object.entries(index.state).map(([name, value]) =>
        name === 'deadlineSlot' ? lifetimes.deadlines.timeOf(index.state.deadlineSlot) : value,
      );
      return `${text([key])} ${state} ${index.count(key, undefined)}`;
    });
    return [
      ...rows,
      `${[index.keys, index.liveKeys, index.liveBytes, lifetimes.deadlines.size, lifetimes.deadlines.firstMs]}`,
      text(this.keysOf({ changedAfter, withLive: false, reverse: true })),
      text(this.keysOf({ changedAfter: Number.POSITIVE_INFINITY, withLive: true, reverse: false })),
      ...[0, 1].map((lease) => text(lifetimes.leaseKeys.keys(2 ** 31 + lease, 2 ** 32 - 1, 1e6))),
    ];
  }
}

/** The saved index of these records, in parts of 1, 3, 9… keys. */
function* savedParts(records: readonly Written[]): Generator<Uint8Array> {
  const keyOf = ({ fields }: Written) => fields.keyBytes.subarray(fields.keyStart, fields.keyEnd);
  const newest = new Map(records.map((record) => [keyOf(record).join(), record]));
  const live = [...newest.values()].filter(({ fields }) => fields.version > 0);
  live.sort((a, b) => compareBytes(keyOf(a), keyOf(b)));
  for (let count = 1; live.length > 0; count *= 3) {
    const items = new IndexItems(0);
    for (const one of live.splice(0, count)) items.add(one.fields, one.sub, one.deadlineMs, one.recordBytes);
    yield items.bytes.subarray(0, items.usedBytes);
  }
}

function check(
  records: readonly Written[],
  builtCount: number,
  bytesMax: number,
  costMax: number,
  savedCount = 0,
): void {
  const [built, incremental] = [new Indexed(), new Indexed()];
  const builder = new IndexBuilder(built.index, built.lifetimes, 0, bytesMax);
  const drain = (): void => {
    while (builder.slice(costMax)) assert.ok(builder.isFull);
  };
  for (const [at, record] of records.slice(0, builtCount).entries()) {
    if (builder.isFull) drain();
    if (at >= savedCount || record.fields.version === 0)
      builder.add(record.fields, record.sub, record.deadlineMs, record.recordBytes);
    incremental.put(record);
  }
  for (const part of savedParts(records.slice(0, savedCount))) {
    builder.addSaved(part);
    drain();
  }
  drain();
  const changedAfter = records[Math.floor(builtCount * 0.98)]?.fields.modRevision ?? 0;
  assert.deepEqual(built.answers(changedAfter), incremental.answers(changedAfter));
  if (builtCount === records.length) return;
  for (const one of [built, incremental]) {
    for (const [at, record] of records.slice(builtCount).entries()) {
      one.put(record);
      const { keyBytes, keyStart, keyEnd, version } = record.fields;
      if (version === 0 && at % 2 === 0 && one.index.locate(keyBytes, keyStart, keyEnd)) one.index.remove();
    }
  }
  assert.deepEqual(built.answers(changedAfter), incremental.answers(changedAfter));
}

test('an index that was built in bulk answers like one that got each record by itself, also after more changes', async () => {
  await fc.assert(
    fc.property(
      fc.integer(),
      fc.noBias(fc.nat(1200)),
      fc.uniqueArray(fc.nat(keyShapes.length - 1), { minLength: 1 }),
      fc.constantFrom(100, 20_000, 1 << 28, 1 << 28),
      fc.constantFrom(1, 1e9),
      async (seed, count, shapes, bytesMax, costMax) =>
        check(await recordsOf(seed, count + 200, shapes), count, bytesMax, costMax),
    ),
    { numRuns: 12 },
  );
});

test('the same holds if a saved index replaces the first records', async () => {
  await fc.assert(
    fc.property(
      fc.integer(),
      fc.noBias(fc.nat(600)),
      fc.constantFrom(0, 1, 100, 600),
      fc.uniqueArray(fc.nat(keyShapes.length - 1), { minLength: 1 }),
      fc.constantFrom(5000, 1 << 28, 1 << 28),
      async (seed, saved, newer, shapes, bytesMax) =>
        check(await recordsOf(seed, saved + newer + 100, shapes), saved + newer, bytesMax, 1, saved),
    ),
    { seed: 1, numRuns: 30 },
  );
  // More than one step of the merge lies between two saved keys.
  check(await recordsOf(1, 12_000, [6]), 12_000, 1 << 28, 1, 4);
});

test('the same holds for no records, and for more than one step of the sort takes', async () => {
  check([], 0, 1 << 28, 1);
  check(await recordsOf(1, 9000, [1, 2, 3, 6, 7, 8]), 9000, 1 << 28, 1);
});
