import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { positionsAt } from '../../service/operations/position.js';
import { TimeMarks } from './time-marks.js';

const HOUR_MS = 3_600_000;
const state = (currentRevision: number, keyTimeMs: number, compactRevision = 0, historyId = 7) => ({
  ...{ currentRevision, keyTimeMs },
  ...{ compactRevision, historyId },
});

/** Bursts and pauses of any length. The time of revision N is at N - 1. */
const anyTimes = fc
  .array(fc.oneof(fc.nat(3), fc.nat(400), fc.nat(20_000), fc.nat(HOUR_MS)), { maxLength: 400, size: 'max' })
  .map((pauses) => pauses.reduce((times, ms) => [...times, (times.at(-1) ?? 0) + ms], [0]));

function applyAll(marks: TimeMarks, times: readonly number[], first: number, last: number): void {
  for (let revision = first; revision <= last; revision += 1) marks.applied(state(revision, times[revision - 1] ?? 0));
}

/** Asks just before, at and after each write. */
function checkAll(marks: TimeMarks, times: readonly number[], isComplete: boolean): void {
  const nowMs = (times.at(-1) ?? 0) + 10;
  const all = marks.all().marks;
  const newestAt = (ms: number): number => times.findLastIndex((time) => time <= ms) + 1;
  for (const ms of times.flatMap((time) => [time - 1, time, time + 1])) {
    const ageMs = nowMs - ms;
    const { before } = positionsAt(all, 0, nowMs, ageMs);
    if (isComplete) assert.equal(before !== undefined, ms >= 0);
    if (before === undefined) continue;
    assert.ok(Number(before.revision) <= newestAt(ms), 'never a later state');
    assert.ok(Number(before.revision) >= newestAt(nowMs - before.ageMs - 1), 'not older than it says');
    if (isComplete) assert.ok(before.ageMs - ageMs <= Math.max(50, ageMs / 20));
  }
}

test('a time never gets a later revision, and one that is earlier by a twentieth of the age at most', async () => {
  const property = fc.property(anyTimes, (times) => {
    const marks = new TimeMarks(state(1, 0), undefined);
    applyAll(marks, times, 2, times.length);
    checkAll(marks, times, true);
  });
  await fc.assert(property, { numRuns: 30 });
});

test('after a snapshot or a restart the marks stay true, and those of another replica fill the gap', async () => {
  const property = fc.property(anyTimes, fc.nat(), fc.nat(), fc.boolean(), (times, a, b, isRestart) => {
    const [stop = 1, resume = 1] = [a, b].map((at) => 1 + (at % times.length)).sort((x, y) => x - y);
    const other = new TimeMarks(state(1, 0), undefined);
    applyAll(other, times, 2, times.length);
    let marks = new TimeMarks(state(1, 0), undefined);
    applyAll(marks, times, 2, stop);
    const resumed = state(resume, times[resume - 1] ?? 0);
    if (isRestart) marks = new TimeMarks(resumed, marks.all());
    else marks.replaced(resumed);
    applyAll(marks, times, resume + 1, times.length);
    checkAll(marks, times, false);
    marks.add(other.all());
    checkAll(marks, times, true);
  });
  await fc.assert(property, { numRuns: 30 });
});

test('a week of writes has few marks, and compaction leaves one of what it deleted', () => {
  const marks = new TimeMarks(state(1, 0), undefined);
  const seconds = 7 * 86_400;
  for (let second = 5; second <= seconds; second += 5) marks.applied(state(second, second * 1000));
  assert.ok(marks.all().marks.length < 500);
  marks.applied(state(seconds, seconds * 1000, seconds - 10));
  const left = marks.all().marks;
  assert.deepEqual(
    left.map(([revision]) => seconds - revision),
    [15, 10, 5, 0],
  );
  assert.deepEqual(positionsAt(left, seconds - 10, seconds * 1000, 12_000), {
    before: undefined,
    after: { revision: seconds - 10, ageMs: 10_000 },
    isCompacted: true,
  });
});

test('marks of another history are not used, and stored ones wait until the log has told the history', () => {
  const stored = { historyId: 7, marks: [[3, 4000, 8000]] } as const;
  const revisionsOf = (marks: TimeMarks) => marks.all().marks.map(([revision]) => revision);
  const other = new TimeMarks(state(5, 9000, 0, 8), stored);
  other.add(stored);
  assert.deepEqual(revisionsOf(other), [5]);
  const replaying = new TimeMarks(state(1, 0, 0, 0), stored);
  replaying.applied(state(2, 1000));
  assert.deepEqual(revisionsOf(replaying), [1, 2, 3]);
  replaying.replaced(state(9, 9000, 0, 8));
  assert.deepEqual(revisionsOf(replaying), [9]);
});

test('entries that change no key leave nothing to store', () => {
  const marks = new TimeMarks(state(5, 1000), { historyId: 7, marks: [[5, 1000, 1000]] });
  marks.applied(state(5, HOUR_MS));
  assert.equal(marks.unsaved, 'nothing');
});

test('a shard that nobody writes to knows its past after a restart, also if other entries have moved its time', () => {
  for (const revision of [1, 5]) {
    const first = new TimeMarks(state(revision, 1000), undefined);
    first.applied(state(revision, HOUR_MS));
    const second = new TimeMarks(state(revision, HOUR_MS), first.unsaved === 'nothing' ? undefined : first.all());
    assert.deepEqual(positionsAt(second.all().marks, 0, HOUR_MS, 60_000).before, { revision, ageMs: 60_000 });
  }
});
