/**
 * A list of several slots: the lists of all shards, merged in key order. Each shard is read at its own revision, so the
 * list has every write that was acknowledged before the call, but does not show one moment. It keeps one small page of
 * each shard. One such page can last for long, so the list tells that shard meanwhile that it advances.
 */
import { compareBytes } from '@kvorum/core/base/bytes.js';
import { countBelow } from '@kvorum/core/kv/transaction.js';
import { keyAfter } from '@kvorum/protocol';
import { ADVANCE_MS } from '../../compaction/limits.js';
import type { Clock } from '../../env/env.js';
import { halvesOf } from '../../registry/placement.js';
import type { KeyValue, Listing, ListOptions } from '../kv-service.js';
import type { Untimed } from '../operation.js';
import { ignore } from '../streams.js';
import { cursorAt, type Slots } from './cursor.js';
import { errorOfShard, fromAllShards, ShardHasSplit, type Shards, startOf } from './shards.js';

/** What the pages of all shards should have together. */
const MERGED_ROWS_KEPT = 16_384;
export const MERGED_BYTES_KEPT = 4 * 1024 * 1024;

/** A page of the merged list. */
const PAGE_ROWS_MAX = 1_000;
const PAGE_BYTES_MAX = 256 * 1024;

/** With a limit, a shard's page has twice its share of the rows and this many more, so that one page mostly suffices. */
const SPARE_ROWS = 8;

/**
 * Makes a list a part of a merged one. A value above `bytes` is first left out, so that the page ends before it even if
 * it is empty then; the next page has it. The list ends only when its reader asks for a page after the last one,
 * because the merged list may stop before it has used that page.
 */
export interface PageLimits {
  readonly rows: number;
  readonly bytes: number;
}

export interface ListRequest extends Untimed<ListOptions> {
  readonly page?: PageLimits | undefined;
}

export async function mergedList(
  shards: Omit<Shards<ListRequest, Listing>, 'clock' | 'watchTotals'> & { readonly clock: Pick<Clock, 'nowMs'> },
  request: ListRequest,
): Promise<Listing> {
  const { cursor, limit = 0, reverse, ...options } = request;
  const start = startOf(shards, cursor, 'revision', options.revision);
  const { length } = shards.slots;
  const rows = Math.min(MERGED_ROWS_KEPT / length, limit === 0 ? PAGE_ROWS_MAX : (2 * limit) / length + SPARE_ROWS);
  const page = {
    rows: Math.min(Math.ceil(rows), limit || PAGE_ROWS_MAX),
    bytes: Math.ceil(MERGED_BYTES_KEPT / length),
  };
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
  return {
    revision: 0,
    cursor: cursorAt({ ...shards, slots: parts.map(({ slots }) => slots) }, revisions),
    pages: pagesOf(parts, queue, limit || Number.POSITIVE_INFINITY, { openHalves, showAdvance }),
    nextKey: () => queue.firstKey,
  };
}

interface PartCalls {
  readonly openHalves: (part: Part) => Promise<Part[]>;
  readonly showAdvance: (part: Part) => void;
}

async function* pagesOf(
  parts: Part[],
  queue: PartQueue,
  limit: number,
  { openHalves, showAdvance }: PartCalls,
): AsyncGenerator<readonly KeyValue[]> {
  let page: KeyValue[] = [];
  let bytes = 0;
  let isComplete = false;
  try {
    for (let left = limit; left > 0; ) {
      const part = queue.take();
      if (part === undefined) break;
      const row = part.take();
      if (row !== undefined) {
        page.push(row);
        bytes += row.key.length + row.value.length;
        left -= 1;
      }
      try {
        // At once, because the streams below still refer to the last page, which may have a large value.
        if (part.needsPage && left > 0) await part.fetch();
        queue.add(part);
      } catch (error) {
        if (!(error instanceof ShardHasSplit)) throw errorOfShard(error, part.slots);
        const halves = await openHalves(part);
        parts.splice(parts.indexOf(part), 1, ...halves);
        for (const half of halves) queue.add(half);
      }
      if (page.length < PAGE_ROWS_MAX && bytes < PAGE_BYTES_MAX) continue;
      yield page;
      [page, bytes] = [[], 0];
      parts.forEach(showAdvance);
    }
    if (page.length > 0) yield page;
    isComplete = queue.firstKey === undefined;
  } finally {
    for (const part of parts) part.close(isComplete);
  }
}

/** The list of one shard. */
class Part {
  readonly listing: Listing;
  readonly slots: Slots;
  readonly #pages: AsyncIterator<readonly KeyValue[]>;
  readonly #clock: Pick<Clock, 'nowMs'>;
  /** When its shard last heard of it. */
  #heardMs = 0;
  #rows: readonly KeyValue[] = [];
  #at = 0;
  #nextKey: Uint8Array | undefined;

  constructor(listing: Listing, slots: Slots, clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
    this.listing = listing;
    this.slots = slots;
    this.#pages = listing.pages[Symbol.asyncIterator]();
  }

  /** No row that is left comes before this key. Undefined at the end. */
  get key(): Uint8Array | undefined {
    return this.#rows[this.#at]?.key ?? this.#nextKey;
  }

  get needsPage(): boolean {
    return this.#at >= this.#rows.length && this.#nextKey !== undefined;
  }

  /** Undefined if the page has no more rows. */
  take(): KeyValue | undefined {
    this.#at += 1;
    return this.#rows[this.#at - 1];
  }

  /** True if its shard has more rows, and has not heard of it for long. It then counts as told. */
  takeIsSilent(): boolean {
    const isSilent = this.#nextKey !== undefined && this.#clock.nowMs() - this.#heardMs >= ADVANCE_MS;
    if (isSilent) this.#heardMs = this.#clock.nowMs();
    return isSilent;
  }

  async fetch(): Promise<void> {
    this.#heardMs = this.#clock.nowMs();
    const next = await this.#pages.next();
    this.#rows = next.done === true ? [] : next.value;
    this.#at = 0;
    this.#nextKey = this.listing.nextKey();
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
