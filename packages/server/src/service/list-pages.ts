/**
 * The pages of a list. A page has the stored bytes of its rows, and travels so to other nodes and to clients. Only a
 * reader that needs single rows decodes it.
 */
import { EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import { decodeRows, encodeRows } from '@kvorum/protocol/kvorum/v1/read.js';
import type { KeyValue, Listing, ListOptions } from './kv-service.js';
import type { Untimed } from './operation.js';
import { keyValueOf } from './shard-reader.js';

/** A page is read in one slice, which takes less than 5 ms. It ends with the row that reaches these bytes. */
export const PAGE_ROWS_MAX = 1_000;
export const PAGE_BYTES_MAX = 256 * 1024;
/** What a row takes in an answer besides its key and value. */
export const ROW_BYTES = 100;

/** The pages of a part grow faster than those of a whole list, because each can cost a round trip between nodes. */
export const PART_GROWTH = 4;

export interface RowPage {
  /** An encoded `kvorum.v1.Rows`. Its last reader clears it, because generators keep their last item while they wait. */
  rows: Uint8Array;
  readonly count: number;
  /** Of its keys and values. */
  readonly bytes: number;
  /** No later row comes before this key. Undefined if there is none. */
  readonly nextKey: Uint8Array | undefined;
  /** Only in a merged list: about the memory that it keeps until its next page. */
  readonly keptBytes?: number;
}

export interface PagedList extends Pick<Listing, 'revision' | 'cursor'> {
  /** A branch that reaches to `revision` (`core/kv/branches.ts`); 0 if none is known. */
  readonly branchId?: number | undefined;
  /** At least one. Any of them can be empty. */
  readonly pages: AsyncIterable<RowPage>;
  /** Says that no reader will continue this list once it stops. Otherwise compaction waits for such a reader. */
  readonly markFinal?: (() => void) | undefined;
}

/**
 * Unless it `isWhole`, this makes a list a part of a merged one. A value above `bytes` is then first left out, so that
 * the page ends before it even if it is empty then; the next page has it. A part ends only when its reader asks for a
 * page after the last one, because the merged list may stop before it has used that page.
 */
export interface PageLimits {
  readonly rows: number;
  readonly bytes: number;
  /**
   * The first page has this limit, and leaves out a larger value. In a whole list, the limit doubles with each page. In a
   * part, it grows by {@link PART_GROWTH}, and a value above the full limit is left out until a page has had that limit.
   */
  readonly firstBytes?: number | undefined;
  readonly isWhole?: boolean | undefined;
  /** No reader continues the list after its `limit`. Like `markFinal`, but known in time to save the pin. */
  readonly endsAtLimit?: boolean | undefined;
  /** Always sent, because a node of 0.7.0 would otherwise answer with single rows in place of a {@link RowPage}. */
  readonly isPacked?: boolean | undefined;
  /** The node that asks wants the first page with the answer to its call. */
  readonly withFirst?: boolean | undefined;
}

export const fullPages: PageLimits = { rows: PAGE_ROWS_MAX, bytes: PAGE_BYTES_MAX, isWhole: true };

export interface ListRequest extends Untimed<ListOptions> {
  /** Default: {@link fullPages}. */
  readonly page?: PageLimits | undefined;
}

/** `nextKey` is copied, because a view would keep its page in memory. */
export function packRows(rows: readonly KeyValue[], nextKey: Uint8Array | undefined): RowPage {
  const bytes = rows.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  return { rows: encodeRows({ rows }), count: rows.length, bytes, nextKey: nextKey && new Uint8Array(nextKey) };
}

/** Keys and values are views of the page, and fields without a value are 0 or false. It clears the page. */
export function unpackRows(page: RowPage): readonly KeyValue[] {
  const { rows } = decodeRows(page.rows);
  page.rows = EMPTY_BYTES;
  return rows;
}

/** A row of {@link unpackRows} with bytes of its own, and only the fields that it has. */
export function copyUnpacked(row: KeyValue): KeyValue {
  const copy = keyValueOf(row, row.key.slice(), row.value.slice());
  if (row.hasLease === true) return { ...copy, hasLease: true };
  return (row.expiresAtMs ?? 0) === 0 ? copy : { ...copy, expiresAtMs: Number(row.expiresAtMs) };
}

/** The list with decoded pages. */
export function listingOf({ pages, markFinal: _, branchId: _branchId, ...position }: PagedList): Listing {
  const last: LastPage = { nextKey: undefined };
  return { ...position, pages: decoded(pages, last), nextKey: () => last.nextKey };
}

/** The same for a program, which may keep or change its rows. It gets no empty pages. */
export function ownListingOf(list: PagedList): Listing {
  const listing = listingOf(list);
  return { ...listing, pages: copied(listing.pages) };
}

interface LastPage {
  nextKey: Uint8Array | undefined;
}

/** The generators of lists are not nested in other functions, because V8 would build their classes anew for each list. */
async function* decoded(pages: PagedList['pages'], last: LastPage): AsyncGenerator<readonly KeyValue[]> {
  for await (const page of pages) {
    last.nextKey = page.nextKey;
    yield unpackRows(page);
  }
}

async function* copied(pages: Listing['pages']): AsyncGenerator<readonly KeyValue[]> {
  for await (const rows of pages) if (rows.length > 0) yield rows.map(copyUnpacked);
}
