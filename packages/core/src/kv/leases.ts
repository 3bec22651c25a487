/**
 * The leases of a shard. A lease ends at its deadline, together with its keys; a keep-alive extends the deadline.
 *
 * Only applied entries change them, so all replicas have the same leases at the same applied index. Each lease is a row
 * of a side table, in the lowest free place. There may be many leases, so they are in typed arrays: about 40 bytes
 * each, plus the deadline (`deadlines.ts`) and the keys (`lease-keys.ts`).
 *
 * The body of a row: id u64, time to live in ms u64, deadline in ms of shard time u64, and the owner u64 if it
 * has one; little-endian.
 */
import { assert } from '../base/assert.js';
import { isSafeU64, readU32, readU64, writeU32, writeU64 } from '../base/bytes.js';
import { type Deadlines, grown } from './deadlines.js';
import { NO_OWNER } from './owners.js';
import type { Lease, LeaseSlice } from './read-types.js';
import { leaseOf } from './row-reader.js';
import { reserveOf, Shares } from './shares.js';
import {
  isSideRow,
  LEASE_ROWS_START,
  SIDE_ROW_HEADER_BYTES,
  SIDE_ROW_MAIN,
  type SideRow,
  startSideRow,
} from './side-row.js';
import type { ContentHash } from './state-hash.js';

/** Most leases at the same time; only the reserve of `shares.ts` comes on top. */
export const LEASES_MAX = 1_000_000;
const PLACES_MAX = LEASES_MAX + 2 * reserveOf(LEASES_MAX);

const BODY_BYTES = 24;
const OWNED_BODY_BYTES = 32;
const FIRST_CAPACITY = 1 << 10;

/** All leases of a shard. Ids are unsigned 32-bit halves; an existing lease is identified by its place. */
export class Leases {
  readonly shares = new Shares(LEASES_MAX);
  readonly #content: ContentHash;
  readonly #deadlines: Deadlines;
  #idsLow = new Uint32Array(FIRST_CAPACITY);
  #idsHigh = new Uint32Array(FIRST_CAPACITY);
  #ttls = new Float64Array(FIRST_CAPACITY);
  #owners = new Float64Array(FIRST_CAPACITY);
  /** Each lease's slot in `Deadlines`. */
  #slots = new Uint32Array(FIRST_CAPACITY);
  /** One bit per place, 1 when it is used. There is no free place before the word `#firstFree`. */
  #taken = new Uint32Array(FIRST_CAPACITY / 32);
  #firstFree = 0;
  #places = new PlaceTable(this.#idsLow, this.#idsHigh);
  /** Places whose rows changed since the last flush batch. */
  #unflushed = new Set<number>();
  /** Buffers for rows that are only hashed: two for each keep-alive. */
  readonly #scratch = startSideRow(BODY_BYTES);
  readonly #ownedScratch = startSideRow(OWNED_BODY_BYTES);

  constructor(content: ContentHash, deadlines: Deadlines) {
    this.#content = content;
    this.#deadlines = deadlines;
  }

  get size(): number {
    return this.shares.total;
  }

  /** Memory in use, in bytes. */
  get bytesReserved(): number {
    return this.#ttls.length * 28 + this.#taken.length * 4 + this.#places.bytesReserved;
  }

  /** The place of a lease; undefined when it doesn't exist. */
  find(low: number, high: number): number | undefined {
    return this.#places.find(low, high);
  }

  get(id: bigint): Lease | undefined {
    const place = this.find(Number(id & 0xffff_ffffn), Number(id >> 32n));
    return place === undefined ? undefined : this.at(place);
  }

