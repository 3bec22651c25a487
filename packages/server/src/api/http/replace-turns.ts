/** Of the requests that replace a job at once, only one succeeds. So without turns, n of them would write n²/2 times. */
import type { Deadline } from '@kvorum/client/internal/recipes/queue/helpers/deadline.js';
import { KvorumError } from '@kvorum/protocol';
import type { Exchange } from './exchange.js';
import { REPLACE_WAITING_BYTES_MAX } from './limits.js';

/** What a waiting request counts besides its body, so that small ones have a limit, too. */
const REQUEST_BYTES = 8 * 1024;

interface Replacement {
  readonly exchange: Exchange;
  readonly deadline: Deadline;
  readonly bodyBytes: number;
}

/** The functions that start the waiting requests, oldest first. */
type Line = Set<() => void>;

export class ReplaceTurns {
  /** A job has a line while a request replaces it. */
  readonly #lines = new Map<string, Line>();
  #waitingBytes = 0;

  async run<T>(job: string, request: Replacement, replace: () => Promise<T>): Promise<T> {
    const line: Line = this.#lines.get(job) ?? new Set();
    if (this.#lines.has(job)) await this.#wait(line, request);
    else this.#lines.set(job, line);
    try {
      return await replace();
    } finally {
      const [startNext] = line;
      if (startNext === undefined) this.#lines.delete(job);
      else startNext();
    }
  }

  /** A caller that has hung up gets no answer, so its error does not matter. */
  #wait(line: Line, { exchange, deadline, bodyBytes }: Replacement): Promise<void> {
    const bytes = bodyBytes + REQUEST_BYTES;
    if (exchange.isGone) throw deadline.error(false);
    if (this.#waitingBytes + bytes > REPLACE_WAITING_BYTES_MAX)
      throw new KvorumError('TOO_MANY_REQUESTS', 'too many requests wait to replace a job; try again later');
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
