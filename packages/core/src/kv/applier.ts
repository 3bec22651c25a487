/**
 * Applies log entries. The result depends only on the log and the previous state. Each command has its own revision;
 * its records are numbered by `sub`, from 0. A command that can't be carried out changes nothing, and its outcome says
 * why.
 *
 * A command on many keys runs in slices. Until it is done, `currentRevision` does not change, so readers don't see its
 * records, and no flush starts.
 */
import { assert } from '../base/assert.js';
import { cloneBytes, EMPTY_BYTES, readI64 } from '../base/bytes.js';
import {
  COMMAND_CLOSE_SESSION,
  COMMAND_COMPACT,
  COMMAND_COMPARE,
  COMMAND_DELETE,
  COMMAND_EXPIRE_SESSIONS,
  COMMAND_GRANT_LEASE,
  COMMAND_INCREMENT,
  COMMAND_KEEP_LEASE,
  COMMAND_KEEP_SESSION,
  COMMAND_OPEN_SESSION,
  COMMAND_PUT,
  COMMAND_REVOKE_LEASE,
  COMMAND_SET_FEATURE_LEVEL,
  COMMAND_TRANSACTION,
  FLAG_EXPIRED,
  FLAG_IF_ABSENT,
  FLAG_IF_MOD_REVISION,
  FLAG_KEEP_LIFETIME,
  FLAG_RANGE_END,
  FLAG_SESSION,
  limitOf,
} from './command.js';
import { noteCompaction } from './compactor.js';
import { formatCounter, parseCounter } from './counter.js';
import { CommandCursor } from './entry-codec.js';
import { LIFETIMES_LEVEL, requireFeatureLevel } from './feature-level.js';
import { KeyBudget, KeyWriter } from './key-writer.js';
import { LeaseCommands } from './lease-commands.js';
import type { ApplyResult, Outcome, WriteOutcome } from './outcome.js';
import { RowReader } from './row-reader.js';
import type { ShardState } from './shard-state.js';
import { TransactionDecoder } from './transaction-codec.js';
import { TransactionRunner } from './transaction-runner.js';

const MORE: ApplyResult = { status: 'more' };

/** {@link StateMachineOptions} with defaults filled in. */
export interface ApplierOptions {
  readonly sliceKeysMax: number;
  readonly featureLevelMax: number;
  readonly misread: ((entry: Uint8Array, index: number) => Uint8Array) | undefined;
}

/** Applies the log of one shard. */
export class Applier {
  readonly #state: ShardState;
  readonly #sliceKeysMax: number;
  readonly #featureLevelMax: number;
  readonly #misread: ((entry: Uint8Array, index: number) => Uint8Array) | undefined;
  readonly #cursor = new CommandCursor();
  readonly #decoder = new TransactionDecoder();
  readonly #budget = new KeyBudget();
  readonly #writer: KeyWriter;
  readonly #transactions: TransactionRunner;
  readonly #leases: LeaseCommands;
  readonly #rows = new RowReader();
  #entry = EMPTY_BYTES;
  #entryIndex = 0;
  #entryTerm = 0;
  #outcomes: Outcome[] = [];
  /** The running command, if it needs more than one slice. */
  #task: Generator<void, void> | undefined;

  constructor(state: ShardState, options: ApplierOptions) {
    this.#state = state;
    this.#sliceKeysMax = options.sliceKeysMax;
    this.#featureLevelMax = options.featureLevelMax;
    this.#misread = options.misread;
    this.#writer = new KeyWriter(state, this.#budget);
    this.#transactions = new TransactionRunner(state, this.#writer, this.#budget, (outcome) => this.#written(outcome));
    this.#leases = new LeaseCommands(state, this.#cursor, this.#writer);
  }

  /** Starts to apply an entry. */
  apply(entry: Uint8Array, index: number, term: number): ApplyResult {
    this.#begin(entry, index, term);
    if (entry.length === 0) return this.#finish();
    this.#cursor.open(this.#misread === undefined ? entry : this.#misread(entry, index));
    this.#state.shardTimeMs = Math.max(this.#state.shardTimeMs, this.#cursor.shardTimeMs);
    return this.#run();
  }

