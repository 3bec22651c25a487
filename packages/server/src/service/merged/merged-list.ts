/**
 * A list of several slots: the lists of all shards, merged in key order. Each shard is read at its own revision, so the
 * list has every write that was acknowledged before the call, but does not show one moment. It keeps a page of each
 * shard. These pages begin small and grow, so the list reads little more than its reader takes. One page can last for
 * long, so the list tells that shard meanwhile that it advances.
 */
import { assert } from '@kvorum/core/base/assert.js';
import { compareBytes, EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import { countBelow } from '@kvorum/core/kv/transaction.js';
import { keyAfter, ProtoReader } from '@kvorum/protocol';
import { readRow } from '@kvorum/protocol/kvorum/v1/read.js';
import { ADVANCE_MS } from '../../compaction/limits.js';
import type { Clock } from '../../env/env.js';
import { halvesOf } from '../../registry/placement.js';
import type { KeyValue } from '../kv-service.js';
import {
  type ListRequest,
  PAGE_BYTES_MAX,
  PAGE_ROWS_MAX,
  type PagedList,
  PART_GROWTH,
  packRows,
  type RowPage,
} from '../list-pages.js';
import { ignore } from '../streams.js';
import { cursorAt, positionsIn, type Slots } from './cursor.js';
import { errorOfShard, fromAllShards, ShardHasSplit, type Shards, startOf } from './shards.js';

/** What the pages of all shards should have together. */
const MERGED_ROWS_KEPT = 16_384;
export const MERGED_BYTES_KEPT = 4 * 1024 * 1024;

/** With a limit, a shard's page has twice its share of the rows and this many more, so that one page mostly suffices. */
const SPARE_ROWS = 8;

/** About the memory of a shard's open list, besides its page. */
const PART_BYTES = 3 * 1024;

export async function mergedList(
  shards: Omit<Shards<ListRequest, PagedList>, 'clock' | 'watchTotals'> & { readonly clock: Pick<Clock, 'nowMs'> },
  request: ListRequest,
): Promise<PagedList> {
  const { cursor, limit = 0, reverse, page: limits, ...options } = request;
  const firstBytes = limits?.firstBytes;
  const rowsMax = Math.min(limits?.rows ?? PAGE_ROWS_MAX, PAGE_ROWS_MAX);
  const start = startOf(shards, cursor, 'revision', options.revision);
  const { length } = shards.slots;
  const rows = Math.min(MERGED_ROWS_KEPT / length, limit === 0 ? PAGE_ROWS_MAX : (2 * limit) / length + SPARE_ROWS);
  const page = {
    rows: Math.min(Math.ceil(rows), limit || rowsMax, rowsMax),
    bytes: Math.ceil(MERGED_BYTES_KEPT / length),
    // Many lists end with their first page.
    firstBytes: Math.ceil((2 * (firstBytes ?? PAGE_BYTES_MAX)) / length),
  };
  const small = { pages: 0, bytes: Math.min(page.bytes, PAGE_BYTES_MAX) / 2 };
  for (let bytes = page.firstBytes; bytes <= small.bytes; bytes *= PART_GROWTH) small.pages += 1;
  const open = async (slots: Slots, own: ListRequest): Promise<Part> => {
    const listing = await shards.run(slots, { ...own, reverse, page });
    const part = new Part(listing, slots, shards.clock);
    await part.fetch();
    return part;
  };
  const release = (part: Part): void => part.close(false);
  const parts = await fromAllShards(
    shards.slots,
    (slots, at) => open(slots, { ...options, revision: start?.[at]?.revision }),
    release,
  );
  // Linearizable, so that a replica that is behind waits for the revision.
  const openHalves = ({ slots, listing: { revision }, key }: Part): Promise<Part[]> => {
    const { prefix, from, end, keysOnly, lifetimes } = options;
    const rest = reverse === true ? { from, end: key && keyAfter(key) } : { from: key, end };
    return fromAllShards(
      halvesOf(slots),
      (half) => open(half, { prefix, keysOnly, lifetimes, revision, ...rest }),
      release,
    );
  };
  // A page at the same revision does that. The list's own next page would meet any error, too.
  const showAdvance = (part: Part): void => {
    if (!part.takeIsSilent()) return;
    const { prefix, from, end } = options;
    const { revision } = part.listing;
    open(part.slots, { prefix, from, end, revision, limit: 1, keysOnly: true }).then(release, ignore);
  };
  const queue = new PartQueue(parts, reverse === true);
  const revisions = parts.map(({ listing }) => listing.revision);
  const ranges = { ...shards, slots: parts.map(({ slots }) => slots) };
  // A list that continues keeps the branches of its first page, so that a watch notices a loss between the pages.
  const sources = cursor === undefined ? parts.map(({ listing }) => listing) : positionsIn(cursor, ranges);
  const branchIds = sources.map(({ branchId }) => branchId);
  return {
    revision: 0,
    cursor: cursorAt(ranges, revisions, branchIds),
    pages: pagesOf(parts, queue, { limit, rowsMax, firstBytes, small, openHalves, showAdvance }),
    markFinal: () => parts.forEach(({ listing }) => listing.markFinal?.()),
  };
}

interface Merge {
  /** 0: none. */
  readonly limit: number;
  /** Of a page. */
  readonly rowsMax: number;
  readonly firstBytes: number | undefined;
  /** The small pages of a part: at most so many at its start, each up to about so many bytes. */
  readonly small: { readonly pages: number; readonly bytes: number };
  readonly openHalves: (part: Part) => Promise<Part[]>;
  readonly showAdvance: (part: Part) => void;
}

async function* pagesOf(
  parts: Part[],
  queue: PartQueue,
  { limit, rowsMax, firstBytes, small, openHalves, showAdvance }: Merge,
): AsyncGenerator<RowPage> {
  const page: KeyValue[] = [];
  let bytesMax = firstBytes ?? PAGE_BYTES_MAX;
  let bytesLeft = bytesMax;
  // A first page with a limit of its own has only what the shards have sent at first, so it has no large value.
  let mayFetch = firstBytes === undefined;
  let isComplete = false;
  try {
    for (let left = limit || Number.POSITIVE_INFINITY; left > 0;) {
      const part = queue.take();
      if (part === undefined) break;
      if (page.length === rowsMax || bytesLeft <= 0 || (part.needsPage && !mayFetch)) {
        const keptBytes = parts.reduce((sum, each) => sum + each.keptBytes, 0);
        yield { ...packRows(page.splice(0), part.key), keptBytes };
        bytesMax = Math.min(2 * bytesMax, PAGE_BYTES_MAX);
        [bytesLeft, mayFetch] = [bytesMax, true];
        parts.forEach(showAdvance);
      }
      try {
        if (part.needsPage) {
          for (const each of parts) each.askAhead(Math.min(part.pagesRead, small.pages), small.bytes);
          await part.fetch();
        } else {
          bytesLeft -= part.moveRowTo(page);
          left -= 1;
        }
        queue.add(part);
      } catch (error) {
        if (!(error instanceof ShardHasSplit)) throw errorOfShard(error, part.slots);
        const halves = await openHalves(part);
        parts.splice(parts.indexOf(part), 1, ...halves);
        for (const half of halves) queue.add(half);
      }
    }
    isComplete = queue.firstKey === undefined;
    yield packRows(page.splice(0), queue.firstKey);
  } finally {
    for (const part of parts) part.close(isComplete);
  }
}

/** The list of one shard. */
class Part {
  readonly listing: PagedList;
  readonly slots: Slots;
  pagesRead = 0;
  readonly #pages: AsyncIterator<RowPage>;
  readonly #clock: Pick<Clock, 'nowMs'>;
  /** When its shard last heard of it. */
  #heardMs = 0;
  /** Only the next row is decoded. Decoded rows take several times their bytes, and many are never used. */
  #row: KeyValue | undefined;
  #rest: ProtoReader | undefined;
  #nextKey: Uint8Array | undefined;
  #pageBytes = 0;
  #ahead: Promise<IteratorResult<RowPage>> | undefined;

  constructor(listing: PagedList, slots: Slots, clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
    this.listing = listing;
    this.slots = slots;
    this.#pages = listing.pages[Symbol.asyncIterator]();
  }

  /** No row that is left comes before this key. Undefined at the end. */
  get key(): Uint8Array | undefined {
    return this.#row?.key ?? this.#nextKey;
  }

  get needsPage(): boolean {
    return this.#row === undefined && this.#nextKey !== undefined;
  }

  /** With the page that it has asked for. */
  get keptBytes(): number {
    return PART_BYTES + (this.#rest?.end ?? 0) * (this.#ahead === undefined ? 1 : 1 + PART_GROWTH);
  }

  /** Returns the bytes of the row. */
  moveRowTo(page: KeyValue[]): number {
    const row = this.#row;
    this.#decodeRow();
    assert(row !== undefined, 'a part in the queue has a row, or needs a page');
    page.push(row);
    return row.key.length + row.value.length;
  }

  /** True if its shard has more rows, and has not heard of it for long. It then counts as told. */
  takeIsSilent(): boolean {
    const isSilent = this.#nextKey !== undefined && this.#clock.nowMs() - this.#heardMs >= ADVANCE_MS;
    if (isSilent) this.#heardMs = this.#clock.nowMs();
    return isSilent;
  }

  /**
   * Asks for the next page, unless it has read more than `pages`, or its page has more than `bytes`. The small pages of
   * all parts end at about the same row. One after the other, each would cost a round trip.
   */
  askAhead(pages: number, bytes: number): void {
    const isSmall = this.pagesRead <= pages && this.#pageBytes <= bytes;
    if (!isSmall || this.#nextKey === undefined || this.#ahead !== undefined) return;
    this.#ahead = this.#pages.next();
    // `fetch` gets its error.
    this.#ahead.catch(ignore);
  }

  async fetch(): Promise<void> {
    this.#heardMs = this.#clock.nowMs();
    this.pagesRead += 1;
    const next = await (this.#ahead ?? this.#pages.next());
    this.#ahead = undefined;
    const page = next.done === true ? undefined : next.value;
    this.#pageBytes = page?.bytes ?? 0;
    this.#nextKey = page?.nextKey;
    this.#rest = page && new ProtoReader(page.rows);
    if (page !== undefined) page.rows = EMPTY_BYTES;
    this.#decodeRow();
  }

  #decodeRow(): void {
    // The page may have a large value.
    if (this.#rest?.at === this.#rest?.end) this.#rest = undefined;
    this.#rest?.tag();
    this.#row = this.#rest?.message(readRow);
  }

  /** Unless the merged list is complete, the shard holds the revision for a reader that continues it. */
  close(isComplete: boolean): void {
    (isComplete ? this.#pages.next() : this.#pages.return?.())?.catch(ignore);
  }
}

/** The parts that have rows left, with the one whose key comes first at the end. */
class PartQueue {
  readonly #entries: { readonly key: Uint8Array; readonly part: Part }[] = [];
  readonly #sign: number;

  constructor(parts: readonly Part[], reverse: boolean) {
    this.#sign = reverse ? 1 : -1;
    for (const part of parts) this.add(part);
  }

  get firstKey(): Uint8Array | undefined {
    return this.#entries.at(-1)?.key;
  }

  take(): Part | undefined {
    return this.#entries.pop()?.part;
  }

  add(part: Part): void {
    const { key } = part;
    if (key === undefined) return;
    const entry = { key, part };
    const at = countBelow(this.#entries, entry, (other) => this.#sign * compareBytes(other.key, key));
    this.#entries.splice(at, 0, entry);
  }
}
