/**
 * Deletes `order` keys (see `adder.ts`) when their jobs are gone. A job that was added alone takes its key with it. Jobs
 * that were added together share a key and can end in any order, so each transaction reads whether any of them is left.
 */
import type { Txn, TxnRows } from '../../kv/txn.js';
import type { RecipeDeps } from '../recipe.js';
import type { Deadline } from './deadline.js';
import type { JobKeys } from './job-keys.js';

interface Removal {
  readonly succeeded: boolean;
  readonly results: readonly unknown[];
  /** Resolves when the shared keys are deleted, or that has failed. A key that stays does no harm, and expires. */
  readonly cleanUp?: Promise<unknown>;
}

/** Commits a transaction that deletes these jobs, with one more operation for each different `order` key. */
export async function commitRemoval(
  kv: RecipeDeps['kv'],
  txn: Txn,
  jobs: readonly JobKeys[],
  deadline?: Deadline,
): Promise<Removal> {
  const groups = new Map<string, string>();
  for (const { order, group } of jobs) {
    if (order === undefined) continue;
    if (group === undefined) txn.delete(order);
    else groups.set(group, order);
  }
  for (const prefix of groups.keys()) txn.list({ prefix, limit: 1, keysOnly: true });
  const { succeeded, results, revision } = await txn.commit(deadline?.step());
  const left = succeeded ? (results.slice(results.length - groups.size) as TxnRows[]) : [];
  const unused = [...groups.values()].filter((_, at) => left[at]?.rows.length === 0 && !left[at].more);
  if (unused.length === 0) return { succeeded, results };
  const deleting = kv.txn();
  // A long `addMany` writes its key again with each part.
  for (const order of unused) deleting.if(order, 'modRevision', '<', revision + 1).delete(order);
  const cleanUp = async (): Promise<unknown> => deleting.commit(deadline?.step());
  return { succeeded, results, cleanUp: cleanUp().catch(() => undefined) };
}
