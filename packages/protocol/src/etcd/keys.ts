// Generated from etcd/keys.proto by `npm run protos`: edit that file, not this one.
import type { Init } from '../wire/message.js';
import { EMPTY_BYTES, ProtoReader } from '../wire/proto-reader.js';
import { type KeyValue, readKeyValue, writeKeyValue } from './mvcc.js';
import { type ProtoWriter, sharedWriter } from '../wire/proto-writer.js';
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from './header.js';

export const SortOrder = {
  NONE: 0,
  ASCEND: 1,
  DESCEND: 2,
} as const;

export const SortTarget = {
  KEY: 0,
  VERSION: 1,
  CREATE: 2,
  MOD: 3,
  VALUE: 4,
} as const;

export interface RangeRequest {
  readonly key: Uint8Array;
  /** Empty: only `key`. One zero byte: all keys from `key` on. */
  readonly rangeEnd: Uint8Array;
  /** 0 or less: no limit. */
  readonly limit: number;
  /** 0 or less: the newest. */
  readonly revision: number;
  readonly sortOrder: number;
  readonly sortTarget: number;
  readonly serializable: boolean;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  readonly minModRevision: number;
  readonly maxModRevision: number;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
}

const emptyRangeRequest: RangeRequest = {
  key: EMPTY_BYTES,
  rangeEnd: EMPTY_BYTES,
  limit: 0,
  revision: 0,
  sortOrder: 0,
  sortTarget: 0,
  serializable: false,
  keysOnly: false,
  countOnly: false,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
};

export function encodeRangeRequest(message: Init<RangeRequest>): Uint8Array {
  return sharedWriter.encode(message, writeRangeRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeRangeRequest(writer: ProtoWriter, message: Init<RangeRequest>): void {
  if (message.maxCreateRevision) writer.int64Number(104, message.maxCreateRevision);
  if (message.minCreateRevision) writer.int64Number(96, message.minCreateRevision);
  if (message.maxModRevision) writer.int64Number(88, message.maxModRevision);
  if (message.minModRevision) writer.int64Number(80, message.minModRevision);
  if (message.countOnly) writer.bool(72, message.countOnly);
  if (message.keysOnly) writer.bool(64, message.keysOnly);
  if (message.serializable) writer.bool(56, message.serializable);
  if (message.sortTarget) writer.int32(48, message.sortTarget);
  if (message.sortOrder) writer.int32(40, message.sortOrder);
  if (message.revision) writer.int64Number(32, message.revision);
  if (message.limit) writer.int64Number(24, message.limit);
  if (message.rangeEnd?.length) writer.bytes(18, message.rangeEnd);
  if (message.key?.length) writer.bytes(10, message.key);
}

export function decodeRangeRequest(bytes: Uint8Array): RangeRequest {
  return readRangeRequest(new ProtoReader(bytes));
}

export function readRangeRequest(reader: ProtoReader, base: RangeRequest = emptyRangeRequest): RangeRequest {
  let key = base.key;
  let rangeEnd = base.rangeEnd;
  let limit = base.limit;
  let revision = base.revision;
  let sortOrder = base.sortOrder;
  let sortTarget = base.sortTarget;
  let serializable = base.serializable;
  let keysOnly = base.keysOnly;
  let countOnly = base.countOnly;
  let minModRevision = base.minModRevision;
  let maxModRevision = base.maxModRevision;
  let minCreateRevision = base.minCreateRevision;
  let maxCreateRevision = base.maxCreateRevision;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: key = reader.bytes(); break;
      case 18: rangeEnd = reader.bytes(); break;
      case 24: limit = reader.int64Clamped(); break;
      case 32: revision = reader.int64Clamped(); break;
      case 40: sortOrder = reader.int32(); break;
      case 48: sortTarget = reader.int32(); break;
      case 56: serializable = reader.bool(); break;
      case 64: keysOnly = reader.bool(); break;
      case 72: countOnly = reader.bool(); break;
      case 80: minModRevision = reader.int64Clamped(); break;
      case 88: maxModRevision = reader.int64Clamped(); break;
      case 96: minCreateRevision = reader.int64Clamped(); break;
      case 104: maxCreateRevision = reader.int64Clamped(); break;
      default: reader.skip(tag);
    }
  }
  return { key, rangeEnd, limit, revision, sortOrder, sortTarget, serializable, keysOnly, countOnly, minModRevision, maxModRevision, minCreateRevision, maxCreateRevision };
}

