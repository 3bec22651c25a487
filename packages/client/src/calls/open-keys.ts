/**
 * The keys and prefixes that have open calls. It is a hash table of its own, because a `Map` would need each key as
 * text, which doubles the cost of a get.
 */
import { copyOf } from '../base/bytes.js';
import { beginAlike, type KeySpan, overlap } from './key-span.js';
import type { GetOperation, WriteOperation } from './operation.js';

export interface OpenKey extends KeySpan {
  readonly hash: number;
  /** In the same bucket. */
  next: OpenKey | undefined;
  /** It stays until it and all writes before it are over. */
  lastWrite: WriteOperation | undefined;
  /** The gets that wait for `lastWrite`. */
  gets: GetOperation[] | undefined;
  /** How many gets are on their way. They were made before all open writes. */
  reads: number;
  /** Called when those have ended. */
  waiters: (() => void)[] | undefined;
}

const BUCKETS_MIN = 16;
/** An empty table with more buckets gives them back. */
const BUCKETS_KEPT = 4_096;

export class OpenKeys {
  #buckets = newBuckets(BUCKETS_MIN);
  #size = 0;
  readonly #prefixes = new Set<OpenKey>();

  /** Finds the entry, or adds one. That of a key begins with the last write of a prefix that has the key. */
  open(bytes: Uint8Array, isPrefix: boolean): OpenKey {
    const hash = hashOf(bytes);
    const at = hash & (this.#buckets.length - 1);
    const next = this.#buckets[at];
    for (let key = next; key !== undefined; key = key.next) {
      const isLike = key.hash === hash && key.isPrefix === isPrefix && key.bytes.length === bytes.length;
      if (isLike && beginAlike(key.bytes, bytes, bytes.length)) return key;
    }
    // A copy, because the entry can outlive the call that has lent the bytes.
    const key: OpenKey = {
      bytes: copyOf(bytes),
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
    if (this.#size > this.#buckets.length) this.#grow();
    if (isPrefix) this.#prefixes.add(key);
    else if (this.#prefixes.size > 0) this.#inherit(key);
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
    if (key.isPrefix) this.#prefixes.delete(key);
    if (this.#size === 0 && this.#buckets.length > BUCKETS_KEPT) this.#buckets = newBuckets(BUCKETS_MIN);
  }

  /** Looks at all entries. */
  overlapping(span: KeySpan): OpenKey[] {
    const found: OpenKey[] = [];
    if (this.#size === 0) return found;
    for (const first of this.#buckets)
      for (let key = first; key !== undefined; key = key.next) if (overlap(key, span)) found.push(key);
    return found;
  }

  /** The shortest prefix has the latest write, because each write of a longer one is also its write. */
  #inherit(key: OpenKey): void {
    let shortest: OpenKey | undefined;
    for (const prefix of this.#prefixes) {
      const isShorter = prefix.lastWrite !== undefined && prefix.bytes.length < (shortest?.bytes.length ?? Infinity);
      if (isShorter && overlap(prefix, key)) shortest = prefix;
    }
    key.lastWrite = shortest?.lastWrite;
    key.lastWrite?.openKeys?.push(key);
  }

  #grow(): void {
    const buckets = newBuckets(4 * this.#buckets.length);
    for (const first of this.#buckets) {
      for (let key = first; key !== undefined; ) {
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

function newBuckets(count: number): (OpenKey | undefined)[] {
  return new Array<OpenKey | undefined>(count).fill(undefined);
}

/** FNV-1a, cut to the integers that V8 stores without a box. */
function hashOf(bytes: Uint8Array): number {
  let hash = 0x811c9dc5 | 0;
  for (let at = 0; at < bytes.length; at += 1) hash = Math.imul(hash ^ (bytes[at] ?? 0), 0x01000193);
  return (hash ^ (hash >>> 15)) & 0x3fffffff;
}
