/**
 * Transactions as plain data: comparisons on the state before the transaction, and what to do when all of them hold, or
 * when one doesn't. Also their limits.
 */
import { compareBytes } from '../base/bytes.js';
import { type ClaimOperation, claimProblem } from './claims/claim.js';
import { limitOf } from './command.js';

/**
 * Most operations in each branch, including both branches of nested transactions. The same limit applies to
 * comparisons.
 */
export const TRANSACTION_OPERATIONS_MAX = 128;

/** The same limit without a session: for etcd's API, and for nodes, which change all shards of a keyspace in one. */
export const OWN_OPERATIONS_MAX = 1_024;

/** How far an operator can raise it. */
export const OPERATIONS_CEILING = 10_000;

/** Most levels of nested transactions, including the outermost. */
export const TRANSACTION_DEPTH_MAX = 8;

/** Without comparisons `success` is executed. */
export interface Transaction {
  readonly compares: readonly Compare[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}

/**
 * The operations of a branch run in order, all at one revision; each sees the effects of those before it. No key may be
 * written twice.
 */
export type Operation =
  GetOperation | PutOperation | DeleteOperation | IncrementOperation | ClaimOperation | NestedTransaction;

/** Marks where a read happens. The values are read afterwards, as of that point (`TransactionOutcome`). */
export interface GetOperation {
  readonly kind: 'get';
  readonly key: Uint8Array;
  /** For [key, rangeEnd), as in a delete. */
  readonly rangeEnd: Uint8Array | undefined;
  /**
   * The read is of this revision (not 0) instead. Unless it was readable before the transaction, nothing is written.
   * For negative ones, see {@link isCompactedRead}.
   */
  readonly revision?: number | undefined;
}

export interface PutOperation {
  readonly kind: 'put';
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** 0n for none. */
  readonly lease: bigint;
  /** As in a single put (`PutOptions`). */
  readonly ttlMs: number | 'keep' | undefined;
  /** The key must exist, or the transaction writes nothing. With `keepValue`, `value` must be empty. */
  readonly existing?: 'replaceValue' | 'keepValue' | undefined;
}

export interface DeleteOperation {
  readonly kind: 'delete';
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array | undefined;
}

/** Like a single increment (`IncrementOptions`). If it is refused, the whole transaction writes nothing. */
export interface IncrementOperation {
  readonly kind: 'increment';
  readonly key: Uint8Array;
  readonly by: number;
  readonly min: number;
  readonly max: number;
  readonly ttlMs: number | undefined;
}

/** Its comparisons, too, use the state before the outermost transaction. */
export interface NestedTransaction {
  readonly kind: 'transaction';
  readonly transaction: Transaction;
}

/** The log and the gRPC API identify a result by its position in this list. */
export const COMPARE_RESULTS = ['equal', 'greater', 'less', 'notEqual', 'greaterOrEqual', 'lessOrEqual'] as const;

/** How the key's value must compare to `operand`. */
export type CompareResult = (typeof COMPARE_RESULTS)[number];

/**
 * Must hold for the key, or for every existing key in [key, rangeEnd). For a key that doesn't exist all numbers are 0,
 * and no comparison of its value holds; an empty range is compared like such a key.
 */
export type Compare = {
  readonly result: CompareResult;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array | undefined;
} & CompareTarget;

/**
 * What is compared, and with what. A lease is an unsigned 64-bit number; `signedLease` reads the same bits as a signed
 * one. `value` compares bytes, and `number` reads value and operand as decimal numbers (`decimal.ts`). The others are
 * integers ≥ 0.
 */
export type CompareTarget =
  | { readonly target: 'version' | 'createRevision' | 'modRevision'; readonly operand: number }
  | { readonly target: 'value' | 'number'; readonly operand: Uint8Array }
  | { readonly target: 'lease' | 'signedLease'; readonly operand: bigint };

/** Why a well-formed transaction is refused. */
export type TransactionProblem = 'tooManyOperations' | 'tooDeep' | 'duplicateKey';

/** Checks a transaction before it is proposed; undefined when it is valid. */
export function transactionProblem(
  transaction: Transaction,
  operationsMax?: number,
): TransactionProblem | 'badClaim' | undefined {
  const problem = sizeProblem(transaction, operationsMax) ?? (hasBadClaim(transaction) ? 'badClaim' : undefined);
  return problem ?? (writesKeyTwice(transaction) ? 'duplicateKey' : undefined);
}

/** Whether a claim is invalid, or anywhere but at the end of an outermost branch. */
export function hasBadClaim({ success, failure }: Transaction): boolean {
  return success.some(isBadClaim) || failure.some(isBadClaim);
}

function isBadClaim(operation: Operation, at: number, branch: readonly Operation[]): boolean {
  if (isNested(operation)) return hasOperation(operation.transaction, ({ kind }) => kind === 'claim');
  return operation.kind === 'claim' && (at < branch.length - 1 || claimProblem(operation) !== undefined);
}

/** Of a valid transaction. */
export function hasClaim({ success, failure }: Transaction): boolean {
  return success.at(-1)?.kind === 'claim' || failure.at(-1)?.kind === 'claim';
}

/** The first part of that check, which reads no keys. */
export function sizeProblem(
  transaction: Transaction,
  operationsMax = TRANSACTION_OPERATIONS_MAX,
): TransactionProblem | undefined {
  if (isDeeper(transaction, TRANSACTION_DEPTH_MAX)) return 'tooDeep';
  const { success, failure } = transaction;
  const most = Math.max(comparesIn(transaction), operationsIn(success), operationsIn(failure));
  return most > operationsMax ? 'tooManyOperations' : undefined;
}

/** The second part. */
export function writesKeyTwice({ success, failure }: Transaction): boolean {
  return writesTwice(success) || writesTwice(failure);
}

/** The single keys whose stored values are read when the transaction is applied, in any branch. */
export function keysWithUsedValues({ compares, success, failure }: Transaction, keys: Uint8Array[] = []): Uint8Array[] {
  for (const { target, key } of compares) if (readsValue(target)) keys.push(key);
  for (const each of [...success, ...failure]) {
    if (isNested(each)) keysWithUsedValues(each.transaction, keys);
    else if (each.kind === 'increment' || (each.kind === 'put' && each.existing === 'keepValue')) keys.push(each.key);
  }
  return keys;
}

/** Whether the target needs the key's record, and not only the index. */
export function readsValue(target: Compare['target']): target is 'value' | 'number' {
  return target === 'value' || target === 'number';
}

/** Whether `test` is true for a comparison at any depth. */
export function hasCompare(transaction: Transaction, test: (compare: Compare) => boolean): boolean {
  return transaction.compares.some(test) || nestedIn(transaction).some((nested) => hasCompare(nested, test));
}

export function comparesNumbers(transaction: Transaction): boolean {
  return hasCompare(transaction, ({ target }) => target === 'number');
}

export function comparesOrEqual(transaction: Transaction): boolean {
  return hasCompare(transaction, ({ result }) => result === 'greaterOrEqual' || result === 'lessOrEqual');
}

/** Whether any branch puts, increments or claims a key. */
export function storesData(transaction: Transaction): boolean {
  return hasOperation(transaction, isStoring);
}

/** Whether `test` is true for an operation of any branch, at any depth. */
export function hasOperation({ success, failure }: Transaction, test: (operation: Operation) => boolean): boolean {
  for (const each of success) if (test(each) || (isNested(each) && hasOperation(each.transaction, test))) return true;
  for (const each of failure) if (test(each) || (isNested(each) && hasOperation(each.transaction, test))) return true;
  return false;
}

/** As in etcd, a negative revision counts as compacted, except for -1 before the first compaction: that is the newest. */
export function isCompactedRead(revision: number, compactRevision: number): boolean {
  return revision < (compactRevision || -1);
}

/** Whether replicas at feature level 3 could not execute it, or their leader would refuse it for its size. */
export function needsLevel4(transaction: Transaction): boolean {
  const isLarge = sizeProblem(transaction) !== undefined;
  return isLarge || hasCompare(transaction, isSigned) || hasOperation(transaction, isOfLevel4);
}

function isSigned({ target }: Compare): boolean {
  return target === 'signedLease';
}

function isOfLevel4(operation: Operation): boolean {
  if (operation.kind === 'get') return operation.revision !== undefined;
  if (operation.kind === 'put') return operation.existing !== undefined;
  return operation.kind === 'increment';
}

/** An increment, or a comparison of numbers: a stored value can make it refuse its transaction. */
export type NumberPart = IncrementOperation | Compare;

/** Those of all branches. Sessions store positions in this list, so never change its order. */
export function numberPartsIn({ compares, success, failure }: Transaction, found: NumberPart[] = []): NumberPart[] {
  found.push(...compares.filter(({ target }) => target === 'number'));
  for (const operation of [...success, ...failure]) {
    if (operation.kind === 'increment') found.push(operation);
    else if (operation.kind === 'transaction') numberPartsIn(operation.transaction, found);
  }
  return found;
}

function isStoring({ kind }: Operation): boolean {
  return kind === 'put' || kind === 'increment' || kind === 'claim';
}

function nestedIn({ success, failure }: Transaction): readonly Transaction[] {
  if (!success.some(isNested) && !failure.some(isNested)) return NONE;
  return [...success, ...failure].filter(isNested).map(({ transaction }) => transaction);
}

const NONE: readonly Transaction[] = [];

function isNested(operation: Operation): operation is NestedTransaction {
  return operation.kind === 'transaction';
}

function isDeeper(transaction: Transaction, depth: number): boolean {
  return depth === 0 || nestedIn(transaction).some((nested) => isDeeper(nested, depth - 1));
}

function comparesIn(transaction: Transaction): number {
  return nestedIn(transaction).reduce((sum, nested) => sum + comparesIn(nested), transaction.compares.length);
}

function operationsIn(operations: readonly Operation[]): number {
  return operations.reduce((sum, operation) => {
    if (operation.kind !== 'transaction') return sum + 1;
    const { success, failure } = operation.transaction;
    return sum + 1 + operationsIn(success) + operationsIn(failure);
  }, 0);
}

/** A write, with the branches of nested transactions that lead to it. */
interface Write {
  readonly operation: PutOperation | DeleteOperation | IncrementOperation;
  readonly path: readonly { readonly at: number; readonly isSuccess: boolean }[];
}

/**
 * Whether a branch may write a key twice. Deletes may overlap: the later one finds nothing. Increments count as
 * puts. The puts are sorted, because comparing each pair of long keys would block the node.
 */
function writesTwice(operations: readonly Operation[]): boolean {
  if (!operations.some(isNested) && (operations.length < 2 || !operations.some(isStoring))) return false;
  if (operations.every((operation) => operation.kind === 'put')) {
    const sorted = operations.map(({ key }) => key).sort(compareBytes);
    return sorted.some((key, at) => endOfEqual(sorted, at + 1, key) > at + 1);
  }
  const writes = writesOf(operations, [], []);
  const puts = writes.filter(({ operation }) => isStoring(operation));
  puts.sort((a, b) => compareBytes(a.operation.key, b.operation.key));
  const keys = puts.map(({ operation }) => operation.key);
  const meets = (write: Write, from: number, end: number): boolean =>
    from < end && puts.slice(from, end).some((put) => canBothRun(put, write));
  return (
    puts.some((put, at) => meets(put, at + 1, endOfEqual(keys, at, put.operation.key))) ||
    writes.some((write) => write.operation.kind === 'delete' && meets(write, ...deletedAmong(keys, write.operation)))
  );
}

function writesOf(operations: readonly Operation[], path: Write['path'], found: Write[]): Write[] {
  for (const [at, operation] of operations.entries()) {
    if (operation.kind === 'transaction') {
      writesOf(operation.transaction.success, [...path, { at, isSuccess: true }], found);
      writesOf(operation.transaction.failure, [...path, { at, isSuccess: false }], found);
    } else if (operation.kind === 'claim') {
      const { namesKey: key, value, lease } = operation;
      if (key !== undefined) found.push({ operation: { kind: 'put', key, value, lease, ttlMs: undefined }, path });
    } else if (operation.kind !== 'get') found.push({ operation, path });
  }
  return found;
}

/** The positions [first, end) of the sorted keys that a delete covers. */
function deletedAmong(keys: readonly Uint8Array[], { key, rangeEnd }: DeleteOperation): [number, number] {
  const first = countBelow(keys, key, compareBytes);
  if (rangeEnd === undefined) return [first, endOfEqual(keys, first, key)];
  const limit = limitOf(rangeEnd);
  return [first, limit === undefined ? keys.length : countBelow(keys, limit, compareBytes)];
}

/** The first position at or after `from` that has another key. */
function endOfEqual(keys: readonly Uint8Array[], from: number, key: Uint8Array): number {
  for (let at = from; ; at += 1) {
    const other = keys[at];
    if (other === undefined || (other !== key && compareBytes(other, key) !== 0)) return at;
  }
}

/** Only one branch of a nested transaction is executed, so both may write the same keys. */
function canBothRun(one: Write, other: Write): boolean {
  for (const [depth, { at, isSuccess }] of one.path.entries()) {
    const step = other.path[depth];
    if (step?.at !== at) return true;
    if (step.isSuccess !== isSuccess) return false;
  }
  return true;
}

/** How many items of a sorted list are below `value`. */
export function countBelow<T>(sorted: readonly T[], value: T, order: (item: T, value: T) => number): number {
  let low = 0;
  for (let high = sorted.length; low < high;) {
    const middle = (low + high) >>> 1;
    const item = sorted[middle];
    if (item !== undefined && order(item, value) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
