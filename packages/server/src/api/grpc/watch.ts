/**
 * Watch: changes as a stream of responses. Nothing is read ahead, so the node keeps only a cursor for a slow client.
 */
import type { Init } from '@kvorum/protocol';
import type { WatchRequest, WatchResponse } from '@kvorum/protocol/kvorum/v1/watch.js';
import type { WatchOptions } from '../../service/kv-service.js';
import { createShortener } from '../../service/merged/cursor.js';
import { operations } from '../../service/operations/operations.js';
import { forget } from '../../service/watch/change.js';
import { pacedWatch } from '../paced-streams.js';
import type { MethodCall } from './method-row.js';
import { responsesOf } from './watch-responses.js';

/** The first response means that the watch has started. */
export async function* watchKeys(request: WatchRequest, call: MethodCall): AsyncGenerator<Init<WatchResponse>> {
  const open = (options: WatchOptions) => call.execute(operations.watch, request.keyspace, options);
  const watch = await pacedWatch(call, optionsOf(request, call.server.connection), open);
  call.onClose(watch.close);
  const shorten = createShortener();
  const historyId = watch.historyId ?? call.info.historyId();
  yield { revision: watch.fromRevision - 1, historyId, cursor: watch.cursor && shorten(watch.cursor) };
  for await (const batch of watch.batches) {
    for (const response of responsesOf(batch, shorten)) {
      yield response;
      forget(response.events);
    }
  }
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