  /** Continues with the entry. */
  applyMore(): ApplyResult {
    assert(this.#state.isApplying, 'no entry is under way');
    return this.#run();
  }

  /** Applies a configuration entry, which only brings a new ConfState. */
  applyConfChange(entry: Uint8Array, index: number, term: number, confState: Uint8Array): void {
    this.#begin(entry, index, term);
    this.#state.confState = cloneBytes(confState);
    this.#finish();
  }

  #begin(entry: Uint8Array, index: number, term: number): void {
    assert(!this.#state.isApplying, 'the entry before is not done');
    assert(index === this.#state.appliedIndex + 1, 'entries are applied without gaps');
    assert(term >= this.#state.appliedTerm, 'terms never fall');
    this.#entry = entry;
    this.#entryIndex = index;
    this.#entryTerm = term;
    this.#outcomes = [];
    this.#state.isApplying = true;
  }

  #run(): ApplyResult {
    this.#budget.left = this.#sliceKeysMax;
    if (this.#task !== undefined && !this.#goOn()) return MORE;
    while (this.#cursor.next()) {
      if (!this.#command()) return MORE;
    }
    return this.#finish();
  }

  #finish(): ApplyResult {
    this.#state.chain.add(this.#entryIndex, this.#entryTerm, this.#entry);
    this.#state.appliedIndex = this.#entryIndex;
    this.#state.appliedTerm = this.#entryTerm;
    this.#state.isApplying = false;
    this.#entry = EMPTY_BYTES;
    return { status: 'done', outcomes: this.#outcomes };
  }

  /** Runs the current command; false when it needs another slice. */
  #command(): boolean {
    const { type, flags, revision } = this.#cursor;
    if (type === COMMAND_PUT || type === COMMAND_DELETE || type === COMMAND_TRANSACTION || type === COMMAND_INCREMENT) {
      if ((flags & FLAG_SESSION) !== 0 && !this.#beginInSession()) return true;
      return this.#write(type, flags);
    }
    if (type === COMMAND_REVOKE_LEASE) return this.#start(this.#revokeLease());
    this.#outcomes.push(this.#otherCommand(type, revision));
    return true;
  }

  /** Commands that write no keys. */
  #otherCommand(type: number, revision: number): Outcome {
    if (type === COMMAND_COMPACT) return this.#compact(revision);
    if (type === COMMAND_COMPARE) return { kind: 'compare', revision: this.#state.currentRevision };
    if (type === COMMAND_SET_FEATURE_LEVEL) return this.#raiseFeatureLevel(this.#cursor.limit);
    if (type === COMMAND_GRANT_LEASE) return this.#leases.grant(this.#entryIndex);
    if (type === COMMAND_KEEP_LEASE) return this.#leases.keep();
    return this.#sessionCommand();
  }

  *#revokeLease(): Generator<void, void> {
    const isExpiry = (this.#cursor.flags & FLAG_EXPIRED) !== 0;
    this.#outcomes.push(yield* this.#leases.revoke(isExpiry, (deadlineMs) => this.#isDue(deadlineMs)));
  }

  #raiseFeatureLevel(level: number): Outcome {
    requireFeatureLevel(level, this.#featureLevelMax);
    const state = this.#state;
    state.featureLevel = Math.max(state.featureLevel, level);
    return { kind: 'featureLevel', revision: state.currentRevision, featureLevel: state.featureLevel };
  }

  /** Runs the current write; false when it needs another slice. */
  #write(type: number, flags: number): boolean {
    if (type === COMMAND_PUT) this.#written(this.#put());
    else if (type === COMMAND_INCREMENT) this.#written(this.#increment());
    else if (type === COMMAND_TRANSACTION) return this.#start(this.#transaction());
    else if ((flags & FLAG_RANGE_END) !== 0) return this.#start(this.#deleteRange());
    else this.#written(this.#deleteKey());
    return true;
  }

  /**
   * Starts a command that may need several slices; false when it does.
   * @param task undefined when it is already done
   */
  #start(task: Generator<void, void> | undefined): boolean {
    this.#task = task;
    return this.#goOn();
  }

  #goOn(): boolean {
    if (this.#task?.next().done === false) return false;
    this.#task = undefined;
    return true;
  }

  /** Whether the current write must be executed. False when its session has already answered or refused it. */
  #beginInSession(): boolean {
    const { session, sequence, firstUnacknowledged } = this.#cursor;
    const { sessions, shardTimeMs, currentRevision: revision } = this.#state;
    const verdict = sessions.begin(session, sequence, firstUnacknowledged, shardTimeMs);
    if (verdict.kind === 'repeat') this.#outcomes.push(verdict.outcome);
    if (verdict.kind === 'refuse') this.#outcomes.push({ kind: 'sessionRefused', reason: verdict.reason, revision });
    return verdict.kind === 'execute';
  }

  /** Records the outcome of the current write. */
  #written(outcome: WriteOutcome): void {
    this.#outcomes.push(outcome);
    const { flags, session, sequence } = this.#cursor;
    if ((flags & FLAG_SESSION) !== 0) this.#state.sessions.end(session, sequence, outcome);
  }

