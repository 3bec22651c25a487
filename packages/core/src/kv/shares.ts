/**
 * How many watches, connections or leases each user has, and who may have more.
 *
 * Below the limit, everybody may. While rights are on, a reserve comes on top, and a user must leave as large a part of
 * it free as they have of the limit. So whoever has the whole limit gets nothing, and the last one goes only to a user
 * who has none. For root, the reserve is twice as large.
 *
 * The state machine decides about leases with this rule, so a change of it needs a new feature level.
 *
 * For example, with a limit of 5,000, a user who has them all gets no more, the next can open 454, and a third 41.
 */
import { type CommandCaller, NO_OWNER } from './owners.js';

const RESERVE_MIN = 8;

export function reserveOf(limit: number): number {
  return Math.max(RESERVE_MIN, Math.floor(limit / 10));
}

export class Shares {
  /** Without the reserve. */
  limit: number;
  #total = 0;
  readonly #byOwner = new Map<number, number>();

  constructor(limit: number) {
    this.limit = limit;
  }

  get total(): number {
    return this.#total;
  }

  countOf(owner: number): number {
    return this.#byOwner.get(owner) ?? 0;
  }

  /** @param caller undefined while rights are off */
  hasRoom(caller: CommandCaller | undefined, count = 1): boolean {
    const { limit } = this;
    if (this.#total + count <= limit) return true;
    if (caller === undefined) return false;
    const reserve = reserveOf(limit) * (caller.isRoot ? 2 : 1);
    const left = limit + reserve - this.#total - count;
    return this.countOf(caller.id) * reserve <= left * limit;
  }

  /** A negative `count` gives some back. */
  add(owner: number | undefined, count: number): void {
    const id = owner ?? NO_OWNER;
    const sum = (this.#byOwner.get(id) ?? 0) + count;
    if (sum === 0) this.#byOwner.delete(id);
    else this.#byOwner.set(id, sum);
    this.#total += count;
  }

  largest(): { readonly owner: number; readonly count: number } {
    let largest = { owner: NO_OWNER, count: 0 };
    for (const [owner, count] of this.#byOwner) if (count > largest.count) largest = { owner, count };
    return largest;
  }
}
