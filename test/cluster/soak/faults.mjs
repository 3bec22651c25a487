/** The times in which a soak has stopped or killed a node, until the cluster has settled. */

export class Faults {
  #times = [];

  begin(nowMs = performance.now()) {
    this.#times.push({ fromMs: nowMs, toMs: Number.POSITIVE_INFINITY });
  }

  /** Does nothing without a fault. */
  end(nowMs = performance.now()) {
    const last = this.#times.at(-1);
    if (last !== undefined) last.toMs = Math.min(last.toMs, nowMs);
  }

  anySince(sinceMs) {
    return this.#times.some(({ toMs }) => toMs >= sinceMs);
  }

  /** The time since then in which there was no fault. */
  calmMsSince(sinceMs, nowMs = performance.now()) {
    const overlapMs = ({ fromMs, toMs }) => Math.max(0, Math.min(toMs, nowMs) - Math.max(fromMs, sinceMs));
    return this.#times.reduce((ms, time) => ms - overlapMs(time), nowMs - sinceMs);
  }
}
