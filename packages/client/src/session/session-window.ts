/**
 * The sequence numbers of a session. Each number is used once. `firstUnacknowledged` passes a number only after its
 * release, and a released number is never sent again. So servers refuse a delayed copy of an old write.
 */
export class SessionWindow {
  readonly #size: number;
  /** For each number from `firstUnacknowledged`, at its index modulo the size: whether it was released. */
  readonly #released: Uint8Array;
  #first: number;
  #next: number;

  /** @param size how many numbers can be in use, counted from the first unacknowledged one */
  constructor(size: number, first = 1) {
    this.#first = first;
    this.#next = first;
    this.#size = size;
    this.#released = new Uint8Array(size);
  }

  /** The lowest number whose write is still open. */
  get firstUnacknowledged(): number {
    return this.#first;
  }

  get isEmpty(): boolean {
    return this.#next === this.#first;
  }

  get isFull(): boolean {
    return this.#next >= this.#first + this.#size;
  }

  /** A window that goes on where this empty one ends. */
  continued(): SessionWindow {
    return new SessionWindow(this.#size, this.#next);
  }

  /** The next number. Undefined while the window is full. */
  take(): number | undefined {
    if (this.isFull) return undefined;
    const sequence = this.#next;
    this.#next += 1;
    return sequence;
  }

  /**
   * Marks a write as finished: its result is known, or its caller has stopped waiting. Call it once for each number.
   */
  release(sequence: number): void {
    this.#released[sequence % this.#size] = 1;
    for (let at = this.#first % this.#size; this.#first < this.#next && this.#released[at] === 1;) {
      this.#released[at] = 0;
      this.#first += 1;
      at = this.#first % this.#size;
    }
  }
}
