/**
 * Counts the busiest of any number of names, for the last minute, in fixed memory.
 *
 * It is Space-Saving (Metwally, Agrawal and El Abbadi, 2005), but drops half of the counters at once, which needs no
 * sorted structure. A new name ranks as if it had all the work of the busiest dropped one, so a name that becomes busy
 * late still gets in. Its figures are only what was counted since then.
 */

export interface Counts {
  reads: number;
  writes: number;
  bytes: number;
  refused: number;
  /** What "busy" means: see `sender.ts`. */
  work: number;
}

export const PERIOD_MS = 10_000;
/** Including the one that has only begun. */
const PERIODS = 6;
/** In each period. */
export const NAMES_MAX = 400;

export function noCounts(): Counts {
  return { reads: 0, writes: 0, bytes: 0, refused: 0, work: 0 };
}

/** A negative factor subtracts, down to 0. */
export function addCounts(sum: Counts, more: Counts, factor = 1): Counts {
  sum.reads = Math.max(0, sum.reads + factor * more.reads);
  sum.writes = Math.max(0, sum.writes + factor * more.writes);
  sum.bytes = Math.max(0, sum.bytes + factor * more.bytes);
  sum.refused = Math.max(0, sum.refused + factor * more.refused);
  sum.work = Math.max(0, sum.work + factor * more.work);
  return sum;
}

export function addNamed(sums: Map<string, Counts>, name: string, more: Counts, factor = 1): void {
  sums.set(name, addCounts(sums.get(name) ?? noCounts(), more, factor));
}

export function busiestFirst(sums: ReadonlyMap<string, Counts>): [string, Counts][] {
  return [...sums].sort((a, b) => b[1].work - a[1].work);
}

/** The first period of the minute that ends in this one. */
export function firstPeriod(period: number): number {
  return Math.max(0, period - PERIODS + 1);
}

interface Counter extends Counts {
  /** The most work that the name can have had before it got this counter. */
  readonly missed: number;
}

export class Counters {
  /** By the number of the period. */
  readonly #periods = new Map<number, Map<string, Counter>>();
  /** The rank of the busiest name that the newest period has dropped. */
  #missed = 0;

  /**
   * @param period never lower than before
   * @param firstFactor instead of `factor`, if the name has no counter
   */
  add(period: number, name: string, more: Counts, factor: number, firstFactor = factor): void {
    const counters = this.#periods.get(period) ?? this.#begin(period);
    const known = counters.get(name);
    if (known !== undefined) addCounts(known, more, factor);
    else {
      if (counters.size === NAMES_MAX) this.#dropHalf(counters);
      const counter = { reads: 0, writes: 0, bytes: 0, refused: 0, work: 0, missed: this.#missed };
      counters.set(name, counter);
      addCounts(counter, more, firstFactor);
    }
  }

  since(first: number): Map<string, Counts> {
    const sums = new Map<string, Counts>();
    for (const [period, counters] of this.#periods)
      if (period >= first) for (const [name, counter] of counters) addNamed(sums, name, counter);
    return sums;
  }

  #begin(period: number): Map<string, Counter> {
    for (const old of this.#periods.keys()) if (old < firstPeriod(period)) this.#periods.delete(old);
    const counters = new Map<string, Counter>();
    this.#periods.set(period, counters);
    this.#missed = 0;
    return counters;
  }

  #dropHalf(counters: Map<string, Counter>): void {
    const ranks = new Float64Array([...counters.values()].map(rankOf)).sort();
    this.#missed = ranks[NAMES_MAX / 2] ?? 0;
    counters.forEach((counter, name) => {
      if (rankOf(counter) <= this.#missed) counters.delete(name);
    });
  }
}

function rankOf({ work, missed }: Counter): number {
  return work + missed;
}
