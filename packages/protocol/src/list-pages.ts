/** How one page of a list leads to the next. Clients and nodes must agree on it, or a node opens the list again. */
import { keyAfter } from './key-range.js';
import { Consistency, type ListPageResponse, type ListRequest } from './kvorum/v1/read.js';

/** The request for the rows after this page. It has a revision, so the age of a node's data no longer matters. */
export function requestAfter(request: ListRequest, page: ListPageResponse): ListRequest {
  const { revision, cursor, pageToken, nextKey, count } = page;
  return {
    ...request,
    ...(request.reverse ? { end: keyAfter(nextKey) } : { start: nextKey }),
    consistency: request.consistency === Consistency.LINEARIZABLE ? Consistency.LINEARIZABLE : Consistency.SERIALIZABLE,
    maxStalenessMs: 0,
    limit: request.limit === 0 ? 0 : request.limit - count,
    forDelete: false,
    pageBytes: 0,
    revision,
    cursor,
    pageToken,
  };
}
