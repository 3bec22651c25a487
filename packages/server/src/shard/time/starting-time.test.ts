import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KnownTime } from '../../transport/time-codec.js';
import { startingTime } from './starting-time.js';

/** The last entry: key time is 500 ms ahead. */
const logged = { term: 5, shardMs: 10_000, keyMs: 10_500 };
const stopped = (keyMs: number): KnownTime => ({ term: 0, keyMs, aheadMs: 0, limitMs: 0, heardMs: 0 });
/** A voter that last heard of its leader at key time `heardMs`. */
const running = (term: number, heardMs: number, keyMs: number): KnownTime => ({
  ...{ term, keyMs, heardMs },
  ...{ aheadMs: 500, limitMs: heardMs - 500 + 300 },
});

type Case = readonly [
  name: string,
  reports: readonly KnownTime[],
  expected: readonly [shardMs: number, keyMs: number] | undefined,
  hasWaited?: boolean,
];

const cases: readonly Case[] = [
  ['after a quick election both times continue', [running(5, 12_000, 12_100)], [11_600, 12_100]],
  ['after an outage only key time has run', [running(5, 12_000, 60_000)], [11_800, 60_000]],
  ['the voter with the newest news counts', [running(5, 11_000, 60_900), running(5, 12_000, 60_000)], [11_800, 60_000]],
  [
    'a voter that kept running beats all wall clocks',
    [stopped(9e9), stopped(9e9), running(5, 12_000, 60_000)],
    [11_800, 60_000],
  ],
  ['a cold start needs a majority', [stopped(60_000)], undefined, true],
  ['a cold start waits for a voter that may have kept running', [stopped(60_000), stopped(60_000)], undefined],
  ['the smallest time in a majority counts', [stopped(9e9), stopped(60_000)], [10_000, 60_000], true],
  [
    'with all voters, one wrong clock changes nothing',
    [stopped(0), stopped(60_000), stopped(60_010)],
    [10_000, 60_000],
  ],
  ['without readings the time continues from the log', [stopped(0), stopped(0), stopped(60_000)], [10_000, 10_500]],
  [
    'a voter that missed a leader only limits the wall clocks',
    [running(4, 12_000, 70_000), stopped(9e9), stopped(9e9)],
    [10_000, 70_000],
  ],
  [
    'a voter that missed entries may be ahead',
    [running(5, 2_000, 70_000), stopped(60_000), stopped(60_000)],
    [10_000, 60_000],
  ],
];

for (const [name, reports, expected, hasWaited = false] of cases) {
  test(name, () => {
    const start = startingTime({
      voters: { incoming: [1, 2, 3], outgoing: [] },
      reports: new Map(reports.map((report, i) => [i + 1, report])),
      ...{ logged, hasWaited, graceMs: 300 },
    });
    assert.deepEqual(start && [start.shardMs, start.keyMs], expected);
  });
}

test('during a change of voters, a majority of the old ones and of the new ones must agree', () => {
  const reports = new Map([9e9, 9e9, 60_000, 60_000].map((keyMs, i) => [i + 1, stopped(keyMs)]));
  const voters = { incoming: [1, 2, 3], outgoing: [2, 3, 4] };
  assert.equal(startingTime({ voters, reports, logged, hasWaited: false, graceMs: 300 })?.keyMs, 60_000);
});
