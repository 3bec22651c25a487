/**
 * The keys and prefixes that have open calls. The class has a hash table of its own, because a `Map` would need each
 * key as text, which doubles the cost of a get.
 */
import { copyOf } from '../base/bytes.js';
import { beginAlike, type KeySpan, overlap, spanOf } from './key-span.js';
import type { GetOperation, WriteOperation } from './operation.js';

export interface OpenKey extends KeySpan {
  readonly hash: number;
  /** The next entry in the same bucket. */
  next: OpenKey | undefined;
  /** The last write of the key. The write stays here until it and all writes before it are over. */
  lastWrite: WriteOperation | undefined;
  /** The gets that wait for `lastWrite`. */
  gets: GetOperation[] | undefined;
  /** How many gets are on their way. They were made before all open writes. */
  reads: number;
  /** These functions are called when the gets that `reads` counts have ended. */
  waiters: (() => void)[] | undefined;
}

const BUCKETS_MIN = 16;
/** A nearly empty table with more buckets gives them back. */
const BUCKETS_KEPT = 4_096;
/** An index for one length of prefixes costs as much as this many looks at all entries. */
const SCANS_MAX = 32;

type Index = Map<number, Set<OpenKey>>;

export class OpenKeys {
  #buckets = newBuckets(BUCKETS_MIN);
  #size = 0;
  #prefixes = 0;
  /** The lengths of all prefixes that were added since the table last had no prefix. */
  readonly #lengths = new Set<number>();
  /** For each length of a prefix, how often all entries were looked at. */
  readonly #scans = new Map<number, number>();
  /** For each length that was asked for too often: the entries by the hash of that many bytes. */
  readonly #indexes = new Map<number, Index>();
  /** The number of entries that were removed since the first scan that `#scans` counts. */
  #closed = 0;

