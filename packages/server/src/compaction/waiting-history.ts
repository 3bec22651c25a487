/**
 * While a watch, a list or a dead node blocks a compaction, old MVCC versions pile up on every replica. This file
 * measures that backlog for one replica: how much its history has grown since the leader first asked about the
 * compaction. The history that the settings keep anyway does not count. `node/space/history-room.ts` adds up the
 * backlogs to decide whether the node can afford to wait. Pure.
 *
 * For example, the history has 40 MiB when the leader first asks, and a watch blocks the compaction. When it has 100
 * MiB, `bytes` is 60 MiB. It returns to 0 once the compaction is done, or the leader has not asked for about a minute.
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

  /** What blocks the compaction, as the leader said in its last question. */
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
