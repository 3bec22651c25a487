/**
 * How far the clocks of nodes can have moved. Their speeds differ and change. A key lives by the clock of the current
 * leader, so it may end as early as the fastest clock allows.
 */
import type { Processor } from './processor.js';

interface Look {
  readonly atMs: number;
  /** Upper bound on a clock that always ran as fast as the fastest one. */
  readonly fastestMs: number;
}

export class ClockSpread {
  readonly #looks: Look[] = [{ atMs: 0, fastestMs: 0 }];
  /** What each clock showed at the last sample. */
  #shown = new Map<Processor, number>();

  /** Samples the running processors. More frequent samples give better bounds. */
  look(atMs: number, running: readonly Processor[]): void {
    const last = this.#looks.at(-1) ?? { atMs: 0, fastestMs: 0 };
    // Include processors that have ended since the last sample: their clocks advanced too.
    const all = new Set([...this.#shown.keys(), ...running]);
    const moved = [...all].map((processor) => processor.shownMs - (this.#shown.get(processor) ?? 0));
    this.#looks.push({ atMs, fastestMs: last.fastestMs + Math.max(atMs - last.atMs, ...moved) });
    this.#shown = new Map(running.map((processor) => [processor, processor.shownMs]));
  }

  /** How far any clock, or several in turn, can have moved between two moments; 0 if the second is earlier. */
  mostMs(fromMs: number, toMs: number): number {
    const from = this.#looks.findLast(({ atMs }) => atMs <= fromMs);
    const to = this.#looks.find(({ atMs }) => atMs >= toMs);
    if (to === undefined) return Number.POSITIVE_INFINITY;
    return Math.max(0, to.fastestMs - (from?.fastestMs ?? 0));
  }
}