  #sessionCommand(): Outcome {
    const { type, session, limit, commandIndex } = this.#cursor;
    const { sessions, shardTimeMs, currentRevision: revision } = this.#state;
    if (type === COMMAND_OPEN_SESSION) {
      const opened = sessions.open(this.#entryIndex, commandIndex, shardTimeMs, limit);
      if (opened === undefined) return { kind: 'sessionRefused', reason: 'tooManySessions', revision };
      return { kind: 'sessionOpened', revision, session: opened };
    }
    if (type === COMMAND_KEEP_SESSION) {
      if (sessions.keep(session, shardTimeMs)) return { kind: 'sessionKept', revision };
      return { kind: 'sessionRefused', reason: 'sessionExpired', revision };
    }
    if (type === COMMAND_CLOSE_SESSION)
      return { kind: 'sessionsEnded', revision, sessions: sessions.close(session) ? 1 : 0 };
    assert(type === COMMAND_EXPIRE_SESSIONS, 'a type that decodes is known here');
    return { kind: 'sessionsEnded', revision, sessions: sessions.expire(limit, shardTimeMs) };
  }

  #put(): WriteOutcome {
    const { index } = this.#state;
    const cursor = this.#cursor;
    const { source } = this.#writer;
    if (!this.#hasLease()) return { kind: 'leaseNotFound', revision: this.#state.currentRevision };
    const isKnown = index.locate(cursor.bytes, cursor.keyStart, cursor.keyEnd);
    const modRevision = isKnown && !index.state.isTombstone ? index.state.main : 0;
    if (!this.#conditionHolds(modRevision)) return this.#conditionFailed(modRevision);
    const main = this.#state.currentRevision + 1;
    source.setKey(cursor.bytes, cursor.keyStart, cursor.keyEnd);
    source.setValue(cursor.bytes, cursor.restStart, cursor.restEnd);
    source.setLease(cursor.leaseLow, cursor.leaseHigh);
    const deadlineMs =
      (cursor.flags & FLAG_KEEP_LIFETIME) === 0 ? this.#deadline() : this.#writer.keepLifetime(isKnown);
    this.#writer.put(isKnown, main, 0, deadlineMs);
    this.#state.currentRevision = main;
    return { kind: 'put', revision: main, createRevision: source.createRevision, version: source.version };
  }

  /** Checks that the lease exists. Below feature level 3 there were no leases, and a key could name any id. */
  #hasLease(): boolean {
    const { leaseLow, leaseHigh } = this.#cursor;
    const { featureLevel, lifetimes } = this.#state;
    return (
      (leaseLow | leaseHigh) === 0 ||
      featureLevel < LIFETIMES_LEVEL ||
      lifetimes.leases.find(leaseLow, leaseHigh) !== undefined
    );
  }

