/** Comparisons of numbers in transactions: their checks, and the choice between numbers and bytes. */
import { DECIMAL_BYTES_MAX, scaledDecimal } from '@kvorum/core/kv/decimal.js';
import { comparesNumbers, hasCompare } from '@kvorum/core/kv/transaction.js';
import type { Txn, TxnCompare, TxnOperation } from '../kv-service.js';
import { tooOldNodes } from '../public-errors.js';
import { refused } from '../refused.js';
import type { RequestLimits } from '../request-limits.js';

export function checkNumbers(txn: Txn, limits: RequestLimits): void {
  const allowed = `up to ${DECIMAL_BYTES_MAX} characters, as in -99.50`;
  if (hasCompare(txn, hasBadOperand)) throw refused('value', 'the operand is not a decimal number', allowed);
  if (comparesNumbers(txn) && !limits.knowsNumbers()) throw tooOldNodes();
}

export function prefersNumber(compare: TxnCompare): compare is TxnCompare & { readonly operand: Uint8Array } {
  return compare.target === 'value' && compare.prefersNumber === true;
}

/** The transaction in which each comparison that prefers a number has one. */
export function withNumbers({ compares, success, failure }: Txn): Txn {
  const within = (step: TxnOperation): TxnOperation =>
    step.kind === 'transaction' ? { ...step, transaction: withNumbers(step.transaction) } : step;
  const chosen = compares.map((each) => (prefersNumber(each) ? { ...each, target: 'number' as const } : each));
  return { compares: chosen, success: success.map(within), failure: failure.map(within) };
}

function hasBadOperand(compare: TxnCompare): boolean {
  return (compare.target === 'number' || prefersNumber(compare)) && scaledDecimal(compare.operand) === undefined;
}
