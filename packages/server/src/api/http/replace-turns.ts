/**
 * Lets requests that compete for the same keys take turns. Of those that replace a job at once, or add to a group, only
 * one succeeds, so n of them would write n²/2 times. All takes with a rate would try at the start of each window.
 */
import type { Deadline } from '@kvorum/client/internal/recipes/queue/helpers/deadline.js';
import { KvorumError } from '@kvorum/protocol';
import type { Exchange } from './exchange.js';
import { REPLACE_WAITING_BYTES_MAX } from './limits.js';

/** What a waiting request counts besides its body, so that small ones have a limit, too. */
const REQUEST_BYTES = 8 * 1024;

interface Turn {
  readonly exchange: Exchange;
  readonly deadline: Deadline;
  readonly bodyBytes: number;
  /** How many requests of its line may run together. Default: 1. */
  readonly atOnce?: number;
}

interface Line {
  running: number;
  /** The functions that start the waiting requests, oldest first. */
  readonly waiting: Set<() => void>;
}

export class ReplaceTurns {
  /** A name has a line while one of its requests runs. */
  readonly #lines = new Map<string, Line>();
  #waitingBytes = 0;

  /** Rejects with TIMEOUT if the deadline comes before the turn. */
  async run<T>(name: string, turn: Turn, run: () => Promise<T>): Promise<T> {
    const line = this.#lines.getOrInsert(name, { running: 0, waiting: new Set() });
    if (line.running >= (turn.atOnce ?? 1)) await this.#wait(line.waiting, turn);
    else line.running += 1;
    try {
      return await run();
    } finally {
      const [startNext] = line.waiting;
      if (startNext === undefined) line.running -= 1;
      else startNext();
      if (line.running === 0) this.#lines.delete(name);
    }
  }

  /** A caller that has hung up gets no answer, so its error does not matter. */
  #wait(line: Line['waiting'], { exchange, deadline, bodyBytes }: Turn): Promise<void> {
    const bytes = bodyBytes + REQUEST_BYTES;
    if (exchange.isGone) throw deadline.error(false);
    if (this.#waitingBytes + bytes > REPLACE_WAITING_BYTES_MAX)
      throw new KvorumError(
        'TOO_MANY_REQUESTS',
        'too many requests wait for their turn at a job or group; try again later',
      );
    exchange.place?.leave();
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        if (line.delete(start)) this.#waitingBytes -= bytes;
        timer.cancel();
      };
      const start = (): void => {
        leave();
        resolve();
      };
      const giveUp = (): void => {
        if (line.has(start)) reject(deadline.error(false));
        leave();
      };
      const timer = exchange.clock.setTimer(deadline.leftMs ?? 0, giveUp);
      exchange.response.on('close', giveUp);
      line.add(start);
      this.#waitingBytes += bytes;
    });
  }
}
