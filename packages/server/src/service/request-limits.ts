/**
 * The limits of requests that an operator can raise. Only the node that a client calls applies its own. Everything
 * after that takes the ceilings, so replicas stay equal whatever their options are.
 */
import { OPERATIONS_CEILING } from '@kvorum/core/kv/transaction.js';
import { requestBytesCeiling, requestBytesMax, txnOperationsMax } from '@kvorum/protocol';

export interface RequestLimits {
  readonly maxRequestBytes: number;
  /** Only for etcd's API: a session stores the results of its transactions in one row. */
  readonly maxTxnOps: number;
}

export const defaultLimits: RequestLimits = { maxRequestBytes: requestBytesMax, maxTxnOps: txnOperationsMax };

export const ceilings: RequestLimits = { maxRequestBytes: requestBytesCeiling, maxTxnOps: OPERATIONS_CEILING };
