// Generated from etcd/lock.proto by `npm run protos`: edit that file, not this one.
import type { Init, MethodShape } from '../wire/message.js';
import { EMPTY_BYTES, ProtoReader } from '../wire/proto-reader.js';
import { type ProtoWriter, sharedWriter } from '../wire/proto-writer.js';
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from './header.js';

export interface LockRequest {
  readonly name: Uint8Array;
  readonly lease: bigint;
}

const emptyLockRequest: LockRequest = {
  name: EMPTY_BYTES,
  lease: 0n,
};

export function encodeLockRequest(message: Init<LockRequest>): Uint8Array {
  return sharedWriter.encode(message, writeLockRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeLockRequest(writer: ProtoWriter, message: Init<LockRequest>): void {
  if (message.lease) writer.int64(16, message.lease);
  if (message.name?.length) writer.bytes(10, message.name);
}

export function decodeLockRequest(bytes: Uint8Array): LockRequest {
  return readLockRequest(new ProtoReader(bytes));
}

export function readLockRequest(reader: ProtoReader, base: LockRequest = emptyLockRequest): LockRequest {
  let name = base.name;
  let lease = base.lease;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: name = reader.bytes(); break;
      case 16: lease = reader.int64(); break;
      default: reader.skip(tag);
    }
  }
  return { name, lease };
}

export interface LockResponse {
  readonly header: ResponseHeader | undefined;
  readonly key: Uint8Array;
}

const emptyLockResponse: LockResponse = {
  header: undefined,
  key: EMPTY_BYTES,
};

export function encodeLockResponse(message: Init<LockResponse>): Uint8Array {
  return sharedWriter.encode(message, writeLockResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeLockResponse(writer: ProtoWriter, message: Init<LockResponse>): void {
  if (message.key?.length) writer.bytes(18, message.key);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeLockResponse(bytes: Uint8Array): LockResponse {
  return readLockResponse(new ProtoReader(bytes));
}

export function readLockResponse(reader: ProtoReader, base: LockResponse = emptyLockResponse): LockResponse {
  let header: ResponseHeader | undefined = base.header;
  let key = base.key;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 18: key = reader.bytes(); break;
      default: reader.skip(tag);
    }
  }
  return { header, key };
}

export interface UnlockRequest {
  readonly key: Uint8Array;
}

const emptyUnlockRequest: UnlockRequest = {
  key: EMPTY_BYTES,
};

export function encodeUnlockRequest(message: Init<UnlockRequest>): Uint8Array {
  return sharedWriter.encode(message, writeUnlockRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeUnlockRequest(writer: ProtoWriter, message: Init<UnlockRequest>): void {
  if (message.key?.length) writer.bytes(10, message.key);
}

export function decodeUnlockRequest(bytes: Uint8Array): UnlockRequest {
  return readUnlockRequest(new ProtoReader(bytes));
}

export function readUnlockRequest(reader: ProtoReader, base: UnlockRequest = emptyUnlockRequest): UnlockRequest {
  let key = base.key;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: key = reader.bytes(); break;
      default: reader.skip(tag);
    }
  }
  return { key };
}

export interface UnlockResponse {
  readonly header: ResponseHeader | undefined;
}

const emptyUnlockResponse: UnlockResponse = {
  header: undefined,
};

export function encodeUnlockResponse(message: Init<UnlockResponse>): Uint8Array {
  return sharedWriter.encode(message, writeUnlockResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeUnlockResponse(writer: ProtoWriter, message: Init<UnlockResponse>): void {
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeUnlockResponse(bytes: Uint8Array): UnlockResponse {
  return readUnlockResponse(new ProtoReader(bytes));
}

export function readUnlockResponse(reader: ProtoReader, base: UnlockResponse = emptyUnlockResponse): UnlockResponse {
  let header: ResponseHeader | undefined = base.header;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      default: reader.skip(tag);
    }
  }
  return { header };
}

export const lockMethods = {
  lock: {
    path: '/v3lockpb.Lock/Lock',
    kind: 'unary',
    request: { encode: encodeLockRequest, decode: decodeLockRequest },
    response: { encode: encodeLockResponse, decode: decodeLockResponse },
  } satisfies MethodShape<LockRequest, LockResponse>,
  unlock: {
    path: '/v3lockpb.Lock/Unlock',
    kind: 'unary',
    request: { encode: encodeUnlockRequest, decode: decodeUnlockRequest },
    response: { encode: encodeUnlockResponse, decode: decodeUnlockResponse },
  } satisfies MethodShape<UnlockRequest, UnlockResponse>,
} as const;
