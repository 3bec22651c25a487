/**
 * Many timers on one timer of the clock: a hierarchical wheel with a resolution of one millisecond. Starting and
 * cancelling take a few steps with any number of timers, and allocate nothing, so every call can have a deadline. The
 * wheel keeps a process running only while a timer runs.
 *
 * Level k has 32 slots of 32^k ms. A timer's level is that of the highest group of five bits in which its time differs
 * from the wheel's. When the wheel reaches a slot above level 0, that slot's timers move down.
 */
import type { Clock, Timer } from './clock.js';

const SLOT_BITS = 5;
const SLOTS = 1 << SLOT_BITS;
const LEVELS = 6;

/** How far the slots reach ahead: six days. A later timer waits in the slot of that time, and is then placed again. */
const REACH_MS = 2 ** (SLOT_BITS * LEVELS - 1);

/** After so many timers, those of later milliseconds wait for the next turn of the loop. */
export const FIRED_PER_TURN = 256;

/** Receives the timer's event. */
export interface Expiring {
  /** Called at the requested time or later. May start the timer again. */
  onExpired(timer: WheelTimer): void;
}

/** A timer that can be started again and again. Create one per purpose, not one per start. */
export class WheelTimer {
  readonly owner: Expiring;
  /** Fields of the wheel. */
  next: WheelTimer | undefined = undefined;
  previous: WheelTimer | undefined = undefined;
  /** Slot number over all levels; -1 if it is not running. */
  slot = -1;
  dueMs = 0;

  constructor(owner: Expiring) {
    this.owner = owner;
  }

  get isRunning(): boolean {
    return this.slot !== -1;
  }
}

