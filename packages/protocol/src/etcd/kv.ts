// Generated from etcd/kv.proto by `npm run protos`: edit that file, not this one.
import type { Init, MethodShape } from '../wire/message.js';
import { EMPTY_BYTES, ProtoReader } from '../wire/proto-reader.js';
import { type ProtoWriter, sharedWriter } from '../wire/proto-writer.js';
import { type RangeRequest, decodeRangeRequest, encodeRangeRequest, readRangeRequest, writeRangeRequest, type PutRequest, decodePutRequest, encodePutRequest, readPutRequest, writePutRequest, type DeleteRangeRequest, decodeDeleteRangeRequest, encodeDeleteRangeRequest, readDeleteRangeRequest, writeDeleteRangeRequest, type RangeResponse, decodeRangeResponse, encodeRangeResponse, readRangeResponse, writeRangeResponse, type PutResponse, decodePutResponse, encodePutResponse, readPutResponse, writePutResponse, type DeleteRangeResponse, decodeDeleteRangeResponse, encodeDeleteRangeResponse, readDeleteRangeResponse, writeDeleteRangeResponse, type RangeStreamResponse, decodeRangeStreamResponse, encodeRangeStreamResponse } from './keys.js';
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from './header.js';

export interface RequestOp {
  readonly requestRange: RangeRequest | undefined;
  readonly requestPut: PutRequest | undefined;
  readonly requestDeleteRange: DeleteRangeRequest | undefined;
  readonly requestTxn: TxnRequest | undefined;
}

const emptyRequestOp: RequestOp = {
  requestRange: undefined,
  requestPut: undefined,
  requestDeleteRange: undefined,
  requestTxn: undefined,
};

export function encodeRequestOp(message: Init<RequestOp>): Uint8Array {
  return sharedWriter.encode(message, writeRequestOp);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeRequestOp(writer: ProtoWriter, message: Init<RequestOp>): void {
  if (message.requestTxn) writer.message(34, message.requestTxn, writeTxnRequest);
  if (message.requestDeleteRange) writer.message(26, message.requestDeleteRange, writeDeleteRangeRequest);
  if (message.requestPut) writer.message(18, message.requestPut, writePutRequest);
  if (message.requestRange) writer.message(10, message.requestRange, writeRangeRequest);
}

export function decodeRequestOp(bytes: Uint8Array): RequestOp {
  return readRequestOp(new ProtoReader(bytes));
}

export function readRequestOp(reader: ProtoReader, base: RequestOp = emptyRequestOp): RequestOp {
  let requestRange: RangeRequest | undefined = base.requestRange;
  let requestPut: PutRequest | undefined = base.requestPut;
  let requestDeleteRange: DeleteRangeRequest | undefined = base.requestDeleteRange;
  let requestTxn: TxnRequest | undefined = base.requestTxn;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: requestRange = reader.message(readRangeRequest, requestRange); requestPut = undefined; requestDeleteRange = undefined; requestTxn = undefined; break;
      case 18: requestPut = reader.message(readPutRequest, requestPut); requestRange = undefined; requestDeleteRange = undefined; requestTxn = undefined; break;
      case 26: requestDeleteRange = reader.message(readDeleteRangeRequest, requestDeleteRange); requestRange = undefined; requestPut = undefined; requestTxn = undefined; break;
      case 34: requestTxn = reader.message(readTxnRequest, requestTxn); requestRange = undefined; requestPut = undefined; requestDeleteRange = undefined; break;
      default: reader.skip(tag);
    }
  }
  return { requestRange, requestPut, requestDeleteRange, requestTxn };
}

export interface ResponseOp {
  readonly responseRange: RangeResponse | undefined;
  readonly responsePut: PutResponse | undefined;
  readonly responseDeleteRange: DeleteRangeResponse | undefined;
  readonly responseTxn: TxnResponse | undefined;
}

