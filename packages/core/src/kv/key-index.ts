/**
 * The key index: an ordered B+tree in memory with all keys of a shard, including tombstones until they are compacted.
 * An inner entry has two figures about the keys below it: how many are live, and the last revision that created or
 * deleted one. So `count` needs no scan, and a scan skips whole subtrees that have nothing for it.
 *
 * The index has ONE position. `locate` and `seek` set it, and it is valid until the next insert, removal or lookup. To
 * continue a scan later, remember the key and seek it again.
 *
 * This file has the tree; `key-pages.ts` has pages, slots and long keys.
 *
 * Longer than 400 lines because all steps of the tree work on that one position.
 */
import { assert } from '../base/assert.js';
import { cloneBytes, commonPrefixBytes, EMPTY_BYTES, joinHalves, TWO_POW_32 } from '../base/bytes.js';
import { keyMemory } from './key-memory.js';
import { KeyPages, type KeyPlace, PAGE_ROOM_BYTES, SEPARATOR_ROOM_BYTES, SLOT_BYTES } from './key-pages.js';
import { SIZE_CLASS_SHIFT, sizeClassOf, sizeOfClass } from './size-class.js';

const LEVELS_MAX = 16;
const TOMBSTONE_BIT = 0x8000_0000;
const DEADLINE_BIT = 0x4000_0000;
const MAIN_HIGH_MASK = DEADLINE_BIT - 1;
const VERSION_HIGH_MASK = 2 ** SIZE_CLASS_SHIFT - 1;

/** A page with fewer used bytes than this is merged with a neighbour if both fit in one page. */
const MERGE_BELOW_BYTES = PAGE_ROOM_BYTES / 4;

/** What the index knows about a key: its newest record. The object is reused. */
export class KeyState {
  main = 0;
  sub = 0;
  /** 0 for a tombstone, as is `version`. */
  createRevision = 0;
  version = 0;
  leaseLow = 0;
  leaseHigh = 0;
  /** Slot of the key's own deadline in `Deadlines`, 0 for none. A key with a lease has none. */
  deadlineSlot = 0;
  isTombstone = false;
  /** Size of the record, rounded by less than 2 %. */
  recordBytes = 0;

  /** Removes lease and deadline. */
  clearLifetime(): void {
    this.leaseLow = 0;
    this.leaseHigh = 0;
    this.deadlineSlot = 0;
  }
}

/** Which keys a scan stops at, and in which order. The number of other keys does not matter for its cost. */
export interface Scan {
  /** It stops at keys that were created or deleted after this revision. */
  readonly changedAfter: number;
  /** It also stops at all live keys. */
  readonly withLive: boolean;
  readonly reverse: boolean;
}

const LIVE_KEYS: Scan = { changedAfter: Number.POSITIVE_INFINITY, withLive: true, reverse: false };

/** An ordered map from key to {@link KeyState}. */
export class KeyIndex {
  /**
   * The state at the position, after `locate` has found the key or `load` was called. Callers fill it in before
   * `insert` and `update`.
   */
  readonly state = new KeyState();
  readonly #pages = new KeyPages();
  /** Pages and slots on the path, from the leaf (0) to the root. */
  readonly #pathPages = new Uint32Array(LEVELS_MAX);
  readonly #pathSlots = new Int32Array(LEVELS_MAX);
  #root: number;
  #rootLevel = 0;
  #liveKeys = 0;
  #liveBytes = 0;
  #expiringBytes = 0;
  #liveMemory = 0;
  #expiringMemory = 0;
  #keys = 0;

  constructor() {
    this.#root = this.#pages.allocate(0);
  }

  /** Number of keys, without tombstones. */
  get liveKeys(): number {
    return this.#liveKeys;
  }

  /** Size of the newest records of live keys, to within 2 %. */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  /** The part of `liveBytes` in keys with a deadline. */
  get expiringBytes(): number {
    return this.#expiringBytes;
  }

  /** The sum of {@link keyMemory} over the live keys. */
  get liveMemory(): number {
    return this.#liveMemory;
  }

  /** The part of `liveMemory` in keys with a deadline. */
  get expiringMemory(): number {
    return this.#expiringMemory;
  }

  /** Number of keys, including tombstones. */
  get keys(): number {
    return this.#keys;
  }

