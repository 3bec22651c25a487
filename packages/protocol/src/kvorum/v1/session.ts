// Generated from kvorum/v1/session.proto by `npm run protos`: edit that file, not this one.
import type { Init } from '../../wire/message.js';
import { EMPTY_BYTES, ProtoReader } from '../../wire/proto-reader.js';
import { type ProtoWriter, sharedWriter } from '../../wire/proto-writer.js';

export interface OpenSessionRequest {
  /**
   * Required in a sharded keyspace: the session belongs to the shard of this key. Writes to other shards fail with
   * SESSION_EXPIRED.
   */
  readonly key: Uint8Array;
  /** Empty means `default`. A session belongs to one keyspace. */
  readonly keyspace: string;
  /**
   * The slots of that shard, from GetShards with follows_splits. The session works for all of them, also after a split.
   * Default: the range that GetShards gives without that flag.
   */
  readonly firstSlot: number;
  readonly endSlot: number;
}

const emptyOpenSessionRequest: OpenSessionRequest = {
  key: EMPTY_BYTES,
  keyspace: '',
  firstSlot: 0,
  endSlot: 0,
};

export function encodeOpenSessionRequest(message: Init<OpenSessionRequest>): Uint8Array {
  return sharedWriter.encode(message, writeOpenSessionRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeOpenSessionRequest(writer: ProtoWriter, message: Init<OpenSessionRequest>): void {
  if (message.endSlot) writer.uint32(40, message.endSlot);
  if (message.firstSlot) writer.uint32(32, message.firstSlot);
  if (message.keyspace) writer.string(26, message.keyspace);
  if (message.key?.length) writer.bytes(10, message.key);
}

export function decodeOpenSessionRequest(bytes: Uint8Array): OpenSessionRequest {
  return readOpenSessionRequest(new ProtoReader(bytes));
}

export function readOpenSessionRequest(reader: ProtoReader, base: OpenSessionRequest = emptyOpenSessionRequest): OpenSessionRequest {
  let key = base.key;
  let keyspace = base.keyspace;
  let firstSlot = base.firstSlot;
  let endSlot = base.endSlot;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: key = reader.bytes(); break;
      case 26: keyspace = reader.string(); break;
      case 32: firstSlot = reader.uint32(); break;
      case 40: endSlot = reader.uint32(); break;
      default: reader.skip(tag);
    }
  }
  return { key, keyspace, firstSlot, endSlot };
}

export interface OpenSessionResponse {
  readonly session: number;
  /** The session expires after this time without a write or a keep-alive. */
  readonly idleMs: number;
  /** How many writes can be unacknowledged: a sequence must be below first_unacknowledged plus this. */
  readonly window: number;
  /** The history that the session belongs to, as in GetServers. 0 if it has no id yet. */
  readonly historyId: number;
  /** The feature level of its shard. */
  readonly featureLevel: number;
}

const emptyOpenSessionResponse: OpenSessionResponse = {
  session: 0,
  idleMs: 0,
  window: 0,
  historyId: 0,
  featureLevel: 0,
};

export function encodeOpenSessionResponse(message: Init<OpenSessionResponse>): Uint8Array {
  return sharedWriter.encode(message, writeOpenSessionResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeOpenSessionResponse(writer: ProtoWriter, message: Init<OpenSessionResponse>): void {
  if (message.featureLevel) writer.uint32(40, message.featureLevel);
  if (message.historyId) writer.uint64Number(32, message.historyId);
  if (message.window) writer.uint32(24, message.window);
  if (message.idleMs) writer.uint64Number(16, message.idleMs);
  if (message.session) writer.uint64Number(8, message.session);
}

export function decodeOpenSessionResponse(bytes: Uint8Array): OpenSessionResponse {
  return readOpenSessionResponse(new ProtoReader(bytes));
}

export function readOpenSessionResponse(reader: ProtoReader, base: OpenSessionResponse = emptyOpenSessionResponse): OpenSessionResponse {
  let session = base.session;
  let idleMs = base.idleMs;
  let window = base.window;
  let historyId = base.historyId;
  let featureLevel = base.featureLevel;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: session = reader.uint64Number(); break;
      case 16: idleMs = reader.uint64Number(); break;
      case 24: window = reader.uint32(); break;
      case 32: historyId = reader.uint64Number(); break;
      case 40: featureLevel = reader.uint32(); break;
      default: reader.skip(tag);
    }
  }
  return { session, idleMs, window, historyId, featureLevel };
}

export interface KeepAliveSessionRequest {
  /** As in OpenSessionRequest. */
  readonly key: Uint8Array;
  readonly keyspace: string;
  readonly firstSlot: number;
  readonly endSlot: number;
  /** FAILED_PRECONDITION with code SESSION_EXPIRED if the session has ended. */
  readonly session: number;
}

const emptyKeepAliveSessionRequest: KeepAliveSessionRequest = {
  key: EMPTY_BYTES,
  keyspace: '',
  firstSlot: 0,
  endSlot: 0,
  session: 0,
};

