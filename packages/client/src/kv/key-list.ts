/** The result of `list()`: its rows one by one, and their common revision or their cursor. */
import type { Deferred } from '../base/deferred.js';
import { showCaller, toCaller } from '../base/caller-line.js';
import { ClientError, invalidArgument } from '../base/errors.js';
import type { KeyValue } from '../base/key-value.js';

/** Where a list is read: at a revision, or at a cursor if it has several slots of a sharded keyspace. */
export type ListPosition = number | string;

/**
 * An async iterator over rows in key order, or in reverse. It can be read only once. Breaking out of the loop ends the list.
 * @example
 * const jobs = kv.list({ prefix: 'jobs/' });
 * for await (const job of jobs) console.log(job.keyText());
 * const changes = kv.watch({ prefix: 'jobs/', fromRevision: (await jobs.revision()) + 1 });
 */
export class KeyList<Row = KeyValue> implements AsyncIterableIterator<Row, undefined, undefined> {
  readonly #pages: AsyncGenerator<readonly Row[], undefined, undefined>;
  readonly #position: Deferred<ListPosition>;
  #page: readonly Row[] = [];
  #at = 0;
  /** The number of {@link KeyList.next} calls that are waiting for a page, and the latest such call. */
  #waiting = 0;
  #last: Promise<unknown> | undefined = undefined;
  /** Fetches the first page for {@link KeyList.revision}. If it fails, the reader gets the error, too. */
  #ahead: Promise<void> | undefined = undefined;
  #hasBegun = false;
  #hasAnswer = false;

  /** @param position must settle before the first page, or before the end */
  constructor(pages: AsyncGenerator<readonly Row[], undefined, undefined>, position: Deferred<ListPosition>) {
    this.#pages = pages;
    this.#position = position;
  }

  /**
   * The revision at which the list is read, even if the list is empty. A watch from the next revision misses nothing.
   * Rejects with the same errors as reading the rows, and with CROSS_SLOT if the list has a {@link KeyList.cursor}.
   */
  revision(): Promise<number> {
    return this.#positionAs((position) => {
      if (typeof position === 'number') return position;
      const message =
        'this list covers several slots of a sharded keyspace, so it has no single revision; use watch({ cursor: await list.cursor() }), or list a prefix with a complete {tag}';
      throw new ClientError('CROSS_SLOT', message, { field: 'revision' });
    });
  }

  /**
   * For a list of several slots of a sharded keyspace: a watch from this cursor misses nothing. Rejects with the same
   * errors as reading the rows, and with INVALID_ARGUMENT if the list has a {@link KeyList.revision}.
   */
  cursor(): Promise<string> {
    return this.#positionAs((position) => {
      if (typeof position === 'string') return position;
      const message =
        'only a list of several slots of a sharded keyspace has a cursor; use watch({ fromRevision: (await list.revision()) + 1 })';
      throw invalidArgument('cursor', message);
    });
  }

  /** All remaining rows. */
  async toArray(): Promise<Row[]> {
    const rows: Row[] = [];
    for await (const row of this) {
      rows.push(row);
      while (this.#waiting === 0 && this.#at < this.#page.length) rows.push(this.#page[this.#at++] as Row);
    }
    return rows;
  }

  /** Converts each row. */
  map<Other>(change: (row: Row) => Other): KeyList<Other> {
    return new KeyList(changed(this, change), this.#position);
  }

  /** Reads the next row, as `for await` does. */
  next(): Promise<IteratorResult<Row, undefined>> {
    this.#hasBegun = true;
    // Usually the row is already buffered, so no extra promise is needed.
    if (this.#waiting === 0 && this.#ahead === undefined && this.#at < this.#page.length) {
      return Promise.resolve(this.#take());
    }
    const row = this.#read(this.#waiting === 0 ? undefined : this.#last);
    this.#last = row;
    return row;
  }

  /** Ends the list. Idempotent. */
  return(): Promise<IteratorReturnResult<undefined>>;
  /** The same, with a value for the result, as a generator takes it. */
  return<Value>(value?: Value | PromiseLike<Value>): Promise<IteratorReturnResult<Value>>;
  async return(value?: unknown): Promise<IteratorReturnResult<unknown>> {
    this.#hasBegun = true;
    this.#page = [];
    const unknown =
      'the revision of the list is unknown, because the loop was left before the server had answered; read at least one key first';
    // An error costs more than a short list.
    if (!this.#hasAnswer) this.#position.reject(new ClientError('CANCELLED', unknown));
    await this.#pages.return(undefined);
    // A page may have arrived meanwhile.
    this.#page = [];
    return { done: true, value: await value };
  }

  /** Ends the list, and rejects with the error, as a generator does. */
  async throw(error?: unknown): Promise<IteratorReturnResult<undefined>> {
    await this.return();
    throw error;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #positionAs<T>(check: (position: ListPosition) => T): Promise<T> {
    if (!this.#hasBegun) {
      this.#hasBegun = true;
      this.#ahead = this.#fill();
      this.#ahead.catch(() => undefined);
    }
    return toCaller(this.#position.promise.then(check));
  }

  #take(): IteratorResult<Row, undefined> {
    const at = this.#at;
    if (at >= this.#page.length) return { done: true, value: undefined };
    this.#at = at + 1;
    // The row exists, but may itself be undefined.
    return { done: false, value: this.#page[at] as Row };
  }

  /** @param before the previous call, which gets its row first; only its own caller sees its error */
  async #read(before: Promise<unknown> | undefined): Promise<IteratorResult<Row, undefined>> {
    this.#waiting += 1;
    try {
      if (before !== undefined) await before.catch(() => undefined);
      if (this.#ahead !== undefined) {
        const ahead = this.#ahead;
        this.#ahead = undefined;
        await ahead;
      }
      await this.#fill();
      return this.#take();
    } catch (error) {
      return showCaller(error);
    } finally {
      this.#waiting -= 1;
    }
  }

  /** Fetches pages until there is a row, or no more pages. */
  async #fill(): Promise<void> {
    try {
      while (this.#at >= this.#page.length) {
        const { done, value } = await this.#pages.next();
        this.#hasAnswer = true;
        if (done === true) return;
        this.#page = value;
        this.#at = 0;
      }
    } catch (error) {
      this.#position.reject(error);
      throw error;
    }
  }
}

async function* changed<Row, Other>(
  list: AsyncIterable<Row>,
  change: (row: Row) => Other,
): AsyncGenerator<readonly Other[], undefined, undefined> {
  for await (const row of list) yield [change(row)];
  return undefined;
}