export interface RangeResponse {
  readonly header: ResponseHeader | undefined;
  readonly kvs: readonly KeyValue[];
  readonly more: boolean;
  /** All keys of the range, whatever the limit and the filters. */
  readonly count: number;
}

const emptyRangeResponse: RangeResponse = {
  header: undefined,
  kvs: [],
  more: false,
  count: 0,
};

export function encodeRangeResponse(message: Init<RangeResponse>): Uint8Array {
  return sharedWriter.encode(message, writeRangeResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeRangeResponse(writer: ProtoWriter, message: Init<RangeResponse>): void {
  if (message.count) writer.int64Number(32, message.count);
  if (message.more) writer.bool(24, message.more);
  if (message.kvs) writer.messages(18, message.kvs, writeKeyValue);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeRangeResponse(bytes: Uint8Array): RangeResponse {
  return readRangeResponse(new ProtoReader(bytes));
}

export function readRangeResponse(reader: ProtoReader, base: RangeResponse = emptyRangeResponse): RangeResponse {
  let header: ResponseHeader | undefined = base.header;
  const kvs: KeyValue[] = base === emptyRangeResponse ? [] : (base.kvs as KeyValue[]);
  let more = base.more;
  let count = base.count;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 18: kvs.push(reader.item().message(readKeyValue)); break;
      case 24: more = reader.bool(); break;
      case 32: count = reader.int64Clamped(); break;
      default: reader.skip(tag);
    }
  }
  return { header, kvs, more, count };
}

/** Only the last one has header, more and count. */
export interface RangeStreamResponse {
  readonly rangeResponse: RangeResponse | undefined;
}

const emptyRangeStreamResponse: RangeStreamResponse = {
  rangeResponse: undefined,
};

export function encodeRangeStreamResponse(message: Init<RangeStreamResponse>): Uint8Array {
  return sharedWriter.encode(message, writeRangeStreamResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeRangeStreamResponse(writer: ProtoWriter, message: Init<RangeStreamResponse>): void {
  if (message.rangeResponse) writer.message(10, message.rangeResponse, writeRangeResponse);
}

export function decodeRangeStreamResponse(bytes: Uint8Array): RangeStreamResponse {
  return readRangeStreamResponse(new ProtoReader(bytes));
}

export function readRangeStreamResponse(reader: ProtoReader, base: RangeStreamResponse = emptyRangeStreamResponse): RangeStreamResponse {
  let rangeResponse: RangeResponse | undefined = base.rangeResponse;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: rangeResponse = reader.message(readRangeResponse, rangeResponse); break;
      default: reader.skip(tag);
    }
  }
  return { rangeResponse };
}

export interface PutRequest {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease: bigint;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}

const emptyPutRequest: PutRequest = {
  key: EMPTY_BYTES,
  value: EMPTY_BYTES,
  lease: 0n,
  prevKv: false,
  ignoreValue: false,
  ignoreLease: false,
};

export function encodePutRequest(message: Init<PutRequest>): Uint8Array {
  return sharedWriter.encode(message, writePutRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writePutRequest(writer: ProtoWriter, message: Init<PutRequest>): void {
  if (message.ignoreLease) writer.bool(48, message.ignoreLease);
  if (message.ignoreValue) writer.bool(40, message.ignoreValue);
  if (message.prevKv) writer.bool(32, message.prevKv);
  if (message.lease) writer.int64(24, message.lease);
  if (message.value?.length) writer.bytes(18, message.value);
  if (message.key?.length) writer.bytes(10, message.key);
}

export function decodePutRequest(bytes: Uint8Array): PutRequest {
  return readPutRequest(new ProtoReader(bytes));
}

export function readPutRequest(reader: ProtoReader, base: PutRequest = emptyPutRequest): PutRequest {
  let key = base.key;
  let value = base.value;
  let lease = base.lease;
  let prevKv = base.prevKv;
  let ignoreValue = base.ignoreValue;
  let ignoreLease = base.ignoreLease;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: key = reader.bytes(); break;
      case 18: value = reader.bytes(); break;
      case 24: lease = reader.int64(); break;
      case 32: prevKv = reader.bool(); break;
      case 40: ignoreValue = reader.bool(); break;
      case 48: ignoreLease = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { key, value, lease, prevKv, ignoreValue, ignoreLease };
}

export interface PutResponse {
  readonly header: ResponseHeader | undefined;
  readonly prevKv: KeyValue | undefined;
}

const emptyPutResponse: PutResponse = {
  header: undefined,
  prevKv: undefined,
};

export function encodePutResponse(message: Init<PutResponse>): Uint8Array {
  return sharedWriter.encode(message, writePutResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writePutResponse(writer: ProtoWriter, message: Init<PutResponse>): void {
  if (message.prevKv) writer.message(18, message.prevKv, writeKeyValue);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodePutResponse(bytes: Uint8Array): PutResponse {
  return readPutResponse(new ProtoReader(bytes));
}

export function readPutResponse(reader: ProtoReader, base: PutResponse = emptyPutResponse): PutResponse {
  let header: ResponseHeader | undefined = base.header;
  let prevKv: KeyValue | undefined = base.prevKv;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 18: prevKv = reader.message(readKeyValue, prevKv); break;
      default: reader.skip(tag);
    }
  }
  return { header, prevKv };
}

export interface DeleteRangeRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly prevKv: boolean;
}

const emptyDeleteRangeRequest: DeleteRangeRequest = {
  key: EMPTY_BYTES,
  rangeEnd: EMPTY_BYTES,
  prevKv: false,
};

export function encodeDeleteRangeRequest(message: Init<DeleteRangeRequest>): Uint8Array {
  return sharedWriter.encode(message, writeDeleteRangeRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeDeleteRangeRequest(writer: ProtoWriter, message: Init<DeleteRangeRequest>): void {
  if (message.prevKv) writer.bool(24, message.prevKv);
  if (message.rangeEnd?.length) writer.bytes(18, message.rangeEnd);
  if (message.key?.length) writer.bytes(10, message.key);
}

export function decodeDeleteRangeRequest(bytes: Uint8Array): DeleteRangeRequest {
  return readDeleteRangeRequest(new ProtoReader(bytes));
}

export function readDeleteRangeRequest(reader: ProtoReader, base: DeleteRangeRequest = emptyDeleteRangeRequest): DeleteRangeRequest {
  let key = base.key;
  let rangeEnd = base.rangeEnd;
  let prevKv = base.prevKv;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: key = reader.bytes(); break;
      case 18: rangeEnd = reader.bytes(); break;
      case 24: prevKv = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { key, rangeEnd, prevKv };
}

export interface DeleteRangeResponse {
  readonly header: ResponseHeader | undefined;
  readonly deleted: number;
  readonly prevKvs: readonly KeyValue[];
}

const emptyDeleteRangeResponse: DeleteRangeResponse = {
  header: undefined,
  deleted: 0,
  prevKvs: [],
};

export function encodeDeleteRangeResponse(message: Init<DeleteRangeResponse>): Uint8Array {
  return sharedWriter.encode(message, writeDeleteRangeResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeDeleteRangeResponse(writer: ProtoWriter, message: Init<DeleteRangeResponse>): void {
  if (message.prevKvs) writer.messages(26, message.prevKvs, writeKeyValue);
  if (message.deleted) writer.int64Number(16, message.deleted);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeDeleteRangeResponse(bytes: Uint8Array): DeleteRangeResponse {
  return readDeleteRangeResponse(new ProtoReader(bytes));
}

export function readDeleteRangeResponse(reader: ProtoReader, base: DeleteRangeResponse = emptyDeleteRangeResponse): DeleteRangeResponse {
  let header: ResponseHeader | undefined = base.header;
  let deleted = base.deleted;
  const prevKvs: KeyValue[] = base === emptyDeleteRangeResponse ? [] : (base.prevKvs as KeyValue[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 16: deleted = reader.int64Clamped(); break;
      case 26: prevKvs.push(reader.item().message(readKeyValue)); break;
      default: reader.skip(tag);
    }
  }
  return { header, deleted, prevKvs };
}
