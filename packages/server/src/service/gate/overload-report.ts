/**
 * An overloaded node can refuse thousands of calls a second. The operator must learn of that, but not from a log line
 * for each. This file debounces the refusals and missed deadlines of admission control (`admission.ts`) into one
 * episode, which ends after 10 s without any.
 *
 * For example, a burst has 5,000 calls refused within 3 s. The log gets one line at the first refusal, with the busiest
 * callers, and one with the totals 10 s after the last. In between, `health` shows the warning `OVERLOADED`.
 */
import type { Clock, Log, Timer } from '../../env/env.js';
import { type Warning, warn } from '../../env/warnings.js';
import type { LoadMeter } from '../load/load-meter.js';

/** An overload has ended when no call was refused for this long. */
export const CALM_MS = 10_000;

const ADVICE = 'Send fewer calls at once, or give the nodes more CPU. To see who sends them: kvorum top --by caller';
/** The line at the start names the callers of these last moments, because a burst is small in a whole minute. */
const BURST_MS = 3_000;

interface ReportDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly meter: Pick<LoadMeter, 'busiestCallers'>;
}

interface Overload {
  readonly sinceMs: number;
  lastMs: number;
  refused: number;
  /** Only counted while refusals are off. */
  missed: number;
}

export class OverloadReport {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #meter: ReportDeps['meter'];
  #overload: Overload | undefined;
  #timer: Timer | undefined;

  constructor({ clock, log, meter }: ReportDeps) {
    this.#clock = clock;
    this.#log = log;
    this.#meter = meter;
  }

  /** A call was refused, or has missed its deadline because it waited. */
  note(what: 'refused' | 'missed', nowMs: number): void {
    if (this.#overload === undefined) {
      this.#overload = { sinceMs: nowMs, lastMs: nowMs, refused: 0, missed: 0 };
      const effect = what === 'refused' ? 'refuses calls' : 'calls time out while they wait';
      const busiestCallers = this.#meter.busiestCallers(BURST_MS);
      this.#log.warn(`this node is overloaded, and ${effect}. ${ADVICE}`, { busiestCallers });
      this.#endLater(this.#overload, CALM_MS);
    }
    this.#overload[what] += 1;
    this.#overload.lastMs = nowMs;
  }

  warnings(): readonly Warning[] {
    if (this.#overload === undefined) return [];
    const { sinceMs, refused, missed } = this.#overload;
    const seconds = Math.ceil((this.#clock.nowMs() - sinceMs) / 1000);
    const effect = refused > 0 ? `calls refused: ${refused}` : `calls that timed out while they waited: ${missed}`;
    return warn('OVERLOADED', `more calls arrive than it can serve (${effect}, in the last ${seconds} s). ${ADVICE}`);
  }

  close(): void {
    this.#timer?.cancel();
  }

  #endLater(overload: Overload, delayMs: number): void {
    this.#timer = this.#clock.setTimer(delayMs, () => {
      const { sinceMs, lastMs, refused, missed } = overload;
      const leftMs = Math.ceil(lastMs + CALM_MS - this.#clock.nowMs());
      if (leftMs > 0) return this.#endLater(overload, leftMs);
      this.#overload = undefined;
      const timedOut = missed > 0 ? missed : undefined;
      const busiestCallers = this.#meter.busiestCallers(this.#clock.nowMs() - sinceMs + BURST_MS);
      this.#log.info('the overload has ended', { ms: Math.round(lastMs - sinceMs), refused, timedOut, busiestCallers });
    });
  }
}
