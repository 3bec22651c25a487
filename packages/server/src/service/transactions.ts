/** Transactions, counters and leases: proposes their commands, and completes the results with reads of the state. */
import type { BytePool } from '@kvorum/core/base/byte-pool.js';
import {
  encodeGrantLease,
  encodeIncrement,
  encodeKeepLease,
  encodeRevokeLease,
  LEASE_TTL_MS_MAX,
  limitOf,
  type SessionStamp,
} from '@kvorum/core/kv/command.js';
import { CompactedError } from '@kvorum/core/kv/errors.js';
import type { Outcome, TransactionOutcome } from '@kvorum/core/kv/outcome.js';
import { SLICE_COST_MAX } from '@kvorum/core/kv/reader.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { encodeTransaction } from '@kvorum/core/kv/transaction-codec.js';
import { keyAfter, KvorumError } from '@kvorum/protocol';
import type {
  DeleteResult,
  IncrementOptions,
  IncrementResult,
  LeaseInfo,
  Txn,
  TxnOperation,
  TxnOperationResult,
  TxnResult,
  WriteOptions,
  WriteSession,
} from './kv-service.js';
import { outcomeError, sequenceReused, withoutAdvice } from './public-errors.js';
import { checkIncrement, checkKey, checkLease, checkTtl, checkTxn } from './request-checks.js';
import { copyRow, type ShardReader } from './shard-reader.js';

/** Maximum rows that all reads of one transaction return together; reading them takes about 2 ms. */
const ROWS_MAX = 1_000;
const BYTES_MAX = 1024 * 1024;

/** Proposes a command to the shard, and resolves with its outcome. */
export type Propose = (command: Uint8Array, timeoutMs: number | undefined) => Promise<Outcome>;

/** One per service. */
export class Transactions {
  readonly #propose: Propose;
  readonly #reader: ShardReader;
  readonly #pool: BytePool;

  constructor(propose: Propose, reader: ShardReader, pool: BytePool) {
    this.#propose = propose;
    this.#reader = reader;
    this.#pool = pool;
  }

  async increment(key: Uint8Array, options: IncrementOptions): Promise<IncrementResult> {
    checkKey(key);
    checkIncrement(options);
    const { by, min, max, ttlMs, timeoutMs } = options;
    const { session } = stampOf(options.session);
    const outcome = await this.#propose(encodeIncrement(key, { by, min, max, ttlMs, session }, this.#pool), timeoutMs);
    if (outcome.kind !== 'increment') throw otherOutcome(outcome, 'increment');
    return { revision: outcome.revision, value: outcome.value };
  }

  async txn(txn: Txn, options: Pick<WriteOptions, 'session' | 'timeoutMs'>): Promise<TxnResult> {
    checkTxn(txn, options);
    const outcome = await this.#propose(
      encodeTransaction(txn, stampOf(options.session).session, this.#pool),
      options.timeoutMs,
    );
    if (outcome.kind !== 'transaction') throw otherOutcome(outcome, 'transaction');
    const { revision, succeeded } = outcome;
    try {
      const machine = this.#reader.machine();
      return this.#reader.now(() => {
        try {
          return { succeeded, results: new TxnReader(outcome, machine).results(txn), revision, isCompacted: false };
        } catch (error) {
          if (!(error instanceof CompactedError)) throw error;
          return { succeeded, results: new TxnReader(outcome, undefined).results(txn), revision, isCompacted: true };
        }
      });
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      const message = `the transaction was committed at revision ${revision}, but its reads failed: ${withoutAdvice(error.message)}. Do not send it again; read the keys separately`;
      throw new KvorumError(error.code, message, { ...error.details, mayHaveHappened: true }, error);
    }
  }

  async grantLease(ttlMs: number, id: bigint, { timeoutMs }: Pick<WriteOptions, 'timeoutMs'>): Promise<LeaseInfo> {
    checkTtl(ttlMs, LEASE_TTL_MS_MAX);
    checkLease(id, 0n);
    return leaseInfo(await this.#propose(encodeGrantLease(id, ttlMs), timeoutMs));
  }

  async keepLease(id: bigint, { timeoutMs }: Pick<WriteOptions, 'timeoutMs'>): Promise<LeaseInfo> {
    checkLease(id, 1n);
    return leaseInfo(await this.#propose(encodeKeepLease(id, this.#pool), timeoutMs));
  }

  async revokeLease(id: bigint, { timeoutMs }: Pick<WriteOptions, 'timeoutMs'>): Promise<DeleteResult> {
    checkLease(id, 1n);
    const outcome = await this.#propose(encodeRevokeLease(id), timeoutMs);
    if (outcome.kind !== 'leaseRevoked') throw outcomeError(outcome);
    return { revision: outcome.revision, deleted: outcome.deleted };
  }
}

/** Combines the numbers of an outcome with the rows of the reads, in the order of the transaction's operations. */
class TxnReader {
  readonly #outcome: TransactionOutcome;
  readonly #machine: StateMachine | undefined;
  #at = 0;
  #rowsLeft = ROWS_MAX;
  #bytesLeft = BYTES_MAX;
  /** One work budget for all range reads, because each may have to skip any number of deleted keys. */
  #costLeft = SLICE_COST_MAX;

  /** @param machine undefined if the reads should have no rows */
  constructor(outcome: TransactionOutcome, machine: StateMachine | undefined) {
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
    const range = { start: key, end: rangeEnd === undefined ? keyAfter(key) : limitOf(rangeEnd) };
    const { revision } = this.#outcome;
    const limits = { rowsMax: most, bytesMax: this.#bytesLeft, costMax: Math.max(1, this.#costLeft) };
    const slice = this.#machine.range(range, { revision, subEnd, keysOnly, ...limits });
    this.#costLeft -= slice.cost;
    const rows = slice.rows.map(copyRow);
    this.#rowsLeft -= rows.length;
    for (const row of rows) this.#bytesLeft -= row.key.length + row.value.length;
    return { kind: 'get', rows, isMore: slice.nextKey !== undefined };
  }
}

function leaseInfo(outcome: Outcome): LeaseInfo {
  if (outcome.kind !== 'lease') throw outcomeError(outcome);
  return { id: outcome.lease, ttlMs: outcome.ttlMs, remainingMs: outcome.ttlMs };
}

/**
 * The error for an unexpected outcome. A reused sequence gets the saved outcome, which may be from another kind of
 * write.
 */
function otherOutcome(outcome: Outcome, kind: 'increment' | 'transaction'): Error {
  const isWrite = outcome.kind === 'put' || outcome.kind === 'delete' || outcome.kind === 'increment';
  return isWrite || outcome.kind === 'transaction' ? sequenceReused(outcome.kind, kind) : outcomeError(outcome);
}

/** The session of a write, in the form that command encoders take. */
export function stampOf(session: WriteSession | undefined): { readonly session?: SessionStamp } {
  if (session === undefined) return {};
  const { id, sequence, firstUnacknowledged } = session;
  return { session: { session: id, sequence, firstUnacknowledged } };
}
