/**
 * Keeps turns of the loop short while clients send more calls than the server can read. Node.js reads up to 2 MiB from
 * each socket in a turn, which can be 50,000 calls. So once a turn has brought many calls, busy connections are paused,
 * and a few of the paused ones go on in each turn. Connections with few calls, however large, are never paused.
 *
 * A gate can keep a connection paused for longer, while it has no memory for more calls.
 */
import type { ByteConnection } from '../base/byte-connection.js';
import type { Clock } from '../base/clock.js';

/** After so many calls in one turn, a busy connection is paused at the end of its read. */
export const TURN_CALLS = 1_280;
/** The same in a turn that follows a pause. */
export const BEHIND_TURN_CALLS = 512;
/** So many calls in one turn make a connection busy. Fewer on all connections need no callback at the turn's end. */
export const BUSY_CALLS = 64;
export const RESUMED_PER_TURN = 2;
/** After a turn that took this long, only one connection goes on. */
export const SLOW_TURN_MS = 150;

/** How often a gate is asked whether a connection may go on. */
const HELD_POLL_MS = 5;

/** How one connection is read. */
export class Reading {
  readonly connection: Pick<ByteConnection, 'pause' | 'resume'>;
  /** The calls of the turn with this number. */
  calls = 0;
  turn = 0;
  /** Since when it was paused in each turn in which it was read. */
  behindSinceMs: number | undefined = undefined;
  /** How long that was at its last read. Its calls may have waited this long in the socket. */
  behindMs = 0;
  /** While it is paused for a gate. */
  isHeld: ((behindMs: number) => boolean) | undefined = undefined;

  constructor(connection: Reading['connection']) {
    this.connection = connection;
  }
}

/** One per server. */
export class SocketPacer {
  readonly #clock: Clock;
  /** The longest paused first. */
  readonly #paused = new Set<Reading>();
  #resumed: Reading[] = [];
  #turn = 0;
  #calls = 0;
  #sinceMs = 0;
  #isScheduled = false;
  #isPolling = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  noteCall(reading: Reading): void {
    reading.calls = reading.turn === this.#turn ? reading.calls + 1 : 1;
    reading.turn = this.#turn;
    this.#calls += 1;
    if (this.#calls === BUSY_CALLS) this.#schedule();
    const callsMax = this.#resumed.length === 0 ? TURN_CALLS : BEHIND_TURN_CALLS;
    if (this.#calls < callsMax || reading.calls < BUSY_CALLS) return;
    this.pause(reading, reading.isHeld);
  }

  /** At the end of its read. */
  pause(reading: Reading, isHeld: Reading['isHeld']): void {
    reading.isHeld = isHeld;
    if (this.#paused.has(reading)) return;
    reading.behindSinceMs ??= this.#clock.now();
    reading.connection.pause();
    this.#paused.add(reading);
    this.#schedule();
  }

  /** For a connection that has closed. */
  forget(reading: Reading): void {
    this.#paused.delete(reading);
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#sinceMs = this.#clock.now();
    this.#clock.endOfTurn(this.#endTurn);
  }

  readonly #endTurn = (): void => {
    this.#isScheduled = false;
    this.#turn += 1;
    this.#calls = 0;
    for (const reading of this.#resumed) {
      if (this.#paused.has(reading)) continue;
      reading.behindSinceMs = undefined;
      reading.behindMs = 0;
    }
    this.#resumed = [];
    const resumedMax = this.#clock.now() - this.#sinceMs < SLOW_TURN_MS ? RESUMED_PER_TURN : 1;
    for (const reading of this.#paused) {
      if (this.#resumed.length === resumedMax) break;
      reading.behindMs = this.#clock.now() - (reading.behindSinceMs ?? 0);
      if (reading.isHeld?.(reading.behindMs) === true) continue;
      reading.isHeld = undefined;
      this.#paused.delete(reading);
      this.#resumed.push(reading);
      reading.connection.resume();
    }
    if (this.#resumed.length > 0) this.#schedule();
    else if (this.#paused.size > 0 && !this.#isPolling) {
      this.#isPolling = true;
      this.#clock.setTimer(HELD_POLL_MS, () => {
        this.#isPolling = false;
        this.#schedule();
      });
    }
  };
}
