/**
 * Received messages, as an async iterable for a streaming handler or caller. Flow control limits its size, since window
 * is returned only when a message is taken.
 */
interface Waiter<T> {
  resolve(result: IteratorResult<T, undefined>): void;
  reject(error: Error): void;
}

const ENDED: IteratorReturnResult<undefined> = { done: true, value: undefined };
/** Number of taken messages at the front of the array before it is compacted. */
const SLACK_MAX = 64;

/** Received messages. */
export interface WaitingMessages<T> extends AsyncIterableIterator<T, undefined, undefined> {
  /** Takes all waiting messages at once, which is faster than one by one. */
  takeWaiting(): T[];
}

/** For one reader. Messages are delivered before a later end or error, except after {@link MessageQueue.abort}. */
export class MessageQueue<T> implements WaitingMessages<T> {
  readonly #onTaken: (heldBytes: number) => void;
  readonly #onAbandoned: (() => void) | undefined;
  #values: T[] = [];
  #held: number[] = [];
  #head = 0;
  #waiters: Waiter<T>[] = [];
  #isEnded = false;
  #error: Error | undefined;

  /**
   * @param onTaken a message was taken or dropped, and this much window can be returned
   * @param onAbandoned the reader has stopped before the end
   */
  constructor(onTaken: (heldBytes: number) => void, onAbandoned?: () => void) {
    this.#onTaken = onTaken;
    this.#onAbandoned = onAbandoned;
  }

  /** Whether no message is waiting. */
  get isEmpty(): boolean {
    return this.#head === this.#values.length;
  }

  get waitingCount(): number {
    return this.#values.length - this.#head;
  }

  /** Adds a message that uses up `heldBytes` of window until it is taken. */
  push(value: T, heldBytes: number): void {
    if (this.#isEnded) {
      this.#onTaken(heldBytes);
      return;
    }
    const waiter = this.#waiters.shift();
    if (waiter === undefined) {
      this.#values.push(value);
      this.#held.push(heldBytes);
      return;
    }
    this.#onTaken(heldBytes);
    waiter.resolve({ done: false, value });
  }

  /** There will be no more messages. */
  end(): void {
    this.#finish(undefined);
  }

  /** There will be no more messages. The reader gets `error` after the waiting ones. */
  fail(error: Error): void {
    this.#finish(error);
  }

  /** Like {@link MessageQueue.fail}, but drops waiting messages, since the call is over. */
  abort(error: Error): void {
    this.#dropWaiting();
    this.#isEnded = false;
    this.#finish(error);
  }

  /** Like {@link MessageQueue.abort}, but the reader gets a normal end. */
  close(): void {
    this.#dropWaiting();
    this.#error = undefined;
    this.#finish(undefined);
  }

  next(): Promise<IteratorResult<T, undefined>> {
    if (this.#head < this.#values.length) return Promise.resolve(this.#take());
    if (this.#error !== undefined) {
      const error = this.#error;
      this.#error = undefined;
      return Promise.reject(error);
    }
    if (this.#isEnded) return Promise.resolve(ENDED);
    return new Promise((resolve, reject) => {
      this.#waiters.push({ resolve, reject });
    });
  }

  takeWaiting(): T[] {
    const values: T[] = [];
    while (this.#head < this.#values.length) values.push(this.#take().value);
    return values;
  }

  return(): Promise<IteratorReturnResult<undefined>> {
    const isEarly = !this.#isEnded || this.#head < this.#values.length;
    this.close();
    if (isEarly) this.#onAbandoned?.();
    return Promise.resolve(ENDED);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #take(): IteratorYieldResult<T> {
    const at = this.#head;
    const value = this.#values[at];
    const held = this.#held[at] ?? 0;
    this.#head += 1;
    if (this.#head === this.#values.length) {
      this.#values = [];
      this.#held = [];
      this.#head = 0;
    } else if (this.#head >= SLACK_MAX && this.#head * 2 >= this.#values.length) {
      this.#values = this.#values.slice(this.#head);
      this.#held = this.#held.slice(this.#head);
      this.#head = 0;
    }
    this.#onTaken(held);
    // `push` has stored a value here, which may itself be undefined.
    return { done: false, value: value as T };
  }

  #finish(error: Error | undefined): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    const waiters = this.#waiters;
    this.#waiters = [];
    // The first waiting reader gets the error, the others the end, as with a generator.
    const [first, ...others] = waiters;
    if (first === undefined) {
      this.#error = error;
      return;
    }
    if (error === undefined) first.resolve(ENDED);
    else first.reject(error);
    for (const waiter of others) waiter.resolve(ENDED);
  }

  #dropWaiting(): void {
    let held = 0;
    for (let at = this.#head; at < this.#held.length; at += 1) held += this.#held[at] ?? 0;
    this.#values = [];
    this.#held = [];
    this.#head = 0;
    if (held > 0) this.#onTaken(held);
  }
}
