// Generated from etcd/watch.proto by `npm run protos`: edit that file, not this one.
import type { Init, MethodShape } from '../wire/message.js';
import { EMPTY_BYTES, ProtoReader } from '../wire/proto-reader.js';
import { type Event, readEvent, writeEvent } from './mvcc.js';
import { type ProtoWriter, sharedWriter } from '../wire/proto-writer.js';
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from './header.js';

export interface WatchRequest {
  readonly createRequest: WatchCreateRequest | undefined;
  readonly cancelRequest: WatchCancelRequest | undefined;
  readonly progressRequest: WatchProgressRequest | undefined;
}

const emptyWatchRequest: WatchRequest = {
  createRequest: undefined,
  cancelRequest: undefined,
  progressRequest: undefined,
};

export function encodeWatchRequest(message: Init<WatchRequest>): Uint8Array {
  return sharedWriter.encode(message, writeWatchRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeWatchRequest(writer: ProtoWriter, message: Init<WatchRequest>): void {
  if (message.progressRequest) writer.message(26, message.progressRequest, writeWatchProgressRequest);
  if (message.cancelRequest) writer.message(18, message.cancelRequest, writeWatchCancelRequest);
  if (message.createRequest) writer.message(10, message.createRequest, writeWatchCreateRequest);
}

export function decodeWatchRequest(bytes: Uint8Array): WatchRequest {
  return readWatchRequest(new ProtoReader(bytes));
}

export function readWatchRequest(reader: ProtoReader, base: WatchRequest = emptyWatchRequest): WatchRequest {
  let createRequest: WatchCreateRequest | undefined = base.createRequest;
  let cancelRequest: WatchCancelRequest | undefined = base.cancelRequest;
  let progressRequest: WatchProgressRequest | undefined = base.progressRequest;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: createRequest = reader.message(readWatchCreateRequest, createRequest); cancelRequest = undefined; progressRequest = undefined; break;
      case 18: cancelRequest = reader.message(readWatchCancelRequest, cancelRequest); createRequest = undefined; progressRequest = undefined; break;
      case 26: progressRequest = reader.message(readWatchProgressRequest, progressRequest); createRequest = undefined; cancelRequest = undefined; break;
      default: reader.skip(tag);
    }
  }
  return { createRequest, cancelRequest, progressRequest };
}

export const FilterType = {
  NOPUT: 0,
  NODELETE: 1,
} as const;

export interface WatchCreateRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly startRevision: number;
  readonly progressNotify: boolean;
  readonly filters: readonly number[];
  readonly prevKv: boolean;
  /** 0: the next free one. */
  readonly watchId: bigint;
  readonly fragment: boolean;
}

const emptyWatchCreateRequest: WatchCreateRequest = {
  key: EMPTY_BYTES,
  rangeEnd: EMPTY_BYTES,
  startRevision: 0,
  progressNotify: false,
  filters: [],
  prevKv: false,
  watchId: 0n,
  fragment: false,
};

