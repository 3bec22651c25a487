// Generated from kvorum/v1/batch.proto by `npm run protos`: edit that file, not this one.
import type { Init } from '../../wire/message.js';
import { ProtoReader } from '../../wire/proto-reader.js';
import { type ErrorDetail, readErrorDetail, writeErrorDetail } from './error.js';
import { type GetRequest, readGetRequest, writeGetRequest, type ListRequest, readListRequest, writeListRequest, type CountRequest, readCountRequest, writeCountRequest, type GetResponse, readGetResponse, writeGetResponse, type ListPageResponse, readListPageResponse, writeListPageResponse, type CountResponse, readCountResponse, writeCountResponse } from './read.js';
import { type KeepAliveLeaseRequest, readKeepAliveLeaseRequest, writeKeepAliveLeaseRequest, type KeepAliveLeaseResponse, readKeepAliveLeaseResponse, writeKeepAliveLeaseResponse } from './lease.js';
import { type ProtoWriter, sharedWriter } from '../../wire/proto-writer.js';
import { type SetRequest, readSetRequest, writeSetRequest, type DeleteRequest, readDeleteRequest, writeDeleteRequest, type IncrementRequest, readIncrementRequest, writeIncrementRequest, type ExpireRequest, readExpireRequest, writeExpireRequest, type SetResponse, readSetResponse, writeSetResponse, type DeleteResponse, readDeleteResponse, writeDeleteResponse, type IncrementResponse, readIncrementResponse, writeIncrementResponse, type ExpireResponse, readExpireResponse, writeExpireResponse } from './write.js';
import { type TxnRequest, readTxnRequest, writeTxnRequest, type TxnResponse, readTxnResponse, writeTxnResponse } from './txn.js';

export interface BatchRequest {
  /** 1 to 1,000 operations. */
  readonly operations: readonly BatchOperation[];
}

const emptyBatchRequest: BatchRequest = {
  operations: [],
};

