/** The operation `txn`: proposes a transaction, and completes its result with reads of the state. Mere reads need no proposal. */
import { CompactedError } from '@kvorum/core/kv/errors.js';
import type { TransactionOutcome } from '@kvorum/core/kv/outcome.js';
import { SLICE_COST_MAX } from '@kvorum/core/kv/reader.js';
import { SUB_END } from '@kvorum/core/kv/revision.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import {
  comparesOrEqual,
  hasCompare,
  keysWithUsedValues,
  numberPartsIn,
  type Transaction,
} from '@kvorum/core/kv/transaction.js';
import { encodeTransaction, treeBytes } from '@kvorum/core/kv/transaction-codec.js';
import { checkMayWait, type Receiver, roomFor } from '../answer-room.js';
import { claimedKeys, rangesOfClaim } from './claims.js';
import { withoutHistory } from './key-operations.js';
import { pinned } from './list-operations.js';
import { expiryCheck } from './lone-get.js';
import { checkNumbers, prefersNumber, withNumbers } from './number-compares.js';
import type { ReadBudget } from '../batch.js';
import type { Txn, TxnBranchResult, TxnOperation, TxnOperationResult, TxnResult, WriteOptions } from '../kv-service.js';
import { defineOperation, touched, type TouchedRange } from '../operation.js';
import { notWritten, outcomeError, readsFailed, transactionRefused, txnAnswerFull } from '../public-errors.js';
import { checkTxn } from '../request-checks.js';
import { stampOf } from '../shard-kv-service.js';
import { copyRow, type ShardReader } from '../shard-reader.js';
import type { WholeTxn } from './whole-txn.js';

/** Maximum rows that all reads of one transaction return together; reading them takes about 2 ms. */
const ROWS_MAX = 1_000;
const BYTES_MAX = 1024 * 1024;

/** A node of 0.7.0 does not check the operators of a forwarded transaction, and would log an invalid command. */
export const TXN_OR_EQUAL = 'txnOrEqual';

export interface TxnRequest {
  readonly budget?: ReadBudget | undefined;
  readonly txn: Txn;
  readonly options: Pick<WriteOptions, 'session'>;
}

export const txn = defineOperation<TxnRequest, TxnResult>({
  name: 'txn',
  access: 'write',
  needs: 'keys',
  forWriter(running, { txn }, mayRead) {
    const hide = hiderOf(txn, mayRead);
    return running.then((result) => ({ ...result, results: hide(result) }));
  },
  ranges: ({ txn }) => rangesOf(txn),
  leases: ({ txn }) => leasesOf(txn),
  txnOf: ({ txn }) => txn,
  forwardedAs: ({ txn }) => (comparesOrEqual(txn) ? TXN_OR_EQUAL : undefined),
  // Without a key it does nothing, so it needs no session, and has no revision.
  merge: async (shards, { txn }) => ({ ...(await shards.run(0, { txn, options: {} })), revision: 0 }),
  check({ txn, options }, limits) {
    checkTxn(txn, options, limits);
    checkNumbers(txn);
  },
  async run(service, { txn: given, options, budget }, timeoutMs, owner, receiver) {
    const txn = hasCompare(given, prefersNumber) ? withNumbers(given) : given;
    service.reader.requireIntact(() => keysWithUsedValues(txn));
    service.checkDeletes(txn);
    checkMayWait(receiver, txn);
    // The writes of a session can name this transaction as an earlier one, so it must then be in the log.
    if (options.session === undefined && hasOnlyReads(txn)) {
      const { pin } = await pinned(service, {}, timeoutMs, () => rangesOf(txn));
      const results = txn.success.map(() => SUB_END);
      const outcome = { kind: 'transaction', revision: pin.revision, succeeded: true, results } as const;
      return Promise.try(() => resultOf(service.reader, txn, outcome, receiver, budget)).finally(() => pin.release());
    }
    const withoutExpired = expiryCheck(service, txn, timeoutMs);
    const outcome = await service.propose(
      encodeTransaction(txn, stampOf(options.session), service.pool),
      timeoutMs,
      owner,
    );
    if (outcome.kind === 'transactionRefused') throw transactionRefused(outcome, numberPartsIn(txn)[outcome.part]);
    if (outcome.kind === 'entryFull')
      throw notWritten('TOO_MANY_REQUESTS', 'too many keys are being claimed at once; try again in a moment');
    if (outcome.kind !== 'transaction') throw outcomeError(outcome, 'transaction');
    const result = resultOf(service.reader, txn, outcome, receiver, budget);
    return withoutExpired === undefined ? result : withoutExpired(await result);
  },
});