  /** Memory allocated for pages and long keys. */
  get bytesReserved(): number {
    return this.#pages.bytesReserved;
  }

  /** The part of it that is not free for new keys. */
  get bytesInUse(): number {
    return this.#pages.bytesInUse;
  }

  /** Gives up memory that removed keys have left. */
  trim(): void {
    this.#pages.trim();
  }

  /** Pages in use. Tests use this and `heapBytesInUse` to find leaks. */
  get pagesInUse(): number {
    return this.#pages.pagesInUse;
  }

  /** Bytes of long keys in use. */
  get heapBytesInUse(): number {
    return this.#pages.heap.bytesInUse;
  }

  /**
   * Moves to `key[start, end)`. Returns whether it exists: then `state` is filled, else the position is where `insert`
   * will put it.
   */
  locate(key: Uint8Array, start = 0, end = key.length): boolean {
    this.#descend(key, start, end);
    if (!this.#pages.isMatch) return false;
    this.load();
    return true;
  }

  /**
   * Starts a scan at its first key ≥ `bound`, or in reverse at its last key < `bound`. An undefined bound is above all
   * keys. False when there is no such key.
   */
  seek(bound: Uint8Array | undefined, scan = LIVE_KEYS): boolean {
    const level = bound === undefined ? this.#rootLevel : 0;
    if (bound !== undefined) this.#descend(bound, 0, bound.length);
    else {
      this.#pathPages[level] = this.#root;
      this.#pathSlots[level] = this.#pages.count(this.#root);
    }
    return this.#skip(level, this.#slot(level) - (scan.reverse ? 1 : 0), scan);
  }

  /** Moves to the scan's next key; false when there is none. */
  next(scan = LIVE_KEYS): boolean {
    return this.#skip(0, this.#slot(0) + (scan.reverse ? -1 : 1), scan);
  }

  /** Reads the state at the position. */
  load(): void {
    const page = this.#page(0);
    const words = this.#pages.words(page);
    const at = this.#pages.entryWord(page, this.#slot(0));
    const mainHigh = words[at + 1] ?? 0;
    const state = this.state;
    state.main = joinHalves(words[at] ?? 0, mainHigh & MAIN_HIGH_MASK);
    state.sub = words[at + 2] ?? 0;
    state.createRevision = joinHalves(words[at + 3] ?? 0, words[at + 4] ?? 0);
    state.version = joinHalves(words[at + 5] ?? 0, (words[at + 6] ?? 0) & VERSION_HIGH_MASK);
    const hasDeadline = (mainHigh & DEADLINE_BIT) !== 0;
    state.deadlineSlot = hasDeadline ? (words[at + 7] ?? 0) : 0;
    state.leaseLow = hasDeadline ? 0 : (words[at + 7] ?? 0);
    state.leaseHigh = words[at + 8] ?? 0;
    state.isTombstone = mainHigh >= TOMBSTONE_BIT;
    state.recordBytes = sizeOfClass((words[at + 6] ?? 0) >>> SIZE_CLASS_SHIFT);
  }

  /** A copy of the key at the position. */
  copyKey(): Uint8Array {
    return this.#pages.copyKey(this.#page(0), this.#slot(0));
  }

  /** Points `place` at the key at the position, without a copy. It is valid until the index changes. */
  showKey(place: KeyPlace): void {
    this.#pages.showKey(this.#page(0), this.#slot(0), place);
  }

  /** Whether the key at the position is below `end`; always true without an `end`. */
  isBelow(end: Uint8Array | undefined): boolean {
    return end === undefined || this.#pages.isBelow(this.#page(0), this.#slot(0), end);
  }

  /** Where the key at the position first has `byte`, from `from` on; `~length` if nowhere. */
  indexInKey(byte: number, from: number): number {
    return this.#pages.indexInKey(this.#page(0), this.#slot(0), byte, from);
  }

  /** Writes `state` to the entry at the position. The position stays valid. */
  update(): void {
    const page = this.#page(0);
    const wasLive = this.#liveBelow(page, this.#slot(0)) === 1;
    if (wasLive) this.#addToSizes(this.#pages.words(page), this.#pages.entryWord(page, this.#slot(0)), -1);
    const changedAt = this.#changedAt(page, this.#slot(0));
    this.#store(page, this.#slot(0));
    this.#adjustLive((this.state.isTombstone ? 0 : 1) - (wasLive ? 1 : 0));
    this.#noteChange(changedAt);
  }

  /**
   * Adds `key[start, end)` with `state`. Call `locate` for this key first, which must not have found it. Invalidates
   * the position.
   */
  insert(key: Uint8Array, start = 0, end = key.length): void {
    while (!this.#pages.hasRoom(this.#page(0), end - start)) {
      this.#splitForRoom();
      this.#descend(key, start, end);
    }
    const page = this.#page(0);
    this.#pages.insert(page, this.#slot(0), key, start, end, true);
    this.#store(page, this.#slot(0));
    this.#keys += 1;
    if (!this.state.isTombstone) this.#adjustLive(1);
    this.#noteChange(0);
  }

  /**
   * Fills a new index: adds `key[start, end)` with `state`, without a search. The key must be above all others. Nothing
   * else may be called before `endAppending`.
   *
   * @param keyWords the memory of `key`, in which `start` begins a word
   */
  append(key: Uint8Array, keyWords: Uint32Array, start: number, end: number): void {
    // The path is that to the last leaf. Its figures are outdated; a split sets those of the page that leaves it.
    const page = this.#page(0);
    const slot = this.#pages.append(page, key, keyWords, start, end);
    if (slot < 0) {
      this.#descend(key, start, end);
      this.insert(key, start, end);
      return;
    }
    this.#store(page, slot);
    this.#keys += 1;
    if (!this.state.isTombstone) this.#liveKeys += 1;
  }

  endAppending(): void {
    for (let level = 1; level <= this.#rootLevel; level += 1)
      this.#setChild(this.#page(level), this.#slot(level), this.#page(level - 1));
  }

  /** Removes the entry at the position. Invalidates the position. */
  remove(): void {
    const page = this.#page(0);
    const slot = this.#slot(0);
    const isLive = this.#pages.wordAt(page, this.#pages.entry(page, slot) + 4) < TOMBSTONE_BIT;
    if (isLive) {
      this.#addToSizes(this.#pages.words(page), this.#pages.entryWord(page, slot), -1);
      this.#adjustLive(-1);
    }
    this.#pages.remove(page, slot);
    this.#keys -= 1;
    this.#mergeUp();
  }

  /** Number of live keys in [start, end). Invalidates the position. */
  count(start: Uint8Array, end: Uint8Array | undefined): number {
    const below = this.#rank(start);
    const upTo = end === undefined ? this.#liveKeys : this.#rank(end);
    return Math.max(0, upTo - below);
  }

  /** Number of live keys below `key`. */
  #rank(key: Uint8Array): number {
    this.#descend(key, 0, key.length);
    let rank = 0;
    for (let level = 0; level <= this.#rootLevel; level += 1) {
      const page = this.#page(level);
      for (let slot = this.#slot(level) - 1; slot >= 0; slot -= 1) rank += this.#liveBelow(page, slot);
    }
    return rank;
  }

  #liveBelow(page: number, slot: number): number {
    const word = this.#pages.wordAt(page, this.#pages.entry(page, slot) + 4);
    if (this.#pages.level(page) > 0) return word;
    return word < TOMBSTONE_BIT ? 1 : 0;
  }

  #changedAt(page: number, slot: number): number {
    return changedAtOf(this.#pages.words(page), this.#pages.entryWord(page, slot), this.#pages.level(page) === 0);
  }

  /** Points an inner entry to `child`, with the figures of its keys. */
  #setChild(parent: number, slot: number, child: number): void {
    let live = 0;
    let changedAt = 0;
    const isLeaf = this.#pages.level(child) === 0;
    const childWords = this.#pages.words(child);
    for (let below = this.#pages.count(child) - 1; below >= 0; below -= 1) {
      const entry = this.#pages.entryWord(child, below);
      const word = childWords[entry + 1] ?? 0;
      live += isLeaf ? Number(word < TOMBSTONE_BIT) : word;
      changedAt = Math.max(changedAt, changedAtOf(childWords, entry, isLeaf));
    }
    const words = this.#pages.words(parent);
    const at = this.#pages.entryWord(parent, slot);
    words[at] = child;
    words[at + 1] = live;
    setChangedAt(words, at, changedAt);
  }

  /** Walks from the root to the leaf of the key. */
  #descend(key: Uint8Array, start: number, end: number): void {
    let page = this.#root;
    this.#pages.beginSearch(key, start, end);
    for (let level = this.#rootLevel; level > 0; level -= 1) {
      const bound = this.#pages.search(page, 1, key, start, end);
      const slot = this.#pages.isMatch ? bound : bound - 1;
      this.#pathPages[level] = page;
      this.#pathSlots[level] = slot;
      page = this.#child(page, slot);
    }
    this.#pathPages[0] = page;
    this.#pathSlots[0] = this.#pages.search(page, 0, key, start, end);
  }

