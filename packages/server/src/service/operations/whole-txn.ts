/** Transactions whose reads are never cut short, and how they get their results from the state. */
import { CompactedError, FutureRevisionError } from '@kvorum/core/kv/errors.js';
import type { TransactionOutcome } from '@kvorum/core/kv/outcome.js';
import type { Pin } from '@kvorum/core/kv/read-types.js';
import { SUB_END } from '@kvorum/core/kv/revision.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { type Compare, type DeleteOperation, isCompactedRead, type PutOperation } from '@kvorum/core/kv/transaction.js';
import { type AnswerRoom, callerHasLeft, type Receiver, roomFor, type WaitingRequest } from '../answer-room.js';
import type { PackedRows } from '../packed-rows.js';
import { type RangeQuery, RangeReader, type RangeRows } from '../range-reader.js';
import type { Sliced } from '../read-scheduler.js';
import type { ShardReader } from '../shard-reader.js';

/** The keys of its reads, and of writes with `prevKv`, are used after the first `await`. */
export interface WholeTxn {
  readonly compares: readonly Compare[];
  readonly success: readonly WholeOperation[];
  readonly failure: readonly WholeOperation[];
}

export type WholeOperation =
  | ({ readonly kind: 'get' } & RangeQuery)
  | ((PutOperation | DeleteOperation) & { readonly prevKv?: boolean | undefined })
  | { readonly kind: 'transaction'; readonly transaction: WholeTxn };

export interface WholeBranch {
  readonly succeeded: boolean;
  readonly results: readonly WholeResult[];
}

/**
 * `revision` is the newest one after the operation: that of the transaction from its first write on. As in
 * etcd's responses, `previous` is field 2 of a put, and field 3 of a delete.
 */
export type WholeResult =
  | { readonly kind: 'get'; readonly revision: number; readonly found: RangeRows }
  | { readonly kind: 'put' | 'delete'; readonly revision: number; readonly keys: number; readonly previous: PackedRows }
  | ({ readonly kind: 'transaction' } & WholeBranch);

/** The reads of one request. Call `release` at its end. */
export class WholeReads {
  readonly #machine: StateMachine;
  readonly #revision: number;
  readonly #kept: Pin;
  #reader: RangeReader;
  #pin: Pin | undefined;
  #room: AnswerRoom | undefined;

  /**
   * @param revision of the request
   * @param kept from `keepHistory`; it is released with the reads
   */
  constructor(machine: StateMachine, revision: number, kept: Pin) {
    this.#machine = machine;
    this.#revision = revision;
    this.#kept = kept;
    this.#reader = new RangeReader(machine);
  }

  /**
   * Runs the reads in slices. If a large answer has no room, they start again when it has.
   * @param request called only for a large answer
   */
  run<Result>(
    shard: ShardReader,
    start: () => Sliced<Result>,
    receiver: Receiver | undefined,
    request: () => WaitingRequest,
  ): Promise<Result> {
    return shard
      .inSlices(this.#machine, this.#attempt(start, receiver, request))
      .then((first) =>
        'result' in first ? first.result : first.wait.then(() => this.run(shard, start, receiver, request)),
      );
  }

  *#attempt<Result>(
    start: () => Sliced<Result>,
    receiver: Receiver | undefined,
    request: () => WaitingRequest,
  ): Sliced<{ readonly result: Result } | { readonly wait: Promise<void> }> {
    const work = start();
    for (;;) {
      // A write has happened, and its outcome must not look like a failure.
      if (receiver?.isGone === true && !request().isWritten) throw callerHasLeft;
      const step = work.next();
      const { heldBytes } = this.#reader;
      let wait: Promise<void> | undefined;
      if (this.#room === undefined) {
        this.#room = roomFor(receiver, heldBytes);
        wait = this.#room?.take(step.done === true ? heldBytes : Number.POSITIVE_INFINITY, request());
      }
      wait ??= this.#room?.growTo(heldBytes, request);
      if (wait !== undefined) {
        this.#reader = new RangeReader(this.#machine);
        return { wait };
      }
      if (step.done === true) return { result: step.value };
      yield step.value;
    }
  }