  /** Finds the entry, or adds it. A new entry for a key begins with the last write of a prefix that covers the key. */
  open(bytes: Uint8Array, isPrefix: boolean): OpenKey {
    const hash = hashOf(bytes, bytes.length);
    const known = this.#find(hash, bytes, bytes.length, isPrefix);
    if (known !== undefined) return known;
    if (isPrefix) {
      this.#prefixes += 1;
      this.#lengths.add(bytes.length);
    }
    const at = hash & (this.#buckets.length - 1);
    const next = this.#buckets[at];
    // The entry can outlive the call that has lent the bytes of a prefix.
    const own = isPrefix ? copyOf(bytes) : bytes;
    const key: OpenKey = {
      bytes: own,
      isPrefix,
      hash,
      next,
      lastWrite: undefined,
      gets: undefined,
      reads: 0,
      waiters: undefined,
    };
    this.#buckets[at] = key;
    this.#size += 1;
    if (this.#size > this.#buckets.length) this.#resize(4 * this.#buckets.length);
    if (this.#indexes.size > 0) for (const [length, index] of this.#indexes) changeIndex(index, length, key, 'add');
    if (this.#prefixes === 0 || isPrefix) return key;
    // The shortest prefix has the latest write, because each write of a longer prefix is also a write of the shorter
    // prefix.
    key.lastWrite = this.#prefixesOf(bytes).find(({ lastWrite }) => lastWrite !== undefined)?.lastWrite;
    key.lastWrite?.openKeys?.push(key);
    return key;
  }

  /** Removes the entry if no call needs it. */
  closeIfIdle(key: OpenKey): void {
    if (key.lastWrite !== undefined || key.reads > 0) return;
    const at = key.hash & (this.#buckets.length - 1);
    let before = this.#buckets[at];
    if (before === key) this.#buckets[at] = key.next;
    else {
      while (before !== undefined && before.next !== key) before = before.next;
      if (before === undefined) return;
      before.next = key.next;
    }
    this.#size -= 1;
    const { length: buckets } = this.#buckets;
    if (buckets > BUCKETS_KEPT && this.#size < buckets / 16) this.#resize(buckets / 4);
    if (key.isPrefix && (this.#prefixes -= 1) === 0) this.#lengths.clear();
    if (this.#scans.size === 0) return;
    for (const [length, index] of this.#indexes) changeIndex(index, length, key, 'delete');
    // An index slows each call down, so it stays only until most entries have been replaced.
    if ((this.#closed += 1) < this.#size) return;
    this.#closed = 0;
    this.#scans.clear();
    this.#indexes.clear();
  }

  get size(): number {
    return this.#size;
  }

  /**
   * The entries that overlap the span. An entry may be in the result twice. For a prefix, the search looks at all
   * entries, until an index costs less.
   */
  overlapping(span: KeySpan): OpenKey[] {
    const { bytes, isPrefix } = span;
    const hash = hashOf(bytes, bytes.length);
    if (!isPrefix) return this.#prefixesOf(bytes).concat(this.#find(hash, bytes, bytes.length, false) ?? []);
    const index = this.#indexes.get(bytes.length) ?? this.#indexIfDue(bytes.length);
    if (index === undefined) return this.#scan(span);
    return this.#prefixesOf(bytes).concat([...(index.get(hash) ?? [])].filter((key) => overlap(key, span)));
  }

  #scan(span: KeySpan): OpenKey[] {
    const found: OpenKey[] = [];
    if (this.#size === 0) return found;
    for (const first of this.#buckets)
      for (let key = first; key !== undefined; key = key.next) if (overlap(key, span)) found.push(key);
    return found;
  }

  #find(hash: number, bytes: Uint8Array, length: number, isPrefix: boolean): OpenKey | undefined {
    for (let key = this.#buckets[hash & (this.#buckets.length - 1)]; key !== undefined; key = key.next) {
      const isLike = key.hash === hash && key.isPrefix === isPrefix && key.bytes.length === length;
      if (isLike && beginAlike(key.bytes, bytes, length)) return key;
    }
    return undefined;
  }

  /** The open prefixes of these bytes, the shortest first. */
  #prefixesOf(bytes: Uint8Array): OpenKey[] {
    const found: OpenKey[] = [];
    for (const length of this.#lengths) {
      const prefix = length > bytes.length ? undefined : this.#find(hashOf(bytes, length), bytes, length, true);
      if (prefix !== undefined) found.push(prefix);
    }
    return found.sort((a, b) => a.bytes.length - b.bytes.length);
  }

  #indexIfDue(length: number): Index | undefined {
    const scans = (this.#scans.get(length) ?? 0) + 1;
    this.#scans.set(length, scans);
    if (scans <= SCANS_MAX) return undefined;
    const index: Index = new Map();
    for (const key of this.#scan(spanOf({}))) changeIndex(index, length, key, 'add');
    this.#indexes.set(length, index);
    return index;
  }

  #resize(count: number): void {
    const buckets = newBuckets(count);
    for (const first of this.#buckets) {
      for (let key = first; key !== undefined;) {
        const { next, hash } = key;
        const at = hash & (buckets.length - 1);
        key.next = buckets[at];
        buckets[at] = key;
        key = next;
      }
    }
    this.#buckets = buckets;
  }
}

function changeIndex(index: Index, length: number, key: OpenKey, change: 'add' | 'delete'): void {
  if (length > key.bytes.length) return;
  const hash = hashOf(key.bytes, length);
  const keys = index.get(hash) ?? new Set();
  keys[change](key);
  if (keys.size === 0) index.delete(hash);
  else index.set(hash, keys);
}

function newBuckets(count: number): (OpenKey | undefined)[] {
  return new Array<OpenKey | undefined>(count).fill(undefined);
}

/** FNV-1a, cut to the integers that V8 stores without a box. */
function hashOf(bytes: Uint8Array, length: number): number {
  let hash = 0x811c9dc5 | 0;
  for (let at = 0; at < length; at += 1) hash = Math.imul(hash ^ (bytes[at] ?? 0), 0x01000193);
  return (hash ^ (hash >>> 15)) & 0x3fffffff;
}