export function encodeKeepAliveSessionRequest(message: Init<KeepAliveSessionRequest>): Uint8Array {
  return sharedWriter.encode(message, writeKeepAliveSessionRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeKeepAliveSessionRequest(writer: ProtoWriter, message: Init<KeepAliveSessionRequest>): void {
  if (message.session) writer.uint64Number(56, message.session);
  if (message.endSlot) writer.uint32(40, message.endSlot);
  if (message.firstSlot) writer.uint32(32, message.firstSlot);
  if (message.keyspace) writer.string(26, message.keyspace);
  if (message.key?.length) writer.bytes(10, message.key);
}

export function decodeKeepAliveSessionRequest(bytes: Uint8Array): KeepAliveSessionRequest {
  return readKeepAliveSessionRequest(new ProtoReader(bytes));
}

export function readKeepAliveSessionRequest(reader: ProtoReader, base: KeepAliveSessionRequest = emptyKeepAliveSessionRequest): KeepAliveSessionRequest {
  let key = base.key;
  let keyspace = base.keyspace;
  let firstSlot = base.firstSlot;
  let endSlot = base.endSlot;
  let session = base.session;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: key = reader.bytes(); break;
      case 26: keyspace = reader.string(); break;
      case 32: firstSlot = reader.uint32(); break;
      case 40: endSlot = reader.uint32(); break;
      case 56: session = reader.uint64Number(); break;
      default: reader.skip(tag);
    }
  }
  return { key, keyspace, firstSlot, endSlot, session };
}

export interface KeepAliveSessionResponse {
  /** The session expires after this time. */
  readonly idleMs: number;
}

const emptyKeepAliveSessionResponse: KeepAliveSessionResponse = {
  idleMs: 0,
};

export function encodeKeepAliveSessionResponse(message: Init<KeepAliveSessionResponse>): Uint8Array {
  return sharedWriter.encode(message, writeKeepAliveSessionResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeKeepAliveSessionResponse(writer: ProtoWriter, message: Init<KeepAliveSessionResponse>): void {
  if (message.idleMs) writer.uint64Number(16, message.idleMs);
}

export function decodeKeepAliveSessionResponse(bytes: Uint8Array): KeepAliveSessionResponse {
  return readKeepAliveSessionResponse(new ProtoReader(bytes));
}

export function readKeepAliveSessionResponse(reader: ProtoReader, base: KeepAliveSessionResponse = emptyKeepAliveSessionResponse): KeepAliveSessionResponse {
  let idleMs = base.idleMs;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 16: idleMs = reader.uint64Number(); break;
      default: reader.skip(tag);
    }
  }
  return { idleMs };
}

export interface CloseSessionRequest {
  /** As in OpenSessionRequest. */
  readonly key: Uint8Array;
  readonly keyspace: string;
  readonly firstSlot: number;
  readonly endSlot: number;
  /** No error if the session has already ended. */
  readonly session: number;
}

const emptyCloseSessionRequest: CloseSessionRequest = {
  key: EMPTY_BYTES,
  keyspace: '',
  firstSlot: 0,
  endSlot: 0,
  session: 0,
};

export function encodeCloseSessionRequest(message: Init<CloseSessionRequest>): Uint8Array {
  return sharedWriter.encode(message, writeCloseSessionRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeCloseSessionRequest(writer: ProtoWriter, message: Init<CloseSessionRequest>): void {
  if (message.session) writer.uint64Number(56, message.session);
  if (message.endSlot) writer.uint32(40, message.endSlot);
  if (message.firstSlot) writer.uint32(32, message.firstSlot);
  if (message.keyspace) writer.string(26, message.keyspace);
  if (message.key?.length) writer.bytes(10, message.key);
}

export function decodeCloseSessionRequest(bytes: Uint8Array): CloseSessionRequest {
  return readCloseSessionRequest(new ProtoReader(bytes));
}

export function readCloseSessionRequest(reader: ProtoReader, base: CloseSessionRequest = emptyCloseSessionRequest): CloseSessionRequest {
  let key = base.key;
  let keyspace = base.keyspace;
  let firstSlot = base.firstSlot;
  let endSlot = base.endSlot;
  let session = base.session;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: key = reader.bytes(); break;
      case 26: keyspace = reader.string(); break;
      case 32: firstSlot = reader.uint32(); break;
      case 40: endSlot = reader.uint32(); break;
      case 56: session = reader.uint64Number(); break;
      default: reader.skip(tag);
    }
  }
  return { key, keyspace, firstSlot, endSlot, session };
}

export type CloseSessionResponse = Readonly<Record<string, never>>;

const emptyCloseSessionResponse: CloseSessionResponse = {};

export function encodeCloseSessionResponse(message: Init<CloseSessionResponse>): Uint8Array {
  return sharedWriter.encode(message, writeCloseSessionResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeCloseSessionResponse(_writer: ProtoWriter, _message: Init<CloseSessionResponse>): void {
}

export function decodeCloseSessionResponse(bytes: Uint8Array): CloseSessionResponse {
  return readCloseSessionResponse(new ProtoReader(bytes));
}

export function readCloseSessionResponse(reader: ProtoReader, base: CloseSessionResponse = emptyCloseSessionResponse): CloseSessionResponse {
  while (reader.at < reader.end) reader.skip(reader.tag());
  return base;
}
