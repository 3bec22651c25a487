/**
 * The time of one process: its clock, timers and event loop, on top of the simulation's event queue. It may run fast or
 * slow, have a wrong wall clock, pause, and end. Then nothing of it ever runs again.
 *
 * Everything from outside passes through `input`, so that a paused process gets it afterwards.
 */
import type { Clock, Random, Timer } from '@kvorum/server/internal/env/env.js';
import { chance } from '../world/chance.js';
import type { EventQueue, Scheduled } from '../world/event-queue.js';

/** Speed of a processor; may change while it runs. */
export interface Pace {
  /** Local milliseconds per simulated millisecond. */
  rate: number;
  /** Longest time from the first input of a turn to its end, in ms. */
  turnMsMax: number;
  /** Maximum local time in ms that reading the clock takes: an overloaded processor finds that time has passed. */
  lookMsMax: number;
  /** Added to the wall clock, in ms. */
  wallOffsetMs: number;
}

export interface ProcessorDeps {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly pace: Pace;
  readonly log: (what: string) => void;
}

interface Held {
  readonly kind: 'timer' | 'input';
  readonly run: () => void;
}

/** Wall time at the start of the simulation. */
const WALL_START_MS = 1_760_000_000_000;

export class Processor implements Clock {
  readonly #deps: ProcessorDeps;
  #isDead = false;
  /** Callbacks that wait for the pause to end; undefined if not paused. */
  #held: Held[] | undefined;
  #deferred: (() => void)[] = [];
  #isTurnEnding = false;
  #localMs = 0;
  #localAtMs: number;

  constructor(deps: ProcessorDeps) {
    this.#deps = deps;
    this.#localAtMs = deps.queue.nowMs;
  }

  get isDead(): boolean {
    return this.#isDead;
  }

  get isPaused(): boolean {
    return this.#held !== undefined;
  }

  /** The clock's value for checkers: reading it takes no time and changes nothing. */
  get shownMs(): number {
    const { queue, pace } = this.#deps;
    return this.#localMs + (queue.nowMs - this.#localAtMs) * pace.rate;
  }

  nowMs(): number {
    this.#follow();
    const { pace, random } = this.#deps;
    if (pace.lookMsMax > 0) this.#localMs += random.float() * pace.lookMsMax;
    return this.#localMs;
  }

  wallMs(): number {
    return WALL_START_MS + this.#deps.queue.nowMs + this.#deps.pace.wallOffsetMs;
  }

  setTimer(delayMs: number, run: () => void): Timer {
    this.#follow();
    return this.#timerAt(this.#localMs + Math.max(0, delayMs), run);
  }

  setInterval(intervalMs: number, run: () => void): Timer {
    this.#follow();
    let dueMs = this.#localMs + intervalMs;
    let timer: Timer;
    const fire = (): void => {
      // Missed periods are skipped.
      dueMs = Math.max(dueMs + intervalMs, this.#localMs);
      timer = this.#timerAt(dueMs, fire);
      run();
    };
    timer = this.#timerAt(dueMs, fire);
    return { cancel: () => timer.cancel() };
  }

  defer(run: () => void): void {
    if (this.#isDead) return;
    this.#deferred.push(run);
    if (this.#isTurnEnding) return;
    this.#isTurnEnding = true;
    const { queue, random, pace } = this.#deps;
    queue.after(random.float() * pace.turnMsMax, () => this.#runOrHold('input', () => this.#endTurn()));
  }

  /** Delivers an external event: now, after the pause if paused, or never if the process has ended. */
  input(run: () => void): void {
    this.#runOrHold('input', run);
  }

  /** Pauses the process. Afterwards, everything that was due runs in the order of an event loop: timers, then input. */
  pause(forMs: number): void {
    if (this.#isDead || this.#held !== undefined) return;
    this.#held = [];
    this.#deps.queue.after(forMs, () => this.resume());
  }

  /** Ends a pause early. */
  resume(): void {
    const held = this.#held;
    if (held === undefined) return;
    this.#held = undefined;
    // A process that was stopped while reading its sockets continues to read.
    const isInputFirst = chance(this.#deps.random, 0.3);
    const first = held.filter(({ kind }) => (kind === 'input') === isInputFirst);
    const second = held.filter(({ kind }) => (kind === 'input') !== isInputFirst);
    for (const { kind, run } of [...first, ...second]) {
      this.#deps.queue.after(0, () => this.#runOrHold(kind, run));
    }
  }

  /** The end of the process. */
  end(): void {
    this.#isDead = true;
    this.#held = undefined;
    this.#deferred = [];
  }

  /** Changes the speed of the local clock. */
  setRate(rate: number): void {
    this.#follow();
    this.#deps.pace.rate = rate;
  }

  #timerAt(dueMs: number, run: () => void): Timer {
    let event: Scheduled | undefined;
    let isCancelled = false;
    const wait = (): void => {
      const { queue, pace } = this.#deps;
      event = queue.after(Math.max(0, dueMs - this.#localMs) / pace.rate, () => this.#runOrHold('timer', fire));
    };
    const fire = (): void => {
      if (isCancelled) return;
      this.#follow();
      // The clock has slowed down since then.
      if (this.#localMs < dueMs - 1e-6) return wait();
      // Never early, not even by a rounding error: the code would find that it is not time yet, and wait forever.
      this.#localMs = Math.max(this.#localMs, dueMs);
      this.#deps.log('timer');
      run();
    };
    if (!this.#isDead) wait();
    return {
      cancel: () => {
        isCancelled = true;
        event?.cancel();
      },
    };
  }

  #endTurn(): void {
    this.#isTurnEnding = false;
    const deferred = this.#deferred;
    this.#deferred = [];
    for (const run of deferred) {
      // One of them may have ended the process.
      if (this.#isDead) return;
      run();
    }
  }

  #runOrHold(kind: Held['kind'], run: () => void): void {
    if (this.#isDead) return;
    if (this.#held !== undefined) this.#held.push({ kind, run });
    else run();
  }

  /** Advances the local time. It may already be ahead, because reading the clock takes time. */
  #follow(): void {
    const { queue, pace } = this.#deps;
    this.#localMs += (queue.nowMs - this.#localAtMs) * pace.rate;
    this.#localAtMs = queue.nowMs;
  }
}