  /** The lease at a used place. */
  at(place: number): Lease {
    const id = leaseOf(this.#idsLow[place] ?? 0, this.#idsHigh[place] ?? 0);
    const deadlineMs = this.#deadlines.timeOf(this.#slots[place] ?? 0);
    return { id, ttlMs: this.#ttls[place] ?? 0, deadlineMs, owner: this.ownerAt(place) };
  }

  /** A lease that doesn't exist has no owner. */
  ownerAt(place: number | undefined): number {
    return place === undefined ? NO_OWNER : (this.#owners[place] ?? NO_OWNER);
  }

  /** At most `leasesMax` leases, starting at a place. With `owner`, only theirs. */
  slice(from: number, leasesMax: number, owner?: number): LeaseSlice {
    const leases: Lease[] = [];
    const places: number[] = [];
    const end = this.#taken.length * 32;
    for (let place = from; place < end; place += 1) {
      if (leases.length === leasesMax) return { leases, places, next: place };
      if (!this.#isTaken(place) || (owner !== undefined && this.#owners[place] !== owner)) continue;
      leases.push(this.at(place));
      places.push(place);
    }
    return { leases, places, next: undefined };
  }

  /** Creates a lease that ends `ttlMs` after `nowMs`. Its id must be free. */
  grant(low: number, high: number, ttlMs: number, nowMs: number, owner: number): void {
    while (this.#taken[this.#firstFree] === 0xffff_ffff) this.#firstFree += 1;
    const free = ~(this.#taken[this.#firstFree] ?? 0);
    const place = this.#firstFree * 32 + 31 - Math.clz32(free & -free);
    this.#take(place, low, high, ttlMs, nowMs + ttlMs, owner);
    this.#addRow(place);
  }

  /** Extends a lease: its time to live starts again at `nowMs`. */
  keep(place: number, nowMs: number): void {
    this.#removeRow(place);
    this.#setDeadline(place, nowMs + (this.#ttls[place] ?? 0));
    this.#addRow(place);
  }

  /** Removes a lease. The caller deletes its keys. */
  end(place: number): void {
    this.#removeRow(place);
    this.#setDeadline(place, 0);
    this.#places.delete(place);
    const word = place >>> 5;
    this.#taken[word] = (this.#taken[word] ?? 0) & ~(1 << (place & 31));
    this.#firstFree = Math.min(this.#firstFree, word);
    this.shares.add(this.ownerAt(place), -1);
  }

  /** Reads a row from a store or snapshot. False when it is invalid or contradicts earlier rows. */
  restore(sub: number, row: Uint8Array): boolean {
    const body = SIDE_ROW_HEADER_BYTES;
    const place = sub - LEASE_ROWS_START;
    const isOwned = row.length === body + OWNED_BODY_BYTES && isSafeU64(row, body + BODY_BYTES);
    const owner = isOwned ? readU64(row, body + BODY_BYTES) : NO_OWNER;
    if (row.length !== body + bodyBytesOf(owner) || !isSideRow(row) || place < 0 || place >= PLACES_MAX) return false;
    const low = readU32(row, body);
    const high = readU32(row, body + 4);
    if ((low | high) === 0 || this.find(low, high) !== undefined) return false;
    if (!isSafeU64(row, body + 8) || !isSafeU64(row, body + 16) || readU64(row, body + 16) === 0) return false;
    this.#take(place, low, high, readU64(row, body + 8), readU64(row, body + 16), owner);
    this.#content.add(SIDE_ROW_MAIN, sub, row, 0, row.length);
    return true;
  }

  /** Like {@link restore}, for a row that has changed or is gone. It is newer than a row with its id in another place. */
  restoreAgain(sub: number, row: Uint8Array | undefined): boolean {
    const body = SIDE_ROW_HEADER_BYTES;
    for (const old of [sub - LEASE_ROWS_START, row && this.find(readU32(row, body), readU32(row, body + 4))]) {
      if (old === undefined || !this.#isTaken(old)) continue;
      this.end(old);
      this.#unflushed.delete(old);
    }
    return row === undefined || this.restore(sub, row);
  }

  /** The current content of all rows that changed since the last call, in order. */
  takeRows(): readonly SideRow[] {
    const places = [...this.#unflushed].sort((a, b) => a - b);
    this.#unflushed = new Set();
    return places.map((place) => ({
      sub: LEASE_ROWS_START + place,
      row: this.#isTaken(place) ? this.#rowOf(place).slice() : undefined,
    }));
  }

  #isTaken(place: number): boolean {
    return ((this.#taken[place >>> 5] ?? 0) & (1 << (place & 31))) !== 0;
  }

  #take(place: number, low: number, high: number, ttlMs: number, deadlineMs: number, owner: number): void {
    while (place >= this.#ttls.length) this.#grow();
    this.#taken[place >>> 5] = (this.#taken[place >>> 5] ?? 0) | (1 << (place & 31));
    this.shares.add(owner, 1);
    this.#idsLow[place] = low;
    this.#idsHigh[place] = high;
    this.#ttls[place] = ttlMs;
    this.#owners[place] = owner;
    this.#slots[place] = 0;
    this.#setDeadline(place, deadlineMs);
    this.#places.add(place);
  }

  #setDeadline(place: number, deadlineMs: number): void {
    const slot = this.#slots[place] ?? 0;
    this.#slots[place] = this.#deadlines.set(slot, deadlineMs, SIDE_ROW_MAIN, LEASE_ROWS_START + place);
  }

  /** The row of a place, valid until the next call. */
  #rowOf(place: number): Uint8Array {
    const owner = this.ownerAt(place);
    const row = owner === NO_OWNER ? this.#scratch : this.#ownedScratch;
    if (owner !== NO_OWNER) writeU64(row, SIDE_ROW_HEADER_BYTES + BODY_BYTES, owner);
    writeU32(row, SIDE_ROW_HEADER_BYTES, this.#idsLow[place] ?? 0);
    writeU32(row, SIDE_ROW_HEADER_BYTES + 4, this.#idsHigh[place] ?? 0);
    writeU64(row, SIDE_ROW_HEADER_BYTES + 8, this.#ttls[place] ?? 0);
    writeU64(row, SIDE_ROW_HEADER_BYTES + 16, this.#deadlines.timeOf(this.#slots[place] ?? 0));
    return row;
  }

  #addRow(place: number): void {
    const row = this.#rowOf(place);
    this.#content.add(SIDE_ROW_MAIN, LEASE_ROWS_START + place, row, 0, row.length);
    this.#unflushed.add(place);
  }

  #removeRow(place: number): void {
    this.#content.remove(SIDE_ROW_MAIN, LEASE_ROWS_START + place, this.#rowOf(place));
    this.#unflushed.add(place);
  }

  #grow(): void {
    // The bit set needs a multiple of 32.
    const capacity = Math.ceil((this.#ttls.length * 1.5) / 32) * 32;
    this.#idsLow = grown(this.#idsLow, new Uint32Array(capacity));
    this.#idsHigh = grown(this.#idsHigh, new Uint32Array(capacity));
    this.#ttls = grown(this.#ttls, new Float64Array(capacity));
    this.#owners = grown(this.#owners, new Float64Array(capacity));
    this.#slots = grown(this.#slots, new Uint32Array(capacity));
    this.#taken = grown(this.#taken, new Uint32Array(capacity / 32));
    this.#places.useIds(this.#idsLow, this.#idsHigh);
  }
}

function bodyBytesOf(owner: number): number {
  return owner === NO_OWNER ? BODY_BYTES : OWNED_BODY_BYTES;
}

/** Finds places by lease id: a hash table with open addressing, at most three quarters full. */
class PlaceTable {
  #idsLow: Uint32Array;
  #idsHigh: Uint32Array;
  #count = 0;
  /** Places plus one; 0 for an empty slot. */
  #entries = new Uint32Array(2 * FIRST_CAPACITY);

  constructor(idsLow: Uint32Array, idsHigh: Uint32Array) {
    this.#idsLow = idsLow;
    this.#idsHigh = idsHigh;
  }

  get bytesReserved(): number {
    return this.#entries.length * 4;
  }

  useIds(idsLow: Uint32Array, idsHigh: Uint32Array): void {
    this.#idsLow = idsLow;
    this.#idsHigh = idsHigh;
  }

  find(low: number, high: number): number | undefined {
    const mask = this.#entries.length - 1;
    for (let at = homeOf(low, high) & mask; ; at = (at + 1) & mask) {
      const place = (this.#entries[at] ?? 0) - 1;
      if (place < 0) return undefined;
      if (this.#idsLow[place] === low && this.#idsHigh[place] === high) return place;
    }
  }

  add(place: number): void {
    this.#count += 1;
    if (this.#count * 4 > this.#entries.length * 3) this.#grow();
    this.#insert(place);
  }

  /** Fills the gap with later entries that belong before it, so that searches still find them. */
  delete(place: number): void {
    const entries = this.#entries;
    const mask = entries.length - 1;
    let gap = this.#homeOfPlace(place);
    while (entries[gap] !== place + 1) {
      assert(entries[gap] !== 0, 'a lease that is there has its id in the table');
      gap = (gap + 1) & mask;
    }
    this.#count -= 1;
    for (let at = (gap + 1) & mask; entries[at] !== 0; at = (at + 1) & mask) {
      const home = this.#homeOfPlace((entries[at] ?? 0) - 1);
      if (((at - home) & mask) < ((at - gap) & mask)) continue;
      entries[gap] = entries[at] ?? 0;
      gap = at;
    }
    entries[gap] = 0;
  }

  #homeOfPlace(place: number): number {
    return homeOf(this.#idsLow[place] ?? 0, this.#idsHigh[place] ?? 0) & (this.#entries.length - 1);
  }

  #insert(place: number): void {
    const mask = this.#entries.length - 1;
    let at = this.#homeOfPlace(place);
    while (this.#entries[at] !== 0) at = (at + 1) & mask;
    this.#entries[at] = place + 1;
  }

  #grow(): void {
    const before = this.#entries;
    this.#entries = new Uint32Array(before.length * 2);
    for (const entry of before) if (entry !== 0) this.#insert(entry - 1);
  }
}

function homeOf(low: number, high: number): number {
  const mixed = Math.imul(low ^ Math.imul(high, 0x85eb_ca77), 0x9e37_79b1);
  return (mixed ^ (mixed >>> 15)) >>> 0;
}
