/**
 * When replicas compare their states, only one that the simulator corrupted may be declared corrupt, and its process
 * must then stop answering. Undetected corruption shows at the end, when all serving replicas must be equal.
 */
import { logEvents } from '@kvorum/server/internal/shard/log-events.js';
import type { LoggedEvent } from '../machine/machine.js';
import { isDefinite, type Operation } from '../workload/history.js';
import type { Report } from './violation.js';

interface Stopped {
  readonly node: number;
  readonly process: number;
  readonly atMs: number;
  /** Id of the replica's node. */
  readonly nodeId: number;
  /** When the process rejoined as a new node, with new data. */
  untilMs: number;
}

export class CorruptReplicas {
  readonly #stopped: Stopped[] = [];
  readonly #reportSound: Report;
  readonly #reportServes: Report;

  constructor(reportSound: Report, reportServes: Report) {
    this.#reportSound = reportSound;
    this.#reportServes = reportServes;
  }

  /** Number of processes whose replica was declared corrupt. */
  get found(): number {
    return this.#stopped.length;
  }

  /** A node has logged an event. */
  logged(
    node: { readonly id: number; readonly starts: number; readonly nodeId: number; readonly isWrong: boolean },
    { event, shard, text }: LoggedEvent,
    nowMs: number,
  ): void {
    if (event !== logEvents.replicaCorrupt) return;
    if (!node.isWrong) this.#reportSound(`node ${node.id}: ${text}`);
    if (shard !== 1) return;
    const { id, starts: process, nodeId } = node;
    this.#stopped.push({ node: id, process, nodeId, atMs: nowMs, untilMs: Number.POSITIVE_INFINITY });
  }

  /** A machine's node is running. */
  runs(machine: { readonly id: number; readonly starts: number; readonly nodeId: number }, nowMs: number): void {
    for (const stopped of this.#stopped) {
      const isOther = stopped.node === machine.id && stopped.nodeId !== machine.nodeId;
      if (isOther && stopped.process === machine.starts) stopped.untilMs = Math.min(stopped.untilMs, nowMs);
    }
  }

  /** Checks all answers. */
  check(operations: readonly Operation[]): void {
    for (const { node, process, atMs, untilMs } of this.#stopped) {
      const served = operations.find(
        (operation) =>
          operation.node === node &&
          operation.process === process &&
          operation.invokedMs > atMs &&
          operation.answeredMs < untilMs &&
          isDefinite(operation.answer),
      );
      if (served !== undefined) {
        this.#reportServes(`operation ${served.id} was answered by node ${node}, corrupt since ${atMs} ms`);
      }
    }
  }
}
