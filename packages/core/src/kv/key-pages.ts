/**
 * The pages of the key index. There is no object or typed array per page or key, which would burden the garbage
 * collector.
 *
 * A page has a 16-byte header (words: level, entry count, offset of the lowest entry, bytes lost in gaps and prefix
 * length), slots in key order, and entries, which grow down from the end and are 4-aligned. Level 0 is a leaf.
 *
 * All keys of a page share its prefix, except the first key of an inner page. A slot is one word: the entry's offset in
 * the low half, and in the high half the *head*: the two key bytes after the prefix, 0 after the key's end. Most steps
 * of a search only read heads, so they touch few cache lines.
 *
 * | entry word | leaf | inner |
 * |---|---|---|
 * | 0 | main, low half | child page |
 * | 1 | main, high half; bit 31 tombstone, bit 30 deadline | live keys below |
 * | 2 | sub | revision of the last creation or deletion below, low half |
 * | 3 | createRevision, low half | its high half |
 * | 4 | createRevision, high half | key length |
 * | 5, 6 | version; above its 53 bits the record's size class (size-class.ts) | key |
 * | 7, 8 | lease; or with a deadline its slot, and 0 | |
 * | 9 | key length | |
 * | 10 | key | |
 *
 * Keys longer than {@link INLINE_KEY_BYTES_MAX} are replaced by a heap handle. The first key of an inner page counts as
 * the lowest and is empty.
 *
 * Longer than 400 lines because every method depends on this layout.
 */
import { assert } from '../base/assert.js';
import { byteAt, cloneBytes, copyBytes, EMPTY_BYTES } from '../base/bytes.js';
import { KeyHeap } from './key-heap.js';
import { PAGE_BYTES, PageSlabs } from './page-slabs.js';

/** Longest key that is stored in the page itself. */
export const INLINE_KEY_BYTES_MAX = 256;

const HEADER_BYTES = 16;
const LEAF_HEAD_BYTES = 40;
const INNER_HEAD_BYTES = 20;
const PREFIX_BYTES_MAX = 0xffff;

export const SLOT_BYTES = 4;

/** Space that is enough for any separator. */
export const SEPARATOR_ROOM_BYTES = INNER_HEAD_BYTES + INLINE_KEY_BYTES_MAX + SLOT_BYTES;

/** Space for entries and their slots. */
export const PAGE_ROOM_BYTES = PAGE_BYTES - HEADER_BYTES;

/** The start of the key that is compared, aligned like the keys in a page, so that four bytes are compared at once. */
const alignedKey = new Uint8Array(INLINE_KEY_BYTES_MAX);
const alignedWords = new Uint32Array(alignedKey.buffer);
/** A shorter key is not worth the copy. */
const ALIGNED_BYTES_MIN = 25;

export interface KeyPlace {
  keyBytes: Uint8Array;
  keyStart: number;
  keyEnd: number;
}

/** The page store. It does not check `page` and `slot` arguments, since only the index calls it. */
export class KeyPages {
  readonly heap = new KeyHeap();
  /** Whether the last `search` found exactly this key. */
  isMatch = false;
  /** How many leading bytes the searched key shares with the nearest known keys on both sides. */
  sharedLow = 0;
  sharedHigh = 0;
  /** Only written, so that the compiler keeps the loads of `search`. */
  touched = 0;
  readonly #slabs = new PageSlabs();
  /** Copy of a page while it is rewritten without gaps. */
  readonly #scratch = new Uint32Array(PAGE_BYTES / 4);
  /** Location of the key that `#findKey` found. */
  #keyBytes: Uint8Array = EMPTY_BYTES;
  #keyStart = 0;
  #keyEnd = 0;

  get pagesInUse(): number {
    return this.#slabs.pagesInUse;
  }

  /** Bytes allocated for pages and long keys. */
  get bytesReserved(): number {
    return this.#slabs.bytesReserved + this.heap.bytesReserved;
  }

  get bytesInUse(): number {
    return this.pagesInUse * PAGE_BYTES + this.heap.bytesInUse;
  }

  trim(): void {
    this.#slabs.trim();
    this.heap.trim();
  }

  /** A new empty page. */
  allocate(level: number): number {
    const page = this.#slabs.allocate();
    this.#reset(page, level);
    return page;
  }

  /** Frees a page. Its entries must have been removed or moved. */
  free(page: number): void {
    this.#slabs.free(page);
  }

