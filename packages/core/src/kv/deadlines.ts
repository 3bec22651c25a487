/**
 * The deadlines of a shard's keys, or of its leases, in a binary heap, earliest first. A deadline belongs to a row of
 * the store, {main, sub}: the record of a key that expires, or the row of a lease (then main is 0).
 *
 * A deadline is identified by its slot, a number from 1 on, which does not change when the deadline does. Everything is
 * in typed arrays: 28 bytes per deadline, and no objects for the garbage collector. A cache that evicts its oldest keys
 * has a second heap of the same slots, by revision, which takes 8 bytes more.
 */
import type { Revision } from './revision.js';

const FIRST_CAPACITY = 1 << 10;

/** Deadlines in ms, all by the same clock. */
export class Deadlines {
  readonly #byTime = new SlotHeap(FIRST_CAPACITY, (slot, other) => this.#endsBefore(slot, other));
  #byRevision: SlotHeap | undefined = undefined;
  /** By slot: its deadline. For a free slot: the next free one. */
  #times = new Float64Array(FIRST_CAPACITY);
  #mains = new Float64Array(FIRST_CAPACITY);
  #subs = new Uint32Array(FIRST_CAPACITY);
  /** The highest slot that was ever used. */
  #lastSlot = 0;
  #freeSlot = 0;
  #areTiesOrdered = false;

  get size(): number {
    return this.#byTime.size;
  }

