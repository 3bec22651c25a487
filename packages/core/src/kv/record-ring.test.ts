import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { RecordRing } from './record-ring.js';

const MIB = 1 << 20;

function write(ring: RecordRing, main: number, sub: number, length: number): void {
  ring.reserve(main, sub, length);
  assert.equal(ring.end - ring.start, length);
  ring.bytes.fill(main & 0xff, ring.start, ring.end);
}

test('the ring keeps unflushed records, and drops the oldest flushed ones only when it is full', () => {
  const ring = new RecordRing(4 * MIB);
  for (let main = 2; main < 42; main += 1) write(ring, main, 0, 100_000);
  assert.equal(ring.isFull, true);
  assert.equal(ring.unflushedBytes, 4_000_000);
  for (let main = 42; main < 62; main += 1) write(ring, main, 0, 100_000);
  assert.equal(ring.oldestMain, 2, 'nothing unflushed is dropped, even above the cap');
  const pinned = ring.get(2, 0);
  ring.markFlushed(30);
  assert.equal(ring.unflushedCount, 30);
  assert.ok(ring.oldestMain > 2 && ring.oldestMain <= 32);
  assert.equal(ring.get(2, 0), undefined);
  assert.equal(pinned?.[0], 2);
  ring.markFlushed(60);
  assert.ok(ring.bytesReserved <= 4 * MIB);
  assert.equal(ring.isFull, false);
  assert.equal(ring.get(61, 0)?.[99_999], 61, 'flushed records stay as a cache');
  for (let main = 62; main < 200; main += 1) {
    write(ring, main, 0, 100_000);
    ring.markFlushed(ring.nextNumber);
    assert.ok(ring.bytesReserved <= 4 * MIB);
  }
});

test('flushed records use at most a quarter of the ring, also after a late flush', () => {
  const ring = new RecordRing(16 * MIB);
  for (let main = 2; !ring.isFull; main += 1) write(ring, main, 0, 100_000);
  assert.ok(ring.bytesReserved > 14 * MIB);
  ring.markFlushed(ring.nextNumber);
  assert.equal(ring.bytesReserved, 4 * MIB);
  assert.ok(ring.oldestMain < Number.POSITIVE_INFINITY);
});

test('the ring stays small while flushes keep up, and reuses the arenas that slow flushes needed', () => {
  const ring = new RecordRing(64 * MIB);
  let main = 2;
  /** The number of different arenas that were used. */
  const writeRounds = (recordsPerFlush: number): number => {
    const arenas = new Set<Uint8Array>();
    for (let count = 1; count <= 160; count += 1) {
      ring.reserve(main++, 0, MIB / 4);
      arenas.add(ring.bytes);
      if (count % recordsPerFlush === 0) ring.markFlushed(ring.nextNumber);
    }
    return arenas.size;
  };
  assert.deepEqual([writeRounds(4), ring.bytesReserved], [4, 4 * MIB]);
  assert.deepEqual([writeRounds(40), ring.bytesReserved], [10, 10 * MIB]);
});

test('a record larger than an arena gets its own, which is freed with it', () => {
  const ring = new RecordRing(4 * MIB);
  write(ring, 2, 0, 3 * MIB);
  write(ring, 3, 0, 10);
  assert.equal(ring.get(2, 0)?.length, 3 * MIB);
  ring.markFlushed(2);
  write(ring, 4, 0, MIB);
  assert.equal(ring.get(2, 0), undefined);
  assert.equal(ring.get(3, 0)?.length, 10);
  assert.ok(ring.bytesReserved <= 4 * MIB);
});

test('ring lookups and scans equal a plain list', async () => {
  const step = fc.record({
    gap: fc.integer({ min: 1, max: 3 }),
    subs: fc.integer({ min: 1, max: 4 }),
    length: fc.nat(200_000),
    flush: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 60, size: 'max' }), (steps) => {
      const ring = new RecordRing(2 * MIB);
      const all: [number, number, number][] = [];
      let main = 1;
      for (const { gap, subs, length, flush } of steps) {
        main += gap;
        for (let sub = 0; sub < subs; sub += 1) {
          write(ring, main, sub, length);
          all.push([main, sub, length]);
        }
        if (flush) ring.markFlushed(ring.nextNumber);
      }
      const { oldestMain, oldestSub } = ring;
      const kept = all.filter(([at, sub]) => at > oldestMain || (at === oldestMain && sub >= oldestSub));
      assert.ok(kept.length >= ring.unflushedCount);
      for (const [at, sub, length] of all) {
        const isKept = kept.some((other) => other[0] === at && other[1] === sub);
        assert.equal(ring.get(at, sub)?.length, isKept ? length : undefined);
        assert.equal(ring.get(at, sub + 4), undefined);
      }
      for (let from = 0; from <= main + 1; from += 1) {
        const seen: [number, number, number][] = [];
        ring.scan(from, 1, (at, sub, record) => {
          seen.push([at, sub, record.length]);
          return true;
        });
        assert.deepEqual(
          seen,
          kept.filter(([at, sub]) => at > from || (at === from && sub >= 1)),
        );
      }
    }),
    { numRuns: 60 },
  );
});

test('a lower limit drops flushed records, down to none, and leaves unflushed ones and earlier views as they are', async () => {
  const step = fc.tuple(fc.integer({ min: 1, max: 400_000 }), fc.boolean(), fc.constantFrom(0, 300_000, 2 * MIB));
  const property = fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
    const ring = new RecordRing(16 * MIB);
    for (const [at, [length, isFlushed, bytesMax]] of steps.entries()) {
      write(ring, at + 2, 0, length);
      const view = ring.get(at + 2, 0);
      if (isFlushed) ring.markFlushed(ring.nextNumber);
      ring.limitTo(500_000, bytesMax);
      assert.ok(!isFlushed || ring.bytesUsed <= bytesMax);
      assert.equal(ring.isFull, ring.unflushedBytes > 500_000);
      assert.equal(view?.at(-1), at + 2);
      for (let main = Math.min(ring.flushedNumber + 2, ring.oldestMain); main <= at + 2; main += 1)
        assert.equal(ring.get(main, 0)?.at(-1), main);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 40 });
});