export function encodeBatchRequest(message: Init<BatchRequest>): Uint8Array {
  return sharedWriter.encode(message, writeBatchRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeBatchRequest(writer: ProtoWriter, message: Init<BatchRequest>): void {
  if (message.operations) writer.messages(10, message.operations, writeBatchOperation);
}

export function decodeBatchRequest(bytes: Uint8Array): BatchRequest {
  return readBatchRequest(new ProtoReader(bytes));
}

export function readBatchRequest(reader: ProtoReader, base: BatchRequest = emptyBatchRequest): BatchRequest {
  const operations: BatchOperation[] = base === emptyBatchRequest ? [] : (base.operations as BatchOperation[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: operations.push(reader.item().message(readBatchOperation)); break;
      default: reader.skip(tag);
    }
  }
  return { operations };
}

export interface BatchOperation {
  readonly get: GetRequest | undefined;
  readonly set: SetRequest | undefined;
  readonly delete: DeleteRequest | undefined;
  readonly increment: IncrementRequest | undefined;
  readonly keepAliveLease: KeepAliveLeaseRequest | undefined;
  readonly expire: ExpireRequest | undefined;
  /**
   * From feature level 8. If the answer has no room for its reads, it has been carried out, but fails with
   * `TOO_MANY_REQUESTS` and the field `operations`. To get its result, send it again alone, with the same sequence.
   */
  readonly txn: TxnRequest | undefined;
  /** The pages of a batch share 4 MiB, so they can be shorter. `page_token` is ignored here. */
  readonly listPage: ListRequest | undefined;
  readonly count: CountRequest | undefined;
}

const emptyBatchOperation: BatchOperation = {
  get: undefined,
  set: undefined,
  delete: undefined,
  increment: undefined,
  keepAliveLease: undefined,
  expire: undefined,
  txn: undefined,
  listPage: undefined,
  count: undefined,
};

export function encodeBatchOperation(message: Init<BatchOperation>): Uint8Array {
  return sharedWriter.encode(message, writeBatchOperation);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeBatchOperation(writer: ProtoWriter, message: Init<BatchOperation>): void {
  if (message.count) writer.message(74, message.count, writeCountRequest);
  if (message.listPage) writer.message(66, message.listPage, writeListRequest);
  if (message.txn) writer.message(58, message.txn, writeTxnRequest);
  if (message.expire) writer.message(50, message.expire, writeExpireRequest);
  if (message.keepAliveLease) writer.message(42, message.keepAliveLease, writeKeepAliveLeaseRequest);
  if (message.increment) writer.message(34, message.increment, writeIncrementRequest);
  if (message.delete) writer.message(26, message.delete, writeDeleteRequest);
  if (message.set) writer.message(18, message.set, writeSetRequest);
  if (message.get) writer.message(10, message.get, writeGetRequest);
}

export function decodeBatchOperation(bytes: Uint8Array): BatchOperation {
  return readBatchOperation(new ProtoReader(bytes));
}

export function readBatchOperation(reader: ProtoReader, base: BatchOperation = emptyBatchOperation): BatchOperation {
  let get: GetRequest | undefined = base.get;
  let set: SetRequest | undefined = base.set;
  let delete_: DeleteRequest | undefined = base.delete;
  let increment: IncrementRequest | undefined = base.increment;
  let keepAliveLease: KeepAliveLeaseRequest | undefined = base.keepAliveLease;
  let expire: ExpireRequest | undefined = base.expire;
  let txn: TxnRequest | undefined = base.txn;
  let listPage: ListRequest | undefined = base.listPage;
  let count: CountRequest | undefined = base.count;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: get = reader.message(readGetRequest, get); set = undefined; delete_ = undefined; increment = undefined; keepAliveLease = undefined; expire = undefined; txn = undefined; listPage = undefined; count = undefined; break;
      case 18: set = reader.message(readSetRequest, set); get = undefined; delete_ = undefined; increment = undefined; keepAliveLease = undefined; expire = undefined; txn = undefined; listPage = undefined; count = undefined; break;
      case 26: delete_ = reader.message(readDeleteRequest, delete_); get = undefined; set = undefined; increment = undefined; keepAliveLease = undefined; expire = undefined; txn = undefined; listPage = undefined; count = undefined; break;
      case 34: increment = reader.message(readIncrementRequest, increment); get = undefined; set = undefined; delete_ = undefined; keepAliveLease = undefined; expire = undefined; txn = undefined; listPage = undefined; count = undefined; break;
      case 42: keepAliveLease = reader.message(readKeepAliveLeaseRequest, keepAliveLease); get = undefined; set = undefined; delete_ = undefined; increment = undefined; expire = undefined; txn = undefined; listPage = undefined; count = undefined; break;
      case 50: expire = reader.message(readExpireRequest, expire); get = undefined; set = undefined; delete_ = undefined; increment = undefined; keepAliveLease = undefined; txn = undefined; listPage = undefined; count = undefined; break;
      case 58: txn = reader.message(readTxnRequest, txn); get = undefined; set = undefined; delete_ = undefined; increment = undefined; keepAliveLease = undefined; expire = undefined; listPage = undefined; count = undefined; break;
      case 66: listPage = reader.message(readListRequest, listPage); get = undefined; set = undefined; delete_ = undefined; increment = undefined; keepAliveLease = undefined; expire = undefined; txn = undefined; count = undefined; break;
      case 74: count = reader.message(readCountRequest, count); get = undefined; set = undefined; delete_ = undefined; increment = undefined; keepAliveLease = undefined; expire = undefined; txn = undefined; listPage = undefined; break;
      default: reader.skip(tag);
    }
  }
  return { get, set, delete: delete_, increment, keepAliveLease, expire, txn, listPage, count };
}

export interface BatchResponse {
  /** One result for each operation, in the same order. */
  readonly results: readonly BatchResult[];
  /** How long the last sync of this node's log took; 0 if unknown. It tells a client what a further batch of writes costs. */
  readonly syncMicros: number;
}

const emptyBatchResponse: BatchResponse = {
  results: [],
  syncMicros: 0,
};

export function encodeBatchResponse(message: Init<BatchResponse>): Uint8Array {
  return sharedWriter.encode(message, writeBatchResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeBatchResponse(writer: ProtoWriter, message: Init<BatchResponse>): void {
  if (message.syncMicros) writer.uint32(224, message.syncMicros);
  if (message.results) writer.messages(10, message.results, writeBatchResult);
}

export function decodeBatchResponse(bytes: Uint8Array): BatchResponse {
  return readBatchResponse(new ProtoReader(bytes));
}

export function readBatchResponse(reader: ProtoReader, base: BatchResponse = emptyBatchResponse): BatchResponse {
  const results: BatchResult[] = base === emptyBatchResponse ? [] : (base.results as BatchResult[]);
  let syncMicros = base.syncMicros;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: results.push(reader.item().message(readBatchResult)); break;
      case 224: syncMicros = reader.uint32(); break;
      default: reader.skip(tag);
    }
  }
  return { results, syncMicros };
}

/**
 * The operations that have finished since the last response. A result waits at most 50 ms for the others, so usually
 * there is one response.
 */
export interface StreamBatchResponse {
  readonly results: readonly BatchResult[];
  /** The position of each result's operation in the batch, from 0. Empty if this response has all results, in order. */
  readonly indexes: readonly number[];
}

const emptyStreamBatchResponse: StreamBatchResponse = {
  results: [],
  indexes: [],
};

export function encodeStreamBatchResponse(message: Init<StreamBatchResponse>): Uint8Array {
  return sharedWriter.encode(message, writeStreamBatchResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeStreamBatchResponse(writer: ProtoWriter, message: Init<StreamBatchResponse>): void {
  if (message.indexes) writer.packed(18, message.indexes);
  if (message.results) writer.messages(10, message.results, writeBatchResult);
}

export function decodeStreamBatchResponse(bytes: Uint8Array): StreamBatchResponse {
  return readStreamBatchResponse(new ProtoReader(bytes));
}

export function readStreamBatchResponse(reader: ProtoReader, base: StreamBatchResponse = emptyStreamBatchResponse): StreamBatchResponse {
  const results: BatchResult[] = base === emptyStreamBatchResponse ? [] : (base.results as BatchResult[]);
  const indexes: number[] = base === emptyStreamBatchResponse ? [] : (base.indexes as number[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: results.push(reader.item().message(readBatchResult)); break;
      case 16: indexes.push(reader.item().uint32()); break;
      case 18: for (const outer = reader.open(); ; ) {
        if (reader.at >= reader.end) {
          reader.close(outer);
          break;
        }
        indexes.push(reader.item().uint32());
      }
      break;
      default: reader.skip(tag);
    }
  }
  return { results, indexes };
}

export interface BatchResult {
  /** The gRPC status code that the operation would have alone. 0 means success; then one of the answers is set. */
  readonly code: number;
  /** The status message; empty on success. */
  readonly message: string;
  /** Set on failure: the same as in `grpc-status-details-bin`. */
  readonly error: ErrorDetail | undefined;
  readonly get: GetResponse | undefined;
  readonly set: SetResponse | undefined;
  readonly delete: DeleteResponse | undefined;
  readonly increment: IncrementResponse | undefined;
  readonly keepAliveLease: KeepAliveLeaseResponse | undefined;
  readonly expire: ExpireResponse | undefined;
  readonly txn: TxnResponse | undefined;
  readonly listPage: ListPageResponse | undefined;
  readonly count: CountResponse | undefined;
}

const emptyBatchResult: BatchResult = {
  code: 0,
  message: '',
  error: undefined,
  get: undefined,
  set: undefined,
  delete: undefined,
  increment: undefined,
  keepAliveLease: undefined,
  expire: undefined,
  txn: undefined,
  listPage: undefined,
  count: undefined,
};

export function encodeBatchResult(message: Init<BatchResult>): Uint8Array {
  return sharedWriter.encode(message, writeBatchResult);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeBatchResult(writer: ProtoWriter, message: Init<BatchResult>): void {
  if (message.count) writer.message(98, message.count, writeCountResponse);
  if (message.listPage) writer.message(90, message.listPage, writeListPageResponse);
  if (message.txn) writer.message(82, message.txn, writeTxnResponse);
  if (message.expire) writer.message(74, message.expire, writeExpireResponse);
  if (message.keepAliveLease) writer.message(66, message.keepAliveLease, writeKeepAliveLeaseResponse);
  if (message.increment) writer.message(58, message.increment, writeIncrementResponse);
  if (message.delete) writer.message(50, message.delete, writeDeleteResponse);
  if (message.set) writer.message(42, message.set, writeSetResponse);
  if (message.get) writer.message(34, message.get, writeGetResponse);
  if (message.error) writer.message(26, message.error, writeErrorDetail);
  if (message.message) writer.string(18, message.message);
  if (message.code) writer.uint32(8, message.code);
}

export function decodeBatchResult(bytes: Uint8Array): BatchResult {
  return readBatchResult(new ProtoReader(bytes));
}

export function readBatchResult(reader: ProtoReader, base: BatchResult = emptyBatchResult): BatchResult {
  let code = base.code;
  let message = base.message;
  let error: ErrorDetail | undefined = base.error;
  let get: GetResponse | undefined = base.get;
  let set: SetResponse | undefined = base.set;
  let delete_: DeleteResponse | undefined = base.delete;
  let increment: IncrementResponse | undefined = base.increment;
  let keepAliveLease: KeepAliveLeaseResponse | undefined = base.keepAliveLease;
  let expire: ExpireResponse | undefined = base.expire;
  let txn: TxnResponse | undefined = base.txn;
  let listPage: ListPageResponse | undefined = base.listPage;
  let count: CountResponse | undefined = base.count;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: code = reader.uint32(); break;
      case 18: message = reader.string(); break;
      case 26: error = reader.message(readErrorDetail, error); break;
      case 34: get = reader.message(readGetResponse, get); set = undefined; delete_ = undefined; increment = undefined; keepAliveLease = undefined; expire = undefined; txn = undefined; listPage = undefined; count = undefined; break;
      case 42: set = reader.message(readSetResponse, set); get = undefined; delete_ = undefined; increment = undefined; keepAliveLease = undefined; expire = undefined; txn = undefined; listPage = undefined; count = undefined; break;
      case 50: delete_ = reader.message(readDeleteResponse, delete_); get = undefined; set = undefined; increment = undefined; keepAliveLease = undefined; expire = undefined; txn = undefined; listPage = undefined; count = undefined; break;
      case 58: increment = reader.message(readIncrementResponse, increment); get = undefined; set = undefined; delete_ = undefined; keepAliveLease = undefined; expire = undefined; txn = undefined; listPage = undefined; count = undefined; break;
      case 66: keepAliveLease = reader.message(readKeepAliveLeaseResponse, keepAliveLease); get = undefined; set = undefined; delete_ = undefined; increment = undefined; expire = undefined; txn = undefined; listPage = undefined; count = undefined; break;
      case 74: expire = reader.message(readExpireResponse, expire); get = undefined; set = undefined; delete_ = undefined; increment = undefined; keepAliveLease = undefined; txn = undefined; listPage = undefined; count = undefined; break;
      case 82: txn = reader.message(readTxnResponse, txn); get = undefined; set = undefined; delete_ = undefined; increment = undefined; keepAliveLease = undefined; expire = undefined; listPage = undefined; count = undefined; break;
      case 90: listPage = reader.message(readListPageResponse, listPage); get = undefined; set = undefined; delete_ = undefined; increment = undefined; keepAliveLease = undefined; expire = undefined; txn = undefined; count = undefined; break;
      case 98: count = reader.message(readCountResponse, count); get = undefined; set = undefined; delete_ = undefined; increment = undefined; keepAliveLease = undefined; expire = undefined; txn = undefined; listPage = undefined; break;
      default: reader.skip(tag);
    }
  }
  return { code, message, error, get, set, delete: delete_, increment, keepAliveLease, expire, txn, listPage, count };
}