  /** The earliest deadline; Infinity without one. */
  get firstMs(): number {
    return this.size === 0 ? Number.POSITIVE_INFINITY : this.timeOf(this.#byTime.slotAt(0));
  }

  get isOrderedByRevision(): boolean {
    return this.#byRevision !== undefined;
  }

  /**
   * The oldest row while they are ordered by revision, and otherwise the one with the earliest deadline, which is the
   * same on all replicas only after {@link orderTies}. It must exist.
   */
  get first(): Revision {
    return this.#rowOf((this.#byRevision ?? this.#byTime).slotAt(0));
  }

  /** From now on, of equal deadlines that of the older row comes first, in whatever order they were added. */
  orderTies(): void {
    if (this.#areTiesOrdered) return;
    this.#areTiesOrdered = true;
    this.#byTime.fillFrom(this.#byTime);
  }

  /** Builds or drops the second heap. No two rows have the same revision, so its order is the same on all replicas. */
  orderByRevision(isOn: boolean): void {
    if (isOn === this.isOrderedByRevision) return;
    this.#byRevision = isOn ? new SlotHeap(this.#times.length, (slot, other) => this.#isOlder(slot, other)) : undefined;
    this.#byRevision?.fillFrom(this.#byTime);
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
    this.#byTime.settle(to);
    this.#byRevision?.settle(to);
    return to;
  }

  /**
   * At most `rowsMax` rows whose deadline is at or before `nowMs`. The earliest comes first, the others in any order.
   */
  due(nowMs: number, rowsMax: number): Revision[] {
    const rows: Revision[] = [];
    const open = [0];
    for (let at = open.pop(); at !== undefined && rows.length < rowsMax; at = open.pop()) {
      if (at >= this.size) continue;
      const slot = this.#byTime.slotAt(at);
      if (this.timeOf(slot) > nowMs) continue;
      rows.push(this.#rowOf(slot));
      open.push(2 * at + 2, 2 * at + 1);
    }
    return rows;
  }

  #rowOf(slot: number): Revision {
    return { main: this.#mains[slot] ?? 0, sub: this.#subs[slot] ?? 0 };
  }

  /** Adds a slot at the end of the heaps. */
  #add(): number {
    let slot = this.#freeSlot;
    if (slot === 0) {
      this.#lastSlot += 1;
      slot = this.#lastSlot;
      if (slot === this.#times.length) this.#grow();
    } else this.#freeSlot = this.timeOf(slot);
    this.#byTime.append(slot);
    this.#byRevision?.append(slot);
    return slot;
  }

  #remove(slot: number): void {
    this.#byTime.remove(slot);
    this.#byRevision?.remove(slot);
    this.#times[slot] = this.#freeSlot;
    this.#freeSlot = slot;
  }

  #endsBefore(slot: number, other: number): boolean {
    const byTime = this.timeOf(slot) - this.timeOf(other);
    return byTime !== 0 || !this.#areTiesOrdered ? byTime < 0 : this.#isOlder(slot, other);
  }

  #isOlder(slot: number, other: number): boolean {
    const byMain = (this.#mains[slot] ?? 0) - (this.#mains[other] ?? 0);
    return (byMain || (this.#subs[slot] ?? 0) - (this.#subs[other] ?? 0)) < 0;
  }

  /** Grows by half, not by doubling: with a million deadlines the arrays are large. */
  #grow(): void {
    const capacity = Math.ceil(this.#times.length * 1.5);
    this.#byTime.growTo(capacity);
    this.#byRevision?.growTo(capacity);
    this.#times = grown(this.#times, new Float64Array(capacity));
    this.#mains = grown(this.#mains, new Float64Array(capacity));
    this.#subs = grown(this.#subs, new Uint32Array(capacity));
  }
}

/** A binary heap that can also move or remove a slot in its middle. */
class SlotHeap {
  size = 0;
  /** Slots in heap order. */
  #slots: Uint32Array;
  /** By slot: its position in the heap. */
  #positions: Uint32Array;
  readonly #isBefore: (slot: number, other: number) => boolean;

  constructor(capacity: number, isBefore: (slot: number, other: number) => boolean) {
    this.#slots = new Uint32Array(capacity);
    this.#positions = new Uint32Array(capacity);
    this.#isBefore = isBefore;
  }

  slotAt(position: number): number {
    return this.#slots[position] ?? 0;
  }

  /** Call {@link settle} next. */
  append(slot: number): void {
    this.#place(slot, this.size);
    this.size += 1;
  }

  remove(slot: number): void {
    this.size -= 1;
    const last = this.slotAt(this.size);
    if (last === slot) return;
    this.#place(last, this.#positions[slot] ?? 0);
    this.settle(last);
  }

  /** Takes the slots of `source` in place of its own. That may be this heap, after its order has changed. */
  fillFrom(source: SlotHeap): void {
    const { size } = source;
    this.size = 0;
    for (let at = 0; at < size; at += 1) {
      const slot = source.slotAt(at);
      this.append(slot);
      this.settle(slot);
    }
  }

  /** Restores the heap order after a slot has changed. */
  settle(slot: number): void {
    const slots = this.#slots;
    let at = this.#positions[slot] ?? 0;
    while (at > 0) {
      const parent = (at - 1) >>> 1;
      if (!this.#isBefore(slot, slots[parent] ?? 0)) break;
      this.#place(slots[parent] ?? 0, at);
      at = parent;
    }
    for (let child = 2 * at + 1; child < this.size; child = 2 * at + 1) {
      if (child + 1 < this.size && this.#isBefore(slots[child + 1] ?? 0, slots[child] ?? 0)) child += 1;
      if (!this.#isBefore(slots[child] ?? 0, slot)) break;
      this.#place(slots[child] ?? 0, at);
      at = child;
    }
    this.#place(slot, at);
  }

  growTo(capacity: number): void {
    this.#slots = grown(this.#slots, new Uint32Array(capacity));
    this.#positions = grown(this.#positions, new Uint32Array(capacity));
  }

  #place(slot: number, position: number): void {
    this.#slots[position] = slot;
    this.#positions[slot] = position;
  }
}

/** A larger array with the contents of `from`. */
export function grown<Numbers extends Uint32Array | Float64Array>(from: Numbers, larger: Numbers): Numbers {
  larger.set(from);
  return larger;
}