const emptyResponseOp: ResponseOp = {
  responseRange: undefined,
  responsePut: undefined,
  responseDeleteRange: undefined,
  responseTxn: undefined,
};

export function encodeResponseOp(message: Init<ResponseOp>): Uint8Array {
  return sharedWriter.encode(message, writeResponseOp);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeResponseOp(writer: ProtoWriter, message: Init<ResponseOp>): void {
  if (message.responseTxn) writer.message(34, message.responseTxn, writeTxnResponse);
  if (message.responseDeleteRange) writer.message(26, message.responseDeleteRange, writeDeleteRangeResponse);
  if (message.responsePut) writer.message(18, message.responsePut, writePutResponse);
  if (message.responseRange) writer.message(10, message.responseRange, writeRangeResponse);
}

export function decodeResponseOp(bytes: Uint8Array): ResponseOp {
  return readResponseOp(new ProtoReader(bytes));
}

export function readResponseOp(reader: ProtoReader, base: ResponseOp = emptyResponseOp): ResponseOp {
  let responseRange: RangeResponse | undefined = base.responseRange;
  let responsePut: PutResponse | undefined = base.responsePut;
  let responseDeleteRange: DeleteRangeResponse | undefined = base.responseDeleteRange;
  let responseTxn: TxnResponse | undefined = base.responseTxn;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: responseRange = reader.message(readRangeResponse, responseRange); responsePut = undefined; responseDeleteRange = undefined; responseTxn = undefined; break;
      case 18: responsePut = reader.message(readPutResponse, responsePut); responseRange = undefined; responseDeleteRange = undefined; responseTxn = undefined; break;
      case 26: responseDeleteRange = reader.message(readDeleteRangeResponse, responseDeleteRange); responseRange = undefined; responsePut = undefined; responseTxn = undefined; break;
      case 34: responseTxn = reader.message(readTxnResponse, responseTxn); responseRange = undefined; responsePut = undefined; responseDeleteRange = undefined; break;
      default: reader.skip(tag);
    }
  }
  return { responseRange, responsePut, responseDeleteRange, responseTxn };
}

export const CompareResult = {
  EQUAL: 0,
  GREATER: 1,
  LESS: 2,
  NOT_EQUAL: 3,
} as const;

export const CompareTarget = {
  VERSION: 0,
  CREATE: 1,
  MOD: 2,
  VALUE: 3,
  LEASE: 4,
} as const;

export interface Compare {
  readonly result: number;
  readonly target: number;
  readonly key: Uint8Array;
  readonly version: number | undefined;
  readonly createRevision: number | undefined;
  readonly modRevision: number | undefined;
  readonly value: Uint8Array | undefined;
  readonly lease: bigint | undefined;
  readonly rangeEnd: Uint8Array;
}

const emptyCompare: Compare = {
  result: 0,
  target: 0,
  key: EMPTY_BYTES,
  version: undefined,
  createRevision: undefined,
  modRevision: undefined,
  value: undefined,
  lease: undefined,
  rangeEnd: EMPTY_BYTES,
};