/** The timers of a process or a simulated machine. */
export class TimerWheel {
  readonly #clock: Clock;
  readonly #originMs: number;
  readonly #heads: (WheelTimer | undefined)[] = new Array<WheelTimer | undefined>(SLOTS * LEVELS).fill(undefined);
  /** One bit per slot that has timers. */
  readonly #occupied = new Int32Array(LEVELS);
  readonly #onClock = (): void => this.#advance();
  /** All timers that were due before this have fired. Whole milliseconds since the origin. */
  #nowMs = 0;
  #running = 0;
  #armed: Timer | undefined;
  #armedMs = Number.POSITIVE_INFINITY;
  #isAdvancing = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#originMs = clock.now();
  }

  /** Starts or restarts `timer`: it fires `delayMs` (≥ 0) from now, never during this call. */
  start(timer: WheelTimer, delayMs: number): void {
    if (timer.slot !== -1) this.#unlink(timer);
    if (this.#running === 0) this.#armed?.holdProcess?.(true);
    const nowMs = this.#clock.now() - this.#originMs;
    // No timer is running, so the wheel can move to the current time at once.
    if (!this.#isAdvancing && this.#running === 0) this.#nowMs = Math.max(this.#nowMs, Math.floor(nowMs));
    const dueMs = Math.ceil(nowMs + delayMs);
    timer.dueMs = Math.max(dueMs, this.#nowMs + 1);
    this.#link(timer);
    if (!this.#isAdvancing) this.#arm();
  }

  /** Stops `timer`, if it is running. */
  cancel(timer: WheelTimer): void {
    if (timer.slot === -1) return;
    this.#unlink(timer);
    // Keep the clock's timer, since the next timer rarely needs an earlier one.
    if (this.#running === 0) this.#armed?.holdProcess?.(false);
  }

  /** Stops all timers for good. */
  close(): void {
    this.#armed?.cancel();
    this.#armed = undefined;
    this.#heads.fill(undefined);
    this.#occupied.fill(0);
    this.#running = 0;
  }

  /** If the clock's timer is set to an earlier time, it stays: it finds nothing due and is set again. */
  #arm(): void {
    const nextMs = this.#nextMs();
    if (nextMs >= this.#armedMs) return;
    this.#armed?.cancel();
    this.#armedMs = nextMs;
    const delayMs = this.#originMs + nextMs - this.#clock.now();
    this.#armed = this.#clock.setTimer(Math.max(0, delayMs), this.#onClock);
  }

  /**
   * Start of the first slot that has timers. Lower levels come first, since their slots start before the next slot of
   * any higher level.
   */
  #nextMs(): number {
    for (let level = 0; level < LEVELS; level += 1) {
      const bits = this.#occupied[level] ?? 0;
      if (bits === 0) continue;
      const slotMs = 2 ** (level * SLOT_BITS);
      const turnMs = slotMs * SLOTS;
      const index = Math.floor(this.#nowMs / slotMs) % SLOTS;
      // Only the highest level wraps around. On the others all timers are later in the current round.
      const ahead = index === SLOTS - 1 ? 0 : bits & (-1 << (index + 1));
      const turn = Math.floor(this.#nowMs / turnMs) + (ahead === 0 ? 1 : 0);
      const chosen = ahead === 0 ? bits : ahead;
      return turn * turnMs + (31 - Math.clz32(chosen & -chosen)) * slotMs;
    }
    return Number.POSITIVE_INFINITY;
  }

  #advance(): void {
    this.#armed = undefined;
    this.#armedMs = Number.POSITIVE_INFINITY;
    this.#isAdvancing = true;
    try {
      const targetMs = this.#reachedMs();
      let fired = 0;
      for (let nextMs = this.#nextMs(); nextMs <= targetMs; nextMs = this.#nextMs()) {
        if (fired >= FIRED_PER_TURN) return;
        const level = this.#lowestLevel();
        this.#nowMs = nextMs;
        fired += this.#empty(level * SLOTS + (Math.floor(nextMs / 2 ** (level * SLOT_BITS)) % SLOTS));
      }
      this.#nowMs = Math.max(this.#nowMs, targetMs);
    } finally {
      this.#isAdvancing = false;
      this.#arm();
    }
  }

  /**
   * The number of whole milliseconds that have passed. Uses the same sum as the clock's timer: a difference could be
   * rounded down, and then the timer would be set to the same time again and again.
   */
  #reachedMs(): number {
    const nowMs = this.#clock.now();
    const wholeMs = Math.floor(nowMs - this.#originMs);
    return this.#originMs + (wholeMs + 1) <= nowMs ? wholeMs + 1 : wholeMs;
  }

  #lowestLevel(): number {
    return this.#occupied.findIndex((bits) => bits !== 0);
  }

  /**
   * Fires the due timers of a slot that the wheel has reached, and moves the others down. Timers may be started and
   * cancelled meanwhile. Returns how many have fired.
   */
  #empty(slot: number): number {
    let fired = 0;
    for (let timer = this.#heads[slot]; timer !== undefined; timer = this.#heads[slot]) {
      this.#unlink(timer);
      if (timer.dueMs > this.#nowMs) {
        this.#link(timer);
        continue;
      }
      fired += 1;
      timer.owner.onExpired(timer);
    }
    return fired;
  }

  #link(timer: WheelTimer): void {
    const slotMs = Math.min(timer.dueMs, this.#nowMs + REACH_MS);
    const difference = slotMs ^ this.#nowMs;
    const level = Math.min(LEVELS - 1, ((31 - Math.clz32(difference | 1)) / SLOT_BITS) | 0);
    const index = (slotMs >>> (level * SLOT_BITS)) & (SLOTS - 1);
    const slot = level * SLOTS + index;
    const head = this.#heads[slot];
    this.#running += 1;
    timer.slot = slot;
    timer.next = head;
    timer.previous = undefined;
    if (head !== undefined) head.previous = timer;
    this.#heads[slot] = timer;
    this.#occupied[level] = (this.#occupied[level] ?? 0) | (1 << index);
  }

  #unlink(timer: WheelTimer): void {
    const { slot, next, previous } = timer;
    this.#running -= 1;
    if (next !== undefined) next.previous = previous;
    if (previous !== undefined) previous.next = next;
    else {
      this.#heads[slot] = next;
      const level = (slot / SLOTS) | 0;
      if (next === undefined) this.#occupied[level] = (this.#occupied[level] ?? 0) & ~(1 << (slot & (SLOTS - 1)));
    }
    timer.slot = -1;
    timer.next = undefined;
    timer.previous = undefined;
  }
}
