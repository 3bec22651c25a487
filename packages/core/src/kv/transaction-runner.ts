/**
 * Executes transactions: first all comparisons, which choose the operations, then these, all at one revision. Like
 * range deletes it may pause. Until it is done `currentRevision` does not change, so none of its writes is visible.
 */
import { cloneBytes, compareBytes } from '../base/bytes.js';
import type { ClaimOperation } from './claims/claim.js';
import { runClaim } from './claims/run-claim.js';
import { limitOf } from './command.js';
import type { Execution, Task } from './execution.js';
import { Comparisons, type RangedCompare, type Verdict } from './comparisons.js';
import type { Counter } from './counter.js';
import { WORKERS_RESERVE_LEVEL } from './feature-level.js';
import { gapEndAt } from './gaps.js';
import type { KeyWriter } from './key-writer.js';
import type {
  LeaseNotFoundOutcome,
  OverQuotaOutcome,
  StepRefusedOutcome,
  TransactionOutcome,
  TransactionRefusedOutcome,
} from './outcome.js';
import { NO_GROWTH } from './quota.js';
import { SUB_END } from './revision.js';
import { roomOfTransaction } from './room.js';
import type { ShardState } from './shard-state.js';
import {
  type Compare,
  type DeleteOperation,
  type IncrementOperation,
  isCompactedRead,
  numberPartsIn,
  type Operation,
  type PutOperation,
  type Transaction,
} from './transaction.js';

/** An operation after all comparisons have been made. */
type Step = Exclude<Operation, { kind: 'transaction' }> | { readonly kind: 'branch'; readonly succeeded: boolean };

type Result =
  TransactionOutcome | TransactionRefusedOutcome | LeaseNotFoundOutcome | StepRefusedOutcome | OverQuotaOutcome;

/** A delete of a range may pause, a delete of one key doesn't. */
type RangeDelete = DeleteOperation & { readonly rangeEnd: Uint8Array };

/**
 * Executes one transaction at a time. Uses generators only for steps that may pause, because a generator costs more
 * than a whole small transaction.
 */
export class TransactionRunner {
  readonly #execution: Execution;
  readonly #state: ShardState;
  readonly #writer: KeyWriter;
  readonly #counter: Counter;
  readonly #comparisons: Comparisons;
  #ofRanges: ReadonlyMap<Compare, Verdict> = new Map();
  /** The first comparison of numbers that has met another value. */
  #notANumber: Compare | undefined;
  /** The key that was last looked up in the index, and the result. */
  #located: Uint8Array | undefined;
  #isLocatedKnown = false;
  /** The steps, the current position in them, and their results. */
  #steps: readonly Step[] = [];
  #at = 0;
  #results: number[] = [];
  /** Positions of the results of reads in `#results`. */
  #reads: number[] = [];
  /** The new values of the counters, by step. */
  readonly #sums: number[] = [];
  #succeeded = false;
  /** Number of records written. */
  #subs = 0;

  constructor(execution: Execution) {
    const { state, writer, counter, budget } = execution;
    this.#execution = execution;
    this.#state = state;
    this.#writer = writer;
    this.#counter = counter;
    this.#comparisons = new Comparisons(state, budget);
  }

  /**
   * Executes a transaction completely, or not at all if one of its steps is refused.
   * Returns its outcome, or the remaining work.
   */
  run(transaction: Transaction): Result | Task<Result> {
    this.#located = undefined;
    if (!hasRanged(transaction)) return this.#execute(transaction);
    const verdicts = this.#comparisons.verdictsIfEmpty(rangedIn(transaction));
    if (verdicts === undefined) return this.#compareRanges(transaction);
    this.#ofRanges = verdicts;
    return this.#execute(transaction);
  }

