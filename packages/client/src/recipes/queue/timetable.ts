/** The repeating jobs of a queue, in the order of their next ticks. A tick does not touch those that are due later. */
import type { KeyValue } from '../../base/key-value.js';
import { repeatOf } from './stored-values.js';

export interface Entry {
  readonly key: string;
  readonly row: KeyValue;
  readonly dueAtMs: number;
}

export class Timetable {
  /** The shortest `every` that it has seen. */
  everyMsMin = Number.POSITIVE_INFINITY;
  readonly #entries = new Map<string, Entry>();
  /** The earliest is last, where an array is cheap to change. Undefined until it is needed, so a list is sorted once. */
  #sorted: Entry[] | undefined = undefined;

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
    }
    if (row === undefined) return void this.#entries.delete(key);
    const repeat = repeatOf(row.text());
    if (typeof repeat?.every === 'number' && repeat.every > 0)
      this.everyMsMin = Math.min(this.everyMsMin, repeat.every);
    // An invalid value is due at once, which reports it.
    const entry = { key, row, dueAtMs: repeat?.nextAtMs ?? 0 };
    this.#entries.set(key, entry);
    this.#sorted?.splice(placeOf(entry, this.#sorted), 0, entry);
  }
}

function isLater(entry: Entry, other: Entry): boolean {
  return entry.dueAtMs === other.dueAtMs ? entry.key > other.key : entry.dueAtMs > other.dueAtMs;
}

/** Where an entry is, or belongs. */
function placeOf(entry: Entry, sorted: readonly Entry[]): number {
  let low = 0;
  for (let high = sorted.length; low < high; ) {
    const middle = (low + high) >>> 1;
    if (isLater(sorted[middle] ?? entry, entry)) low = middle + 1;
    else high = middle;
  }
  return low;
}
