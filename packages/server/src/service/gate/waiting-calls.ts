/**
 * With one queue for all, a client that sends thousands of calls would delay everybody else. So admission control
 * (`admission.ts`) uses fair queuing, by deficit round robin. Each source, usually a connection, has its own FIFO
 * queue, a `Line`. In each round, a line earns credit for 8 operations, and starts the calls that its credit covers.
 *
 * For example, connection A has 1,000 small puts waiting, and B sends one. It starts after about 8 of A's. A batch of
 * 80 puts from B would wait for about ten rounds, until its line has saved enough credit.
 *
 * When the queues take too much memory, `newestOfLargest` picks the call to refuse.
 */
import { assert } from '@kvorum/core/base/assert.js';
import type { GateMetrics } from '../../env/node-metrics.js';
import type { Ticket, Source } from './ticket.js';

/** The quantum: the credit that a line earns in each round. */
const TURN_OPERATIONS = 8;

interface Line {
  first: Ticket | undefined;
  last: Ticket | undefined;
  calls: number;
  operations: number;
  bytes: number;
  /** The deficit counter: operations that it has earned, and not yet started. */
  credit: number;
}

export class WaitingCalls {
  bytes = 0;
  readonly #metrics: GateMetrics;
  /** In the order of their turns. None is empty. */
  readonly #lines = new Map<Source, Line>();
  /** The line whose turn it is, and its source. */
  #current: [Source, Line] | undefined;
  /** Saves a search through all lines for each refusal. */
  #largest: { readonly line: Line; readonly bytes: number } | undefined;

  constructor(metrics: GateMetrics) {
    this.#metrics = metrics;
  }

  get isEmpty(): boolean {
    return this.#lines.size === 0;
  }

  get calls(): number {
    return this.#metrics.waitingCalls;
  }

  get sources(): number {
    return this.#lines.size;
  }

  operationsOf(source: Source): number {
    return this.#lines.get(source)?.operations ?? 0;
  }

  callsOf(source: Source): number {
    return this.#lines.get(source)?.calls ?? 0;
  }

  /** When its oldest call has arrived. */
  oldestMsOf(source: Source): number {
    return this.#lines.get(source)?.first?.sinceMs ?? Number.POSITIVE_INFINITY;
  }

  add(place: Ticket): void {
    let line = this.#lines.get(place.source);
    if (line === undefined) {
      line = { first: undefined, last: undefined, calls: 0, operations: 0, bytes: 0, credit: TURN_OPERATIONS };
      this.#lines.set(place.source, line);
    }
    place.before = line.last;
    if (line.last === undefined) line.first = place;
    else line.last.after = place;
    line.last = place;
    this.#count(line, place, 1);
    if (this.#largest !== undefined && line.bytes > this.#largest.bytes) this.#largest = { line, bytes: line.bytes };
  }

  /** The call whose turn it is. The caller must remove it. */
  next(): Ticket {
    for (;;) {
      this.#current ??= this.#lines.entries().next().value;
      assert(this.#current?.[1].first !== undefined, 'a call waits');
      const [source, line] = this.#current;
      const { first } = this.#current[1];
      if (line.credit >= first.operations || this.#lines.size === 1) {
        line.credit = Math.max(0, line.credit - first.operations);
        return first;
      }
      line.credit += TURN_OPERATIONS;
      this.#lines.delete(source);
      this.#lines.set(source, line);
      this.#current = undefined;
    }
  }

  remove(place: Ticket): void {
    const { source, before, after } = place;
    const line = this.#lines.get(source);
    assert(line !== undefined, 'a waiting call has a line');
    if (before === undefined) line.first = after;
    else before.after = after;
    if (after === undefined) line.last = before;
    else after.before = before;
    place.before = undefined;
    place.after = undefined;
    this.#count(line, place, -1);
    if (line.first !== undefined) return;
    this.#lines.delete(source);
    if (this.#current?.[1] === line) this.#current = undefined;
    if (this.#largest?.line === line) this.#largest = undefined;
  }

  /** The newest call of the line with the most bytes, give or take a tenth. */
  newestOfLargest(): Ticket {
    if (this.#largest === undefined || this.#largest.line.bytes < 0.9 * this.#largest.bytes) {
      const line = [...this.#lines.values()].reduce((most, each) => (each.bytes > most.bytes ? each : most));
      this.#largest = { line, bytes: line.bytes };
    }
    const { last } = this.#largest.line;
    assert(last !== undefined, 'no line is empty');
    return last;
  }

  #count(line: Line, { operations, bytes }: Ticket, sign: 1 | -1): void {
    line.calls += sign;
    line.operations += sign * operations;
    line.bytes += sign * bytes;
    this.bytes += sign * bytes;
    this.#metrics.waitingCalls += sign;
  }
}
