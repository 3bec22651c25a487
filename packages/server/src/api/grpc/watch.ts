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
  const watch = await call.execute(operations.watch, request.keyspace, optionsOf(request, call.server.connection));
  call.onClose(watch.close);
  const shorten = createShortener();
  const historyId = watch.historyId ?? call.info.historyId();
  yield { revision: watch.fromRevision - 1, historyId, cursor: watch.cursor && shorten(watch.cursor) };
  for await (const batch of watch.batches) yield* responsesOf(batch, shorten);
}

function optionsOf(request: WatchRequest, connection: object): WatchOptions {
  const { key, prefix, start, end, fromRevision, prevKv, progress, fragment, cursor } = request;
  const hasRange = start.length > 0 || end.length > 0;
  const options = {
    key: key.length === 0 ? undefined : key,
    prefix: prefix.length === 0 ? undefined : prefix,
    range: hasRange ? { start: start, end: end.length === 0 ? undefined : end } : undefined,
    fromRevision,
    prevKv,
    progress,
    fragment,
    connection,
  };
  return cursor === '' ? options : { ...options, cursor };
}
