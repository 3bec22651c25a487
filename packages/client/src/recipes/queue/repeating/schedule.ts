/**
 * Validates the schedule of a repeating job, an interval or a cron pattern with a time zone, and computes the time of
 * its next run. Pure: the caller passes the current time, in milliseconds since 1970.
 */
import { Cron } from 'croner';
import { invalidArgument } from '../../../base/errors.js';
import type { Duration } from '../../../base/quantity.js';
import { durationMs } from '../../../kv/call-options.js';

/** When a job repeats: either `every` or `cron`. */
export type Schedule<Time = Duration> =
  | {
      /** The time between ticks, and before the first. At least 100 ms. */
      readonly every: Time;
      readonly cron?: undefined;
      readonly timeZone?: undefined;
    }
  | {
      /**
       * Minute, hour, day of the month, month and day of the week, as in `'30 2 * * MON-FRI'`. Seconds may come first.
       */
      readonly cron: string;
      /** A time zone, such as `'Europe/Berlin'`. Default: `'UTC'`, whatever the machine uses. */
      readonly timeZone?: string | undefined;
      readonly every?: undefined;
    };

const EVERY_MS_MIN = 100;
/** The clocks of nodes, and of workers of 0.7.0, may differ by this much before a tick counts as too far ahead. */
const AHEAD_MS_MAX = 30_000;
const CRON_CHARS_MAX = 1_000;
const CRON_ADVICE = "write minute, hour, day of the month, month and day of the week, as in '30 2 * * *'";

/** Throws INVALID_ARGUMENT. Only {@link nextTick} parses the pattern and looks up the time zone. */
export function checkSchedule({ every, cron, timeZone }: Schedule): Schedule<number> {
  if (every !== undefined) {
    if (cron === undefined && timeZone === undefined) return { every: durationMs('every', every, EVERY_MS_MIN) };
    throw invalidArgument('every', 'every cannot be combined with cron or timeZone');
  }
  if (cron === undefined) {
    throw invalidArgument(
      'every',
      "a repeating job needs a schedule, such as { every: '10m' } or { cron: '30 2 * * *' }",
    );
  }
  // The library reads text with a colon as a single date.
  if (typeof cron !== 'string' || cron.length > CRON_CHARS_MAX || cron.includes(':')) {
    throw invalidArgument('cron', `cron is not a cron pattern; ${CRON_ADVICE}`);
  }
  return { cron, timeZone: timeZone ?? 'UTC' };
}

/**
 * The first tick after `nowMs`. Throws INVALID_ARGUMENT if there is none. A local time that summer time skips fires at
 * the end of the gap, and a local time that occurs twice fires the first time. Patterns with `*` or a step in the time
 * of day keep their pace.
 * @param lastMs an earlier tick, from which intervals count, so that late workers don't shift them
 */
export function nextTick({ every, cron, timeZone = 'UTC' }: Schedule<number>, nowMs: number, lastMs = nowMs): number {
  if (every !== undefined) return nowMs + every - ((nowMs - lastMs) % every);
  checkTimeZone(timeZone);
  let next: Date | null;
  try {
    // Without a function to run, `Cron` starts no timer.
    const pattern = new Cron(cron, {
      timezone: timeZone,
      mode: '5-or-6-parts',
      sloppyRanges: true,
      fixedTimeRule: 'no-wildcard',
    });
    next = pattern.nextRun(new Date(nowMs));
  } catch (error) {
    throw invalidArgument(
      'cron',
      `cron is ${JSON.stringify(cron)}, which is not a valid pattern; ${CRON_ADVICE}`,
      error,
    );
  }
  if (next === null)
    throw invalidArgument('cron', `cron is ${JSON.stringify(cron)}, which matches no date; ${CRON_ADVICE}`);
  return next.getTime();
}

/**
 * Whether a wrong clock has stored this tick: it lies beyond the second tick from now. The second tick itself is right,
 * because a clock that is a little slow sees it just after the first has fired.
 */
export function isTooFarAhead(schedule: Schedule<number>, tickMs: number, nowMs: number): boolean {
  const isAfter = (ms: number): boolean => tickMs > ms + AHEAD_MS_MAX;
  if (!isAfter(nowMs)) return false;
  const firstMs = nextTick(schedule, nowMs);
  return isAfter(firstMs) && isAfter(nextTick(schedule, firstMs));
}

function checkTimeZone(timeZone: string): void {
  try {
    new Date(0).toLocaleDateString('en', { timeZone });
  } catch {
    throw invalidArgument(
      'timeZone',
      `unknown timeZone ${JSON.stringify(timeZone)}; use a name such as 'Europe/Berlin' or 'UTC'`,
    );
  }
}
