/**
 * Latencies of requests in Node.js's native HDR histogram. Recording takes 50 ns. Values are exact to three digits,
 * from a microsecond to ten minutes.
 */
import { createHistogram, type RecordableHistogram } from 'node:perf_hooks';

/** Longer times are recorded as this. */
const LATENCY_MICROS_MAX = 600_000_000;

/** In milliseconds. Zero if there were no requests. */
export interface LatencySummary {
  readonly p50Ms: number;
  readonly p90Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly maxMs: number;
  readonly meanMs: number;
}

export class Latencies {
  readonly #histogram: RecordableHistogram = createHistogram({ lowest: 1, highest: LATENCY_MICROS_MAX, figures: 3 });

  get count(): number {
    return this.#histogram.count;
  }

  /** Records one request. */
  add(ms: number): void {
    const micros = Math.round(ms * 1000);
    this.#histogram.record(Math.min(LATENCY_MICROS_MAX, Math.max(1, micros)));
  }

  summary(): LatencySummary {
    const at = (percent: number): number => (this.count === 0 ? 0 : this.#histogram.percentile(percent) / 1000);
    const [maxMs, meanMs] = this.count === 0 ? [0, 0] : [this.#histogram.max / 1000, this.#histogram.mean / 1000];
    return { p50Ms: at(50), p90Ms: at(90), p99Ms: at(99), p999Ms: at(99.9), maxMs, meanMs };
  }
}