  level(page: number): number {
    return this.wordAt(page, 0);
  }

  setLevel(page: number, level: number): void {
    this.setWord(page, 0, level);
  }

  count(page: number): number {
    return this.wordAt(page, 4);
  }

  /** Size of the entries and slots in the page. */
  usedBytes(page: number): number {
    return PAGE_BYTES - this.wordAt(page, 8) - this.#gap(page) + SLOT_BYTES * this.count(page);
  }

  /** Offset of an entry, for {@link wordAt} and {@link setWord}. */
  entry(page: number, slot: number): number {
    return this.wordAt(page, HEADER_BYTES + SLOT_BYTES * slot) & 0xffff;
  }

  /** The slab that contains the page, as words; for {@link entryWord}. */
  words(page: number): Uint32Array {
    return this.#slabs.words(page);
  }

  /** Index of an entry's first word in {@link words}. */
  entryWord(page: number, slot: number): number {
    const base = this.#slabs.base(page) >>> 2;
    return base + (((this.#slabs.words(page)[base + HEADER_BYTES / 4 + slot] ?? 0) & 0xffff) >>> 2);
  }

  /** The u32 at a byte offset of the page. */
  wordAt(page: number, offset: number): number {
    return this.#slabs.wordAt(page, offset);
  }

  setWord(page: number, offset: number, value: number): void {
    this.#slabs.setWord(page, offset, value);
  }

  /** Call it before the search in the root page. */
  beginSearch(key: Uint8Array, start: number, end: number): void {
    this.sharedLow = 0;
    this.sharedHigh = 0;
    align(key, start, end);
  }

  /** Finds the first slot ≥ `first` whose key is ≥ `key[start, end)`. It follows the search in the parent page. */
  search(page: number, first: number, key: Uint8Array, start: number, end: number): number {
    const bytes = this.#slabs.bytes(page);
    const words = this.#slabs.words(page);
    const base = this.#slabs.base(page);
    const slots = (base + HEADER_BYTES) >>> 2;
    // Loads the slots' cache lines together. The search would wait for one after the other.
    this.touched =
      (bytes[base + 64] ?? 0) | (bytes[base + 128] ?? 0) | (bytes[base + 192] ?? 0) | (bytes[base + 256] ?? 0);
    const head = words[base >>> 2] === 0 ? LEAF_HEAD_BYTES : INNER_HEAD_BYTES;
    const keyBytes = end - start;
    let low = first;
    let high = words[(base >>> 2) + 1] ?? 0;
    // All keys between the two bounds share what both bounds share with the key, so these bytes need not be compared
    // again.
    let sharedLow = this.sharedLow;
    let sharedHigh = this.sharedHigh;
    const prefix = (words[(base >>> 2) + 3] ?? 0) >>> 16;
    const isPrefixShared = sharedLow >= prefix && sharedHigh >= prefix;
    const wanted = isPrefixShared ? headOf(key, start + prefix, end) : 0;
    this.isMatch = false;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const slot = words[slots + middle] ?? 0;
      if (isPrefixShared && slot >>> 16 !== wanted) {
        const shared = (slot >>> 24 === wanted >>> 8 ? 1 : 0) + prefix;
        if (wanted > slot >>> 16) {
          low = middle + 1;
          sharedLow = shared;
        } else {
          high = middle;
          sharedHigh = shared;
        }
        continue;
      }
      let otherAt = base + (slot & 0xffff) + head;
      const otherBytes = words[(otherAt >>> 2) - 1] ?? 0;
      let other = bytes;
      if (otherBytes > INLINE_KEY_BYTES_MAX) {
        const handle = words[otherAt >>> 2] ?? 0;
        other = this.heap.bytes(handle);
        otherAt = this.heap.offset(handle);
      }
      const shared = keyBytes < otherBytes ? keyBytes : otherBytes;
      let at = sharedLow < sharedHigh ? sharedLow : sharedHigh;
      if (other === bytes) at = skipEqualWords(words, otherAt, at, shared);
      let difference = 0;
      for (; at < shared; at += 1) {
        difference = (key[start + at] ?? 0) - (other[otherAt + at] ?? 0);
        if (difference !== 0) break;
      }
      if (difference === 0) difference = keyBytes - otherBytes;
      if (difference === 0) {
        this.isMatch = true;
        this.sharedLow = keyBytes;
        this.sharedHigh = sharedHigh;
        return middle;
      }
      if (difference > 0) {
        low = middle + 1;
        sharedLow = at;
      } else {
        high = middle;
        sharedHigh = at;
      }
    }
    this.sharedLow = sharedLow;
    this.sharedHigh = sharedHigh;
    return low;
  }

  prefix(page: number): number {
    return this.wordAt(page, 12) >>> 16;
  }

  /** Sets the length of the prefix that all keys of the page share, and updates all heads. */
  setPrefix(page: number, prefix: number): void {
    const length = Math.min(prefix, PREFIX_BYTES_MAX);
    this.setWord(page, 12, length * 0x1_0000 + this.#gap(page));
    const bytes = this.#slabs.bytes(page);
    const words = this.#slabs.words(page);
    const base = this.#slabs.base(page);
    const keysAt = base + this.#headBytes(page);
    const slots = (base + HEADER_BYTES) >>> 2;
    for (let slot = this.count(page) - 1; slot >= 0; slot -= 1) {
      const entry = (words[slots + slot] ?? 0) & 0xffff;
      const keyAt = keysAt + entry;
      const keyBytes = words[(keyAt >>> 2) - 1] ?? 0;
      const isInline = keyBytes <= INLINE_KEY_BYTES_MAX;
      if (!isInline) this.#findKey(page, slot);
      const start = isInline ? keyAt : this.#keyStart;
      words[slots + slot] = (headOf(isInline ? bytes : this.#keyBytes, start + length, start + keyBytes) << 16) | entry;
    }
  }

  /** A copy of an entry's key. */
  copyKey(page: number, slot: number): Uint8Array {
    this.#findKey(page, slot);
    return cloneBytes(this.#keyBytes, this.#keyStart, this.#keyEnd);
  }

  showKey(page: number, slot: number, place: KeyPlace): void {
    this.#findKey(page, slot);
    place.keyBytes = this.#keyBytes;
    place.keyStart = this.#keyStart;
    place.keyEnd = this.#keyEnd;
  }

  /** Whether an entry's key is below `key`. */
  isBelow(page: number, slot: number, key: Uint8Array): boolean {
    this.#findKey(page, slot);
    const length = this.#keyEnd - this.#keyStart;
    const shared = Math.min(length, key.length);
    align(key, 0, key.length);
    const from = length > INLINE_KEY_BYTES_MAX ? 0 : skipEqualWords(this.words(page), this.#keyStart, 0, shared);
    for (let index = from; index < shared; index += 1) {
      const difference = byteAt(this.#keyBytes, this.#keyStart + index) - byteAt(key, index);
      if (difference !== 0) return difference < 0;
    }
    return length < key.length;
  }

  /** Where an entry's key first has `byte`, from the position `from` on; `~length` if nowhere. */
  indexInKey(page: number, slot: number, byte: number, from: number): number {
    this.#findKey(page, slot);
    const bytes = this.#keyBytes;
    const end = this.#keyEnd;
    for (let at = this.#keyStart + from; at < end; at += 1) if (bytes[at] === byte) return at - this.#keyStart;
    return ~(end - this.#keyStart);
  }

  /** Whether an entry with a key of `keyBytes` fits, after removing gaps. */
  hasRoom(page: number, keyBytes: number): boolean {
    return this.usedBytes(page) + this.#headBytes(page) + storedBytes(keyBytes) + SLOT_BYTES <= PAGE_ROOM_BYTES;
  }

  /** Adds an entry and returns its offset. `isSearched`: the last `search` was for this key in this page. */
  insert(page: number, slot: number, key: Uint8Array, start: number, end: number, isSearched: boolean): number {
    const isFit = isSearched && this.sharedLow >= this.prefix(page) && this.sharedHigh >= this.prefix(page);
    if (!isFit) this.#fitPrefix(page, key, start, end);
    const head = this.#headBytes(page);
    const length = end - start;
    const at = this.#makeEntry(page, slot, head + storedBytes(length));
    const keyHead = headOf(key, Math.min(start + this.prefix(page), end), end);
    this.setWord(page, HEADER_BYTES + SLOT_BYTES * slot, keyHead * 0x1_0000 + at);
    this.setWord(page, at + head - 4, length);
    if (length > INLINE_KEY_BYTES_MAX) this.setWord(page, at + head, this.heap.store(key, start, end));
    else copyBytes(this.#slabs.bytes(page), this.#slabs.base(page) + at + head, key, start, end);
    return at;
  }

  /** Adds an entry at the end of a leaf that has no prefix. Returns its slot, or -1 if it does not fit. */
  append(page: number, key: Uint8Array, keyWords: Uint32Array, start: number, end: number): number {
    const words = this.#slabs.words(page);
    const base = this.#slabs.base(page);
    const header = base >>> 2;
    const slot = words[header + 1] ?? 0;
    const length = end - start;
    const at = (words[header + 2] ?? 0) - LEAF_HEAD_BYTES - storedBytes(length);
    if (at < HEADER_BYTES + SLOT_BYTES * (slot + 1)) return -1;
    words[header + 1] = slot + 1;
    words[header + 2] = at;
    words[header + HEADER_BYTES / 4 + slot] = (headOf(key, start, end) << 16) | at;
    const keyAt = base + at + LEAF_HEAD_BYTES;
    words[(keyAt >>> 2) - 1] = length;
    if (length > INLINE_KEY_BYTES_MAX) words[keyAt >>> 2] = this.heap.store(key, start, end);
    else copyWords(words, keyAt, keyWords, start, storedBytes(length));
    return slot;
  }

  /** Removes an entry and frees its long key. */
  remove(page: number, slot: number): void {
    const at = this.entry(page, slot) + this.#headBytes(page);
    if (this.wordAt(page, at - 4) > INLINE_KEY_BYTES_MAX) this.heap.free(this.wordAt(page, at));
    this.#dropSlots(page, slot, 1);
  }

  /** Makes the key of an inner entry empty, and frees a long key. */
  clearKey(page: number, slot: number): void {
    const at = this.entry(page, slot) + INNER_HEAD_BYTES;
    const length = this.wordAt(page, at - 4);
    if (length > INLINE_KEY_BYTES_MAX) this.heap.free(this.wordAt(page, at));
    this.setWord(page, at - 4, 0);
    this.setWord(page, 12, this.wordAt(page, 12) + storedBytes(length)); // The low half counts gaps.
  }

  /**
   * Moves the entries from slot `from` on to the end of `target`, which must have room. Call `setPrefix` afterwards.
   */
  move(page: number, from: number, target: number): void {
    const count = this.count(page);
    const source = this.#slabs.words(page);
    const sourceBase = this.#slabs.base(page);
    for (let slot = from; slot < count; slot += 1) {
      const at = sourceBase + this.entry(page, slot);
      const length = this.entryBytes(page, slot);
      const to = this.#makeEntry(target, this.count(target), length);
      copyWords(this.#slabs.words(target), this.#slabs.base(target) + to, source, at, length);
    }
    this.#dropSlots(page, from, count - from);
  }

  /** Size of an entry without its slot. */
  entryBytes(page: number, slot: number): number {
    const head = this.#headBytes(page);
    return head + storedBytes(this.wordAt(page, this.entry(page, slot) + head - 4));
  }

  #headBytes(page: number): number {
    return this.level(page) === 0 ? LEAF_HEAD_BYTES : INNER_HEAD_BYTES;
  }

  /** Reserves `length` bytes for an entry and inserts `slot` for it. */
  #makeEntry(page: number, slot: number, length: number): number {
    const count = this.count(page);
    if (this.wordAt(page, 8) - length < HEADER_BYTES + SLOT_BYTES * (count + 1)) this.#squeeze(page);
    const at = this.wordAt(page, 8) - length;
    assert(at >= HEADER_BYTES + SLOT_BYTES * (count + 1), 'page has no room for the entry');
    const words = this.#slabs.words(page);
    const slots = (this.#slabs.base(page) + HEADER_BYTES) >>> 2;
    words.copyWithin(slots + slot + 1, slots + slot, slots + count);
    words[slots + slot] = at;
    this.setWord(page, 4, count + 1);
    this.setWord(page, 8, at);
    return at;
  }

  /** Removes slots and counts their entries as gaps. */
  #dropSlots(page: number, slot: number, dropped: number): void {
    const count = this.count(page);
    if (dropped === count) {
      this.#reset(page, this.level(page));
      return;
    }
    let gap = this.wordAt(page, 12); // The low half counts gaps; the prefix in the high half stays.
    for (let index = slot; index < slot + dropped; index += 1) gap += this.entryBytes(page, index);
    const words = this.#slabs.words(page);
    const slots = (this.#slabs.base(page) + HEADER_BYTES) >>> 2;
    words.copyWithin(slots + slot, slots + slot + dropped, slots + count);
    this.setWord(page, 4, count - dropped);
    this.setWord(page, 12, gap);
  }

  /** Rewrites the page without gaps. */
  #squeeze(page: number): void {
    const base = this.#slabs.base(page);
    const words = this.#slabs.words(page);
    const slots = (base + HEADER_BYTES) >>> 2;
    this.#scratch.set(words.subarray(base >>> 2, (base + PAGE_BYTES) >>> 2));
    const head = this.#headBytes(page);
    let top = PAGE_BYTES;
    const count = this.count(page);
    for (let slot = 0; slot < count; slot += 1) {
      const from = this.entry(page, slot);
      // A rewritten entry may already cover the length of a later one, so read lengths from the copy.
      const length = head + storedBytes(this.#scratch[(from + head - 4) >>> 2] ?? 0);
      top -= length;
      copyWords(words, base + top, this.#scratch, from, length);
      words[slots + slot] = (words[slots + slot] ?? 0) - from + top;
    }
    this.setWord(page, 8, top);
    this.setWord(page, 12, this.prefix(page) * 0x1_0000);
  }

  #reset(page: number, level: number): void {
    this.setWord(page, 0, level);
    this.setWord(page, 4, 0);
    this.setWord(page, 8, PAGE_BYTES);
    this.setWord(page, 12, 0);
  }

  #gap(page: number): number {
    return this.wordAt(page, 12) & 0xffff;
  }

  /** Shortens the page's prefix so that a new key shares it. */
  #fitPrefix(page: number, key: Uint8Array, start: number, end: number): void {
    const prefix = this.prefix(page);
    const last = this.count(page) - 1;
    if (prefix === 0 || last < (this.level(page) === 0 ? 0 : 1)) return;
    this.#findKey(page, last);
    let shared = 0;
    while (
      shared < prefix &&
      start + shared < end &&
      byteAt(key, start + shared) === byteAt(this.#keyBytes, this.#keyStart + shared)
    )
      shared += 1;
    if (shared < prefix) this.setPrefix(page, shared);
  }

  /** Sets `#keyBytes`, `#keyStart` and `#keyEnd` to an entry's key. */
  #findKey(page: number, slot: number): void {
    const at = this.entry(page, slot) + this.#headBytes(page);
    const length = this.wordAt(page, at - 4);
    if (length > INLINE_KEY_BYTES_MAX) {
      const handle = this.wordAt(page, at);
      this.#keyBytes = this.heap.bytes(handle);
      this.#keyStart = this.heap.offset(handle);
    } else {
      this.#keyBytes = this.#slabs.bytes(page);
      this.#keyStart = this.#slabs.base(page) + at;
    }
    this.#keyEnd = this.#keyStart + length;
  }
}

/** Needs no view, unlike `copyBytes`. Offsets and length are in bytes, and multiples of 4. */
function copyWords(target: Uint32Array, at: number, source: Uint32Array, start: number, length: number): void {
  const end = (start + length) >>> 2;
  for (let from = start >>> 2, to = at >>> 2; from < end; from += 1, to += 1) target[to] = source[from] ?? 0;
}

function align(key: Uint8Array, start: number, end: number): void {
  if (end - start >= ALIGNED_BYTES_MIN) copyBytes(alignedKey, 0, key, start, Math.min(end, start + alignedKey.length));
}

/** A length up to which the aligned key equals the inline key at `keyAt`. Both have `length` bytes, and share `from`. */
function skipEqualWords(words: Uint32Array, keyAt: number, from: number, length: number): number {
  if (length < ALIGNED_BYTES_MIN || from >= length) return from;
  const first = keyAt >>> 2;
  let word = from >>> 2;
  while (word < length >>> 2 && alignedWords[word] === words[first + word]) word += 1;
  return Math.max(from, 4 * word);
}

/** Two bytes of a key from `at` on, 0 after its end. */
function headOf(key: Uint8Array, at: number, end: number): number {
  if (at + 1 < end) return ((key[at] ?? 0) << 8) | (key[at + 1] ?? 0);
  return at < end ? (key[at] ?? 0) << 8 : 0;
}

/** Space that a key takes in a page. */
function storedBytes(keyBytes: number): number {
  return keyBytes > INLINE_KEY_BYTES_MAX ? 4 : (keyBytes + 3) & ~3;
}
