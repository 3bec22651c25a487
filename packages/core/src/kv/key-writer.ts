/**
 * Writes new versions of keys: writes the record directly into the memory ring, and updates the key index, the content
 * hash, deadlines, leases and the cache of prefixes. The applier decides what a command does.
 */
import { assert } from '../base/assert.js';
import { EMPTY_BYTES } from '../base/bytes.js';
import { CHECKSUMS_LEVEL } from './feature-level.js';
import { KeyValueSource, keyValueBytes, writeKeyValue } from './key-value.js';
import { RECORD_EXPIRED, RECORD_HEADER_BYTES, RECORD_TOMBSTONE, writeRecordHeader } from './record.js';
import type { ShardState } from './shard-state.js';
import { ChainLinker } from './version-chain.js';
import { writeChecksums } from './record-checksums.js';

/** How many keys of a lease are looked up at a time. */
const LEASE_KEYS_STEP = 100;

/** Handling this many bytes takes as long as handling a short key. */
const BYTES_PER_KEY = 512;

/** How many more keys the current call of `apply` may handle. */
export class KeyBudget {
  left = 0;

  /** Counts a key for which `bytes` were read or written. */
  spend(bytes: number): void {
    this.left = Math.max(0, this.left - 1 - Math.floor(bytes / BYTES_PER_KEY));
  }
}

/** Writes the keys of one shard. */
export class KeyWriter {
  /** Key, value and lease for the next {@link put}. The caller fills it in. */
  readonly source = new KeyValueSource();
  readonly #state: ShardState;
  readonly #budget: KeyBudget;
  readonly #linker: ChainLinker;

  constructor(state: ShardState, budget: KeyBudget) {
    this.#state = state;
    this.#budget = budget;
    this.#linker = new ChainLinker(state.ring);
  }

  /**
   * Writes `source` as record {main, sub}. The caller has just looked up its key in the index; `isKnown` is the result.
   * `deadlineMs` is 0 for none, and must be 0 with a lease.
   */
  put(isKnown: boolean, main: number, sub: number, deadlineMs: number): void {
    const { index, lifetimes } = this.#state;
    const { source } = this;
    const key = index.state;
    const isLive = isKnown && !key.isTombstone;
    if (isKnown) this.#linker.linkAfter(key.main, key.sub);
    else {
      this.#linker.links.clear();
      key.clearLifetime();
    }
    source.createRevision = isLive ? key.createRevision : main;
    source.modRevision = main;
    source.version = isLive ? key.version + 1 : 1;
    lifetimes.change(key, source, sub, deadlineMs);
    key.main = main;
    key.sub = sub;
    key.createRevision = source.createRevision;
    key.version = source.version;
    key.isTombstone = false;
    this.#writeRecord(sub, 0, deadlineMs);
    if (isKnown) index.update();
    else index.insert(source.keyBytes, source.keyStart, source.keyEnd);
    if (!isLive) this.#state.prefixes.listeners.notify(source.keyBytes, source.keyStart, source.keyEnd, true);
  }

  /**
   * Copies the current lease of the next `put`'s key into `source`, and returns the key's deadline. The caller has just
   * looked up the key. An expired lifetime is kept too, and ends the key right afterwards: otherwise a write at that
   * moment would make the key permanent.
   */
  keepLifetime(isKnown: boolean): number {
    const { leaseLow, leaseHigh } = this.#state.index.state;
    this.source.setLease(isKnown ? leaseLow : 0, isKnown ? leaseHigh : 0);
    return isKnown ? this.#deadlineMs() : 0;
  }

  /**
   * Whether the key that was just looked up, and exists, has passed its own deadline, though no log entry has deleted
   * it yet.
   */
  isPast(): boolean {
    const deadlineMs = this.#deadlineMs();
    return deadlineMs !== 0 && deadlineMs <= this.#state.keyTimeMs;
  }

