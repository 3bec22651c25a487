/**
 * What a replica remembers about recently used prefixes, so that claims and counts need not look at all their keys. It is
 * only in memory, and differs between replicas. So it may save work, but must never change a result.
 */
import { cloneBytes, compareBytes } from '../../base/bytes.js';
import { type ClaimRange, endOfPrefix, movedKey, SLASH } from './claim.js';
import { PrefixListeners } from './prefix-listeners.js';
import { type Range, RangeSet } from './range-set.js';

/** Above this, the entries that were unused for the longest time are dropped. */
export const PREFIX_CACHE_BYTES_MAX = 4 << 20;
/** Approximate memory of an entry besides its keys. */
const ENTRY_OVERHEAD_BYTES = 1_500;

interface Entry {
  readonly id: string;
  readonly stopListening: () => void;
  /** Its part of the cache's memory. */
  bytes: number;
}

export interface Candidates extends Entry {
  readonly kind: 'candidates';
  /** Includes every unclaimed key, unless `isSearched`. */
  readonly keys: RangeSet;
  /** A search has taken out keys that it may put back. */
  isSearched: boolean;
}

/** From `revision` on, no key between the prefix and `end` has had a further slash. */
interface Flat extends Entry {
  readonly kind: 'flat';
  end: Uint8Array;
  revision: number;
}

/** One per state: a snapshot brings a new, empty one. */
export class PrefixCache {
  readonly listeners = new PrefixListeners();
  /** In the order of their last use. */
  readonly #entries = new Map<string, Candidates | Flat>();
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  /** Valid until the next write. Call {@link PrefixCache.resize} after changing its keys. */
  candidates(range: ClaimRange): Candidates {
    const id = idOfRange(range);
    const known = this.#use(id);
    if (known?.kind === 'candidates') return known;
    const prefix = cloneBytes(range.prefix);
    const keys = new RangeSet({ start: prefix, end: endOfPrefix(prefix) });
    const stopListening = this.listeners.listenForUnclaimed({ prefix, marks: cloneBytes(range.marks) }, (key, own) => {
      keys.add(movedKey(key, own, prefix));
      this.resize(entry);
    });
    const entry: Candidates = { kind: 'candidates', id, stopListening, bytes: 0, keys, isSearched: false };
    this.#entries.set(id, entry);
    return entry;
  }

  /** Whether it is known that no key between `prefix` and `end` had a further slash at `revision`. */
  isFlat(prefix: Uint8Array, end: Uint8Array, revision: number): boolean {
    const known = this.#use(prefix.join());
    return known?.kind === 'flat' && known.revision <= revision && compareBytes(end, known.end) <= 0;
  }

  /** A scan has found that no key in this range has had a slash after `prefix`, from `revision` until now. */
  noteFlat(prefix: Uint8Array, { start, end }: Range, revision: number): void {
    const entry = this.#use(prefix.join()) ?? (prefix.at(-1) === SLASH ? this.#newFlat(cloneBytes(prefix)) : undefined);
    if (entry?.kind !== 'flat') return;
    if (compareBytes(start, entry.end) <= 0 && compareBytes(end, entry.end) > 0) {
      entry.end = cloneBytes(end);
      entry.revision = Math.max(entry.revision, revision);
    }
    this.resize(entry);
  }

  /** Counts the memory of an entry again. That may drop any entry, also this one. */
  resize(entry: Candidates | Flat): void {
    if (this.#entries.get(entry.id) !== entry) return;
    this.#bytes -= entry.bytes;
    entry.bytes =
      ENTRY_OVERHEAD_BYTES + 2 * entry.id.length + (entry.kind === 'flat' ? entry.end.length : entry.keys.bytes);
    this.#bytes += entry.bytes;
    for (const oldest of this.#entries.values()) {
      if (this.#bytes <= PREFIX_CACHE_BYTES_MAX) return;
      this.#drop(oldest);
    }
  }

  #newFlat(prefix: Uint8Array): Flat {
    const stopListening = this.listeners.listen(prefix, (key) => {
      if (key.includes(SLASH, prefix.length)) this.#drop(entry);
    });
    const entry: Flat = { kind: 'flat', id: prefix.join(), stopListening, bytes: 0, end: prefix, revision: 0 };
    this.#entries.set(entry.id, entry);
    return entry;
  }

  #use(id: string): Candidates | Flat | undefined {
    const entry = this.#entries.get(id);
    if (entry !== undefined && this.#entries.delete(id)) this.#entries.set(id, entry);
    return entry;
  }

  #drop({ id, bytes, stopListening }: Entry): void {
    this.#entries.delete(id);
    this.#bytes -= bytes;
    stopListening();
  }
}

/** Equal only for equal ranges. */
export function idOfRange({ prefix, marks }: ClaimRange): string {
  return `${prefix.join()}/${marks.join()}`;
}
