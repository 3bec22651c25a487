/** Encodes the request of a watch and decodes its responses. */
import {
  decodeWatchResponse,
  encodeWatchRequest,
  type KeyValue as WireKeyValue,
  type WatchEvent as WireEvent,
  WatchEventKind,
} from '@kvorum/protocol/kvorum/v1/watch.js';
import { boundBytes, checkRevision, copyOf, keyBytes } from '../base/bytes.js';
import { checkOptions } from '../base/call-options-check.js';
import { ClientError, invalidArgument } from '../base/errors.js';
import { KeyValue } from '../base/key-value.js';
import type { ResumeEvent } from './resume-state.js';
import { WatchChange, type WatchEvent, type WatchOptions } from './watch-types.js';

/** Encodes a request that starts at a revision. */
export type RequestFrom = (fromRevision: number) => Uint8Array;

const watchNames: ReadonlySet<string> = new Set([
  ...['key', 'prefix', 'start', 'end', 'fromRevision'],
  ...['prevKv', 'progress', 'fragment', 'signal'],
]);

/** Checks the options. Throws INVALID_ARGUMENT or KEY_TOO_LARGE that names the option. */
export function watchRequest(options: WatchOptions, keyspace: string): RequestFrom {
  checkOptions(options, watchNames);
  const keys = watchedKeys(options);
  checkRevision('fromRevision', options.fromRevision ?? 0);
  const { prevKv = false } = options;
  // Fragments keep messages small. Progress is always requested, so that silence means that the server is gone.
  return (fromRevision) =>
    encodeWatchRequest({ ...keys, keyspace, fromRevision, prevKv, progress: true, fragment: true });
}

function watchedKeys({ key, prefix, start, end }: WatchOptions): Record<string, Uint8Array> {
  const isRange = start !== undefined || end !== undefined;
  if (Number(key !== undefined) + Number(prefix !== undefined) + Number(isRange) > 1) {
    const field = prefix === undefined ? 'key' : 'prefix';
    throw invalidArgument(field, 'key, prefix and range cannot be combined');
  }
  // Copies, because the caller may reuse its bytes while the watch runs.
  if (key !== undefined) return { key: copyOf(keyBytes(key)) };
  if (prefix !== undefined) return { prefix: copyOf(boundBytes('prefix', prefix)) };
  if (!isRange) return {};
  return { start: copyOf(boundBytes('start', start ?? '')), end: copyOf(boundBytes('end', end ?? '')) };
}

/** Decodes a response. Throws INTERNAL if it is invalid. */
export function readResponse(bytes: Uint8Array): ResumeEvent<WatchEvent, never> {
  try {
    const { events, revision, isFragment, historyId } = decodeWatchResponse(bytes);
    return { kind: 'response', events: events.map(eventOf), revision, isFragment, historyId, bytes: bytes.length };
  } catch (cause) {
    if (cause instanceof ClientError) throw cause;
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new ClientError('INTERNAL', `the server sent an invalid watch response: ${reason}`, {}, cause);
  }
}

function eventOf({ kind, kv, prevKv, expired }: WireEvent): WatchEvent {
  if (kv === undefined || (kind !== WatchEventKind.PUT && kind !== WatchEventKind.DELETE)) {
    throw new ClientError('INTERNAL', 'the server sent an invalid watch response: unknown kind of event');
  }
  const state = stateOf(kv);
  const common = {
    key: state.key,
    revision: kv.modRevision,
    prevKv: prevKv === undefined ? undefined : stateOf(prevKv),
    expired,
  };
  return kind === WatchEventKind.PUT
    ? new WatchChange({ type: 'put', kv: state, ...common })
    : new WatchChange({ type: 'delete', kv: undefined, ...common });
}

/** Copies keys and values, because views would keep the whole network buffer in memory. */
function stateOf(kv: WireKeyValue): KeyValue {
  return new KeyValue(copyOf(kv.key), copyOf(kv.value), kv, kv.modRevision);
}
