/**
 * How much history a replica has gained since its leader first asked for a compaction that has not happened yet. That is
 * what the wait costs this node; the history that the settings keep is no part of it. Pure.
 */
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { CompactionQuestion, Blocker } from '../membership/history-holds.js';
import { ASK_MS_MAX } from './limits.js';

type Machine = Pick<StateMachine, 'compactRevision' | 'isCompacting' | 'memoryBytes' | 'sizes'>;

/** One per replica. */
export class WaitingHistory {
  /** As of the last `update`. */
  bytes = 0;
  /** About how much memory that takes. The index has the deleted keys, but does not know their length. */
  memoryBytes = 0;
  #last: (CompactionQuestion & { readonly atMs: number }) | undefined;
  #first = { historyBytes: 0, memoryBytes: 0 };

  get isWaiting(): boolean {
    return this.#last !== undefined;
  }

  /** Whom the compaction waits for, by the leader's last question. */
  get holder(): Blocker | undefined {
    return this.#last?.waitsFor;
  }

  noteQuestion(question: CompactionQuestion, machine: Machine | undefined, nowMs: number): void {
    if (machine === undefined) return;
    if (this.#last === undefined) this.#first = { ...machine.sizes, memoryBytes: machine.memoryBytes };
    this.#last = { ...question, atMs: nowMs };
  }

  /** Call it regularly. */
  update(machine: Machine | undefined, nowMs: number): void {
    const last = this.#last;
    if (last === undefined) return;
    const isGivenUp = nowMs - last.atMs > 2 * ASK_MS_MAX;
    // An open list can delay the removal of what is compacted.
    const isOver =
      machine === undefined || (!machine.isCompacting && (isGivenUp || machine.compactRevision >= last.revision));
    if (isOver) this.#last = undefined;
    this.bytes = isOver ? 0 : Math.max(0, machine.sizes.historyBytes - this.#first.historyBytes);
    this.memoryBytes = isOver ? 0 : Math.max(0, Math.min(this.bytes, machine.memoryBytes - this.#first.memoryBytes));
  }
}
