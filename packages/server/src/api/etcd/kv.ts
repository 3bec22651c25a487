/**
 * etcd's KV service. Requests for one key use the same operations as kvorum's own API; all others are a `range` or a
 * `wholeTxn`. Their rows come encoded, and are appended to the other fields of a response: protobuf allows any order.
 *
 * Unlike in etcd, ranges keep the lease with `keys_only`, and a sort target without an order sorts the whole range,
 * with ties in key order. Compacting to 0 fails the first time, too, and `physical` does not wait. `ignore_value` keeps
 * at most 16 MiB at once, then fails with `too many requests`.
 */
import { Buffer } from 'node:buffer';
import { varintBytes, writeVarint } from '@kvorum/core/base/varint.js';
import { GrpcError, Status } from '@kvorum/grpc';
import type { Init } from '@kvorum/protocol';
import * as keys from '@kvorum/protocol/etcd/keys.js';
import * as kv from '@kvorum/protocol/etcd/kv.js';
import type { KeyValue } from '@kvorum/protocol/etcd/mvcc.js';
import type { GetResult } from '../../service/kv-service.js';
import { operations } from '../../service/operations/operations.js';
import type { PackedRows } from '../../service/packed-rows.js';
import { isReadOnly } from '../../service/operations/range-operations.js';
import type { WholeOperation, WholeResult } from '../../service/operations/whole-txn.js';
import type { MethodCall } from '../grpc/method-row.js';
import { etcdLease, etcdService, header, ownLease } from './etcd-call.js';
import { etcdError } from './etcd-errors.js';
import { deleteOf, filterOf, getOf, putOf, txnOf } from './kv-requests.js';

/** A message of RangeStream ends with the slice of rows that reaches this size. */
const STREAM_MESSAGE_BYTES = 512 * 1024;
/** What is copied into a response before other work gets a turn. */
const COPY_BYTES_MAX = 4 * 1024 * 1024;

const TAG_FIELD_1 = 0x0a;
const TAG_FIELD_2 = 0x12;
const TAG_FIELD_3 = 0x1a;
const TAG_FIELD_4 = 0x22;

const linearizable = {};
const serializable = { consistency: 'serializable' } as const;

export const etcdKvRows = etcdService(kv.kvMethods, {
  range: { access: 'read', answer: range },
  rangeStream: { access: 'read', answer: rangeStream },
  put: { access: 'write', answer: put },
  deleteRange: { access: 'write', answer: deleteRange },
  txn: { access: 'write', answer: txn },
  compact: {
    access: 'operate',
    answer: async ({ revision }, call) => {
      if (revision < 1) throw etcdError('compacted');
      const compacted = await call.execute(operations.compact, '', { revision, isExact: true });
      return { header: header(call, compacted.revision) };
    },
  },
});

export function keyValuesOf(pages: PackedRows): KeyValue[] {
  return pages.flatMap((page) => keys.decodeRangeResponse(page).kvs);
}

function range(request: keys.RangeRequest, call: MethodCall): Promise<Init<keys.RangeResponse> | Uint8Array> {
  if (isPlainGet(request)) {
    const options = request.serializable ? serializable : linearizable;
    return call
      .execute(operations.get, '', { key: request.key.slice(), options })
      .then((found) => keyResponse(found, call));
  }
  return call.execute(operations.range, '', getOf(request)).then(({ revision: newest, pages, count, isMore }) => {
    return joined([keys.encodeRangeResponse({ header: header(call, newest), more: isMore, count }), ...pages], call);
  });
}

/** Whether it is valid, and asks for all of one key as it is now. A limit changes nothing then. */
function isPlainGet(request: keys.RangeRequest): boolean {
  const { key, rangeEnd, revision, sortOrder, sortTarget, keysOnly, countOnly } = request;
  const isOneKey = key.length > 0 && rangeEnd.length === 0 && revision <= 0;
  return isOneKey && sortOrder === 0 && sortTarget === 0 && !keysOnly && !countOnly && filterOf(request) === undefined;
}

function keyResponse({ kv: found, revision }: GetResult, call: MethodCall): Init<keys.RangeResponse> {
  if (found === undefined) return { header: header(call, revision), kvs: undefined, count: 0 };
  const { key, createRevision, modRevision, version, value } = found;
  const lease = found.lease === undefined ? undefined : etcdLease(found.lease);
  return {
    header: header(call, revision),
    kvs: [{ key, createRevision, modRevision, version, value, lease }],
    count: 1,
  };
}

/** Each message is a read of its own, at the revision of the first. So a slow client holds no pin. */
async function* rangeStream(request: keys.RangeRequest, call: MethodCall): AsyncGenerator<Uint8Array> {
  const get = getOf(request);
  if (get.reverse || (get.sortBy !== 'key' && request.sortOrder !== keys.SortOrder.NONE))
    throw new GrpcError(Status.UNIMPLEMENTED, 'RangeStream does not support custom sort orders');
  if (get.filter !== undefined)
    throw new GrpcError(Status.UNIMPLEMENTED, 'RangeStream does not support revision filters');
  let query = { ...get, bytesMax: STREAM_MESSAGE_BYTES };
  let found = await call.execute(operations.range, '', query);
  const { revision, count } = found;
  while (found.isMore && found.nextKey !== undefined && found.rows !== query.limit) {
    yield await joined(field(TAG_FIELD_1, found.pages), call);
    const limit = query.limit ? query.limit - found.rows : 0;
    // This node has the revision already.
    query = { ...query, key: found.nextKey, revision: get.revision ?? revision, limit, consistency: 'serializable' };
    found = await call.execute(operations.range, '', query);
  }
  const end = keys.encodeRangeResponse({ header: header(call, revision), more: found.isMore, count });
  yield await joined(field(TAG_FIELD_1, [end, ...found.pages]), call);
}

