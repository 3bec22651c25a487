/**
 * The limits of requests that an operator can raise. Only the node that a client calls applies its own. Everything
 * after that takes the ceilings, so replicas stay equal whatever their options are.
 */
import { FEATURE_LEVEL_MAX } from '@kvorum/core/kv/feature-level.js';
import { OPERATIONS_CEILING } from '@kvorum/core/kv/transaction.js';
import { requestBytesCeiling, requestBytesMax, txnOperationsMax } from '@kvorum/protocol';

export interface RequestLimits {
  readonly maxRequestBytes: number;
  /** Only for etcd's API: a session stores the results of its transactions in one row. */
  readonly maxTxnOps: number;
  /** The feature level of the system shard, which all nodes have. */
  readonly featureLevel: () => number;
}

export const defaultLimits: RequestLimits = {
  maxRequestBytes: requestBytesMax,
  maxTxnOps: txnOperationsMax,
  featureLevel: () => FEATURE_LEVEL_MAX,
};

export const ceilings: RequestLimits = {
  ...defaultLimits,
  maxRequestBytes: requestBytesCeiling,
  maxTxnOps: OPERATIONS_CEILING,
};