export function encodeCompare(message: Init<Compare>): Uint8Array {
  return sharedWriter.encode(message, writeCompare);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeCompare(writer: ProtoWriter, message: Init<Compare>): void {
  if (message.rangeEnd?.length) writer.bytes(514, message.rangeEnd);
  if (message.lease !== undefined) writer.int64(64, message.lease);
  if (message.value !== undefined) writer.bytes(58, message.value);
  if (message.modRevision !== undefined) writer.int64Number(48, message.modRevision);
  if (message.createRevision !== undefined) writer.int64Number(40, message.createRevision);
  if (message.version !== undefined) writer.int64Number(32, message.version);
  if (message.key?.length) writer.bytes(26, message.key);
  if (message.target) writer.int32(16, message.target);
  if (message.result) writer.int32(8, message.result);
}

export function decodeCompare(bytes: Uint8Array): Compare {
  return readCompare(new ProtoReader(bytes));
}

export function readCompare(reader: ProtoReader, base: Compare = emptyCompare): Compare {
  let result = base.result;
  let target = base.target;
  let key = base.key;
  let version: number | undefined = base.version;
  let createRevision: number | undefined = base.createRevision;
  let modRevision: number | undefined = base.modRevision;
  let value: Uint8Array | undefined = base.value;
  let lease: bigint | undefined = base.lease;
  let rangeEnd = base.rangeEnd;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: result = reader.int32(); break;
      case 16: target = reader.int32(); break;
      case 26: key = reader.bytes(); break;
      case 32: version = reader.int64Clamped(); createRevision = undefined; modRevision = undefined; value = undefined; lease = undefined; break;
      case 40: createRevision = reader.int64Clamped(); version = undefined; modRevision = undefined; value = undefined; lease = undefined; break;
      case 48: modRevision = reader.int64Clamped(); version = undefined; createRevision = undefined; value = undefined; lease = undefined; break;
      case 58: value = reader.bytes(); version = undefined; createRevision = undefined; modRevision = undefined; lease = undefined; break;
      case 64: lease = reader.int64(); version = undefined; createRevision = undefined; modRevision = undefined; value = undefined; break;
      case 514: rangeEnd = reader.bytes(); break;
      default: reader.skip(tag);
    }
  }
  return { result, target, key, version, createRevision, modRevision, value, lease, rangeEnd };
}

export interface TxnRequest {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
  readonly failure: readonly RequestOp[];
}

const emptyTxnRequest: TxnRequest = {
  compare: [],
  success: [],
  failure: [],
};

