/**
 * Converts requests of etcd's KV service, and refuses invalid ones in etcd's order. Byte fields of a request are only
 * valid until the first `await`, so those that reads need are copied.
 */
import { EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import type { Compare, CompareTarget } from '@kvorum/core/kv/transaction.js';
import * as keys from '@kvorum/protocol/etcd/keys.js';
import * as kv from '@kvorum/protocol/etcd/kv.js';
import type { RangeQuery, RevisionFilter } from '../../service/range-reader.js';
import type { WholeOperation, WholeTxn } from '../../service/operations/whole-txn.js';
import { ownLease } from './etcd-call.js';
import { etcdError } from './etcd-errors.js';

export type Get = { readonly kind: 'get'; readonly consistency: 'serializable' | 'linearizable' } & RangeQuery;

const sortTargets = ['key', 'version', 'createRevision', 'modRevision', 'value'] as const;
const results = ['equal', 'greater', 'less', 'notEqual'] as const;

/** Outside a transaction, every negative revision is the newest. */
export function getOf(request: keys.RangeRequest, isInTxn = false): Get {
  const { key, rangeEnd, limit, revision, sortOrder } = request;
  if (key.length === 0) throw etcdError('emptyKey');
  const sortBy = sortTargets[request.sortTarget];
  if (sortBy === undefined || sortOrder < keys.SortOrder.NONE || sortOrder > keys.SortOrder.DESCEND)
    throw etcdError('invalidSort');
  return {
    kind: 'get',
    key: key.slice(),
    rangeEnd: rangeEnd.length === 0 ? undefined : rangeEnd.slice(),
    revision: revision > 0 || (isInTxn && revision < 0) ? revision : undefined,
    filter: filterOf(request),
    sortBy,
    reverse: sortOrder === keys.SortOrder.DESCEND,
    limit: Math.max(limit, 0),
    keysOnly: request.keysOnly,
    countOnly: request.countOnly,
    consistency: request.serializable ? 'serializable' : 'linearizable',
  };
}

/** 0 is no bound. A negative one counts. */
export function filterOf(request: keys.RangeRequest): RevisionFilter | undefined {
  const { minCreateRevision, maxCreateRevision, minModRevision, maxModRevision } = request;
  if (minCreateRevision === 0 && maxCreateRevision === 0 && minModRevision === 0 && maxModRevision === 0)
    return undefined;
  return {
    minCreateRevision,
    maxCreateRevision: maxCreateRevision || undefined,
    minModRevision,
    maxModRevision: maxModRevision || undefined,
  };
}

export function putOf({ key, value, lease, prevKv, ignoreValue, ignoreLease }: keys.PutRequest): WholeOperation {
  if (key.length === 0) throw etcdError('emptyKey');
  if (ignoreValue && value.length > 0) throw etcdError('valueProvided');
  if (ignoreLease && lease !== 0n) throw etcdError('leaseProvided');
  return {
    kind: 'put',
    key: prevKv ? key.slice() : key,
    value,
    lease: ownLease(lease),
    ttlMs: ignoreLease ? 'keep' : undefined,
    existing: ignoreValue ? 'keepValue' : ignoreLease ? 'replaceValue' : undefined,
    prevKv,
  };
}

export function deleteOf({ key, rangeEnd, prevKv }: keys.DeleteRangeRequest): WholeOperation {
  if (key.length === 0) throw etcdError('emptyKey');
  const end = rangeEnd.length === 0 ? undefined : rangeEnd.slice();
  return { kind: 'delete', key: prevKv ? key.slice() : key, rangeEnd: end, prevKv };
}

/**
 * The longest of its three lists counts against the limit, and nested transactions get what is left of it.
 * @param copies whether the bytes of comparisons are copied
 */
export function txnOf({ compare, success, failure }: kv.TxnRequest, copies: boolean, most: number): WholeTxn {
  const left = most - Math.max(compare.length, success.length, failure.length);
  if (left < 0) throw etcdError('tooManyOperations');
  return {
    compares: compare.map((each) => compareOf(each, copies)),
    success: success.map((each) => operationOf(each, copies, left)),
    failure: failure.map((each) => operationOf(each, copies, left)),
  };
}

function operationOf(operation: kv.RequestOp, copies: boolean, left: number): WholeOperation {
  const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
  if (requestPut !== undefined) return putOf(requestPut);
  if (requestRange !== undefined) return getOf(requestRange, true);
  if (requestDeleteRange !== undefined) return deleteOf(requestDeleteRange);
  // etcd has this error for an empty operation.
  if (requestTxn === undefined) throw etcdError('keyNotFound');
  return { kind: 'transaction', transaction: txnOf(requestTxn, copies, left) };
}

function compareOf(message: kv.Compare, copies: boolean): Compare {
  if (message.key.length === 0) throw etcdError('emptyKey');
  const key = copies ? message.key.slice() : message.key;
  const rangeEnd = message.rangeEnd.length === 0 ? undefined : message.rangeEnd.slice();
  const result = results[message.result];
  const { target } = message;
  if (target === kv.CompareTarget.VALUE) {
    // An unknown result holds for every key that exists.
    if (result === undefined) return { key, rangeEnd, result: 'greater', target: 'version', operand: 0 };
    const value = message.value ?? EMPTY_BYTES;
    return { key, rangeEnd, result, target: 'value', operand: copies ? value.slice() : value };
  }
  if (result === undefined) return constant(key, rangeEnd, true);
  if (target === kv.CompareTarget.LEASE) {
    const lease = message.lease ?? 0n;
    if (result === 'less' || result === 'greater')
      return { key, rangeEnd, result, target: 'signedLease', operand: lease };
    return { key, rangeEnd, result, target: 'lease', operand: ownLease(lease) };
  }
  const counter = counterTargets[target];
  // With an unknown target, both sides count as equal.
  if (counter === undefined) return constant(key, rangeEnd, result === 'equal');
  const operand = message[counter] ?? 0;
  if (operand < 0) return constant(key, rangeEnd, result === 'greater' || result === 'notEqual');
  return { key, rangeEnd, result, target: counter, operand };
}

const counterTargets = ['version', 'createRevision', 'modRevision'] as const satisfies CompareTarget['target'][];

/** A comparison that does not depend on its keys. It still needs the right to read them. */
function constant(key: Uint8Array, rangeEnd: Uint8Array | undefined, holds: boolean): Compare {
  return { key, rangeEnd, result: 'less', target: 'version', operand: holds ? Number.MAX_SAFE_INTEGER : 0 };
}
