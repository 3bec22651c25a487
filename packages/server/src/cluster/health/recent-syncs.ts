/** Duration of the log's syncs over the last minutes, computed from counters. */
import type { Clock, Timer } from '../../env/env.js';
import type { HistogramCounts } from '../../env/node-metrics.js';

/** Length of the period, in minutes; it can include up to one more. */
export const SYNC_MINUTES = 5;

export interface SyncStats {
  /** How many there were. */
  readonly count: number;
  readonly p50: number;
  readonly p99: number;
}

export class RecentSyncs {
  readonly #clock: Clock;
  readonly #syncs: HistogramCounts;
  /** The counters at each minute, oldest first. */
  readonly #before: (readonly number[])[];
  #timer: Timer | undefined;

  constructor(clock: Clock, syncs: HistogramCounts) {
    this.#clock = clock;
    this.#syncs = syncs;
    this.#before = [[...syncs.counts]];
  }

  start(): void {
    this.#timer ??= this.#clock.setInterval(60_000, () => {
      this.#before.push([...this.#syncs.counts]);
      if (this.#before.length > SYNC_MINUTES + 1) this.#before.shift();
    });
  }

  /** Idempotent. */
  close(): void {
    this.#timer?.cancel();
  }

  /** Quantiles in milliseconds; undefined without syncs. */
  stats(): SyncStats | undefined {
    const [oldest = []] = this.#before;
    const counts = this.#syncs.counts.map((count, at) => count - (oldest[at] ?? 0));
    const count = counts.reduce((sum, each) => sum + each, 0);
    if (count === 0) return undefined;
    return { count, p50: quantile(counts, this.#syncs.bounds, 0.5), p99: quantile(counts, this.#syncs.bounds, 0.99) };
  }
}

/** Interpolates within the bucket; above the last bound, it returns that bound. */
export function quantile(counts: readonly number[], bounds: readonly number[], fraction: number): number {
  const total = counts.reduce((sum, count) => sum + count, 0);
  if (total === 0) return 0;
  let rank = fraction * total;
  for (const [at, high] of bounds.entries()) {
    const count = counts[at] ?? 0;
    const low = bounds[at - 1] ?? 0;
    if (count > 0 && rank <= count) return Math.round((low + ((high - low) * rank) / count) * 100) / 100;
    rank -= count;
  }
  return bounds.at(-1) ?? 0;
}
