/**
 * Strict serializability of transactions, in O(n log n): one order explains all answers, and agrees with real time.
 *
 * The order is that of the store's revisions. No two transactions write the same value, so a transaction without an
 * answer is placed where one of its values was seen. Each one that writes also leaves a receipt (`txn-source.ts`), so
 * at the end it is known whether it happened. Then all are repeated on a simple model, which must give the same
 * results.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Operation, SeenKey } from '../workload/history.js';
import type { TxnRequest, TxnResult } from '../workload/txn-words.js';
import type { FinalState } from './acknowledged-writes.js';
import { newestAnswered } from './revision-times.js';
import { SeenTxns } from './seen-txns.js';
import { reportedWrites } from './reported-writes.js';
import { TxnModel } from './txn-model.js';
import type { Report } from './violation.js';

/** A transaction that happened. */
interface Placed {
  readonly operation: Operation;
  readonly request: TxnRequest;
  readonly revision: number;
  /** A transaction that only read comes after the write of its revision. */
  readonly isWriter: boolean;
}

/**
 * Returns the number of transactions that fit.
 *
 * @param final undefined if the run was cut short: then only transactions before the first with unknown outcome are
 * checked
 */
export function checkTransactions(
  operations: readonly Operation[],
  final: FinalState | undefined,
  report: Report,
): number {
  const seen = new SeenTxns(operations, final, report);
  const newestAt = newestAnswered(operations, ({ answeredAt }) => answeredAt);
  const placed: Placed[] = [];
  let end = Number.POSITIVE_INFINITY;
  for (const operation of operations) {
    const { request, answer, invokedAt } = operation;
    if (request.kind !== 'txn') continue;
    const revision = seen.revisionOf(operation);
    const isWriter = answer.kind !== 'committed' || reportedWrites(operation).length > 0;
    if (revision !== undefined) placed.push({ operation, request, revision, isWriter });
    else if (final === undefined && answer.kind === 'unknown') end = Math.min(end, newestAt(invokedAt));
  }
  const ordered = placed
    .filter(({ revision }) => revision <= end)
    .sort((a, b) => a.revision - b.revision || Number(b.isWriter) - Number(a.isWriter));
  checkOrder(ordered, operations, newestAt, report);
  const model = new TxnModel();
  // After the first one that does not fit, more errors would only be consequences.
  if (!ordered.every((txn) => isExplained(txn, model, seen, report))) return 0;
  if (final === undefined) return ordered.length;
  for (const key of seen.keys) {
    const found = seen.inTheEnd(key);
    if (isDeepStrictEqual(found, model.get(key))) continue;
    report(`in the end ${seen.difference(key, found, model.get(key))}`);
    return 0;
  }
  return ordered.length;
}

/** Each revision belongs to one writer, and is later than everything that was reported before its request. */
function checkOrder(
  ordered: readonly Placed[],
  operations: readonly Operation[],
  newestAt: (at: number) => number,
  report: Report,
): void {
  const writers = new Map<number, number>();
  for (const operation of operations) {
    if (operation.request.kind === 'txn') continue;
    for (const { revision } of reportedWrites(operation)) writers.set(revision, operation.id);
  }
  for (const { operation, revision, isWriter } of ordered) {
    const { id, invokedAt } = operation;
    const reported = newestAt(invokedAt);
    if (revision < reported + (isWriter ? 1 : 0))
      report(`operation ${id} stands at revision ${revision}, though ${reported} was told before it was asked`);
    if (!isWriter) continue;
    const other = writers.get(revision);
    if (other !== undefined) report(`operations ${other} and ${id} both wrote revision ${revision}`);
    writers.set(revision, id);
  }
}

/** Repeats the transaction on the model; false if the results differ. */
function isExplained(
  { operation, request, revision }: Placed,
  model: TxnModel,
  seen: SeenTxns,
  report: Report,
): boolean {
  const { id, answer } = operation;
  const failed = request.compares.find((compare) => !model.holds(compare));
  const succeeded = failed === undefined;
  const reported = answer.kind === 'committed' ? answer : undefined;
  if (reported !== undefined && reported.succeeded !== succeeded) {
    const why = failed === undefined ? 'all of its comparisons hold' : `${JSON.stringify(failed)} does not hold`;
    report(`operation ${id} took the wrong branch at revision ${revision}: ${why}`);
    return false;
  }
  const steps = succeeded ? request.success : request.failure;
  for (const [at, step] of steps.entries()) {
    const expected = model.step(step, revision);
    const result = reported?.results[at];
    if (reported === undefined || (result?.kind === 'rows' && result.rows === undefined)) continue;
    if (isDeepStrictEqual(result, expected)) continue;
    report(`operation ${id} at revision ${revision}: ${differenceOf(result, expected, seen)}`);
    return false;
  }
  return true;
}

function differenceOf(reported: TxnResult | undefined, expected: TxnResult, seen: SeenTxns): string {
  const [rows, others] = [rowsOf(reported), rowsOf(expected)];
  for (const key of new Set([...others.keys(), ...rows.keys()])) {
    if (!isDeepStrictEqual(rows.get(key), others.get(key))) return seen.difference(key, rows.get(key), others.get(key));
  }
  return `it was told ${JSON.stringify(reported)}, not ${JSON.stringify(expected)}`;
}

function rowsOf(result: TxnResult | undefined): ReadonlyMap<string, SeenKey> {
  return new Map(result?.kind === 'rows' ? result.rows?.map((row) => [row.key, row]) : []);
}
