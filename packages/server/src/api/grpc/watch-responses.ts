/**
 * Converts a batch of changes to gRPC responses. A large batch becomes several responses, below the message limit of
 * clients.
 */
import type { Init } from '@kvorum/protocol';
import { type WatchResponse, WatchEventKind } from '@kvorum/protocol/kvorum/v1/watch.js';
import type { WatchBatch, WatchEvent } from '../../service/kv-service.js';
import { WATCH_RESPONSE_BYTES } from './limits.js';

/** Splits only between revisions: each response means that everything up to its revision was delivered. */
export function* responsesOf(batch: WatchBatch, shorten = (cursor: string) => cursor): Generator<Init<WatchResponse>> {
  const { revision, events, isFragment, cursor, cursorAfter } = batch;
  let from = 0;
  let bytes = 0;
  let before = 0;
  for (const [at, event] of events.entries()) {
    const eventBytes = bytesOf(event);
    if (bytes + eventBytes > WATCH_RESPONSE_BYTES && at > from && event.kv.modRevision > before) {
      const position = cursorAfter === undefined ? { revision: before } : { cursor: shorten(cursorAfter(at)) };
      yield { ...position, isFragment: false, events: events.slice(from, at).map(wireEvent) };
      from = at;
      bytes = 0;
    }
    bytes += eventBytes;
    before = event.kv.modRevision;
  }
  const rest = events.slice(from).map(wireEvent);
  yield cursor === undefined
    ? { revision, isFragment, events: rest }
    : { isFragment, events: rest, cursor: shorten(cursor) };
}

function bytesOf({ kv, prevKv }: WatchEvent): number {
  return kv.key.length + kv.value.length + (prevKv === undefined ? 0 : prevKv.key.length + prevKv.value.length);
}

function wireEvent({ type, kv, prevKv, isExpired }: WatchEvent): NonNullable<Init<WatchResponse>['events']>[number] {
  return { kind: type === 'put' ? WatchEventKind.PUT : WatchEventKind.DELETE, kv, prevKv, expired: isExpired === true };
}
