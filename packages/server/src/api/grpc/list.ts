/**
 * List and Count. A list has one message per key. It reads at most one page ahead, as fast as the client takes
 * messages.
 */
import { Metadata } from '@kvorum/grpc';
import { cursorHeader, type Init } from '@kvorum/protocol';
import type { CountRequest, CountResponse, GetResponse, ListRequest } from '@kvorum/protocol/kvorum/v1/read.js';
import type { CountOptions, KeyValue, ListOptions } from '../../service/kv-service.js';
import { operations } from '../../service/operations/operations.js';
import { checkBound } from '../../service/request-checks.js';
import { forgetRow, pacedList } from '../paced-streams.js';
import type { MethodCall } from './method-row.js';
import { readOptions } from './requests.js';

/** The response header with the revision that the list shows. */
const REVISION_HEADER = 'kvorum-revision';
/** Confirms the field `reverse`. */
const REVERSE_HEADER = 'kvorum-reverse';
/** The same for `lifetimes`. */
const LIFETIMES_HEADER = 'kvorum-lifetimes';

/** Holds the row at the limit back until it is known whether the limit truncated the list. */
export async function* listKeys(request: ListRequest, call: MethodCall): AsyncGenerator<Init<GetResponse>> {
  const options = listOptions(request);
  const open = (rest: ListOptions) =>
    call.execute(operations.list, request.keyspace, rest, request.forDelete && rest === options);
  const { revision, cursor, pages, nextKey } = await pacedList(call, options, open);
  call.server.sendMetadata(listHeaders(options, revision, cursor));
  let held: Init<GetResponse> | undefined;
  let count = 0;
  for await (const page of pages) {
    for (const row of page) {
      count += 1;
      const response = rowResponse(row, revision, false);
      if (count === options.limit) held = response;
      else {
        yield response;
        forgetRow(response);
      }
    }
  }
  if (held !== undefined) yield { ...held, more: nextKey() !== undefined };
}

/** Field by field: a spread makes an object that is slow to build and to encode. */
export function rowResponse(row: KeyValue, revision: number, more: boolean): Init<GetResponse> {
  const { key, value, createRevision, modRevision, version, expiresAtMs, hasLease } = row;
  return { key, value, createRevision, modRevision, version, revision, more, expiresAtMs, hasLease };
}

function listHeaders({ reverse, lifetimes }: ListOptions, revision: number, cursor?: string): Metadata {
  const headers = new Metadata().append(REVISION_HEADER, String(revision));
  if (cursor !== undefined) headers.append(cursorHeader, cursor);
  if (lifetimes === true) headers.append(LIFETIMES_HEADER, 'true');
  return reverse === true ? headers.append(REVERSE_HEADER, 'true') : headers;
}

export function countKeys(request: CountRequest, call: MethodCall): Promise<CountResponse> {
  const options = countOptions(request);
  return call.execute(operations.count, request.keyspace, request.shallow ? { ...options, shallow: true } : options);
}

export function listOptions(request: ListRequest): ListOptions {
  const { limit, keysOnly, reverse, lifetimes, cursor } = request;
  const options = { ...countOptions(request), limit, keysOnly, reverse, lifetimes };
  return cursor === '' ? options : { ...options, cursor };
}

/** Byte fields of the request are copied. */
function countOptions(request: CountRequest | ListRequest): CountOptions {
  const options = readOptions(request);
  // Empty fields are left out.
  checkBound(request.start, 'start');
  checkBound(request.end, 'end');
  const [prefix, from, end] = [request.prefix.slice(), request.start.slice(), request.end.slice()];
  return { ...options, prefix, from, end };
}
