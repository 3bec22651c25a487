import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkSchedule, nextTick, type Schedule } from './schedule.js';

const berlin = (cron: string): Schedule => ({ cron, timeZone: 'Europe/Berlin' });

/** A start and the ticks after it, in UTC in 2027. Berlin changes its clocks at 01:00 UTC on 03-28 and 10-31. */
const rows: Record<string, readonly [Schedule, string, ...string[]]> = {
  'UTC is the default': [{ cron: '30 2 * * *' }, '01-01T02:30', '01-02T02:30', '01-03T02:30'],
  'a skipped time fires after the gap': [berlin('30 2 * * *'), '03-27T01:30', '03-28T01:00', '03-29T00:30'],
  'a skipped time in a list fires': [berlin('30 2,14 * * *'), '03-27T13:30', '03-28T01:00', '03-28T12:30'],
  'a repeated time fires once': [berlin('30 2 * * *'), '10-30T00:30', '10-31T00:30', '11-01T01:30'],
  'a repeated time in a list fires once': [berlin('30 2,14 * * *'), '10-30T12:30', '10-31T00:30', '10-31T13:30'],
  'a late worker does not repeat it': [berlin('30 2 * * *'), '10-31T01:10', '11-01T01:30'],
  'every hour stays every hour in autumn': [
    berlin('0 * * * *'),
    '10-30T23:00',
    '10-31T00:00',
    '10-31T01:00',
    '10-31T02:00',
  ],
  'every hour stays every hour in spring': [berlin('0 * * * *'), '03-28T00:00', '03-28T01:00', '03-28T02:00'],
  'a skipped midnight fires': [
    { cron: '@daily', timeZone: 'America/Havana' },
    '03-13T05:00',
    '03-14T05:00',
    '03-15T04:00',
  ],
  'seconds come first': [{ cron: '0/20 * * * * *' }, '01-01T00:00', '01-01T00:00:20', '01-01T00:00:40'],
  'days have names': [{ cron: '0 9 * * MON-FRI' }, '01-01T09:00', '01-04T09:00'],
};

for (const [title, [schedule, ...times]] of Object.entries(rows)) {
  test(title, () => {
    const dates = times.map((time) => new Date(`2027-${time}Z`));
    for (const lateMs of [0, 1, 999]) {
      const next = dates
        .slice(0, -1)
        .map((date) => new Date(nextTick(checkSchedule(schedule), date.getTime() + lateMs)));
      assert.deepEqual(next, dates.slice(1));
    }
  });
}

test('a late worker does not shift an interval', () => {
  assert.deepEqual(
    [7, 8, 106, 107, 950].map((nowMs) => nextTick({ every: 100 }, nowMs, 7)),
    [107, 107, 107, 207, 1_007],
  );
});
