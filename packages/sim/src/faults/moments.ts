/** Events that trigger faults, recognized by log messages: a new role, or a snapshot transfer. */
import type { Machine } from '../machine/machine.js';

/** Whether a log message matches the event. */
export type Moment = (what: string) => boolean;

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

  /** Calls `strike` once, when a machine writes a matching log message. */
  when(moment: Moment, strike: (machine: Machine) => void): void {
    this.#waiting = [...this.#waiting, { moment, strike }];
  }

  /** A machine has written a log message. */
  said(machine: Machine, what: string): void {
    const due = this.#waiting.filter(({ moment }) => moment(what));
    if (due.length === 0) return;
    this.#waiting = this.#waiting.filter((one) => !due.includes(one));
    if (!this.#isOver) for (const { strike } of due) strike(machine);
  }

  /** No more faults from now on. */
  stop(): void {
    this.#isOver = true;
  }
}
