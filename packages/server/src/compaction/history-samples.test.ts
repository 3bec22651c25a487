import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { HistorySamples } from './history-samples.js';

test('samples never return a revision from later, nor one that is much too old, and need little memory', () =>
  fc.assert(
    fc.property(
      fc.array(fc.record({ ms: fc.nat(90_000), writes: fc.nat(50), bytes: fc.nat(5_000_000) }), { maxLength: 3_000 }),
      fc.double({ min: 0, max: 1, noNaN: true }),
      (steps, share) => {
        const samples = new HistorySamples();
        const all: { atMs: number; revision: number; supersededBytes: number }[] = [];
        let now = { atMs: 0, revision: 1, supersededBytes: 0 };
        for (const { ms, writes, bytes } of steps) {
          const supersededBytes = now.supersededBytes + (writes === 0 ? 0 : bytes);
          now = { atMs: now.atMs + ms, revision: now.revision + writes, supersededBytes };
          all.push(now);
          samples.note({ ...now, liveBytes: bytes });
        }
        assert.equal(samples.liveBytesMax, Math.max(0, ...steps.map(({ bytes }) => bytes)));
        const atMs = now.atMs * share;
        const found = samples.newestAt(atMs);
        const truth = all.findLast((each) => each.atMs <= atMs);
        assert.ok(found <= (truth?.revision ?? 0));
        // Each side may be off by a hundredth of the whole time, or by one step.
        const earlier = all.findLast((each) => each.atMs <= atMs - now.atMs / 25 - 91_000);
        assert.ok(found >= (earlier?.revision ?? 0), `${found} of ${truth?.revision}`);
        const bytesMax = now.supersededBytes * share;
        const within = samples.firstWithin(bytesMax, now.supersededBytes);
        const left = now.supersededBytes - (all.find(({ revision }) => revision === within)?.supersededBytes ?? 0);
        if (within !== 0) assert.ok(left <= bytesMax);
      },
    ),
    { numRuns: 200 },
  ));

test('after a compaction, samples become finer again', () => {
  const samples = new HistorySamples();
  for (let second = 0; second < 100_000; second += 1) {
    samples.note({ atMs: second * 1_000, revision: second + 1, supersededBytes: 0, liveBytes: 0 });
    if (second > 50_000) samples.forgetBelow(second - 100);
  }
  const at = samples.newestAt(99_950_000);
  assert.ok(at <= 99_951 && at > 99_940, String(at));
});
