import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { nameAt } from '../formats/job-keys.js';
import { JobSearch, type KeyRange } from './job-search.js';

/** A queue whose keys are computed, so that it can be large. `together` jobs share a time. */
function queueOf(length: number, free: readonly number[], together: number) {
  const nameOf = (index: number): string =>
    nameAt({ timeMs: 1.8e12 + Math.floor(index / together), revision: 7, chance: 0.5, index }, undefined);
  const rankOf = (folder: string, key: string): number => {
    let low = 0;
    for (let high = length; low < high;) {
      const middle = (low + high) >>> 1;
      if (folder + nameOf(middle) < key) low = middle + 1;
      else high = middle;
    }
    return low;
  };
  const cost = { rows: 0, requests: 0 };
  const within = ({ start, end }: KeyRange) => {
    cost.requests += 1;
    const folder = start.slice(0, start.indexOf('/') + 1);
    const [from, to] = [rankOf(folder, start), folder === 'parked/' ? 0 : rankOf(folder, end)];
    return { folder, from, to, missing: folder === 'jobs/' ? [] : free.filter((at) => at >= from && at < to) };
  };
  const list = async (range: KeyRange, limit: number) => {
    const { folder, from, to, missing } = within(range);
    const rows: { key: string }[] = [];
    for (let at = from; at < to && rows.length < (limit || length); at += 1) {
      if (!missing.includes(at)) rows.push({ key: folder + nameOf(at) });
    }
    cost.rows += rows.length;
    return rows;
  };
  const count = async (range: KeyRange) => {
    const { from, to, missing } = within(range);
    return to - from - missing.length;
  };
  return { search: new JobSearch({ list, count }, ''), cost, nameOf };
}

test('finds the few waiting jobs among a million marked ones without listing those', async () => {
  const places = fc.uniqueArray(fc.nat(999_999), { maxLength: 3 });
  await fc.assert(
    fc.property(places, fc.constantFrom(1, 300, 1_000_000), async (free, together) => {
      const { search, cost, nameOf } = queueOf(1_000_000, free, together);
      assert.deepEqual(
        (await search.waiting(100)).map(({ name }) => name),
        free.map(nameOf).sort(),
      );
      const gaps = free.length + 1;
      assert.ok(cost.rows <= 14_000 * gaps && cost.requests <= 350 * gaps, JSON.stringify(cost));
    }),
    {
      numRuns: 10,
      examples: [
        [[], 1],
        [[0, 999_999], 1_000_000],
      ],
    },
  );
});

test('the age among a million waiting or marked jobs', async () => {
  for (const [free, ageMs] of [
    [[0], 600_000],
    [[500_000], 100_000],
    [[700_000], 0],
  ] as const) {
    const { search, cost } = queueOf(1_000_000, free, 1);
    assert.equal(await search.oldestWaitingMs(1.8e12 + 600_000), ageMs);
    assert.ok(cost.rows <= 14_000);
  }
});
