/**
 * Watch: changes as a stream of responses. Nothing is read ahead, so the node keeps only a cursor for a slow client.
 */
import type { Init } from '@kvorum/protocol';
import type { WatchRequest, WatchResponse } from '@kvorum/protocol/kvorum/v1/watch.js';
import type { WatchOptions } from '../../service/kv-service.js';
import { createShortener } from '../../service/merged/cursor.js';
import { operations } from '../../service/operations/operations.js';
import type { MethodCall } from './method-row.js';
import { responsesOf } from './watch-responses.js';

/** The first response means that the watch has started. */
export async function* watchKeys(request: WatchRequest, call: MethodCall): AsyncGenerator<Init<WatchResponse>> {
  const { keyspace, fromRevision, prevKv, progress, fragment, cursor } = request;
  const options = { ...keysOf(request), fromRevision, prevKv, progress, fragment, connection: call.server.connection };
  const watch = await call.execute(operations.watch, keyspace, cursor === '' ? options : { ...options, cursor });
  call.onClose(() => watch.close());
  const shorten = createShortener();
  const historyId = watch.historyId ?? call.info.historyId();
  yield { revision: watch.fromRevision - 1, historyId, cursor: watch.cursor && shorten(watch.cursor) };
  for await (const batch of watch.batches) yield* responsesOf(batch, shorten);
}

function keysOf({ key, prefix, start, end }: WatchRequest): WatchOptions {
  const hasRange = start.length > 0 || end.length > 0;
  return {
    key: key.length === 0 ? undefined : key.slice(),
    prefix: prefix.length === 0 ? undefined : prefix.slice(),
    range: hasRange ? { start: start.slice(), end: end.length === 0 ? undefined : end.slice() } : undefined,
  };
}
