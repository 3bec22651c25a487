/** The writes of one new job, for `add`, `addTo`, and the retry of a dead letter in a group. */
import { checkedMs } from '../../../kv/call-options.js';
import type { Txn, TxnBuilder } from '../../../kv/txn.js';
import { groupKey, type JobKeys } from '../formats/job-keys.js';
import type { JobSettings } from './new-job.js';
import { ORDER_TTL_MS } from './order-keys.js';
import type { QueueCall } from '../formats/queue-prefix.js';

interface Written {
  readonly keys: JobKeys;
  readonly json: Uint8Array | string;
  /**
   * Whether the job is the first of its group in this branch. Comparisons do not see the branch's writes, so only the
   * first job can become the head.
   */
  readonly isFirst: boolean;
  /**
   * Whether the job's time is later than the time that other producers have read. Such a job needs an `order` key even
   * if it is parked.
   */
  readonly isAhead?: boolean;
}

/** The operations that a job which can become the head of its group needs beyond those of a parked job. */
export const HEAD_OPERATIONS = 4;

/** Returns the `order` key that the transaction must also write, if any. */
export function writeJob(
  { deps, prefix }: Omit<QueueCall, 'deadline'>,
  txn: Txn,
  { keys, json, isFirst, isAhead = false }: Written,
  { delayMs, own }: Partial<JobSettings> = {},
): string | undefined {
  const { group, parked = '', order = '' } = keys;
  if (keys.pointer !== undefined) txn.set(keys.pointer, keys.name);
  if (own !== undefined) txn.set(keys.options, own);
  if (delayMs !== undefined) txn.set(keys.mark, '', { ttl: checkedMs(delayMs) });
  if (group === undefined) {
    txn.set(keys.job, json);
    return delayMs === undefined ? keys.order : undefined;
  }
  if (!isFirst) {
    txn.set(parked, json);
    return isAhead ? order : undefined;
  }
  const key = groupKey(prefix, group);
  const asHead = deps.kv.txn().if(key, 'version', '=', 0).set(keys.job, json).set(key, keys.name);
  if (!isAhead) asHead.set(order, '', { ttl: ORDER_TTL_MS });
  (txn as TxnBuilder).reserve(deps.keyspace)({ nested: asHead.else().set(parked, json) as TxnBuilder });
  return isAhead ? order : undefined;
}