function hasOnlyReads({ compares, success, failure }: Txn): boolean {
  return compares.length + failure.length === 0 && success.length > 0 && success.every(({ kind }) => kind === 'get');
}

/** Includes both branches, because only the state decides which one runs. */
export function rangesOf({ compares, success, failure }: Txn | WholeTxn): TouchedRange[] {
  const ofOperations = [...success, ...failure].flatMap((operation) => {
    if (operation.kind === 'transaction') return rangesOf(operation.transaction);
    if (operation.kind === 'claim') return rangesOfClaim(operation);
    if (operation.kind === 'get') return touched('read', operation.key, operation.rangeEnd);
    const write = touched('write', operation.key, operation.kind === 'delete' ? operation.rangeEnd : undefined);
    const isRead =
      operation.kind === 'increment' ||
      ('prevKv' in operation && operation.prevKv === true) ||
      (operation.kind === 'put' && operation.existing !== undefined);
    return isRead ? [{ ...write, access: 'read' as const }, write] : write;
  });
  return [...compares.map(({ key, rangeEnd }) => touched('read', key, rangeEnd)), ...ofOperations];
}

/** Asks about the keys at once, because their bytes are not valid when the result comes. */
function hiderOf(txn: Txn, mayRead: (key: Uint8Array) => boolean): (branch: TxnBranchResult) => TxnOperationResult[] {
  const hiderOfOne = (operation: TxnOperation): ((result: TxnOperationResult) => TxnOperationResult) => {
    const inner = operation.kind === 'transaction' ? hiderOf(operation.transaction, mayRead) : undefined;
    const isReadable = operation.kind === 'put' && mayRead(operation.key);
    return (result) => {
      if (result.kind === 'transaction' && inner !== undefined) return { ...result, results: inner(result) };
      return result.kind === 'put' && !isReadable ? withoutHistory(result) : result;
    };
  };
  const [success, failure] = [txn.success.map(hiderOfOne), txn.failure.map(hiderOfOne)];
  return ({ succeeded, results }) =>
    results.map((result, at) => (succeeded ? success : failure)[at]?.(result) ?? result);
}

export function leasesOf({ success, failure }: Transaction): bigint[] {
  return [...success, ...failure].flatMap((operation) => {
    if (operation.kind === 'transaction') return leasesOf(operation.transaction);
    return operation.kind === 'put' || operation.kind === 'claim' ? (operation.lease ?? []) : [];
  });
}

/** Takes the size of its rows from the budget of a batch. Throws if it has rows, and less than nothing is left. */
export function spend(budget: ReadBudget | undefined, result: TxnBranchResult): void {
  if (budget === undefined) return;
  const bytes = rowBytesOf(result);
  if (bytes > 0 && budget.bytesLeft < 0) throw txnAnswerFull;
  budget.bytesLeft -= bytes;
}

function rowBytesOf({ results }: TxnBranchResult): number {
  let bytes = 0;
  for (const result of results) {
    if (result.kind === 'transaction') bytes += rowBytesOf(result);
    else if (result.kind === 'get') for (const { key, value } of result.rows) bytes += key.length + value.length;
    else if (result.kind === 'claim') for (const { kv } of result.keys) bytes += kv.key.length + kv.value.length;
  }
  return bytes;
}

function resultOf(
  reader: ShardReader,
  txn: Txn,
  outcome: TransactionOutcome,
  receiver: Receiver | undefined,
  budget: ReadBudget | undefined,
): TxnResult | Promise<TxnResult> {
  const { revision } = outcome;
  const fail = (error: unknown): never => {
    throw error === txnAnswerFull ? error : readsFailed(revision, error);
  };
  try {
    const machine = reader.machine(true);
    const result = reader.now(() => readResult(reader, txn, outcome, machine));
    const bytes = rowBytesOf(result);
    spend(budget, result);
    const wait = roomFor(receiver, bytes)?.take(bytes, { bytes: treeBytes(txn), isWritten: true });
    if (wait === undefined) return result;
    return reader.after(wait, machine, revision, () => readResult(reader, txn, outcome, machine)).catch(fail);
  } catch (error) {
    return fail(error);
  }
}

