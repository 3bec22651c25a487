/**
 * A priority queue of the repeating jobs in a worker's memory, ordered by the time of their next run. With it,
 * `ticker.ts` finds the due jobs without looking at all the others. The table also knows which entries have changed, so
 * that the ticker checks each tick only once for a wrong clock.
 */
import type { KeyValue } from '../../../base/key-value.js';
import { repeatOf } from '../formats/stored-values.js';

export interface Entry {
  readonly key: string;
  readonly row: KeyValue;
  /** When the ticker must act: at the stored tick, or at the time for pulling that tick back. */
  readonly dueAtMs: number;
  readonly everyMs: number | undefined;
  /** The tick that replaces the stored tick, if the stored tick is too far ahead. */
  readonly pullBackToMs?: number;
  /** Whether this or an earlier tick of the key was too far ahead. */
  readonly wasTooFar: boolean;
}

const SECOND_MS = 1_000;

export class Timetable {
  /** How many entries have each `every` below a second. */
  readonly #short = new Map<number, number>();
  readonly #entries = new Map<string, Entry>();
  readonly #unchecked = new Set<string>();
  /**
   * The entries with the earliest last, where an array is cheap to change. Undefined until the order is needed, so that
   * the rows of a list are sorted only once.
   */
  #sorted: Entry[] | undefined = undefined;

  /**
   * The shortest time between two ticks of one entry, up to a second. A cron pattern never ticks more often than each
   * second.
   */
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
    if (old !== undefined && row !== undefined && row.modRevision <= old.row.modRevision) return;
    this.#replace(key, row && entryOf(key, row, old?.wasTooFar ?? false));
    if (row === undefined) this.#unchecked.delete(key);
    else this.#unchecked.add(key);
  }

  /** Returns up to `count` entries that have changed since this call last returned them. */
  takeUnchecked(count: number): Entry[] {
    const keys = this.#unchecked.values().take(count).toArray();
    for (const key of keys) this.#unchecked.delete(key);
    return keys.flatMap((key) => this.#entries.get(key) ?? []);
  }

  planPullBack(entry: Entry, dueAtMs: number, pullBackToMs: number): void {
    this.#replace(entry.key, { ...entry, dueAtMs, pullBackToMs, wasTooFar: true });
  }

  /** After a jump of the time: forgets the planned pull-backs, and makes all entries unchecked. */
  checkAgain(): void {
    for (const { key, row, pullBackToMs } of [...this.#entries.values()]) {
      if (pullBackToMs !== undefined) this.#replace(key, entryOf(key, row, true));
      this.#unchecked.add(key);
    }
  }

  #replace(key: string, entry: Entry | undefined): void {
    const old = this.#entries.get(key);
    if (old !== undefined) {
      this.#sorted?.splice(placeOf(old, this.#sorted), 1);
      this.#count(old, -1);
    }
    if (entry === undefined) return void this.#entries.delete(key);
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

function entryOf(key: string, row: KeyValue, wasTooFar: boolean): Entry {
  const repeat = repeatOf(row.text());
  // An invalid value is due at once, so that the ticker reports it.
  return { key, row, dueAtMs: repeat?.nextAtMs ?? 0, everyMs: repeat?.every, wasTooFar };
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
