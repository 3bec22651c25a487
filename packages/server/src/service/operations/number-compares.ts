/** Comparisons of numbers in transactions: their check, and the form in which nodes of 0.7.0 forward some. */
import { DECIMAL_BYTES_MAX, scaledDecimal } from '@kvorum/core/kv/decimal.js';
import { hasCompare } from '@kvorum/core/kv/transaction.js';
import type { Txn, TxnCompare, TxnOperation } from '../kv-service.js';
import { refused } from '../refused.js';

export function checkNumbers(txn: Txn): void {
  const allowed = `up to ${DECIMAL_BYTES_MAX} characters, as in -99.50`;
  if (hasCompare(txn, hasBadOperand)) throw refused('value', 'the operand is not a decimal number', allowed);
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