function readResult(
  shard: ShardReader,
  txn: Txn,
  outcome: TransactionOutcome,
  machine: StateMachine | undefined,
): TxnResult {
  const { revision, succeeded } = outcome;
  const reader = new TxnReader(shard, outcome, machine);
  try {
    return { succeeded, results: reader.results(txn), revision, isCompacted: machine === undefined };
  } catch (error) {
    if (!(error instanceof CompactedError)) throw error;
    return readResult(shard, txn, outcome, undefined);
  }
}

/** Combines the numbers of an outcome with the rows of the reads, in the order of the transaction's operations. */
class TxnReader {
  readonly #shard: ShardReader;
  readonly #outcome: TransactionOutcome;
  readonly #machine: StateMachine | undefined;
  #at = 0;
  #rowsLeft = ROWS_MAX;
  #bytesLeft = BYTES_MAX;
  /** One work budget for all range reads, because each may have to skip any number of newer keys. */
  #costLeft = SLICE_COST_MAX;

  /** @param machine undefined if the reads should have no rows */
  constructor(shard: ShardReader, outcome: TransactionOutcome, machine: StateMachine | undefined) {
    this.#shard = shard;
    this.#outcome = outcome;
    this.#machine = machine;
  }

  results({ success, failure }: Txn, succeeded = this.#outcome.succeeded): readonly TxnOperationResult[] {
    return (succeeded ? success : failure).map((operation) => this.#result(operation));
  }

  #result(operation: TxnOperation): TxnOperationResult {
    const number = this.#next();
    switch (operation.kind) {
      case 'get':
        return this.#rows(operation, number);
      case 'put':
        return { kind: 'put', createRevision: this.#next(), version: number };
      case 'delete':
        return { kind: 'delete', deleted: number };
      case 'increment':
        return { kind: 'increment', value: number };
      case 'claim': {
        const marks = { revision: this.#outcome.revision, count: number, firstSub: this.#next() };
        const keys = this.#machine === undefined ? [] : claimedKeys(this.#machine, operation, marks);
        return { kind: 'claim', keys, areNeighbours: this.#next() === 1 };
      }
      case 'transaction':
        return {
          kind: 'transaction',
          succeeded: number === 1,
          results: this.results(operation.transaction, number === 1),
        };
    }
  }

  #next(): number {
    const number = this.#outcome.results[this.#at] ?? 0;
    this.#at += 1;
    return number;
  }

  #rows(operation: Extract<TxnOperation, { kind: 'get' }>, subEnd: number): TxnOperationResult {
    const { key, rangeEnd, limit, keysOnly } = operation;
    if (this.#machine === undefined) return { kind: 'get', rows: [], isMore: false };
    if (this.#rowsLeft <= 0 || this.#bytesLeft <= 0) return { kind: 'get', rows: [], isMore: true };
    const most = limit === 0 ? this.#rowsLeft : Math.min(limit, this.#rowsLeft);
    const range = touched('read', key, rangeEnd);
    const { revision } = this.#outcome;
    const limits = { rowsMax: most, bytesMax: this.#bytesLeft, costMax: Math.max(1, this.#costLeft) };
    const slice = this.#machine.range(range, { revision, subEnd, keysOnly, ...limits });
    this.#costLeft -= slice.cost;
    const rows = slice.rows.map(copyRow);
    this.#rowsLeft -= rows.length;
    for (const row of rows) this.#bytesLeft -= row.key.length + row.value.length;
    const deadlineMs = rangeEnd === undefined ? (slice.rows[0]?.deadlineMs ?? 0) : 0;
    if (deadlineMs === 0) return { kind: 'get', rows, isMore: slice.nextKey !== undefined };
    return { kind: 'get', rows, isMore: false, ttlMs: Math.max(1, Math.ceil(deadlineMs - this.#shard.time().keyMs)) };
  }
}