  /** The deadline of the key that the current command writes, 0 for none. */
  #deadline(): number {
    return this.#cursor.ttlMs === 0 ? 0 : this.#state.shardTimeMs + this.#cursor.ttlMs;
  }

  #increment(): WriteOutcome {
    const { index, currentRevision: revision } = this.#state;
    const { bytes, keyStart, keyEnd, restStart } = this.#cursor;
    const { source } = this.#writer;
    const isKnown = index.locate(bytes, keyStart, keyEnd);
    // An expired counter starts again from 0.
    const isLive = isKnown && !index.state.isTombstone && !this.#writer.isPast();
    const before = isLive ? parseCounter(this.#valueAtIndex()) : 0;
    if (before === undefined) return { kind: 'incrementRefused', reason: 'notANumber', revision, value: 0 };
    const value = before + readI64(bytes, restStart);
    if (value < readI64(bytes, restStart + 8) || value > readI64(bytes, restStart + 16))
      return { kind: 'incrementRefused', reason: 'outOfBounds', revision, value: before };
    const text = formatCounter(value);
    source.setKey(bytes, keyStart, keyEnd);
    source.setValue(text, 0, text.length);
    const deadlineMs = this.#writer.keepLifetime(isKnown);
    this.#writer.put(isKnown, revision + 1, 0, isLive ? deadlineMs : this.#deadline());
    this.#state.currentRevision = revision + 1;
    return { kind: 'increment', revision: revision + 1, value };
  }

  #valueAtIndex(): Uint8Array {
    const { main, sub } = this.#state.index.state;
    return this.#rows.read(this.#state.requireRecord(main, sub)).value;
  }

  #deleteKey(): WriteOutcome {
    const { index, lifetimes, currentRevision: revision } = this.#state;
    const { bytes, keyStart, keyEnd, flags } = this.#cursor;
    const isLive = index.locate(bytes, keyStart, keyEnd) && !index.state.isTombstone;
    const modRevision = isLive ? index.state.main : 0;
    if (!this.#conditionHolds(modRevision)) return this.#conditionFailed(modRevision);
    const isExpiry = (flags & FLAG_EXPIRED) !== 0;
    if (!isLive || (isExpiry && !this.#isDue(lifetimes.deadlines.timeOf(index.state.deadlineSlot))))
      return { kind: 'delete', revision, deleted: 0 };
    this.#writer.bury(revision + 1, 0, bytes, keyStart, keyEnd, isExpiry);
    this.#state.currentRevision = revision + 1;
    return { kind: 'delete', revision: revision + 1, deleted: 1 };
  }

  /**
   * Whether a deadline (0 for none) has passed, and the expiry was proposed by the leader of this entry's term. An
   * older leader may have missed an extension.
   */
  #isDue(deadlineMs: number): boolean {
    return deadlineMs !== 0 && deadlineMs <= this.#state.shardTimeMs && this.#cursor.term === this.#entryTerm;
  }

  *#deleteRange(): Generator<void, void> {
    const { bytes, keyStart, keyEnd, restStart, restEnd } = this.#cursor;
    const main = this.#state.currentRevision + 1;
    const limit = limitOf(cloneBytes(bytes, restStart, restEnd));
    const deleted = yield* this.#writer.deleteRange(cloneBytes(bytes, keyStart, keyEnd), limit, main, 0);
    if (deleted > 0) this.#state.currentRevision = main;
    this.#written({ kind: 'delete', revision: this.#state.currentRevision, deleted });
  }

  #transaction(): Generator<void, void> | undefined {
    const { bytes, restStart, restEnd } = this.#cursor;
    return this.#transactions.run(this.#decoder.decode(bytes, restStart, restEnd, 'BAD_ENTRY'));
  }

  #compact(revision: number): Outcome {
    const state = this.#state;
    const { currentRevision, compactRevision } = state;
    if (revision <= compactRevision)
      return { kind: 'failed', reason: 'compacted', revision: currentRevision, compactRevision };
    if (revision > currentRevision)
      return { kind: 'failed', reason: 'futureRevision', revision: currentRevision, compactRevision };
    noteCompaction(state, revision);
    return { kind: 'compact', revision: currentRevision, compactRevision: revision };
  }

  #conditionHolds(modRevision: number): boolean {
    const { flags, revision } = this.#cursor;
    if ((flags & FLAG_IF_ABSENT) !== 0) return modRevision === 0;
    return (flags & FLAG_IF_MOD_REVISION) === 0 || modRevision === revision;
  }

  #conditionFailed(modRevision: number): WriteOutcome {
    return { kind: 'conditionFailed', revision: this.#state.currentRevision, modRevision };
  }
}