  #deadlineMs(): number {
    return this.#state.lifetimes.deadlines.timeOf(this.#state.index.state.deadlineSlot);
  }

  /**
   * Deletes the keys of a range, in order, as records {main, sub} and following. Pauses when the current call has
   * reached its key limit. Returns the number of deleted keys.
   */
  *deleteRange(start: Uint8Array, end: Uint8Array | undefined, main: number, sub: number): Generator<void, number> {
    const { index } = this.#state;
    let deleted = 0;
    for (let isThere = index.seek(start); isThere && index.isBelow(end); isThere = index.next()) {
      const key = index.copyKey();
      if (this.#budget.left === 0) {
        yield;
        // A read during the pause may have moved the index's position.
        index.seek(key);
      }
      this.#budget.spend(key.length);
      index.load();
      this.writeTombstone(main, sub + deleted, key, 0, key.length, false);
      deleted += 1;
    }
    return deleted;
  }

  /** Deletes the keys of a lease, in order, as records of `main`. Pauses like {@link deleteRange}. */
  *deleteLeaseKeys(low: number, high: number, main: number, isExpired: boolean): Generator<void, number> {
    const { index, lifetimes } = this.#state;
    let deleted = 0;
    for (;;) {
      const keys = lifetimes.leaseKeys.keys(low, high, LEASE_KEYS_STEP);
      for (const key of keys) {
        if (this.#budget.left === 0) yield;
        this.#budget.spend(key.length);
        assert(index.locate(key) && !index.state.isTombstone, 'a key of a lease lives');
        this.writeTombstone(main, deleted, key, 0, key.length, isExpired);
        deleted += 1;
      }
      if (keys.length < LEASE_KEYS_STEP) return deleted;
    }
  }

  /**
   * Writes the tombstone {main, sub} of the live key `bytes[start, end)`, which is at the index's position. The
   * position stays valid.
   */
  writeTombstone(main: number, sub: number, bytes: Uint8Array, start: number, end: number, isExpired: boolean): void {
    const { index, lifetimes } = this.#state;
    const { source } = this;
    const key = index.state;
    this.#linker.linkAfter(key.main, key.sub);
    source.setKey(bytes, start, end);
    source.setValue(EMPTY_BYTES, 0, 0);
    source.setLease(0, 0);
    source.createRevision = 0;
    source.modRevision = main;
    source.version = 0;
    lifetimes.change(key, source, sub, 0);
    key.main = main;
    key.sub = sub;
    key.createRevision = 0;
    key.version = 0;
    key.isTombstone = true;
    this.#state.prefixes.listeners.notify(bytes, start, end, false);
    this.#writeRecord(sub, isExpired ? RECORD_TOMBSTONE | RECORD_EXPIRED : RECORD_TOMBSTONE, 0);
    index.update();
  }

  /**
   * Writes `source` with the revisions and version that it has; version 0 is a tombstone. The index then serves only to
   * link the key's next record, so the state must be rebuilt before it is used.
   */
  writeImported(sub: number): void {
    const { index } = this.#state;
    const { keyBytes, keyStart, keyEnd, modRevision, version } = this.source;
    const isKnown = index.locate(keyBytes, keyStart, keyEnd);
    if (isKnown) this.#linker.linkAfter(index.state.main, index.state.sub);
    else this.#linker.links.clear();
    index.state.main = modRevision;
    index.state.sub = sub;
    this.#writeRecord(sub, version === 0 ? RECORD_TOMBSTONE : 0, 0);
    if (isKnown) index.update();
    else index.insert(keyBytes, keyStart, keyEnd);
  }

  /** Writes `source` and the links from the linker directly into the ring. */
  #writeRecord(sub: number, flags: number, deadlineMs: number): void {
    const { ring, content, index } = this.#state;
    const { modRevision: main } = this.source;
    const recordBytes = RECORD_HEADER_BYTES + keyValueBytes(this.source);
    index.state.recordBytes = recordBytes;
    this.#state.writtenBytes += recordBytes;
    ring.reserve(main, sub, recordBytes);
    writeRecordHeader(ring.bytes, ring.start, flags, this.#linker.links, deadlineMs);
    const end = writeKeyValue(ring.bytes, ring.start + RECORD_HEADER_BYTES, this.source);
    assert(end === ring.end, 'record length was computed wrongly');
    const hash = content.add(main, sub, ring.bytes, ring.start, ring.end);
    if (this.#state.featureLevel >= CHECKSUMS_LEVEL) writeChecksums(sub, hash, ring, this.source);
  }
}