function put(request: keys.PutRequest, call: MethodCall): Promise<Init<keys.PutResponse> | Uint8Array> {
  const { key, value, lease, prevKv, ignoreValue, ignoreLease } = request;
  if (prevKv || ignoreValue || ignoreLease || key.length === 0) return writeOne(putOf(request), call);
  const options = { lease: lease === 0n ? undefined : ownLease(lease) };
  return call
    .execute(operations.put, '', { key, value, options })
    .then(({ revision }) => ({ header: header(call, revision) }));
}

function deleteRange(
  request: keys.DeleteRangeRequest,
  call: MethodCall,
): Promise<Init<keys.DeleteRangeResponse> | Uint8Array> {
  const { key, rangeEnd, prevKv } = request;
  if (prevKv || rangeEnd.length > 0 || key.length === 0) return writeOne(deleteOf(request), call);
  return call
    .execute(operations.delete, '', { key, options: {} })
    .then(({ revision, deleted }) => ({ header: header(call, revision), deleted }));
}

async function writeOne(operation: WholeOperation, call: MethodCall): Promise<Uint8Array> {
  const alone = { compares: [], success: [operation], failure: [] };
  const { revision, results } = await call.execute(operations.wholeTxn, '', { txn: alone });
  return joined(
    results.flatMap((result) => partsOf(result, header(call, revision))),
    call,
  );
}

function txn(request: kv.TxnRequest, call: MethodCall): Promise<Init<kv.TxnResponse> | Uint8Array> {
  const converted = txnOf(request, false, call.limits.maxTxnOps);
  const whole = isReadOnly(converted)
    ? { txn: txnOf(request, true, call.limits.maxTxnOps), consistency: consistencyOf(request) }
    : { txn: converted };
  return call.execute(operations.wholeTxn, '', whole).then(({ revision, succeeded, results }) => {
    const head = header(call, revision);
    if (results.every(isPlainPut)) return { header: head, succeeded, responses: results.map(putResponse) };
    return joined(partsOf({ kind: 'transaction', succeeded, results }, head), call);
  });
}

/** Serializable only if all its operations are reads that say so. */
function consistencyOf({ success, failure }: kv.TxnRequest): 'serializable' | 'linearizable' {
  const all = [...success, ...failure];
  return all.length > 0 && all.every(({ requestRange }) => requestRange?.serializable)
    ? 'serializable'
    : 'linearizable';
}

function isPlainPut(result: WholeResult): result is Extract<WholeResult, { keys: number }> {
  return result.kind === 'put' && result.previous.length === 0;
}

function putResponse({ revision }: { readonly revision: number }): Init<kv.ResponseOp> {
  return { responsePut: { header: { revision } } };
}

const responseTags = { get: TAG_FIELD_1, put: TAG_FIELD_2, delete: TAG_FIELD_3, transaction: TAG_FIELD_4 };

/** The encoding of a result, in parts. Within a transaction its header has only a revision, or nothing if it is one. */
function partsOf(result: WholeResult, head: Init<keys.RangeResponse>['header']): Uint8Array[] {
  switch (result.kind) {
    case 'get': {
      const { pages, count, isMore } = result.found;
      return [keys.encodeRangeResponse({ header: head, more: isMore, count }), ...pages];
    }
    case 'put':
      return [keys.encodePutResponse({ header: head }), ...result.previous];
    case 'delete':
      return [keys.encodeDeleteRangeResponse({ header: head, deleted: result.keys }), ...result.previous];
    case 'transaction': {
      const responses = result.results.flatMap((inner) => {
        const parts = partsOf(inner, inner.kind === 'transaction' ? {} : { revision: inner.revision });
        return field(TAG_FIELD_3, field(responseTags[inner.kind], parts));
      });
      return [kv.encodeTxnResponse({ header: head, succeeded: result.succeeded }), ...responses];
    }
  }
}

/** The parts of a field whose value is the message `parts`. */
function field(tag: number, parts: readonly Uint8Array[]): Uint8Array[] {
  const length = bytesOf(parts);
  const head = new Uint8Array(1 + varintBytes(length));
  head[0] = tag;
  writeVarint(head, 1, length);
  return [head, ...parts];
}

function bytesOf(parts: readonly Uint8Array[]): number {
  return parts.reduce((sum, part) => sum + part.length, 0);
}

function joined(parts: readonly Uint8Array[], call: MethodCall): Uint8Array | Promise<Uint8Array> {
  const bytes = bytesOf(parts);
  return bytes <= COPY_BYTES_MAX ? Buffer.concat(parts, bytes) : joinedInSlices(parts, bytes, call);
}

async function joinedInSlices(parts: readonly Uint8Array[], bytes: number, { clock }: MethodCall): Promise<Uint8Array> {
  const whole = Buffer.allocUnsafe(bytes);
  let at = 0;
  let sliceStart = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
    if (at - sliceStart < COPY_BYTES_MAX) continue;
    sliceStart = at;
    await new Promise<void>((resolve) => clock.defer(resolve));
  }
  return whole;
}
