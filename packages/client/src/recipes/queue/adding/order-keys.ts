/**
 * Reads `order` keys, and deletes them when their jobs are gone. Such a key tells later producers the time of the
 * newest jobs, so that a slow clock cannot put a job ahead of them (`adder.ts`).
 *
 * A job that was added alone has its own key, which is deleted with it. Jobs that were added together share one, and
 * can end in any order. There is no reference count: each transaction that deletes such a job also reads whether any of
 * the others is left, and if none is, a second transaction deletes the key.
 */
import { queueKey } from '@kvorum/protocol/internal/recipe-keys.js';
import type { Txn, TxnResult, TxnRows } from '../../../kv/txn.js';
import { type RecipeDeps, wallMs } from '../../recipe.js';
import type { Deadline } from '../helpers/deadline.js';
import {
  type JobKeys,
  nameIn,
  orderName,
  type Position,
  PRIORITY_MS,
  priorityEndMs,
  timeOfOrder,
} from '../formats/job-keys.js';
import type { QueueCall } from '../formats/queue-prefix.js';

/** A position behind all jobs of one priority that are waiting below a prefix. */
export interface End extends Omit<Position, 'index'> {
  readonly prefix: string;
}

interface Removal {
  readonly succeeded: boolean;
  readonly results: readonly unknown[];
  /**
   * Resolves when the shared keys are deleted, or their deletion has failed. A key that stays does no harm, and
   * expires.
   */
  readonly cleanUp: Promise<unknown> | undefined;
}

/** This ttl removes the `order` keys that nobody has deleted. A clock that is behind by less has caught up by then. */
export const ORDER_TTL_MS = 86_400_000;

export async function readEnd({ deps, prefix, deadline }: QueueCall, priority: number): Promise<End> {
  const { kv, random } = deps;
  const order = queueKey(prefix, 'order');
  for (let start = order + firstOrderName(priority, wallMs(deps)); ;) {
    const list = kv.list({ prefix: order, start, limit: 1, keysOnly: true, ...deadline.step() });
    const key = (await list.toArray())[0]?.keyText() ?? order;
    const name = nameIn(key, order);
    if (name !== undefined) {
      const timeMs = Math.max(timeOfOrder(name), wallMs(deps) - priority * PRIORITY_MS);
      return { prefix, timeMs, revision: await list.revision(), chance: random.next() };
    }
    // Skips a queue such as `QUEUE/order/x`.
    start = `${key.slice(0, key.indexOf('/', order.length))}0`;
  }
}

/** Where the `order` keys of a priority begin. */
export function firstOrderName(priority: number, nowMs: number): string {
  // The keys of a queue named `QUEUE/order` come before `v`, and the times of four centuries after it.
  return priority === 0 ? 'v' : orderName(priorityEndMs(priority, nowMs));
}

/** Commits a transaction that deletes these jobs, with one more operation for each different `order` key. */
export async function commitRemoval(
  kv: Pick<RecipeDeps['kv'], 'txn'>,
  txn: Txn,
  jobs: readonly JobKeys[],
  deadline?: Deadline,
): Promise<Removal> {
  const removeShared = removeOrderKeys(kv, txn, jobs, deadline);
  const answer = await txn.commit(deadline?.step());
  return { ...answer, cleanUp: removeShared(answer) };
}

/**
 * Like {@link commitRemoval}, for a caller that commits the transaction itself, and passes the answer to the returned
 * function. The transaction must have no list so far.
 */
export function removeOrderKeys(
  kv: Pick<RecipeDeps['kv'], 'txn'>,
  txn: Txn,
  jobs: readonly JobKeys[],
  deadline?: Deadline,
): (answer: TxnResult<readonly unknown[], unknown>) => Removal['cleanUp'] {
  const batches = new Map<string, string>();
  for (const { order, batch } of jobs) {
    if (order === undefined) continue;
    if (batch === undefined) txn.delete(order);
    else batches.set(batch, order);
  }
  for (const prefix of batches.keys()) txn.list({ prefix, limit: 1, keysOnly: true });
  return ({ succeeded, results, revision }) => {
    const left = succeeded ? results.filter(isRows) : [];
    const unused = [...batches.values()].filter((_, at) => left[at]?.rows.length === 0 && !left[at].more);
    if (unused.length === 0) return undefined;
    const deleting = kv.txn();
    // A long `addMany` writes its key again with each part.
    for (const order of unused) deleting.if(order, 'modRevision', '<', revision + 1).delete(order);
    const cleanUp = async (): Promise<unknown> => deleting.commit(deadline?.step());
    return cleanUp().catch(() => undefined);
  };
}

function isRows(result: unknown): result is TxnRows {
  return typeof result === 'object' && result !== null && 'rows' in result;
}
