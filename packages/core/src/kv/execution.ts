/** What describes a command, and what it works with while it is applied. */
import type { CommandFields } from './command-fields.js';
import { Counter } from './counter.js';
import { KeyBudget, KeyWriter } from './key-writer.js';
import type { DeniedOutcome, Outcome } from './outcome.js';
import { NO_OWNER } from './owners.js';
import { QuotaKeeper } from './quota.js';
import type { RoomNeeded } from './room.js';
import { RowReader } from './row-reader.js';
import type { ShardState } from './shard-state.js';
import { TransactionDecoder } from './transaction-codec.js';
import { TransactionRunner } from './transaction-runner.js';

/** A command that may need several slices: it yields when the budget is used up. Unlike an outcome, it has no kind. */
export type Task<Result extends Outcome = Outcome> = Generator<void, Result> & { readonly kind?: undefined };

/** A row of `command-table.ts`. */
export interface CommandRow {
  /** The feature level from which all replicas know the command. */
  readonly level: number;
  /** The flags that it may have, each with its feature level. */
  readonly flags?: readonly (readonly [flag: number, level: number])[];
  /** Whether an overloaded node still accepts it. Only for small commands that keep or end something. */
  readonly isPriority?: true;
  /** What a full node must have left to take it. A function decides by the bytes. */
  readonly needs: RoomNeeded | ((bytes: Uint8Array) => RoomNeeded);
  /** Whether only a leader may propose it, because only the leader knows when it is right. */
  readonly isLeaderOnly?: true;
  /** Decodes the body. @throws DecodeError */
  readonly decode: (fields: CommandFields) => void;
  /** Changes the state, or leaves it as it is and says why in the outcome. */
  readonly run: (execution: Execution) => Outcome | Task;
}

/**
 * An entry stops copying stored values when it has copied this many bytes. Its records stay in memory until it is done,
 * and a thousand short commands could otherwise copy a gigabyte. All replicas must have the same limit.
 */
export const ENTRY_COPY_BYTES_MAX = 16 << 20;

/** One per shard, used again for every command. */
export class Execution {
  readonly state: ShardState;
  /** The command. */
  readonly fields: CommandFields;
  /** The newest feature level that this version supports. */
  readonly featureLevelMax: number;
  readonly budget = new KeyBudget();
  readonly rows = new RowReader();
  readonly decoder = new TransactionDecoder();
  readonly writer: KeyWriter;
  readonly counter: Counter;
  readonly quota: QuotaKeeper;
  readonly transactions: TransactionRunner;
  /** The entry that has the command. */
  entryIndex = 0;
  entryTerm = 0;
  /** Bytes of stored values that the entry `#copyingIndex` has written again. */
  #copiedBytes = 0;
  #copyingIndex = 0;

  constructor(state: ShardState, fields: CommandFields, featureLevelMax: number) {
    this.state = state;
    this.fields = fields;
    this.featureLevelMax = featureLevelMax;
    this.writer = new KeyWriter(state, this.budget);
    this.counter = new Counter(state, this.writer);
    this.quota = new QuotaKeeper(state, this.writer, this.budget);
    this.transactions = new TransactionRunner(this);
  }

  /**
   * Whether a deadline (0 for none) has passed at `nowMs`, and the expiry was proposed by the leader of this entry's term. An
   * older leader may have missed an extension.
   */
  isDue(deadlineMs: number, nowMs: number): boolean {
    return deadlineMs !== 0 && deadlineMs <= nowMs && this.fields.term === this.entryTerm;
  }

  /** Whether this entry may write another stored value again; see {@link ENTRY_COPY_BYTES_MAX}. */
  get mayCopy(): boolean {
    return this.copyBytesLeft > 0;
  }

  get copyBytesLeft(): number {
    return ENTRY_COPY_BYTES_MAX - (this.#copyingIndex === this.entryIndex ? this.#copiedBytes : 0);
  }

  /** Counts a stored value that the command writes again. */
  countCopy(bytes: number): void {
    this.#copiedBytes = bytes + (this.#copyingIndex === this.entryIndex ? this.#copiedBytes : 0);
    this.#copyingIndex = this.entryIndex;
    this.budget.spend(bytes);
  }

  /** The owner of what the command creates. */
  get callerId(): number {
    return this.fields.caller?.id ?? NO_OWNER;
  }

  denied(what: DeniedOutcome['what']): DeniedOutcome {
    return { kind: 'denied', what, caller: this.callerId, revision: this.state.currentRevision };
  }

  /** The id that commands of feature levels 1 to 3 give to a session or lease. Other histories have the same ones. */
  idFromIndex(): number {
    return this.entryIndex * IDS_PER_ENTRY + this.fields.commandIndex;
  }
}

/** More than an entry has commands. */
const IDS_PER_ENTRY = 1_024;
