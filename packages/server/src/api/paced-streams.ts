/**
 * Lists and watches whose large items wait for memory. An item that finds no room is dropped, and the stream starts
 * again at that item. So it keeps only its position while it waits.
 */
import { EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import { seenAt } from '@kvorum/core/kv/branches.js';
import { keyAfter } from '@kvorum/protocol';
import type { AnswerRoom } from '../service/answer-room.js';
import { historyChanged } from '../service/history-id.js';
import type { KeyValue, Listing, ListOptions, Watch, WatchBatch, WatchOptions } from '../service/kv-service.js';
import { listingOf, type PagedList, ROW_BYTES } from '../service/list-pages.js';
import { ignore } from '../service/streams.js';
import { batchBytes, forget } from '../service/watch/change.js';
import { SMALL_BODY_BYTES } from '../shard/transfer-pool.js';

/** The call of a stream. */
export interface StreamReceiver {
  /** The room for one item. Undefined if there is no limit. */
  openItemRoom(): AnswerRoom | undefined;
}

/** A watch holds nothing meanwhile, and its client expects no answer at a certain time. */
export const waitingWatch = { bytes: undefined, isWritten: true };
/** An item that is read again can have grown. Up to this multiple, the room that it has waited for is enough. */
export const GROWTH_MAX = 2;

export type PacedWatch = Omit<Watch, 'state'>;
type OpenWatch = (options: WatchOptions) => Promise<Watch>;

/** A batch and its room last until the reader asks for the next. */
export async function pacedWatch(
  receiver: StreamReceiver,
  options: WatchOptions,
  open: OpenWatch,
): Promise<PacedWatch> {
  const watch = await open(options);
  const batches = new PacedBatches(receiver, options, open, watch);
  return {
    ...watch,
    branchId: () => batches.branchId,
    batches,
    requestProgress: (slots) => batches.requestProgress(slots),
    close: () => batches.close(),
  };
}

/** Not a generator, which would make an idle watch much larger, and keep a batch that it has dropped. */
class PacedBatches implements AsyncIterableIterator<WatchBatch> {
  readonly #receiver: StreamReceiver;
  readonly #options: WatchOptions;
  readonly #open: OpenWatch;
  #watch: Watch;
  #batches: AsyncIterator<WatchBatch>;
  /** Of a watch of several slots, after its last batch. */
  #cursor: string | undefined;
  /** The reader has a part of a revision. Its rest cannot be read again alone, so it keeps the room. */
  #isInRevision = false;
  #lastEvents: WatchBatch['events'] | undefined;
  #room: AnswerRoom | undefined;
  /** What the room was taken for, and the reader has not got yet. Batches of other shards can come first. */
  #dueBytes = 0;
  #isClosed = false;

  constructor(receiver: StreamReceiver, options: WatchOptions, open: OpenWatch, watch: Watch) {
    this.#receiver = receiver;
    this.#options = options;
    this.#open = open;
    this.#watch = watch;
    this.#batches = watch.batches[Symbol.asyncIterator]();
    this.#cursor = watch.cursor;
  }

  get branchId(): number {
    return this.#watch.branchId?.() ?? 0;
  }

  next(): Promise<IteratorResult<WatchBatch>> {
    forget(this.#lastEvents);
    if (this.#dueBytes <= 0 && !this.#isInRevision) this.#room?.close();
    return this.#batches.next().then((next) => (next.done === true ? next : this.#pass(next.value)));
  }

  return(): Promise<IteratorResult<WatchBatch>> {
    this.close();
    return this.#batches.return?.() ?? Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  requestProgress(firstSlots: ReadonlySet<number> | undefined): void {
    this.#watch.requestProgress(firstSlots);
  }

  close(): void {
    this.#isClosed = true;
    this.#room?.close();
    this.#watch.close();
  }

  #pass(batch: WatchBatch): IteratorResult<WatchBatch> | Promise<IteratorResult<WatchBatch>> {
    const bytes = batchBytes(batch);
    if (!this.#isInRevision && !this.#isClosed && bytes > Math.max(SMALL_BODY_BYTES, GROWTH_MAX * this.#dueBytes)) {
      this.#room?.close();
      this.#room = this.#receiver.openItemRoom();
      this.#dueBytes = bytes;
      const wait = this.#room?.take(bytes, waitingWatch);
      if (wait !== undefined) return this.#readAgain(batch.events[0]?.kv.modRevision, wait);
    }
    this.#dueBytes = Math.max(0, this.#dueBytes - bytes);
    this.#isInRevision = batch.isFragment;
    this.#cursor = batch.cursor;
    this.#lastEvents = batch.events;
    return { done: false, value: batch };
  }

  /** The new watch is opened at once, so that compaction waits for it. */
  async #readAgain(revision: number | undefined, wait: Promise<void>): Promise<IteratorResult<WatchBatch>> {
    const { historyId } = this.#watch;
    const cursor = this.#cursor;
    this.#watch.close();
    this.#batches.return?.().catch(ignore);
    const position = { cursor, fromRevision: cursor === undefined ? revision : undefined };
    const seen = revision === undefined ? undefined : seenAt(this.branchId, revision - 1);
    const opened = this.#open({ ...this.#options, ...position, seen }).then((watch) => {
      this.#watch = watch;
      this.#batches = watch.batches[Symbol.asyncIterator]();
      if (this.#isClosed) watch.close();
      if (watch.historyId !== historyId) throw historyChanged('the keyspace was replaced');
    });
    try {
      await Promise.all([opened, wait]);
    } catch (error) {
      if (this.#isClosed) return { done: true, value: undefined };
      this.close();
      throw error;
    }
    return this.next();
  }
}

/**
 * A page lasts until the reader asks for the next. It counts its largest row, and the smaller ones only as far as the caller sends them together.
 * @param chunkBytes how much it sends together
 */
export async function pacedList(
  receiver: StreamReceiver,
  options: ListOptions,
  open: (options: ListOptions) => Promise<PagedList>,
  chunkBytes = 0,
): Promise<Listing> {
  const list = { receiver, options, open, chunkBytes, listing: listingOf(await open(options)) };
  return { ...list.listing, pages: pacedPages(list), nextKey: () => list.listing.nextKey() };
}

interface PacedList {
  readonly receiver: StreamReceiver;
  readonly options: ListOptions;
  readonly open: (options: ListOptions) => Promise<PagedList>;
  readonly chunkBytes: number;
  /** It is replaced after each wait. */
  listing: Listing;
}

async function* pacedPages(list: PacedList): AsyncGenerator<readonly KeyValue[]> {
  const { receiver, options, open, chunkBytes } = list;
  const { revision, cursor } = list.listing;
  let left = options.limit ?? 0;
  let room: AnswerRoom | undefined;
  let source = list.listing.pages[Symbol.asyncIterator]();
  try {
    for (let hasWaited = false, next = await source.next(); next.done !== true; next = await source.next()) {
      const page = next.value;
      const bytes = pageBytes(page, chunkBytes);
      const key: Uint8Array | undefined = bytes > SMALL_BODY_BYTES && !hasWaited ? page[0]?.key.slice() : undefined;
      if (!hasWaited) room?.close();
      if (key !== undefined) room = receiver.openItemRoom();
      const wait: Promise<void> | undefined = key && room?.take(bytes, { bytes: key.length, isWritten: false });
      hasWaited = wait !== undefined;
      if (!hasWaited && left > 0) left -= page.length;
      if (!hasWaited) yield page;
      if (bytes > SMALL_BODY_BYTES) page.forEach(forgetRow);
      if (key === undefined || wait === undefined) continue;
      forget(page);
      // The old list keeps its revision readable. One of several shards would also keep a page of each.
      await Promise.all([wait, cursor === undefined || source.return?.()]);
      const rest = options.reverse === true ? { end: keyAfter(key) } : { from: key };
      const position = cursor === undefined ? { revision } : { cursor };
      list.listing = listingOf(await open({ ...options, ...rest, ...position, limit: left }));
      source.return?.().catch(ignore);
      source = list.listing.pages[Symbol.asyncIterator]();
    }
  } finally {
    room?.close();
    await source.return?.();
  }
}

/** For a row that was sent. The generators of a list keep their last one while the list waits, and it keeps its page. */
export function forgetRow(row: { key?: unknown; value?: unknown }): void {
  row.key = EMPTY_BYTES;
  row.value = EMPTY_BYTES;
}

function pageBytes(page: readonly KeyValue[], chunkBytes: number): number {
  let [all, largest] = [0, 0];
  for (const { key, value } of page) {
    all += ROW_BYTES + key.length + value.length;
    largest = Math.max(largest, key.length + value.length);
  }
  return Math.min(all, largest + chunkBytes);
}
