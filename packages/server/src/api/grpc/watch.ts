/**
 * Watch: changes as a stream of responses. Nothing is read ahead, so the node keeps only a cursor for a slow client.
 */
import type { Init } from '@kvorum/protocol';
import type { WatchRequest, WatchResponse } from '@kvorum/protocol/kvorum/v1/watch.js';
import type { WatchOptions } from '../../service/kv-service.js';
import { operations } from '../../service/operations.js';
import type { MethodCall } from './method-row.js';
import { responsesOf } from './watch-responses.js';

/** The first response means that the watch has started. */
export async function* watchKeys(request: WatchRequest, call: MethodCall): AsyncGenerator<Init<WatchResponse>> {
  const { keyspace, fromRevision, prevKv, progress, fragment } = request;
  const options = { ...keysOf(request), fromRevision, prevKv, progress, fragment, connection: call.server.connection };
  const watch = await call.execute(operations.watch, keyspace, options);
  call.onClose(() => watch.close());
  yield { revision: watch.fromRevision - 1, historyId: watch.historyId ?? call.info.historyId() };
  for await (const batch of watch.batches) yield* responsesOf(batch);
}

function keysOf({ key, prefix, start, end }: WatchRequest): WatchOptions {
  const hasRange = start.length > 0 || end.length > 0;
  return {
    key: key.length === 0 ? undefined : key.slice(),
    prefix: prefix.length === 0 ? undefined : prefix.slice(),
    range: hasRange ? { start: start.slice(), end: end.length === 0 ? undefined : end.slice() } : undefined,
  };
}