  /** A read outside the log. */
  range(query: RangeQuery): Sliced<RangeRows> {
    const { revision } = query;
    if (revision !== undefined && revision > this.#revision) throw new FutureRevisionError(revision, this.#revision);
    // Another reader's pin must not make a compacted revision readable.
    if (revision !== undefined && isCompactedRead(revision, this.#kept.revision))
      throw new CompactedError(revision, this.#kept.revision);
    return this.#read(query, SUB_END);
  }

  /** Runs a transaction that has no writes. The caller has pinned the revision. */
  *evaluate({ compares, success, failure }: WholeTxn): Sliced<WholeBranch> {
    const revision = this.#revision;
    let succeeded = true;
    for (const compare of compares) succeeded &&= yield* this.#reader.holds(compare, { revision, subEnd: SUB_END });
    const results: WholeResult[] = [];
    for (const operation of succeeded ? success : failure) {
      if (operation.kind === 'get') results.push({ kind: 'get', revision, found: yield* this.range(operation) });
      else if (operation.kind === 'transaction')
        results.push({ kind: 'transaction', ...(yield* this.evaluate(operation.transaction)) });
    }
    return { succeeded, results };
  }

  /** The rows for a transaction that went through the log. */
  *complete(reads: readonly DueRead[]): Sliced<RangeRows[]> {
    const found: RangeRows[] = [];
    for (const { query, subEnd } of reads) found.push(yield* this.#read(query, subEnd));
    return found;
  }

  release(): void {
    this.#pin?.release();
    this.#kept.release();
  }

  #read(query: RangeQuery, subEnd: number): Sliced<RangeRows> {
    const { revision = -1 } = query;
    const at = revision < 0 ? { revision: this.#revision, subEnd } : { revision, subEnd: SUB_END };
    // A read within a revision also needs the one before.
    const oldest = at.subEnd === SUB_END ? at.revision : at.revision - 1;
    if (this.#pin?.revision !== oldest) {
      this.#pin?.release();
      this.#pin = this.#machine.pin(oldest, this.#kept);
    }
    return this.#reader.read(query, at);
  }
}

/** A read that a result still needs. */
interface DueRead {
  readonly query: RangeQuery;
  /** It sees the records of the transaction below this `sub`. */
  readonly subEnd: number;
  readonly fill: (found: RangeRows) => void;
}

const noRows: RangeRows = { pages: [], rows: 0, count: 0, isMore: false };

/** The results of an executed transaction, from the numbers of its outcome. They lack what `reads` will find. */
export class Steps {
  readonly results: readonly WholeResult[];
  readonly reads: DueRead[] = [];
  readonly #outcome: TransactionOutcome;
  /** Deletes that found nothing, before the first write. */
  readonly #early: { revision: number }[] = [];
  #at = 0;
  /** Records written so far. */
  #subs = 0;

  constructor(outcome: TransactionOutcome, txn: WholeTxn) {
    this.#outcome = outcome;
    this.results = this.#branch(txn, outcome.succeeded);
    if (this.#subs > 0) for (const result of this.#early) result.revision -= 1;
  }

  #branch({ success, failure }: WholeTxn, succeeded: boolean): WholeResult[] {
    return (succeeded ? success : failure).map((operation) => this.#step(operation));
  }

  #step(operation: WholeOperation): WholeResult {
    const { revision, results } = this.#outcome;
    const number = results[this.#at] ?? 0;
    this.#at += operation.kind === 'put' ? 2 : 1;
    if (operation.kind === 'transaction')
      return {
        kind: 'transaction',
        succeeded: number === 1,
        results: this.#branch(operation.transaction, number === 1),
      };
    if (operation.kind === 'get') {
      const result = { kind: 'get' as const, revision: number === 0 ? revision - 1 : revision, found: noRows };
      this.reads.push({ query: operation, subEnd: number, fill: (found) => (result.found = found) });
      return result;
    }
    const { kind, key, prevKv } = operation;
    const keys = kind === 'put' ? 1 : number;
    const result = { kind, revision, keys, previous: noRows.pages };
    const hadKeys = kind === 'put' ? number > 1 : keys > 0;
    if (prevKv === true && hadKeys) {
      const query = kind === 'put' ? { key, rangeEnd: undefined } : { key, rangeEnd: operation.rangeEnd, field: 3 };
      this.reads.push({ query, subEnd: this.#subs, fill: ({ pages }) => (result.previous = pages) });
    }
    this.#subs += keys;
    if (this.#subs === 0) this.#early.push(result);
    return result;
  }
}
