/**
 * Lifeguard's local health score; 0 is healthy. Each point makes this node wait one more interval before it suspects
 * other members.
 */

/** memberlist's AwarenessMaxMultiplier − 1. */
const HEALTH_SCORE_MAX = 7;

export class Awareness {
  #score = 0;

  get score(): number {
    return this.#score;
  }

  /** Raises the score by `delta`, which can be negative. */
  worsen(delta: number): void {
    this.#score = Math.min(HEALTH_SCORE_MAX, Math.max(0, this.#score + delta));
  }

  /** `intervalMs`, extended according to the score. */
  scale(intervalMs: number): number {
    return intervalMs * (this.#score + 1);
  }
}