export function encodeTxnRequest(message: Init<TxnRequest>): Uint8Array {
  return sharedWriter.encode(message, writeTxnRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeTxnRequest(writer: ProtoWriter, message: Init<TxnRequest>): void {
  if (message.failure) writer.messages(26, message.failure, writeRequestOp);
  if (message.success) writer.messages(18, message.success, writeRequestOp);
  if (message.compare) writer.messages(10, message.compare, writeCompare);
}

export function decodeTxnRequest(bytes: Uint8Array): TxnRequest {
  return readTxnRequest(new ProtoReader(bytes));
}

export function readTxnRequest(reader: ProtoReader, base: TxnRequest = emptyTxnRequest): TxnRequest {
  const compare: Compare[] = base === emptyTxnRequest ? [] : (base.compare as Compare[]);
  const success: RequestOp[] = base === emptyTxnRequest ? [] : (base.success as RequestOp[]);
  const failure: RequestOp[] = base === emptyTxnRequest ? [] : (base.failure as RequestOp[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: compare.push(reader.item().message(readCompare)); break;
      case 18: success.push(reader.item().message(readRequestOp)); break;
      case 26: failure.push(reader.item().message(readRequestOp)); break;
      default: reader.skip(tag);
    }
  }
  return { compare, success, failure };
}

export interface TxnResponse {
  readonly header: ResponseHeader | undefined;
  readonly succeeded: boolean;
  readonly responses: readonly ResponseOp[];
}

const emptyTxnResponse: TxnResponse = {
  header: undefined,
  succeeded: false,
  responses: [],
};

export function encodeTxnResponse(message: Init<TxnResponse>): Uint8Array {
  return sharedWriter.encode(message, writeTxnResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeTxnResponse(writer: ProtoWriter, message: Init<TxnResponse>): void {
  if (message.responses) writer.messages(26, message.responses, writeResponseOp);
  if (message.succeeded) writer.bool(16, message.succeeded);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeTxnResponse(bytes: Uint8Array): TxnResponse {
  return readTxnResponse(new ProtoReader(bytes));
}

export function readTxnResponse(reader: ProtoReader, base: TxnResponse = emptyTxnResponse): TxnResponse {
  let header: ResponseHeader | undefined = base.header;
  let succeeded = base.succeeded;
  const responses: ResponseOp[] = base === emptyTxnResponse ? [] : (base.responses as ResponseOp[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 16: succeeded = reader.bool(); break;
      case 26: responses.push(reader.item().message(readResponseOp)); break;
      default: reader.skip(tag);
    }
  }
  return { header, succeeded, responses };
}

export interface CompactionRequest {
  readonly revision: number;
  readonly physical: boolean;
}

const emptyCompactionRequest: CompactionRequest = {
  revision: 0,
  physical: false,
};

export function encodeCompactionRequest(message: Init<CompactionRequest>): Uint8Array {
  return sharedWriter.encode(message, writeCompactionRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeCompactionRequest(writer: ProtoWriter, message: Init<CompactionRequest>): void {
  if (message.physical) writer.bool(16, message.physical);
  if (message.revision) writer.int64Number(8, message.revision);
}

export function decodeCompactionRequest(bytes: Uint8Array): CompactionRequest {
  return readCompactionRequest(new ProtoReader(bytes));
}

export function readCompactionRequest(reader: ProtoReader, base: CompactionRequest = emptyCompactionRequest): CompactionRequest {
  let revision = base.revision;
  let physical = base.physical;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: revision = reader.int64Clamped(); break;
      case 16: physical = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { revision, physical };
}

export interface CompactionResponse {
  readonly header: ResponseHeader | undefined;
}

const emptyCompactionResponse: CompactionResponse = {
  header: undefined,
};

export function encodeCompactionResponse(message: Init<CompactionResponse>): Uint8Array {
  return sharedWriter.encode(message, writeCompactionResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeCompactionResponse(writer: ProtoWriter, message: Init<CompactionResponse>): void {
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeCompactionResponse(bytes: Uint8Array): CompactionResponse {
  return readCompactionResponse(new ProtoReader(bytes));
}

export function readCompactionResponse(reader: ProtoReader, base: CompactionResponse = emptyCompactionResponse): CompactionResponse {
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

export const kvMethods = {
  range: {
    path: '/etcdserverpb.KV/Range',
    kind: 'unary',
    request: { encode: encodeRangeRequest, decode: decodeRangeRequest },
    response: { encode: encodeRangeResponse, decode: decodeRangeResponse },
  } satisfies MethodShape<RangeRequest, RangeResponse>,
  rangeStream: {
    path: '/etcdserverpb.KV/RangeStream',
    kind: 'serverStream',
    request: { encode: encodeRangeRequest, decode: decodeRangeRequest },
    response: { encode: encodeRangeStreamResponse, decode: decodeRangeStreamResponse },
  } satisfies MethodShape<RangeRequest, RangeStreamResponse>,
  put: {
    path: '/etcdserverpb.KV/Put',
    kind: 'unary',
    request: { encode: encodePutRequest, decode: decodePutRequest },
    response: { encode: encodePutResponse, decode: decodePutResponse },
  } satisfies MethodShape<PutRequest, PutResponse>,
  deleteRange: {
    path: '/etcdserverpb.KV/DeleteRange',
    kind: 'unary',
    request: { encode: encodeDeleteRangeRequest, decode: decodeDeleteRangeRequest },
    response: { encode: encodeDeleteRangeResponse, decode: decodeDeleteRangeResponse },
  } satisfies MethodShape<DeleteRangeRequest, DeleteRangeResponse>,
  txn: {
    path: '/etcdserverpb.KV/Txn',
    kind: 'unary',
    request: { encode: encodeTxnRequest, decode: decodeTxnRequest },
    response: { encode: encodeTxnResponse, decode: decodeTxnResponse },
  } satisfies MethodShape<TxnRequest, TxnResponse>,
  compact: {
    path: '/etcdserverpb.KV/Compact',
    kind: 'unary',
    request: { encode: encodeCompactionRequest, decode: decodeCompactionRequest },
    response: { encode: encodeCompactionResponse, decode: decodeCompactionResponse },
  } satisfies MethodShape<CompactionRequest, CompactionResponse>,
} as const;
