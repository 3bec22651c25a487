/**
 * Helpers for batching, because a round trip for each job would limit the throughput. `Batcher` collects items while a
 * request is in flight, as in group commit. `chunksOf` splits items by the limits of a transaction. `Line` lets
 * concurrent callers continue in FIFO order.
 */
import { requestBytesMax, txnOperationsMax } from '@kvorum/protocol';

/**
 * Runs at most `runningMax` batches at once. Items that arrive meanwhile form the next batch, so batches grow with
 * load.
 */
export class Batcher<Item> {
  readonly #run: (items: readonly Item[]) => Promise<void>;
  readonly #runningMax: number;
  #waiting: Item[] = [];
  #running = 0;

  /** @param run must not reject */
  constructor(run: (items: readonly Item[]) => Promise<void>, runningMax = 1) {
    this.#run = run;
    this.#runningMax = runningMax;
  }

  push(item: Item): void {
    if (this.#waiting.push(item) > 1 || this.#running === this.#runningMax) return;
    this.#running += 1;
    void Promise.resolve().then(() => this.#runAll());
  }

  async #runAll(): Promise<void> {
    while (this.#waiting.length > 0) {
      const items = this.#waiting;
      this.#waiting = [];
      await this.#run(items);
    }
    this.#running -= 1;
  }
}

/** The most that an item adds to a transaction. */
export interface Size {
  readonly operations: number;
  /** The characters of the item's keys and values. */
  readonly characters: number;
}

/** A character has up to three bytes. The rest is room for the prefix of a client's keys. */
const CHARACTERS_MAX = requestBytesMax / 4;

/**
 * Splits items into groups that each fit into a transaction. A larger item gets a group of its own.
 * @param spare operations that each transaction needs besides those of its items
 */
export function* chunksOf<Item>(items: Iterable<Item>, sizeOf: (item: Item) => Size, spare = 0): Generator<Item[]> {
  let chunk: Item[] = [];
  let operations = spare;
  let characters = 0;
  for (const item of items) {
    const size = sizeOf(item);
    operations += size.operations;
    characters += size.characters;
    if (chunk.length > 0 && (operations > txnOperationsMax || characters > CHARACTERS_MAX)) {
      yield chunk;
      chunk = [];
      operations = spare + size.operations;
      characters = size.characters;
    }
    chunk.push(item);
  }
  if (chunk.length > 0) yield chunk;
}

/** Lets callers go on in the order in which they came. Callers that become ready together also go on together. */
export class Line {
  readonly #waiting = new Set<{ isReady: boolean; readonly goOn: () => void }>();

  get isEmpty(): boolean {
    return this.#waiting.size === 0;
  }

  /** Resolves when `ready` has resolved, both of this call and of all earlier calls. These promises must not reject. */
  after(ready: Promise<void> | undefined): Promise<void> {
    return new Promise((resolve) => this.run(ready, resolve));
  }

  /** Like `after`, but with a callback, so that nothing happens between leaving the line and going on. */
  run(ready: Promise<unknown> | undefined, goOn: () => void): void {
    const waiter = { isReady: false, goOn };
    this.#waiting.add(waiter);
    void Promise.resolve(ready).then(() => {
      waiter.isReady = true;
      for (const first of this.#waiting) {
        if (!first.isReady) break;
        this.#waiting.delete(first);
        first.goOn();
      }
    });
  }
}
