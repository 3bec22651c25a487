/**
 * Lets requests that compete for the same keys take turns. Of those that replace a job at once, or add to a group, only
 * one succeeds, so n of them would write n²/2 times. All takes with a rate would try at the start of each window.
 */
import type { Deadline } from '@kvorum/client/internal/recipes/queue/helpers/deadline.js';
import { KvorumError } from '@kvorum/protocol';
import type { Exchange } from './exchange.js';
import { TURNS_WAITING_BYTES_MAX } from './limits.js';

/** What a waiting request counts besides its body, so that small ones have a limit, too. */
const REQUEST_BYTES = 8 * 1024;
const TOO_MANY = 'too many requests wait for their turn at a job or group; try again later';

interface Turn {
  readonly exchange: Exchange;
  readonly deadline: Deadline;
  /** Undefined for a request that counts as a watch, which limits their number. */
  readonly bodyBytes?: number;
  /** How many requests of its line may run together. Default: 1. */
  readonly atOnce?: number;
}

interface Line {
  running: number;
  /** The functions that start the waiting requests, oldest first. */
  readonly waiting: Set<() => void>;
}

export class Turns {
  /** A name has a line while one of its requests runs. */
  readonly #lines = new Map<string, Line>();
  #waitingBytes = 0;

  /** @param onLate runs instead if the deadline comes before the turn. Default: it rejects with TIMEOUT */
  async run<T>(name: string, turn: Turn, run: () => Promise<T>, onLate?: () => T): Promise<T> {
    const line = this.#lines.getOrInsert(name, { running: 0, waiting: new Set() });
    if (line.running < (turn.atOnce ?? 1)) line.running += 1;
    else if (!(await this.#wait(line.waiting, turn)))
      return onLate ? onLate() : Promise.reject(turn.deadline.error(false));
    try {
      return await run();
    } finally {
      const [startNext] = line.waiting;
      if (startNext === undefined) line.running -= 1;
      else startNext();
      if (line.running === 0) this.#lines.delete(name);
    }
  }

  /** False if the deadline has passed, or the caller has hung up. */
  async #wait(line: Line['waiting'], { exchange, deadline, bodyBytes }: Turn): Promise<boolean> {
    const bytes = bodyBytes === undefined ? 0 : bodyBytes + REQUEST_BYTES;
    if (exchange.isGone) return false;
    if (this.#waitingBytes + bytes > TURNS_WAITING_BYTES_MAX) throw new KvorumError('TOO_MANY_REQUESTS', TOO_MANY);
    exchange.place?.leave();
    return new Promise((resolve) => {
      const leave = (hasTurn: boolean): void => {
        line.delete(start);
        this.#waitingBytes -= bytes;
        timer.cancel();
        exchange.response.off('close', giveUp);
        resolve(hasTurn);
      };
      const start = (): void => leave(true);
      const giveUp = (): void => leave(false);
      const timer = exchange.clock.setTimer(deadline.leftMs ?? 0, giveUp);
      exchange.response.on('close', giveUp);
      line.add(start);
      this.#waitingBytes += bytes;
    });
  }
}
