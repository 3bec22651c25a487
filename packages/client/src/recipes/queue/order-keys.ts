/**
 * Deletes `order` keys when their jobs are gone. Such a key tells later producers the time of the newest jobs, so that
 * a slow clock cannot put a job ahead of them (`adder.ts`).
 *
 * A job that was added alone has its own key, which is deleted with it. Jobs that were added together share one, and
 * can end in any order. There is no reference count: each transaction that deletes such a job also reads whether any of
 * the others is left, and if none is, a second one deletes the key.
 */
import type { Txn, TxnResult, TxnRows } from '../../kv/txn.js';
import type { RecipeDeps } from '../recipe.js';
import type { Deadline } from './deadline.js';
import type { JobKeys } from './job-keys.js';

interface Removal {
  readonly succeeded: boolean;
  readonly results: readonly unknown[];
  /** Resolves when the shared keys are deleted, or that has failed. A key that stays does no harm, and expires. */
  readonly cleanUp: Promise<unknown> | undefined;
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

/** For a caller that commits the transaction itself, and then passes on its answer. It must have no list so far. */
export function removeOrderKeys(
  kv: Pick<RecipeDeps['kv'], 'txn'>,
  txn: Txn,
  jobs: readonly JobKeys[],
  deadline?: Deadline,
): (answer: TxnResult<readonly unknown[], unknown>) => Removal['cleanUp'] {
  const groups = new Map<string, string>();
  for (const { order, group } of jobs) {
    if (order === undefined) continue;
    if (group === undefined) txn.delete(order);
    else groups.set(group, order);
  }
  for (const prefix of groups.keys()) txn.list({ prefix, limit: 1, keysOnly: true });
  return ({ succeeded, results, revision }) => {
    const left = succeeded ? results.filter(isRows) : [];
    const unused = [...groups.values()].filter((_, at) => left[at]?.rows.length === 0 && !left[at].more);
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
