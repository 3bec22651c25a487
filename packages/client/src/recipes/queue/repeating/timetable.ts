/**
 * A priority queue of the repeating jobs in a worker's memory, ordered by the time of their next run. With it,
 * `ticker.ts` finds those that are due without looking at all the others.
 */
import type { KeyValue } from '../../../base/key-value.js';
import { repeatOf } from '../formats/stored-values.js';

export interface Entry {
  readonly key: string;
  readonly row: KeyValue;
  readonly dueAtMs: number;
  readonly everyMs: number | undefined;
}

const SECOND_MS = 1_000;

export class Timetable {
  /** How many entries have each `every` below a second. */
  readonly #short = new Map<number, number>();
  readonly #entries = new Map<string, Entry>();
  /** The earliest is last, where an array is cheap to change. Undefined until it is needed, so a list is sorted once. */
  #sorted: Entry[] | undefined = undefined;

  /** The shortest time between two ticks of one entry, up to a second. A cron pattern has no shorter one. */
  get everyMsMin(): number {
    return Math.min(SECOND_MS, ...this.#short.keys());
  }

  get(key: string): Entry | undefined {
    return this.#entries.get(key);
  }

  /** Up to `count` entries, the earliest first. `count` is at least 1. */
  first(count: number): Entry[] {
    this.#sorted ??= [...this.#entries.values()].sort((a, b) => (isLater(a, b) ? -1 : 1));
    return this.#sorted.slice(-count).reverse();
  }

  /** Without a row, removes the key. Ignores an old row: the answer to a transaction can be ahead of the watch. */
  set(key: string, row: KeyValue | undefined): void {
    const old = this.#entries.get(key);
    if (old !== undefined) {
      if (row !== undefined && row.modRevision <= old.row.modRevision) return;
      this.#sorted?.splice(placeOf(old, this.#sorted), 1);
      this.#count(old, -1);
    }
    if (row === undefined) return void this.#entries.delete(key);
    const repeat = repeatOf(row.text());
    // An invalid value is due at once, which reports it.
    const entry = { key, row, dueAtMs: repeat?.nextAtMs ?? 0, everyMs: repeat?.every };
    this.#entries.set(key, entry);
    this.#sorted?.splice(placeOf(entry, this.#sorted), 0, entry);
    this.#count(entry, 1);
  }

  #count({ everyMs = 0 }: Entry, change: number): void {
    if (!Number.isInteger(everyMs) || everyMs <= 0 || everyMs >= SECOND_MS) return;
    const count = (this.#short.get(everyMs) ?? 0) + change;
    if (count === 0) this.#short.delete(everyMs);
    else this.#short.set(everyMs, count);
  }
}

function isLater(entry: Entry, other: Entry): boolean {
  return entry.dueAtMs === other.dueAtMs ? entry.key > other.key : entry.dueAtMs > other.dueAtMs;
}

/** Where an entry is, or belongs. */
function placeOf(entry: Entry, sorted: readonly Entry[]): number {
  let low = 0;
  for (let high = sorted.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (isLater(sorted[middle] ?? entry, entry)) low = middle + 1;
    else high = middle;
  }
  return low;
}
