/**
 * The deadlines of a shard's keys, or of its leases, in a binary heap, earliest first. A deadline belongs to a row of
 * the store, {main, sub}: the record of a key that expires, or the row of a lease (then main is 0). Of equal
 * deadlines, that of the older row comes first, so the order is the same on all replicas.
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

  /** The oldest row while they are ordered by revision, and otherwise the one that ends first. It must exist. */
  get first(): Revision {
    return this.#rowOf((this.#byRevision ?? this.#byTime).slotAt(0));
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
   * The first `rowsMax` rows whose deadline is at or before `nowMs`, in order. Keys are deleted in this order, and a
   * worker can take a delayed job as soon as its mark is gone.
   */
  due(nowMs: number, rowsMax: number): Revision[] {
    const rows: Revision[] = [];
    if (this.firstMs > nowMs) return rows;
    // The next row is always a child of an earlier one. `open` orders these children, as indexes of `positions`.
    const positions: number[] = [];
    const slotOf = (index: number): number => this.#byTime.slotAt(positions[index] ?? 0);
    const open = new SlotHeap(Math.min(this.size, 2 * rowsMax + 1), (a, b) => this.#endsBefore(slotOf(a), slotOf(b)));
    const visit = (at: number): void => {
      if (at >= this.size || this.timeOf(this.#byTime.slotAt(at)) > nowMs) return;
      const index = positions.push(at) - 1;
      open.append(index);
      open.settle(index);
    };
    visit(0);
    while (open.size > 0 && rows.length < rowsMax) {
      const index = open.slotAt(0);
      open.remove(index);
      rows.push(this.#rowOf(slotOf(index)));
      const child = 2 * (positions[index] ?? 0) + 1;
      visit(child);
      visit(child + 1);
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
    return byTime !== 0 ? byTime < 0 : this.#isOlder(slot, other);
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

  /** Takes the slots of `source` in place of its own. */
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
