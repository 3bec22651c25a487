/** ListPage, alone or in a batch: one page of a list, which stays open for the next call (`open-lists.ts`). */
import { assert } from '@kvorum/core/base/assert.js';
import { EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import { type Init, KvorumError } from '@kvorum/protocol';
import { requestAfter } from '@kvorum/protocol/internal/list-pages.js';
import { Consistency, type ListPageResponse, type ListRequest } from '@kvorum/protocol/kvorum/v1/read.js';
import { roomFor } from '../../service/answer-room.js';
import type { ReadBudget } from '../../service/batch.js';
import { fullPages, PAGE_BYTES_MAX } from '../../service/list-pages.js';
import { operations } from '../../service/operations/operations.js';
import { answerFull } from '../../service/public-errors.js';
import { listOptions } from './list.js';
import type { MethodCall } from './method-row.js';
import { closeList, type OpenList, pageBytesAfter } from './open-lists.js';
import { readOptions } from './requests.js';

/** What the pages of a batch share. */
export interface BatchLimits {
  readonly budget: ReadBudget;
  /** For each page. All pages are read before the budget can refuse one. */
  readonly pageBytes: number;
}

export async function listPage(
  given: ListRequest,
  call: MethodCall,
  batch?: BatchLimits,
): Promise<Init<ListPageResponse>> {
  if (given.keys.length > 0) return pageOfKeys(given, call, batch);
  const request = { ...given, prefix: given.prefix.slice(), start: given.start.slice(), end: given.end.slice() };
  let list = batch === undefined ? call.openLists.take(call.caller, request) : undefined;
  // A list has one line in the audit log, from when it was opened.
  if (list !== undefined && call.audited !== undefined) call.audited.isCovered = true;
  try {
    if (request.close) {
      list?.markFinal?.();
      return {};
    }
    if (list === undefined || request.pageBytes > 0) {
      // Only the first page of an open list can be short. Meanwhile the old list keeps its revision readable.
      const old = list;
      list = await (request.pageToken === 0 ? open : openAgain)(request, call, batch);
      closeList(old);
    }
    let page = await nextPage(list);
    const { length } = page.rows;
    if (batch !== undefined && batch.budget.bytesLeft < 0) throw answerFull();
    if (batch !== undefined) batch.budget.bytesLeft -= length + page.nextKey.length;
    const requestBytes = request.prefix.length + request.start.length + request.end.length;
    const wait = roomFor(call, length)?.take(length, { bytes: requestBytes, isWritten: false });
    if (wait !== undefined) {
      // The page is dropped, and read again. Meanwhile the old list keeps its revision readable.
      const again = {
        ...requestAfter(request, { ...page, count: 0 }),
        start: request.start,
        end: request.end,
        pageBytes: request.pageBytes,
      };
      const old = list;
      page.rows = EMPTY_BYTES;
      // One of several slots would also keep a page of each shard.
      if (old.cursor !== '') closeList(old);
      await wait;
      list = await openAgain(again, call, batch);
      closeList(old);
      page = await nextPage(list);
    }
    if (page.nextKey.length === 0) return page;
    if (request.limit > 0 && page.count === request.limit) {
      list.markFinal?.();
      return page;
    }
    page.pageToken = call.openLists.newToken(page.rows.length);
    call.openLists.keep(list, call.caller, requestAfter(request, page), call.server.connection, page.keptBytes);
    list = undefined;
    return page;
  } finally {
    closeList(list);
  }
}

/** A page that finds no memory has no rows: the gets for its keys then wait for some. */
async function pageOfKeys(
  request: ListRequest,
  call: MethodCall,
  batch?: BatchLimits,
): Promise<Init<ListPageResponse>> {
  const keys = request.keys.map((key) => key.slice());
  const asked = { keys, options: readOptions(request), bytesMax: batch?.pageBytes ?? PAGE_BYTES_MAX };
  const { rows, count, revision } = await call.execute(operations.getPage, request.keyspace, asked);
  if (batch !== undefined) batch.budget.bytesLeft -= rows.length;
  return roomFor(call, rows.length)?.tryToTake(rows.length) === false ? { revision } : { rows, count, revision };
}

async function open(request: ListRequest, call: MethodCall, batch: BatchLimits | undefined): Promise<OpenList> {
  const wantedBytes = request.pageBytes || pageBytesAfter(request.pageToken);
  const firstBytes = Math.min(wantedBytes, batch?.pageBytes ?? PAGE_BYTES_MAX, PAGE_BYTES_MAX);
  const options = { ...listOptions(request), page: { ...fullPages, firstBytes, endsAtLimit: true } };
  const {
    cursor = '',
    pages,
    ...list
  } = await call.execute(operations.list, request.keyspace, options, request.forDelete);
  return { ...list, cursor, pages: pages[Symbol.asyncIterator]() };
}

/** A node that is behind has to wait for the list's revision. Only then does a list of old data need a quorum. */
function openAgain(request: ListRequest, call: MethodCall, batch: BatchLimits | undefined): Promise<OpenList> {
  return open(request, call, batch).catch((error: unknown) => {
    if (!(error instanceof KvorumError) || error.code !== 'FUTURE_REVISION') throw error;
    return open({ ...request, consistency: Consistency.LINEARIZABLE }, call, batch);
  });
}

async function nextPage({ revision, branchId = 0, cursor, pages }: OpenList) {
  const next = await pages.next();
  assert(next.done !== true, 'a list has a page until one says that it is the last');
  const { rows, count, nextKey = EMPTY_BYTES, keptBytes = 0 } = next.value;
  next.value.rows = EMPTY_BYTES;
  return { rows, count, nextKey, revision, branchId, cursor, pageToken: 0, keptBytes };
}