export function encodeWatchCreateRequest(message: Init<WatchCreateRequest>): Uint8Array {
  return sharedWriter.encode(message, writeWatchCreateRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeWatchCreateRequest(writer: ProtoWriter, message: Init<WatchCreateRequest>): void {
  if (message.fragment) writer.bool(64, message.fragment);
  if (message.watchId) writer.int64(56, message.watchId);
  if (message.prevKv) writer.bool(48, message.prevKv);
  if (message.filters) writer.packed(42, message.filters);
  if (message.progressNotify) writer.bool(32, message.progressNotify);
  if (message.startRevision) writer.int64Number(24, message.startRevision);
  if (message.rangeEnd?.length) writer.bytes(18, message.rangeEnd);
  if (message.key?.length) writer.bytes(10, message.key);
}

export function decodeWatchCreateRequest(bytes: Uint8Array): WatchCreateRequest {
  return readWatchCreateRequest(new ProtoReader(bytes));
}

export function readWatchCreateRequest(reader: ProtoReader, base: WatchCreateRequest = emptyWatchCreateRequest): WatchCreateRequest {
  let key = base.key;
  let rangeEnd = base.rangeEnd;
  let startRevision = base.startRevision;
  let progressNotify = base.progressNotify;
  const filters: number[] = base === emptyWatchCreateRequest ? [] : (base.filters as number[]);
  let prevKv = base.prevKv;
  let watchId = base.watchId;
  let fragment = base.fragment;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: key = reader.bytes(); break;
      case 18: rangeEnd = reader.bytes(); break;
      case 24: startRevision = reader.int64Clamped(); break;
      case 32: progressNotify = reader.bool(); break;
      case 40: filters.push(reader.item().int32()); break;
      case 42: for (const outer = reader.open(); ; ) {
        if (reader.at >= reader.end) {
          reader.close(outer);
          break;
        }
        filters.push(reader.item().int32());
      }
      break;
      case 48: prevKv = reader.bool(); break;
      case 56: watchId = reader.int64(); break;
      case 64: fragment = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { key, rangeEnd, startRevision, progressNotify, filters, prevKv, watchId, fragment };
}

export interface WatchCancelRequest {
  readonly watchId: bigint;
}

const emptyWatchCancelRequest: WatchCancelRequest = {
  watchId: 0n,
};

export function encodeWatchCancelRequest(message: Init<WatchCancelRequest>): Uint8Array {
  return sharedWriter.encode(message, writeWatchCancelRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeWatchCancelRequest(writer: ProtoWriter, message: Init<WatchCancelRequest>): void {
  if (message.watchId) writer.int64(8, message.watchId);
}

export function decodeWatchCancelRequest(bytes: Uint8Array): WatchCancelRequest {
  return readWatchCancelRequest(new ProtoReader(bytes));
}

export function readWatchCancelRequest(reader: ProtoReader, base: WatchCancelRequest = emptyWatchCancelRequest): WatchCancelRequest {
  let watchId = base.watchId;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: watchId = reader.int64(); break;
      default: reader.skip(tag);
    }
  }
  return { watchId };
}

export type WatchProgressRequest = Readonly<Record<string, never>>;

const emptyWatchProgressRequest: WatchProgressRequest = {};

export function encodeWatchProgressRequest(message: Init<WatchProgressRequest>): Uint8Array {
  return sharedWriter.encode(message, writeWatchProgressRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeWatchProgressRequest(_writer: ProtoWriter, _message: Init<WatchProgressRequest>): void {
}

export function decodeWatchProgressRequest(bytes: Uint8Array): WatchProgressRequest {
  return readWatchProgressRequest(new ProtoReader(bytes));
}

export function readWatchProgressRequest(reader: ProtoReader, base: WatchProgressRequest = emptyWatchProgressRequest): WatchProgressRequest {
  while (reader.at < reader.end) reader.skip(reader.tag());
  return base;
}

export interface WatchResponse {
  readonly header: ResponseHeader | undefined;
  readonly watchId: bigint;
  readonly created: boolean;
  readonly canceled: boolean;
  readonly compactRevision: number;
  readonly cancelReason: string;
  readonly fragment: boolean;
  readonly events: readonly Event[];
}

const emptyWatchResponse: WatchResponse = {
  header: undefined,
  watchId: 0n,
  created: false,
  canceled: false,
  compactRevision: 0,
  cancelReason: '',
  fragment: false,
  events: [],
};

export function encodeWatchResponse(message: Init<WatchResponse>): Uint8Array {
  return sharedWriter.encode(message, writeWatchResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeWatchResponse(writer: ProtoWriter, message: Init<WatchResponse>): void {
  if (message.events) writer.messages(90, message.events, writeEvent);
  if (message.fragment) writer.bool(56, message.fragment);
  if (message.cancelReason) writer.string(50, message.cancelReason);
  if (message.compactRevision) writer.int64Number(40, message.compactRevision);
  if (message.canceled) writer.bool(32, message.canceled);
  if (message.created) writer.bool(24, message.created);
  if (message.watchId) writer.int64(16, message.watchId);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeWatchResponse(bytes: Uint8Array): WatchResponse {
  return readWatchResponse(new ProtoReader(bytes));
}

export function readWatchResponse(reader: ProtoReader, base: WatchResponse = emptyWatchResponse): WatchResponse {
  let header: ResponseHeader | undefined = base.header;
  let watchId = base.watchId;
  let created = base.created;
  let canceled = base.canceled;
  let compactRevision = base.compactRevision;
  let cancelReason = base.cancelReason;
  let fragment = base.fragment;
  const events: Event[] = base === emptyWatchResponse ? [] : (base.events as Event[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 16: watchId = reader.int64(); break;
      case 24: created = reader.bool(); break;
      case 32: canceled = reader.bool(); break;
      case 40: compactRevision = reader.int64Clamped(); break;
      case 50: cancelReason = reader.string(); break;
      case 56: fragment = reader.bool(); break;
      case 90: events.push(reader.item().message(readEvent)); break;
      default: reader.skip(tag);
    }
  }
  return { header, watchId, created, canceled, compactRevision, cancelReason, fragment, events };
}

export const watchMethods = {
  watch: {
    path: '/etcdserverpb.Watch/Watch',
    kind: 'bidi',
    request: { encode: encodeWatchRequest, decode: decodeWatchRequest },
    response: { encode: encodeWatchResponse, decode: decodeWatchResponse },
  } satisfies MethodShape<WatchRequest, WatchResponse>,
} as const;
