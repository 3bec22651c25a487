/**
 * List: rows of a range in key order, one message per key. Reads at most one page ahead, as fast as the client takes
 * messages.
 */
import { Metadata } from '@kvorum/grpc';
import type { Init } from '@kvorum/protocol';
import type { GetResponse, ListRequest } from '@kvorum/protocol/kvorum/v1/read.js';
import type { KeyValue, ListOptions } from '../../service/kv-service.js';
import { operations } from '../../service/operations.js';
import { checkBound } from '../../service/request-checks.js';
import type { MethodCall } from './method-row.js';
import { readOptions } from './requests.js';

/** The response header with the revision that the list shows. */
const REVISION_HEADER = 'kvorum-revision';

/** Holds the last row back until it is known whether the limit truncated the list. */
export async function* listKeys(request: ListRequest, call: MethodCall): AsyncGenerator<Init<GetResponse>> {
  const { revision, pages, nextKey } = await call.execute(operations.list, request.keyspace, listOptions(request));
  call.server.sendMetadata(new Metadata().append(REVISION_HEADER, String(revision)));
  let held: KeyValue | undefined;
  for await (const page of pages) {
    for (const row of page) {
      if (held !== undefined) yield { ...held, revision };
      held = row;
    }
  }
  if (held !== undefined) yield { ...held, revision, more: nextKey() !== undefined };
}

/** Byte fields of the request are copied. */
export function listOptions(request: ListRequest): ListOptions {
  const options = readOptions(request);
  // Empty fields are left out.
  checkBound(request.start, 'start');
  checkBound(request.end, 'end');
  const [prefix, from, end] = [request.prefix.slice(), request.start.slice(), request.end.slice()];
  return { ...options, prefix, from, end, limit: request.limit, keysOnly: request.keysOnly };
}
