/**
 * How long the log syncs of one process really took. `health` calls a disk slow if 1% of at least 200 syncs in the last
 * five to six minutes took over 100 ms. It estimates that from a histogram, where syncs above 64 ms can be enough.
 */

/** Below 64 ms, because the node's measurement also includes waiting for CPU. */
const SLOW_MS = 50;
/** More than 1% of 200. */
const SLOW_SYNCS_MIN = 3;
/** Half of 1%, because syncs go on between a node's answer and its check. */
const SLOW_SHARE_MIN = 0.005;
/** The node's period lies between these two, also if its clock drifts. */
const SHORT_PERIOD_MS = 4 * 60_000;
const LONG_PERIOD_MS = 7 * 60_000;

export class SyncTimes {
  readonly #syncs: { readonly endedMs: number; readonly isSlow: boolean }[] = [];

  add(begunMs: number, endedMs: number): void {
    this.#syncs.push({ endedMs, isSlow: endedMs - begunMs > SLOW_MS });
  }

  /** False if a warning of a slow disk cannot be true. */
  areSlow(nowMs: number): boolean {
    const within = (periodMs: number) => this.#syncs.filter(({ endedMs }) => nowMs - endedMs <= periodMs);
    const slow = within(LONG_PERIOD_MS).filter(({ isSlow }) => isSlow).length;
    return slow >= SLOW_SYNCS_MIN && slow >= SLOW_SHARE_MIN * within(SHORT_PERIOD_MS).length;
  }
}
