/**
 * The deadlines of a shard's keys, or of its leases, in a binary heap, earliest first. A deadline belongs to a row of
 * the store, {main, sub}: the record of a key that expires, or the row of a lease (then main is 0).
 *
 * A deadline is identified by its slot, a number from 1 on, which does not change when the deadline does. Everything is
 * in typed arrays: 28 bytes per deadline, and no objects for the garbage collector.
 */
import type { Revision } from './revision.js';

const FIRST_CAPACITY = 1 << 10;

/** Deadlines in ms, all by the same clock. */
export class Deadlines {
  #count = 0;
  /** Slots in heap order. */
  #heap = new Uint32Array(FIRST_CAPACITY);
  /** By slot: its position in the heap. For a free slot: the next free one. */
  #positions = new Uint32Array(FIRST_CAPACITY);
  #times = new Float64Array(FIRST_CAPACITY);
  #mains = new Float64Array(FIRST_CAPACITY);
  #subs = new Uint32Array(FIRST_CAPACITY);
  /** The highest slot that was ever used. */
  #lastSlot = 0;
  #freeSlot = 0;
  #areTiesOrdered = false;

  get size(): number {
    return this.#count;
  }

  /** The earliest deadline; Infinity without one. */
  get firstMs(): number {
    return this.#count === 0 ? Number.POSITIVE_INFINITY : this.#timeAt(0);
  }

  /** The row with the earliest deadline, which must exist. The same on all replicas only after {@link orderTies}. */
  get first(): Revision {
    const slot = this.#heap[0] ?? 0;
    return { main: this.#mains[slot] ?? 0, sub: this.#subs[slot] ?? 0 };
  }

  /** From now on, of equal deadlines that of the older row comes first, in whatever order they were added. */
  orderTies(): void {
    if (this.#areTiesOrdered) return;
    this.#areTiesOrdered = true;
    const count = this.#count;
    for (let at = 0; at < count; at += 1) {
      this.#count = at + 1;
      this.#settle(this.#heap[at] ?? 0);
    }
  }

  /** Memory in use, in bytes. */
  get bytesReserved(): number {
    return this.#heap.length * 28;
  }

  timeOf(slot: number): number {
    return this.#times[slot] ?? 0;
  }

  /**
   * Sets the deadline of the row {main, sub}. `slot` is its current slot, 0 for a new one. `timeMs` 0 removes the
   * deadline. Returns the slot, 0 when there is no deadline.
   */
  set(slot: number, timeMs: number, main: number, sub: number): number {
    if (timeMs === 0) {
      if (slot !== 0) this.#remove(slot);
      return 0;
    }
    const to = slot === 0 ? this.#add() : slot;
    this.#times[to] = timeMs;
    this.#mains[to] = main;
    this.#subs[to] = sub;
    this.#settle(to);
    return to;
  }

  /**
   * At most `rowsMax` rows whose deadline is at or before `nowMs`. The earliest comes first, the others in any order.
   */
  due(nowMs: number, rowsMax: number): Revision[] {
    const rows: Revision[] = [];
    const open = [0];
    for (let at = open.pop(); at !== undefined && rows.length < rowsMax; at = open.pop()) {
      if (at >= this.#count || this.#timeAt(at) > nowMs) continue;
      const slot = this.#heap[at] ?? 0;
      rows.push({ main: this.#mains[slot] ?? 0, sub: this.#subs[slot] ?? 0 });
      open.push(2 * at + 2, 2 * at + 1);
    }
    return rows;
  }

  #timeAt(position: number): number {
    return this.#times[this.#heap[position] ?? 0] ?? 0;
  }

  /** Adds a slot at the end of the heap. */
  #add(): number {
    let slot = this.#freeSlot;
    if (slot === 0) {
      this.#lastSlot += 1;
      slot = this.#lastSlot;
      if (slot === this.#heap.length) this.#grow();
    } else this.#freeSlot = this.#positions[slot] ?? 0;
    this.#place(slot, this.#count);
    this.#count += 1;
    return slot;
  }

  #remove(slot: number): void {
    const position = this.#positions[slot] ?? 0;
    this.#count -= 1;
    const last = this.#heap[this.#count] ?? 0;
    this.#positions[slot] = this.#freeSlot;
    this.#freeSlot = slot;
    if (last === slot) return;
    this.#place(last, position);
    this.#settle(last);
  }

  /** Restores the heap order after a slot's deadline has changed. */
  #settle(slot: number): void {
    const heap = this.#heap;
    let at = this.#positions[slot] ?? 0;
    while (at > 0) {
      const parent = (at - 1) >>> 1;
      if (!this.#isBefore(slot, heap[parent] ?? 0)) break;
      this.#place(heap[parent] ?? 0, at);
      at = parent;
    }
    for (let child = 2 * at + 1; child < this.#count; child = 2 * at + 1) {
      if (child + 1 < this.#count && this.#isBefore(heap[child + 1] ?? 0, heap[child] ?? 0)) child += 1;
      if (!this.#isBefore(heap[child] ?? 0, slot)) break;
      this.#place(heap[child] ?? 0, at);
      at = child;
    }
    this.#place(slot, at);
  }

  #isBefore(slot: number, other: number): boolean {
    const byTime = this.timeOf(slot) - this.timeOf(other);
    if (byTime !== 0 || !this.#areTiesOrdered) return byTime < 0;
    const byMain = (this.#mains[slot] ?? 0) - (this.#mains[other] ?? 0);
    return (byMain || (this.#subs[slot] ?? 0) - (this.#subs[other] ?? 0)) < 0;
  }

  #place(slot: number, position: number): void {
    this.#heap[position] = slot;
    this.#positions[slot] = position;
  }

  /** Grows by half, not by doubling: with a million deadlines the arrays are large. */
  #grow(): void {
    const capacity = Math.ceil(this.#heap.length * 1.5);
    this.#heap = grown(this.#heap, new Uint32Array(capacity));
    this.#positions = grown(this.#positions, new Uint32Array(capacity));
    this.#times = grown(this.#times, new Float64Array(capacity));
    this.#mains = grown(this.#mains, new Float64Array(capacity));
    this.#subs = grown(this.#subs, new Uint32Array(capacity));
  }
}

/** A larger array with the contents of `from`. */
export function grown<Numbers extends Uint32Array | Float64Array>(from: Numbers, larger: Numbers): Numbers {
  larger.set(from);
  return larger;
}