  /** Moves to the scan's first key from a slot of the path's page on. False when there is none. */
  #skip(fromLevel: number, fromSlot: number, { changedAfter, withLive, reverse }: Scan): boolean {
    const step = reverse ? -1 : 1;
    for (let level = fromLevel, slot = fromSlot; ;) {
      const page = this.#page(level);
      const words = this.#pages.words(page);
      const end = reverse ? -1 : this.#pages.count(page);
      for (; slot !== end; slot += step) {
        const at = this.#pages.entryWord(page, slot);
        const word = words[at + 1] ?? 0;
        const hasLive = level === 0 ? word < TOMBSTONE_BIT : word > 0;
        if ((withLive && hasLive) || changedAtOf(words, at, level === 0) > changedAfter) break;
      }
      if (slot === end) {
        if (level === this.#rootLevel) return false;
        level += 1;
        slot = this.#slot(level) + step;
        continue;
      }
      this.#pathSlots[level] = slot;
      if (level === 0) return true;
      level -= 1;
      this.#pathPages[level] = this.#child(page, slot);
      slot = reverse ? this.#pages.count(this.#page(level)) - 1 : 0;
    }
  }

  #adjustLive(difference: number): void {
    if (difference === 0) return;
    this.#liveKeys += difference;
    for (let level = this.#rootLevel; level > 0; level -= 1) {
      const at = this.#pages.entry(this.#page(level), this.#slot(level)) + 4;
      this.#pages.setWord(this.#page(level), at, this.#pages.wordAt(this.#page(level), at) + difference);
    }
  }

  /** Tells the path when the key of `state` was created or deleted, unless its entry said so `before`. */
  #noteChange(before: number): void {
    const revision = this.state.isTombstone ? this.state.main : this.state.createRevision;
    if (revision === before) return;
    for (let level = 1; level <= this.#rootLevel; level += 1) {
      const words = this.#pages.words(this.#page(level));
      const at = this.#pages.entryWord(this.#page(level), this.#slot(level));
      if (changedAtOf(words, at, false) >= revision) return;
      setChangedAt(words, at, revision);
    }
  }

  /** Adds the live entry at the word `at` to the sizes, or takes it out. */
  #addToSizes(words: Uint32Array, at: number, sign: 1 | -1): void {
    const hasDeadline = ((words[at + 1] ?? 0) & DEADLINE_BIT) !== 0;
    const hasLease = ((words[at + 7] ?? 0) | (words[at + 8] ?? 0)) !== 0;
    const bytes = sizeOfClass((words[at + 6] ?? 0) >>> SIZE_CLASS_SHIFT);
    const memory = keyMemory(words[at + 9] ?? 0, hasDeadline, hasLease);
    this.#liveBytes += sign * bytes;
    this.#liveMemory += sign * memory;
    if (!hasDeadline) return;
    this.#expiringBytes += sign * bytes;
    this.#expiringMemory += sign * memory;
  }

  /** Writes `state` to an entry and updates the counts. */
  #store(page: number, slot: number): void {
    const { state } = this;
    const sizeClass = state.isTombstone ? 0 : sizeClassOf(state.recordBytes);
    const words = this.#pages.words(page);
    const at = this.#pages.entryWord(page, slot);
    const hasDeadline = state.deadlineSlot !== 0;
    const flags = (state.isTombstone ? TOMBSTONE_BIT : 0) + (hasDeadline ? DEADLINE_BIT : 0);
    words[at] = state.main >>> 0;
    words[at + 1] = ((state.main / TWO_POW_32) >>> 0) + flags;
    words[at + 2] = state.sub;
    words[at + 3] = state.createRevision >>> 0;
    words[at + 4] = (state.createRevision / TWO_POW_32) >>> 0;
    words[at + 5] = state.version >>> 0;
    words[at + 6] = ((state.version / TWO_POW_32) | (sizeClass << SIZE_CLASS_SHIFT)) >>> 0;
    words[at + 7] = hasDeadline ? state.deadlineSlot : state.leaseLow;
    words[at + 8] = state.leaseHigh;
    if (!state.isTombstone) this.#addToSizes(words, at, 1);
  }

  /**
   * Splits one page on the path: the lowest one whose parent has room for another separator. Invalidates the position.
   */
  #splitForRoom(): void {
    let level = 0;
    while (
      level < this.#rootLevel &&
      this.#pages.usedBytes(this.#page(level + 1)) + SEPARATOR_ROOM_BYTES > PAGE_ROOM_BYTES
    )
      level += 1;
    if (level === this.#rootLevel) this.#growRoot();
    const page = this.#page(level);
    const at = this.#splitPoint(page, this.#slot(level));
    const right = this.#pages.allocate(level);
    const separator = this.#separator(page, at);
    this.#pages.move(page, at, right);
    if (level > 0) this.#pages.clearKey(right, 0);
    this.#pages.setPrefix(page, commonPrefixBytes(this.#lowerBound(level + 1), separator));
    this.#pages.setPrefix(right, commonPrefixBytes(separator, this.#upperBound(level + 1)));
    const parent = this.#page(level + 1);
    const slot = this.#slot(level + 1);
    this.#setChild(parent, slot, page);
    this.#pages.insert(parent, slot + 1, separator, 0, separator.length, false);
    this.#setChild(parent, slot + 1, right);
  }

  #growRoot(): void {
    const level = this.#rootLevel + 1;
    assert(level < LEVELS_MAX, 'key index too deep');
    const root = this.#pages.allocate(level);
    this.#pages.insert(root, 0, EMPTY_BYTES, 0, 0, false);
    this.#setChild(root, 0, this.#root);
    this.#root = root;
    this.#rootLevel = level;
    this.#pathPages[level] = root;
    this.#pathSlots[level] = 0;
  }

  /**
   * The first slot that moves to the new page. An insert at the end leaves the old page full, since keys often arrive
   * in order.
   */
  #splitPoint(page: number, slot: number): number {
    const count = this.#pages.count(page);
    assert(count >= 2, 'a page of one entry cannot be split');
    if (slot >= (this.#pages.level(page) === 0 ? count : count - 1)) return count - 1;
    const half = this.#pages.usedBytes(page) / 2;
    let used = 0;
    let at = 0;
    while (at < count - 1 && used < half) {
      used += this.#pages.entryBytes(page, at) + SLOT_BYTES;
      at += 1;
    }
    return Math.max(1, at);
  }

  /** The shortest key that is above the entry before slot `at`, and not above the entry at it. */
  #separator(page: number, at: number): Uint8Array {
    const right = this.#pages.copyKey(page, at);
    if (this.#pages.level(page) > 0) return right;
    const left = this.#pages.copyKey(page, at - 1);
    return cloneBytes(right, 0, commonPrefixBytes(left, right) + 1);
  }

  /** The nearest separator at or before the path's slot in `level` or above. No key below that slot is lower. */
  #lowerBound(level: number): Uint8Array {
    for (let above = level; above <= this.#rootLevel; above += 1) {
      if (this.#slot(above) > 0) return this.#pages.copyKey(this.#page(above), this.#slot(above));
    }
    return EMPTY_BYTES;
  }

  /** The next separator after the path's slot in `level` or above. All keys below that slot are lower. */
  #upperBound(level: number): Uint8Array {
    for (let above = level; above <= this.#rootLevel; above += 1) {
      if (this.#slot(above) + 1 < this.#pages.count(this.#page(above)))
        return this.#pages.copyKey(this.#page(above), this.#slot(above) + 1);
    }
    return EMPTY_BYTES;
  }

  /** After a removal: frees empty pages and merges small ones, from the leaf up. */
  #mergeUp(): void {
    for (let level = 0; level < this.#rootLevel; level += 1) {
      const page = this.#page(level);
      if (this.#pages.usedBytes(page) >= MERGE_BELOW_BYTES) break;
      const parent = this.#page(level + 1);
      const slot = this.#slot(level + 1);
      if (this.#pages.count(page) === 0) {
        this.#pages.free(page);
        this.#pages.remove(parent, slot);
        if (slot === 0 && this.#pages.count(parent) > 0) this.#pages.clearKey(parent, 0);
        continue;
      }
      const count = this.#pages.count(parent);
      const isMerged = (slot + 1 < count && this.#merge(parent, slot)) || (slot > 0 && this.#merge(parent, slot - 1));
      if (!isMerged) break;
    }
    this.#shrinkRoot();
  }

  /** Merges the child right of `slot` into the one at `slot` if both fit in one page. */
  #merge(parent: number, slot: number): boolean {
    const left = this.#child(parent, slot);
    const right = this.#child(parent, slot + 1);
    const isInner = this.#pages.level(left) > 0;
    const separatorRoom = isInner ? SEPARATOR_ROOM_BYTES : 0;
    if (this.#pages.usedBytes(left) + this.#pages.usedBytes(right) + separatorRoom > PAGE_ROOM_BYTES) return false;
    if (isInner && this.#pages.count(right) > 0) this.#restoreFirstKey(right, this.#pages.copyKey(parent, slot + 1));
    const prefix = this.#mergedPrefix(left, right);
    this.#pages.move(right, 0, left);
    if (isInner && this.#pages.count(left) > 0) this.#pages.clearKey(left, 0);
    this.#pages.setPrefix(left, prefix);
    this.#pages.free(right);
    this.#pages.remove(parent, slot + 1);
    this.#setChild(parent, slot, left);
    return true;
  }

  /** Length of the prefix that all keys of two neighbours share. */
  #mergedPrefix(left: number, right: number): number {
    const lastOfLeft = this.#pages.count(left) - 1;
    if (lastOfLeft < (this.#pages.level(left) === 0 ? 0 : 1) || this.#pages.count(right) === 0) return 0;
    const across = commonPrefixBytes(this.#pages.copyKey(left, lastOfLeft), this.#pages.copyKey(right, 0));
    return Math.min(across, this.#pages.prefix(left), this.#pages.prefix(right));
  }

  /**
   * The first key of an inner page is stored as empty. Before a merge, restores it from the separator in the parent.
   */
  #restoreFirstKey(page: number, key: Uint8Array): void {
    const child = this.#child(page, 0);
    this.#pages.remove(page, 0);
    this.#pages.insert(page, 0, key, 0, key.length, false);
    this.#setChild(page, 0, child);
  }

  #shrinkRoot(): void {
    while (this.#rootLevel > 0 && this.#pages.count(this.#root) <= 1) {
      const old = this.#root;
      if (this.#pages.count(old) === 0) {
        this.#pages.setLevel(old, 0);
        this.#rootLevel = 0;
        return;
      }
      this.#root = this.#child(old, 0);
      this.#rootLevel -= 1;
      this.#pages.free(old);
    }
  }

  #child(page: number, slot: number): number {
    return this.#pages.words(page)[this.#pages.entryWord(page, slot)] ?? 0;
  }

  #page(level: number): number {
    return this.#pathPages[level] ?? 0;
  }

  #slot(level: number): number {
    return this.#pathSlots[level] ?? 0;
  }
}

/**
 * The last revision that created or deleted the key of an entry, or a key below it. An inner entry may still name that
 * of a removed tombstone, which is harmless: no read is older than a compacted revision.
 */
function changedAtOf(words: Uint32Array, at: number, isLeaf: boolean): number {
  if (!isLeaf) return joinHalves(words[at + 2] ?? 0, words[at + 3] ?? 0);
  const mainHigh = words[at + 1] ?? 0;
  if (mainHigh >= TOMBSTONE_BIT) return joinHalves(words[at] ?? 0, mainHigh & MAIN_HIGH_MASK);
  return joinHalves(words[at + 3] ?? 0, words[at + 4] ?? 0);
}

function setChangedAt(words: Uint32Array, at: number, revision: number): void {
  words[at + 2] = revision >>> 0;
  words[at + 3] = (revision / TWO_POW_32) >>> 0;
}
