/**
 * etcd's service Watch: translates between its messages and a {@link WatchStream}.
 *
 * With `progress_notify`, progress comes every 10 s. Without a leader, a stream with `hasleader` ends after 5 s, or
 * three election timeouts if that is longer. A new one is refused after three election timeouts. Others wait, and a new
 * watch on them may start only when there is a leader again. A node that is removed, or paused by a full disk, ends all
 * streams.
 *
 * A revoked right or credential ends the whole stream with the code Unavailable, and the text `permission denied` or
 * `invalid auth token`. Go's client then signs in again, resumes the watches that are still allowed, and reports an
 * error for the others.
 */
import { compareBytes, EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import { GrpcError, Status } from '@kvorum/grpc';
import { type Init, keyAfter, keyBytesMax, KvorumError, prefixEnd } from '@kvorum/protocol';
import type { ResponseHeader } from '@kvorum/protocol/etcd/header.js';
import { EventType } from '@kvorum/protocol/etcd/mvcc.js';
import {
  encodeWatchResponse,
  FilterType,
  type WatchCreateRequest,
  watchMethods,
  type WatchRequest,
  type WatchResponse,
} from '@kvorum/protocol/etcd/watch.js';
import type { WatchEvent, WatchOptions } from '../../service/kv-service.js';
import { operations } from '../../service/operations/operations.js';
import { WATCH_RESPONSE_BYTES } from '../grpc/limits.js';
import type { MethodCall } from '../grpc/method-row.js';
import { endOf, etcdService, header, wantsLeader } from './etcd-call.js';
import { etcdError, etcdStatus } from './etcd-errors.js';
import { etcdKeyValue, LongCall, unavailable } from './long-call.js';
import { SharedBarrier } from './shared-barrier.js';
import { type WatchAnswer, WatchStream, type WatchStreamRequest } from './watch-stream.js';

/** With `fragment`, a revision is split at this size. */
const FRAGMENT_BYTES = 2 * 1024 * 1024;
/** Events that are encoded without a pause: some 5 ms. */
const SLICE_EVENTS_MAX = 2_000;

export const watchRows = etcdService(watchMethods, { watch: { access: 'read', hasItems: true, answer: watch } });

/** The limit of watches per connection does not apply: Kubernetes has one connection for all watches of a resource. */
async function* watch(
  requests: AsyncIterable<WatchRequest>,
  call: MethodCall,
): AsyncGenerator<Init<WatchResponse> | Uint8Array[]> {
  const long = new LongCall(call);
  const barrier = new SharedBarrier(requests);
  const stream = new WatchStream({
    open: (options) =>
      barrier.note(options, () => long.retryWithoutLeader(() => call.execute(operations.watch, '', options))),
    revision: () => call.info.position().revision,
    receiver: call,
  });
  call.onClose(() => stream.close());
  try {
    for await (const answer of stream.answers(translated(requests, !wantsLeader(call), barrier))) {
      if (answer.kind !== 'events')
        yield { header: header(call, answer.revision), watchId: answer.id, ...fieldsOf(answer, call) };
      else {
        for (const parts of messagesOf(answer, call)) {
          if (parts.length > 0) yield parts;
          else await new Promise<void>((resolve) => call.clock.defer(resolve));
        }
      }
    }
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    if (error.code !== 'PERMISSION_DENIED' && error.code !== 'UNAUTHENTICATED') throw unavailable(call, error);
    // With another code, Go's client would also give up the watches that are still allowed.
    throw new GrpcError(Status.UNAVAILABLE, etcdStatus(error, call.server).message, { cause: error });
  }
}

/**
 * Each as its parts: in protobuf, messages that follow each other are one message with the fields of all. An empty one
 * asks for a pause. It takes the events out of the answer.
 */
function* messagesOf(answer: WatchAnswer & { readonly kind: 'events' }, call: MethodCall): Generator<Uint8Array[]> {
  const { id, revision, events, mayFragment } = answer;
  let parts: Uint8Array[] = [];
  let bytes = 0;
  let before = 0;
  for (const event of events.splice(0)) {
    const part = encodedEvent(event);
    const isFragment = event.kv.modRevision === before;
    const bytesMax = isFragment ? FRAGMENT_BYTES : WATCH_RESPONSE_BYTES;
    if (bytes > 0 && bytes + part.length > bytesMax && (mayFragment || !isFragment)) {
      yield [encodeWatchResponse({ header: header(call, before), watchId: id, fragment: isFragment }), ...parts];
      parts = [];
      bytes = 0;
    }
    if (parts.push(part) % SLICE_EVENTS_MAX === 0) yield [];
    bytes += part.length;
    before = event.kv.modRevision;
  }
  if (id !== 0n) parts.unshift(encodeWatchResponse({ watchId: id }));
  parts.unshift(encodedHeader(header(call, revision)));
  yield parts;
}

let lastHeader: { readonly fields: Init<ResponseHeader>; readonly bytes: Uint8Array } = {
  fields: {},
  bytes: EMPTY_BYTES,
};

/** It is the same for all watches that get one change. */
function encodedHeader(fields: Init<ResponseHeader>): Uint8Array {
  const { revision, raftTerm, memberId, clusterId } = lastHeader.fields;
  const isSameNode = memberId === fields.memberId && clusterId === fields.clusterId;
  if (!isSameNode || revision !== fields.revision || raftTerm !== fields.raftTerm)
    lastHeader = { fields, bytes: encodeWatchResponse({ header: fields }) };
  return lastHeader.bytes;
}

/** All watches of a node share the object of an event, so it is encoded once. */
const encodedEvents = new WeakMap<WatchEvent, Uint8Array>();

function encodedEvent(event: WatchEvent): Uint8Array {
  let bytes = encodedEvents.get(event);
  if (bytes === undefined) {
    const type = event.type === 'put' ? EventType.PUT : EventType.DELETE;
    const prevKv = event.prevKv && etcdKeyValue(event.prevKv);
    bytes = encodeWatchResponse({ events: [{ type, kv: etcdKeyValue(event.kv), prevKv }] });
    encodedEvents.set(event, bytes);
  }
  return bytes;
}

function fieldsOf(answer: WatchAnswer, call: MethodCall): Init<WatchResponse> {
  if (answer.kind === 'refused') return { created: true, canceled: true, cancelReason: textOf(answer.reason, call) };
  // etcd sends no such answer, so clients of the gateway, such as APISIX, loop over the events without a check.
  if (answer.kind === 'progress' && answer.isUnasked) return { events: [] };
  if (answer.kind !== 'canceled') return { created: answer.kind === 'created' };
  return { canceled: true, compactRevision: answer.reason?.details.compactRevision };
}

/** Go's text of a status, which its client matches to decide whether to sign in again. */
function textOf(reason: string | KvorumError, { server }: MethodCall): string {
  if (typeof reason === 'string') return reason;
  const { code, message } = etcdStatus(reason, server);
  const names: Partial<Record<number, string>> = {
    [Status.INVALID_ARGUMENT]: 'InvalidArgument',
    [Status.PERMISSION_DENIED]: 'PermissionDenied',
    [Status.UNAUTHENTICATED]: 'Unauthenticated',
  };
  return names[code] === undefined ? reason.message : `rpc error: code = ${names[code]} desc = ${message}`;
}

async function* translated(
  requests: AsyncIterable<WatchRequest>,
  waitsForLeader: boolean,
  barrier: SharedBarrier,
): AsyncGenerator<WatchStreamRequest> {
  for await (const { createRequest, cancelRequest, progressRequest } of requests) {
    const skipsBarrier = barrier.coversNext();
    if (createRequest !== undefined) yield creation(createRequest, waitsForLeader, skipsBarrier);
    else if (cancelRequest !== undefined) yield { kind: 'cancel', id: cancelRequest.watchId };
    else if (progressRequest !== undefined) yield { kind: 'progress' };
  }
}

function creation(request: WatchCreateRequest, waitsForLeader: boolean, skipsBarrier: boolean): WatchStreamRequest {
  const { startRevision: fromRevision, filters, prevKv, progressNotify: progress, fragment } = request;
  if (fromRevision < 0) return { kind: 'refuse', reason: etcdError('compacted').message };
  // A copy, so that the watch does not keep the whole request.
  const start = request.key.length === 0 ? Uint8Array.of(0) : new Uint8Array(request.key);
  const end = endOf(start, request.rangeEnd);
  if (end !== undefined && compareBytes(start, end) >= 0)
    return { kind: 'refuse', reason: 'mvcc: watcher range is empty' };
  const hasNoPuts = filters.includes(FilterType.NOPUT);
  const hasNoDeletes = filters.includes(FilterType.NODELETE);
  const only = hasNoPuts ? 'delete' : hasNoDeletes ? 'put' : undefined;
  const { key, prefix, range } = keysOf(start, hasNoPuts && hasNoDeletes ? start : end);
  // With the fields that the stream sets: a spread that adds a field is slow, and gives each object its own shape.
  const options: WatchOptions = {
    key,
    prefix,
    range,
    only,
    fromRevision,
    prevKv,
    progress,
    fragment,
    waitsForLeader,
    skipsBarrier,
    resumesAtLastEvent: true,
    isLarge: false,
  };
  return { kind: 'create', id: request.watchId, options };
}

/** Watches of a key or prefix cost nothing while other keys change; those of other ranges do. */
function keysOf(start: Uint8Array, end: Uint8Array | undefined): WatchOptions {
  if (end !== undefined && start.length <= keyBytesMax) {
    if (compareBytes(end, keyAfter(start)) === 0) return { key: start };
    if (compareBytes(end, prefixEnd(start) ?? EMPTY_BYTES) === 0) return { prefix: start };
  }
  // No key is long enough for the rest of a bound to matter.
  return { range: { start: start.subarray(0, keyBytesMax + 1), end: end?.subarray(0, keyBytesMax + 1) } };
}
