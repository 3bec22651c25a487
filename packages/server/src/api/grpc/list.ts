/**
 * List: rows of a range in key order, one message per key. Reads at most one page ahead, as fast as the client takes
 * messages.
 */
import type { Init } from '@kvorum/protocol';
import type { GetResponse, ListRequest } from '@kvorum/protocol/kvorum/v1/read.js';
import type { KeyValue, KvService, Listing } from '../../service/kv-service.js';
import { checkBound } from '../../service/request-checks.js';
import { readOptions } from './requests.js';

/** An open list: its revision is known before its rows. */
export interface Rows {
  readonly revision: number;
  readonly rows: AsyncIterable<Init<GetResponse>>;
}

/** Opens the requested list. Byte fields of the request are copied. */
export async function openList(
  kv: Pick<KvService, 'list'>,
  request: ListRequest,
  timeoutMs: number | undefined,
): Promise<Rows> {
  const listing = await openRange(kv, request, timeoutMs);
  return { revision: listing.revision, rows: rowsOf(listing) };
}

/** Like {@link openList}, but in pages. */
export async function openRange(
  kv: Pick<KvService, 'list'>,
  request: ListRequest,
  timeoutMs: number | undefined,
): Promise<Listing> {
  const options = readOptions(request, timeoutMs);
  // Empty fields are left out.
  checkBound(request.start, 'start');
  checkBound(request.end, 'end');
  const [prefix, from, end] = [request.prefix.slice(), request.start.slice(), request.end.slice()];
  return kv.list({ ...options, prefix, from, end, limit: request.limit, keysOnly: request.keysOnly });
}

/** Holds the last row back until it is known whether the limit truncated the list. */
async function* rowsOf({ revision, pages, nextKey }: Listing): AsyncGenerator<Init<GetResponse>> {
  let held: KeyValue | undefined;
  for await (const page of pages) {
    for (const row of page) {
      if (held !== undefined) yield { ...held, revision };
      held = row;
    }
  }
  if (held !== undefined) yield { ...held, revision, more: nextKey() !== undefined };
}