  *#compareRanges(transaction: Transaction): Task<Result> {
    this.#ofRanges = yield* this.#comparisons.verdictsInRanges(rangedIn(transaction));
    const rest = this.#execute(transaction);
    return rest.kind === undefined ? yield* rest : rest;
  }

  #execute(transaction: Transaction): Result | Task<Result> {
    this.#notANumber = undefined;
    this.#succeeded = this.#allHold(transaction);
    this.#steps = this.#stepsOf(this.#succeeded ? transaction.success : transaction.failure);
    const refused =
      this.#checkNumbers(transaction) ??
      this.#checkSteps() ??
      this.#computeSums(transaction) ??
      (this.#state.quota && this.#checkQuota(transaction));
    if (refused !== undefined) return refused;
    this.#results = [];
    this.#reads = [];
    this.#at = 0;
    this.#subs = 0;
    const long = this.#advance();
    return long === undefined ? this.#finish() : this.#runInSlices(long);
  }

  #checkNumbers(transaction: Transaction): TransactionRefusedOutcome | undefined {
    if (this.#notANumber === undefined) return undefined;
    const part = numberPartsIn(transaction).indexOf(this.#notANumber);
    return { kind: 'transactionRefused', revision: this.#state.currentRevision, reason: 'notANumber', value: 0, part };
  }

  /** The first step that can't run, checked before anything is written. */
  #checkSteps(): LeaseNotFoundOutcome | StepRefusedOutcome | undefined {
    const { index, lifetimes, currentRevision: revision, compactRevision, gaps } = this.#state;
    let copiedBytes = 0;
    for (const step of this.#steps) {
      if (step.kind === 'get' && step.revision !== undefined) {
        if (step.revision > revision) return this.#refusal('futureRevision');
        const readable = isCompactedRead(step.revision, compactRevision)
          ? compactRevision
          : gapEndAt(gaps, step.revision);
        if (readable !== undefined) return this.#refusal('compacted', readable);
      }
      if (step.kind !== 'put' && step.kind !== 'claim') continue;
      if (step.lease !== 0n && lifetimes.leases.get(step.lease) === undefined)
        return { kind: 'leaseNotFound', revision };
      if (step.kind === 'claim' || step.existing === undefined) continue;
      this.#located = undefined;
      if (!index.locate(step.key) || index.state.isTombstone) return this.#refusal('keyMissing');
      if (step.existing !== 'keepValue') continue;
      copiedBytes += index.state.recordBytes;
      if (copiedBytes > this.#execution.copyBytesLeft) return this.#refusal('tooMuchCopied');
    }
    return undefined;
  }

  #refusal(reason: StepRefusedOutcome['reason'], compactRevision = 0): StepRefusedOutcome {
    return { kind: 'stepRefused', revision: this.#state.currentRevision, reason, compactRevision };
  }

  /**
   * Computes all increments before anything is written. That is right because no other step writes their keys. Returns
   * the first refusal.
   */
  #computeSums(transaction: Transaction): TransactionRefusedOutcome | undefined {
    const { index, currentRevision: revision } = this.#state;
    for (let at = 0; at < this.#steps.length; at += 1) {
      const step = this.#steps[at];
      if (step?.kind !== 'increment') continue;
      this.#located = undefined;
      const sum = this.#counter.add(index.locate(step.key), step.by, step.min, step.max);
      if (typeof sum !== 'number')
        return { kind: 'transactionRefused', revision, ...sum, part: numberPartsIn(transaction).indexOf(step) };
      this.#sums[at] = sum;
    }
    return undefined;
  }

  /** Deletes of single keys make room for the puts. Those of ranges don't: their size is known only afterwards. */
  #checkQuota(transaction: Transaction): OverQuotaOutcome | undefined {
    const { index } = this.#state;
    const { quota } = this.#execution;
    /** By their records, because a key may be deleted twice. */
    const deleted = new Set<string>();
    let growth = NO_GROWTH;
    let hasLease = false;
    this.#located = undefined;
    for (const [at, step] of this.#steps.entries()) {
      if (step.kind === 'increment') {
        const { length } = String(this.#sums[at]);
        growth = quota.withPut(growth, index.locate(step.key), step.key.length, length, 'keep', Boolean(step.ttlMs));
      } else if (step.kind === 'put') {
        const isKnown = index.locate(step.key);
        const { length } = step.existing === 'keepValue' ? this.#storedValue() : step.value;
        const lease = step.ttlMs === 'keep' ? 'keep' : step.lease;
        growth = quota.withPut(growth, isKnown, step.key.length, length, lease, typeof step.ttlMs === 'number');
        hasLease ||= step.lease !== 0n;
      } else if (step.kind === 'delete' && !isRange(step) && index.locate(step.key) && !index.state.isTombstone) {
        const record = `${index.state.main}.${index.state.sub}`;
        if (!deleted.has(record)) growth = quota.withDelete(growth, step.key.length);
        deleted.add(record);
        hasLease ||= index.state.leaseLow !== 0 || index.state.leaseHigh !== 0;
      }
    }
    const refusal = quota.refusal(growth, hasLease ? 'lease' : 'none');
    if (refusal === undefined || this.#state.featureLevel < WORKERS_RESERVE_LEVEL) return refusal;
    return roomOfTransaction(transaction, this.#state.featureLevel) === 'reserve'
      ? quota.refusal(growth, 'worker')
      : refusal;
  }

  /** Executes steps until one that may pause, and returns that one. */
  #advance(): RangeDelete | ClaimOperation | undefined {
    const main = this.#state.currentRevision + 1;
    for (; this.#at < this.#steps.length; this.#at += 1) {
      const step = this.#steps[this.#at];
      if (step === undefined) break;
      if (step.kind === 'branch') this.#results.push(step.succeeded ? 1 : 0);
      else if (step.kind === 'get') this.#reads.push(this.#results.push(this.#subs) - 1);
      else if (step.kind === 'put') {
        this.#put(step, main, this.#subs);
        this.#subs += 1;
      } else if (step.kind === 'increment') this.#increment(step, main);
      else if (step.kind === 'claim' || isRange(step)) return step;
      else this.#deleted(this.#deleteKey(step.key, main));
    }
    return undefined;
  }

  *#runInSlices(first: RangeDelete | ClaimOperation): Task<Result> {
    const main = this.#state.currentRevision + 1;
    for (let step: typeof first | undefined = first; step !== undefined; step = this.#advance()) {
      if (step.kind === 'claim') return yield* this.#claim(step);
      this.#located = undefined;
      this.#deleted(yield* this.#writer.deleteRange(step.key, limitOf(step.rangeEnd), main, this.#subs));
      this.#at += 1;
    }
    return this.#finish();
  }

  /** Earlier writes cannot be undone. After them, a claim for which the quota has no room is empty instead of refused. */
  *#claim(claim: ClaimOperation): Task<Result> {
    const { keys, records, areNeighbours, overQuota } = yield* runClaim(this.#execution, claim, this.#subs);
    this.#results.push(keys, this.#subs, areNeighbours ? 1 : 0);
    this.#subs += records;
    return overQuota !== undefined && this.#subs === 0 ? overQuota : this.#finish();
  }

  #deleted(keys: number): void {
    this.#results.push(keys);
    this.#subs += keys;
  }

  #finish(): Result {
    const state = this.#state;
    const results = this.#results;
    if (this.#subs > 0) state.currentRevision += 1;
    // A read that saw all writes of the transaction, or one in a transaction without writes, is a normal read at this
    // revision.
    for (const at of this.#reads) if (results[at] === this.#subs) results[at] = SUB_END;
    return { kind: 'transaction', revision: state.currentRevision, succeeded: this.#succeeded, results };
  }

  /** Numbers are compared also after a false comparison, so that the order of the comparisons does not matter. */
  #allHold({ compares }: Transaction): boolean {
    let holds = true;
    for (const compare of compares) {
      if (!holds && compare.target !== 'number') continue;
      const verdict = this.#verdictOf(compare);
      if (verdict === 'notANumber') this.#notANumber ??= compare;
      holds &&= verdict === true;
    }
    return holds;
  }

  /** The operations of a branch, with nested transactions replaced by the branch that their comparisons choose. */
  #stepsOf(branch: readonly Operation[]): readonly Step[] {
    if (branch.every((operation) => operation.kind !== 'transaction')) return branch;
    return branch.flatMap((operation): readonly Step[] => {
      if (operation.kind !== 'transaction') return [operation];
      const { transaction } = operation;
      const succeeded = this.#allHold(transaction);
      return [{ kind: 'branch', succeeded }, ...this.#stepsOf(succeeded ? transaction.success : transaction.failure)];
    });
  }

  #verdictOf(compare: Compare): Verdict {
    if (compare.rangeEnd !== undefined) return this.#ofRanges.get(compare) ?? false;
    const { index } = this.#state;
    const isKnown = index.locate(compare.key);
    this.#located = compare.key;
    this.#isLocatedKnown = isKnown;
    return this.#comparisons.verdictFor(compare, isKnown && !index.state.isTombstone ? index.state : undefined);
  }

  /** Looks up a key that will be put. Often it was just compared, so the index's position is still right. */
  #locate(key: Uint8Array): boolean {
    const located = this.#located;
    this.#located = undefined;
    if (located !== undefined && compareBytes(located, key) === 0) return this.#isLocatedKnown;
    return this.#state.index.locate(key);
  }

  #put({ key, value: given, lease, ttlMs, existing }: PutOperation, main: number, sub: number): void {
    const { keyTimeMs } = this.#state;
    const { source } = this.#writer;
    const isKnown = this.#locate(key);
    const value = existing === 'keepValue' ? this.#copyValue() : given;
    source.setKey(key, 0, key.length);
    source.setValue(value, 0, value.length);
    source.setLease(Number(lease & 0xffff_ffffn), Number(lease >> 32n));
    const deadlineMs =
      ttlMs === 'keep' ? this.#writer.keepLifetime(isKnown) : ttlMs === undefined ? 0 : keyTimeMs + ttlMs;
    this.#writer.put(isKnown, main, sub, deadlineMs);
    this.#execution.budget.spend(0);
    this.#results.push(source.version, source.createRevision);
  }

  /** The value of the located key. A copy, because the ring may give the old record's memory to the new one. */
  #copyValue(): Uint8Array {
    const value = cloneBytes(this.#storedValue());
    this.#execution.countCopy(value.length);
    return value;
  }

  #storedValue(): Uint8Array {
    const { main, sub } = this.#state.index.state;
    return this.#execution.rows.read(this.#state.requireRecord(main, sub)).value;
  }

  #increment({ key, ttlMs = 0 }: IncrementOperation, main: number): void {
    const sum = this.#sums[this.#at] ?? 0;
    const isKnown = this.#locate(key);
    this.#writer.source.setKey(key, 0, key.length);
    this.#counter.write(isKnown, main, this.#subs, sum, ttlMs);
    this.#results.push(sum);
    this.#subs += 1;
  }

  #deleteKey(key: Uint8Array, main: number): number {
    const { index } = this.#state;
    this.#located = undefined;
    if (!index.locate(key) || index.state.isTombstone) return 0;
    this.#writer.writeTombstone(main, this.#subs, key, 0, key.length, false);
    return 1;
  }
}

function isRange(step: DeleteOperation): step is RangeDelete {
  return step.rangeEnd !== undefined;
}

/** Whether the transaction, or one within it, compares a range. */
function hasRanged({ compares, success, failure }: Transaction): boolean {
  return compares.some(isRanged) || success.some(hasRangedWithin) || failure.some(hasRangedWithin);
}

function hasRangedWithin(operation: Operation): boolean {
  return operation.kind === 'transaction' && hasRanged(operation.transaction);
}

function rangedIn({ compares, success, failure }: Transaction): RangedCompare[] {
  const within = [...success, ...failure].flatMap((operation) =>
    operation.kind === 'transaction' ? rangedIn(operation.transaction) : [],
  );
  return [...compares.filter(isRanged), ...within];
}

function isRanged(compare: Compare): compare is RangedCompare {
  return compare.rangeEnd !== undefined;
}
