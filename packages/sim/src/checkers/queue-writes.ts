/**
 * What the history of a queue's keys must show: no worker marks a job that has a mark, each take happens once, and each
 * tick of a repeating job adds one job.
 */
import { decodeUtf8 } from '@kvorum/core/base/utf8.js';
import type { HistoryRecord } from '@kvorum/core/kv/history.js';
import type { Row } from '@kvorum/core/kv/read-types.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { Violate } from '../run-report.js';

export class QueueWrites {
  /** The ids of the jobs that ticks have added, as their keys spell them. */
  readonly ticks = new Set<string>();
  /** The revision of each take, by the value of its marks. */
  readonly takes = new Map<string, number>();
  /** By shard, the first revision that was not checked. */
  readonly #next = new Map<number, number>();
  readonly #prefix: string;
  readonly #violate: Violate;

  constructor(prefix: string, violate: Violate) {
    this.#prefix = prefix;
    this.#violate = violate;
  }

  /** Checks each revision on the first replica that has it, and passes its records on. */
  look(shard: number, machine: StateMachine, visit: (record: HistoryRecord) => void): void {
    let from = { main: Math.max(this.#next.get(shard) ?? 1, machine.firstHistoryRevision), sub: 0 };
    while (from.main <= machine.currentRevision) {
      from = machine.history({ from }, (record) => {
        if (!record.isTombstone) this.#check(record.row);
        visit(record);
        return true;
      });
    }
    this.#next.set(shard, from.main);
  }

  #check({ key: bytes, value, version, lease, createRevision, modRevision }: Row): void {
    const key = decodeUtf8(bytes);
    if (key.startsWith(`${this.#prefix}marks/`) && lease !== 0n) {
      const token = decodeUtf8(value);
      const first = this.takes.getOrInsert(token, modRevision);
      // A cancel writes the mark of a take again, with its value.
      if (version === 2 && createRevision === first) return;
      if (version > 1) this.#violate('one holder', `${key} was written at revision ${modRevision}, though it existed`);
      if (first !== modRevision)
        this.#violate('takes happen once', `take ${token} got jobs at revisions ${first} and ${modRevision}`);
    }
    // Only the jobs of ticks have an id.
    const [, tick] = key.startsWith(`${this.#prefix}jobs/`) ? (/:(.+)/.exec(key) ?? []) : [];
    if (tick === undefined) return;
    if (this.ticks.has(tick)) this.#violate('one job per tick', `${tick} was added again at revision ${modRevision}`);
    this.ticks.add(tick);
  }
}
