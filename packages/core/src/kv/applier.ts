/**
 * Applies log entries. The result depends only on the log and the previous state. `command-table.ts` says how each
 * command runs.
 *
 * A command on many keys runs in slices. Until it is done, `currentRevision` does not change, so readers don't see its
 * records, and no flush starts.
 */
import { assert } from '../base/assert.js';
import { cloneBytes, EMPTY_BYTES } from '../base/bytes.js';
import { COMMAND_COMPARE } from './command.js';
import { CommandCursor } from './entry-codec.js';
import { Execution, type Task } from './execution.js';
import type { ApplyResult, Outcome } from './outcome.js';
import type { ShardState } from './shard-state.js';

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
  readonly #misread: ((entry: Uint8Array, index: number) => Uint8Array) | undefined;
  readonly #cursor = new CommandCursor();
  readonly #execution: Execution;
  #entry = EMPTY_BYTES;
  #outcomes: Outcome[] = [];
  /** The running command, if it needs more than one slice. */
  #task: Task | undefined;
  /** In a cache, this follows the last command. */
  #eviction: Generator<void, undefined> | undefined;
  #liveBytesBefore = 0;
  #liveMemoryBefore = 0;

  constructor(state: ShardState, options: ApplierOptions) {
    this.#state = state;
    this.#sliceKeysMax = options.sliceKeysMax;
    this.#misread = options.misread;
    this.#execution = new Execution(state, this.#cursor, options.featureLevelMax);
  }

  /** Starts to apply an entry. */
  apply(entry: Uint8Array, index: number, term: number): ApplyResult {
    this.#begin(entry, index, term);
    if (entry.length === 0) return this.#finish();
    this.#cursor.open(this.#misread === undefined ? entry : this.#misread(entry, index));
    // The children begin with the time of the seal, whenever a replica founds them.
    if (this.#state.children === undefined)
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
    this.#execution.entryIndex = index;
    this.#execution.entryTerm = term;
    this.#outcomes = [];
    this.#liveBytesBefore = this.#state.index.liveBytes;
    this.#liveMemoryBefore = this.#state.index.liveMemory;
    this.#state.peakBytes = Math.max(this.#state.peakBytes, this.#liveBytesBefore);
    this.#state.isApplying = true;
  }

  #run(): ApplyResult {
    this.#execution.budget.left = this.#sliceKeysMax;
    if (this.#eviction !== undefined) return this.#evict();
    if (this.#task !== undefined && !this.#resume(this.#task)) return MORE;
    for (let row = this.#cursor.next(); row !== undefined; row = this.#cursor.next()) {
      // Checked here, because a command that was proposed before the seal was applied can follow it in the log.
      if (this.#state.isSealed && this.#cursor.type !== COMMAND_COMPARE) {
        const { currentRevision: revision, children } = this.#state;
        this.#outcomes.push({ kind: 'sealed', revision, ...(children && { isSplit: true }) });
        continue;
      }
      const result = row.run(this.#execution);
      if (result.kind !== undefined) this.#outcomes.push(result);
      else if (!this.#resume(result)) return MORE;
    }
    return this.#state.mustEvict ? this.#evict() : this.#finish();
  }

  #evict(): ApplyResult {
    this.#eviction ??= this.#execution.quota.evict(this.#state.counted(this.#liveBytesBefore, this.#liveMemoryBefore));
    if (this.#eviction.next().done !== true) return MORE;
    this.#eviction = undefined;
    return this.#finish();
  }

  /** Runs a slice of a command; false when it needs another. */
  #resume(task: Task): boolean {
    const step = task.next();
    this.#task = step.done === true ? undefined : task;
    if (step.done === true) this.#outcomes.push(step.value);
    return step.done === true;
  }

  #finish(): ApplyResult {
    const { entryIndex, entryTerm } = this.#execution;
    this.#state.chain.add(entryIndex, entryTerm, this.#entry);
    this.#state.appliedIndex = entryIndex;
    this.#state.appliedTerm = entryTerm;
    this.#state.isApplying = false;
    this.#entry = EMPTY_BYTES;
    return { status: 'done', outcomes: this.#outcomes };
  }
}
