/** A heap of timers. It does not read a clock: the caller passes the time. */

/** A timer that can be cancelled. */
export interface Timer<Task> {
  readonly task: Task;
  /** In the heap's own time, see {@link Timers.postpone}. */
  readonly dueMs: number;
  readonly order: number;
  isCancelled: boolean;
}

/** Cancelled timers are removed only when there are more timers than this. */
const SWEPT_MIN = 256;

export class Timers<Task> {
  #heap: Timer<Task>[] = [];
  /**
   * Cancelled timers are removed at this size: twice what was left the last time, so the cost per timer is constant.
   */
  #sweptAt = SWEPT_MIN;
  #order = 0;
  #postponedMs = 0;

  /** Number of timers, including cancelled ones that are not removed yet. */
  get size(): number {
    return this.#heap.length;
  }

  /** When the next timer is due; undefined without timers. */
  get nextMs(): number | undefined {
    while (this.#heap[0]?.isCancelled === true) this.#pop();
    const first = this.#heap[0];
    return first === undefined ? undefined : first.dueMs + this.#postponedMs;
  }

  /** Total delay from all calls of {@link postpone}. */
  get postponedMs(): number {
    return this.#postponedMs;
  }

  add(dueMs: number, task: Task): Timer<Task> {
    if (this.#heap.length >= this.#sweptAt) this.#sweep();
    const timer = { task, dueMs: dueMs - this.#postponedMs, order: this.#order, isCancelled: false };
    this.#order += 1;
    this.#heap.push(timer);
    this.#rise(this.#heap.length - 1);
    return timer;
  }

  /**
   * Removes and returns the first task that is due at `nowMs`. Tasks due at the same time come in the order in which
   * they were added.
   */
  takeDue(nowMs: number): Task | undefined {
    const nextMs = this.nextMs;
    return nextMs === undefined || nextMs > nowMs ? undefined : this.#pop()?.task;
  }

  /** Delays all current timers by `byMs`. */
  postpone(byMs: number): void {
    this.#postponedMs += byMs;
  }

  #sweep(): void {
    this.#heap = this.#heap.filter(({ isCancelled }) => !isCancelled);
    for (let at = this.#heap.length >> 1; at >= 0; at -= 1) this.#sink(at);
    this.#sweptAt = Math.max(SWEPT_MIN, 2 * this.#heap.length);
  }

  #pop(): Timer<Task> | undefined {
    const heap = this.#heap;
    const first = heap[0];
    const last = heap.pop();
    if (last !== undefined && heap.length > 0) {
      heap[0] = last;
      this.#sink(0);
    }
    return first;
  }

  #rise(from: number): void {
    for (let at = from; at > 0 && this.#swapIfEarlier(at, (at - 1) >> 1);) at = (at - 1) >> 1;
  }

  #sink(from: number): void {
    for (let at = from; ;) {
      const left = 2 * at + 1;
      const child = isEarlier(this.#heap[left + 1], this.#heap[left]) ? left + 1 : left;
      if (!this.#swapIfEarlier(child, at)) return;
      at = child;
    }
  }

  #swapIfEarlier(lower: number, upper: number): boolean {
    const a = this.#heap[lower];
    const b = this.#heap[upper];
    if (a === undefined || b === undefined || !isEarlier(a, b)) return false;
    this.#heap[lower] = b;
    this.#heap[upper] = a;
    return true;
  }
}

function isEarlier(a: Timer<unknown> | undefined, b: Timer<unknown> | undefined): boolean {
  if (a === undefined || b === undefined) return false;
  return a.dueMs < b.dueMs || (a.dueMs === b.dueMs && a.order < b.order);
}
