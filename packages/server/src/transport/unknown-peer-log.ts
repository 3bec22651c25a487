/**
 * Logs why connections ended before the other end identified itself: as a warning only if somebody has to act, and not
 * repeatedly.
 */
import type { Clock, Log } from '../env/env.js';
import { LogLimiter } from '../env/log-limiter.js';
import { TLS_AT_ONE_END } from './frame-link.js';

export class UnknownPeerLog {
  readonly #log: Pick<Log, 'debug' | 'warn'>;
  readonly #limiter: LogLimiter;

  constructor({ clock, log }: { readonly clock: Pick<Clock, 'nowMs'>; readonly log: Pick<Log, 'debug' | 'warn'> }) {
    this.#log = log;
    this.#limiter = new LogLimiter(clock);
  }

  log(reason: string, host: string): void {
    const level = reason === TLS_AT_ONE_END && this.#limiter.isDue(host) ? 'warn' : 'debug';
    this.#log[level]('closed an incoming connection on the peer port before the handshake was complete', {
      host,
      cause: reason,
    });
  }
}
