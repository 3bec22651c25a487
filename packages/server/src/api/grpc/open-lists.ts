/**
 * Lists between two calls of ListPage. An open list keeps its revision readable, and its place in each shard.
 *
 * It is only a cache: the request for a page says all that is needed to open the list again, on any node. So the list
 * that has waited longest is closed when there are too many. Compaction then waits for it as for any list that has
 * stopped early (`held-revisions.ts`), unless its client has gone.
 */
import { isDeepStrictEqual } from 'node:util';
import { compareBytes } from '@kvorum/core/base/bytes.js';
import { encodeListRequest, type ListRequest } from '@kvorum/protocol/kvorum/v1/read.js';
import { HELD_MS_MAX, IDLE_MS } from '../../compaction/limits.js';
import type { Clock, Timer } from '../../env/env.js';
import type { Caller } from '../../rights/caller.js';
import { PAGE_BYTES_MAX, type PagedList, type RowPage } from '../../service/list-pages.js';
import { ignore } from '../../service/streams.js';

/** A list of one shard keeps no rows while it waits. */
export const OPEN_LISTS_MAX = 1_024;
/** A list of several slots keeps a page of each shard. It counts once for each so many bytes, up to a maximum. */
export const BYTES_PER_WEIGHT = 64 * 1024;
export const WEIGHT_MAX = 32;
/** A token can name this many sizes of a page. Each is half of the one before. */
const PAGE_SIZES = 4;

export interface OpenList extends Pick<PagedList, 'markFinal'> {
  readonly revision: number;
  readonly branchId?: number | undefined;
  /** Empty unless it has several slots. */
  readonly cursor: string;
  readonly pages: AsyncIterator<RowPage>;
}

interface Waiting {
  readonly list: OpenList;
  readonly caller: Caller;
  /** The encoded request that continues it. */
  readonly request: Uint8Array;
  readonly weight: number;
  timer: Timer;
}

export class OpenLists {
  readonly #clock: Clock;
  /** By token, the oldest first. */
  readonly #waiting = new Map<number, Waiting>();
  #weight = 0;
  #lastToken = 0;
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Each page has its own token, so a request that is sent twice skips no rows. The token also names the size of the
   * next page, so a list that is opened again reads no more than it would have. An empty page has left out a large value.
   */
  newToken(pageBytes: number): number {
    this.#lastToken += PAGE_SIZES;
    // The next page has about twice the bytes of this one.
    let halvings = 0;
    while (pageBytes > 0 && halvings < PAGE_SIZES - 1 && pageBytesAfter(halvings) > 3 * pageBytes) halvings += 1;
    return this.#lastToken + halvings;
  }

  /** Keeps the list until this caller sends this request. */
  keep(list: OpenList, caller: Caller, request: ListRequest, connection: object, keptBytes: number): void {
    const { pageToken } = request;
    // A list of several slots keeps rows, so it waits only briefly.
    let leftMs = list.cursor === '' ? HELD_MS_MAX : IDLE_MS;
    const check = (): void => {
      // A client that has only lost its connection has had time to continue on another.
      const isGone = 'isClosed' in connection && connection.isClosed === true;
      leftMs -= IDLE_MS;
      if (isGone) list.markFinal?.();
      if (isGone || leftMs <= 0) this.#close(pageToken);
      else waiting.timer = this.#clock.setTimer(IDLE_MS, check);
    };
    const weight = Math.min(Math.ceil(keptBytes / BYTES_PER_WEIGHT) || 1, WEIGHT_MAX);
    const timer = this.#clock.setTimer(IDLE_MS, check);
    const waiting = { list, caller, request: encodeListRequest(request), weight, timer };
    this.#waiting.set(pageToken, waiting);
    this.#weight += weight;
    this.#closeOldest();
  }

  /** Undefined unless the request continues a list of this caller. */
  take(caller: Caller, request: ListRequest): OpenList | undefined {
    const waiting = this.#waiting.get(request.pageToken);
    if (waiting === undefined || !isDeepStrictEqual(waiting.caller, caller)) return undefined;
    const isRest = compareBytes(waiting.request, encodeListRequest({ ...request, close: false, pageBytes: 0 })) === 0;
    return isRest ? this.#remove(request.pageToken) : undefined;
  }

  /** Closes all lists, also those that come later. */
  close(): void {
    this.#isClosed = true;
    this.#closeOldest();
  }

  #closeOldest(): void {
    for (const token of this.#waiting.keys()) {
      if (this.#weight <= OPEN_LISTS_MAX && !this.#isClosed) return;
      this.#close(token);
    }
  }

  #close(token: number): void {
    closeList(this.#remove(token));
  }

  #remove(token: number): OpenList | undefined {
    const waiting = this.#waiting.get(token);
    if (waiting === undefined) return undefined;
    this.#waiting.delete(token);
    this.#weight -= waiting.weight;
    waiting.timer.cancel();
    return waiting.list;
  }
}

/** The size of the page that follows a token. It is the largest size if there is no token. */
export function pageBytesAfter(token: number): number {
  return PAGE_BYTES_MAX >> (token % PAGE_SIZES);
}

export function closeList(list: OpenList | undefined): void {
  list?.pages.return?.().catch(ignore);
}
