/**
 * The steps of a transaction for its audit line. They are made at once, because the caller reuses its bytes.
 *
 * For example, take "if `a` exists, delete `old/`, else put `b`" with `audit: writes`. `noteTxn` notes the delete and
 * the put, but not the comparison, which is a read. If `a` existed, `stepsOf` then gives the delete with its number of
 * keys. After a timeout it gives both, because either may have run.
 */
import type { KeyRange } from '@kvorum/core/kv/read-types.js';
import type { Operation, Transaction } from '@kvorum/core/kv/transaction.js';
import { endOfPrefix } from '@kvorum/core/kv/claims/claim.js';
import type { TxnBranchResult } from '../kv-service.js';
import { touched } from '../operation.js';
import type { WholeBranch } from '../operations/whole-txn.js';
import { type Line, type Step, shownRange } from './line.js';

export const STEPS_MAX = 128;

export interface NotedStep {
  readonly step: Step;
  /** Otherwise it is shown only as a part of a large delete. */
  readonly isWanted: boolean;
  readonly isRangeDelete: boolean;
}

/** Each operation has its place in its branch; undefined if it is never shown. */
export interface NotedTxn {
  readonly compares: readonly (NotedStep | undefined)[];
  readonly success: readonly (NotedStep | NotedTxn | undefined)[];
  readonly failure: NotedTxn['success'];
}

export function isRangeDelete(operation: Operation): boolean {
  return operation.kind === 'delete' && operation.rangeEnd !== undefined;
}

export function isWrite({ kind }: Operation): boolean {
  return kind !== 'get' && kind !== 'transaction';
}

export function noteTxn(txn: Transaction, wants: (isWrite: boolean, range: KeyRange) => boolean): NotedTxn {
  const noted = (operation: string, range: KeyRange, isWanted: boolean, isRangeDelete = false) =>
    isWanted || isRangeDelete ? { step: { operation, ...shownRange(range) }, isWanted, isRangeDelete } : undefined;
  const noteOne = (operation: Operation): NotedStep | NotedTxn | undefined => {
    if (operation.kind === 'transaction') return noteTxn(operation.transaction, wants);
    const range =
      operation.kind === 'claim'
        ? { start: operation.marks, end: endOfPrefix(operation.marks) }
        : touched('read', operation.key, 'rangeEnd' in operation ? operation.rangeEnd : undefined);
    return noted(operation.kind, range, wants(isWrite(operation), range), isRangeDelete(operation));
  };
  const compares = txn.compares
    .map(({ key, rangeEnd }) => touched('read', key, rangeEnd))
    .map((range) => noted('compare', range, wants(false, range)));
  return { compares, success: txn.success.map(noteOne), failure: txn.failure.map(noteOne) };
}

/** Those that ran, with the number of deleted keys. Without a result, those of both branches. */
export function stepsOf({ compares, success, failure }: NotedTxn, ran?: TxnBranchResult | WholeBranch): NotedStep[] {
  const branch = ran === undefined ? [...success, ...failure] : ran.succeeded ? success : failure;
  const steps = branch.flatMap((noted, at) => {
    const result = ran?.results[at];
    if (noted === undefined) return [];
    if (!('step' in noted)) return stepsOf(noted, result?.kind === 'transaction' ? result : undefined);
    if (result?.kind === 'delete') noted.step.deleted = 'deleted' in result ? result.deleted : result.keys;
    return noted;
  });
  return [...compares.filter((noted) => noted !== undefined), ...steps];
}

/** A list that is too long keeps the steps that deleted most. */
export function setSteps(line: Line, noted: readonly NotedStep[]): void {
  const steps = noted.map(({ step }) => step);
  line.steps = steps;
  if (steps.length <= STEPS_MAX) return;
  line.moreSteps = steps.length - STEPS_MAX;
  steps.sort((a, b) => (b.deleted ?? 0) - (a.deleted ?? 0)).length = STEPS_MAX;
}
