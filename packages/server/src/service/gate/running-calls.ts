/**
 * How many operations may run at once? A fixed number would be too low for a fast node, and too high for a slow one.
 * This file is the adaptive concurrency limit of admission control (`admission.ts`). By Little's law, concurrency is
 * throughput times latency. So as many operations may run as have ended in the last 300 ms, and a call takes about that
 * long, however fast the node is. The caller names a minimum.
 *
 * Slow disks and distant nodes make calls take longer without any load, and need more of them at once. So the 300 ms
 * are extended by an allowance: four times the quickest recent sync, or twice the quickest recent write.
 *
 * For example, a node that ends 20,000 operations a second lets 6,000 run. If its syncs take 50 ms, the allowance is
 * 200 ms, and 10,000 may run.
 *
 * A call that has run for a second beyond the allowance stops counting: it is probably blocked, for example by a leader
 * that has just gone silent. It also counts for at least twelve turns of the event loop: while turns are long, calls
 * are slow because the node is busy, and more calls would make them slower.
 */
import type { Ticket } from './ticket.js';

const TARGET_MS = 300;
const COUNTED_MS = 1_000;
/** Calls are counted by the period in which they start or end. */
const PERIOD_MS = 50;
const COUNTED_PERIODS_MIN = 12;
const ALLOWANCE_MS_MAX = 2_000;
/** The quickest write is forgotten after this time, or at most twice this. */
const QUICKEST_KEPT_MS = 10_000;

interface Period {
  readonly sinceMs: number;
  /** How long the last sync before this period took. */
  readonly syncMs: number;
  running: number;
  ended: number;
  isCounted: boolean;
}

export class RunningCalls {
  allowanceMs = 0;
  readonly #lastSyncMs: () => number;
  #current: Period = newPeriod(Number.NEGATIVE_INFINITY, 0);
  /** The oldest first. */
  readonly #periods: Period[] = [];
  #running = 0;
  /** At the end of the last period. */
  #runningBefore = 0;
  /** The operations that have ended within the last `TARGET_MS` plus the allowance. */
  #ended = 0;
  #quickest = { ms: Number.POSITIVE_INFINITY, beforeMs: Number.POSITIVE_INFINITY, sinceMs: 0 };

  constructor(lastSyncMs: () => number) {
    this.#lastSyncMs = lastSyncMs;
  }

  get operations(): number {
    return this.#running;
  }

  /** As in an outage: nothing ends, and calls start only because old ones stop counting. */
  isStalled(limitMin: number): boolean {
    return this.#ended === 0 && Math.max(this.#running, this.#runningBefore) >= limitMin;
  }

  /** The last call may exceed the limit, so a batch of any size can start. */
  hasRoom(limitMin: number): boolean {
    return this.#running < Math.max(limitMin, this.#ended);
  }

  /** About how many operations start in this time, while calls wait. */
  startsWithin(timeMs: number, limitMin: number): number {
    return (Math.max(limitMin, this.#ended) * timeMs) / (TARGET_MS + this.allowanceMs);
  }

  /** Call {@link advance} before. */
  add(place: Ticket): void {
    place.period = this.#current;
    this.#current.running += place.operations;
    this.#running += place.operations;
  }

  remove({ period }: Ticket, operations: number): void {
    if (period?.isCounted !== true) return;
    period.running -= operations;
    this.#running -= operations;
  }

  noteEnd(place: Ticket, isAnswered: boolean, nowMs: number): void {
    // A call that failed after a long block, as in an outage, says nothing about the node's speed.
    if (!isAnswered && place.period?.isCounted !== true) return;
    this.advance(nowMs);
    this.#current.ended += place.operations;
    this.#ended += place.operations;
    // Behind a queue, a write is as slow as the limit makes it. Counting it would raise the limit without end.
    if (isAnswered && place.hasWrite && place.waitedMs === 0) this.#noteWrite(nowMs - place.sinceMs, nowMs);
  }

  advance(nowMs: number): void {
    if (nowMs - this.#current.sinceMs < PERIOD_MS) return;
    const periods = this.#periods;
    this.#runningBefore = this.#running;
    this.#current = newPeriod(nowMs, this.#lastSyncMs());
    periods.push(this.#current);
    const countedSinceMs = nowMs - COUNTED_MS - this.allowanceMs;
    for (let oldest = periods[0]; oldest !== undefined && oldest.sinceMs < countedSinceMs; oldest = periods[0]) {
      if (periods.length <= COUNTED_PERIODS_MIN) break;
      periods.shift();
      oldest.isCounted = false;
      this.#running -= oldest.running;
    }
    // Single syncs are slow on a node that lacks CPU, too.
    const syncMs = periods.reduce((least, period) => Math.min(least, period.syncMs), ALLOWANCE_MS_MAX);
    const writeMs = Math.min(this.#quickest.ms, this.#quickest.beforeMs);
    this.allowanceMs = Math.min(Math.max(4 * syncMs, Number.isFinite(writeMs) ? 2 * writeMs : 0), ALLOWANCE_MS_MAX);
    const endedSinceMs = nowMs - TARGET_MS - this.allowanceMs;
    this.#ended = 0;
    for (const { sinceMs, ended } of periods) if (sinceMs >= endedSinceMs) this.#ended += ended;
  }

  #noteWrite(tookMs: number, nowMs: number): void {
    const quickest = this.#quickest;
    if (nowMs - quickest.sinceMs < QUICKEST_KEPT_MS) quickest.ms = Math.min(quickest.ms, tookMs);
    else this.#quickest = { ms: tookMs, beforeMs: quickest.ms, sinceMs: nowMs };
  }
}

function newPeriod(sinceMs: number, syncMs: number): Period {
  return { sinceMs, syncMs, running: 0, ended: 0, isCounted: true };
}
