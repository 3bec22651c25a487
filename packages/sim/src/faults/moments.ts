/** Events that trigger faults: a start, a new role, or a snapshot transfer. */
import type { LoggedEvent, Machine } from '../machine/machine.js';

type NodeEvent = Pick<LoggedEvent, 'event' | 'role'>;

/** A node has started. The simulator sees this itself, not in the node's log. */
export const NODE_UP: NodeEvent = { event: 'up', role: '' };

/** Whether an event is the one to wait for. */
export type Moment = (happened: NodeEvent) => boolean;

interface Waiting {
  readonly moment: Moment;
  readonly strike: (machine: Machine) => void;
}

export class Moments {
  #waiting: readonly Waiting[] = [];
  #isOver = false;

  /** Faults have stopped. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** Calls `strike` once, at the next matching event. */
  when(moment: Moment, strike: (machine: Machine) => void): void {
    this.#waiting = [...this.#waiting, { moment, strike }];
  }

  happened(machine: Machine, event: NodeEvent): void {
    const due = this.#waiting.filter(({ moment }) => moment(event));
    if (due.length === 0) return;
    this.#waiting = this.#waiting.filter((one) => !due.includes(one));
    if (!this.#isOver) for (const { strike } of due) strike(machine);
  }

  /** Drops the faults that still wait. */
  forget(): void {
    this.#waiting = [];
  }

  /** No more faults from now on. */
  stop(): void {
    this.#isOver = true;
  }
}
