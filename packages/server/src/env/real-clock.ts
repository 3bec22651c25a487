/** Time of a real machine, and the end of its loop turns. */
import { acceptedConnections } from '@kvorum/grpc/internal/node/listen.js';
import { startTimer, TIMEOUT_MS_MAX } from '@kvorum/grpc/internal/node/real-clock.js';
import { clearInterval, performance, setImmediate, setInterval, wallMs } from '@kvorum/grpc/internal/node/real-time.js';
import type { Clock, Timer } from './env.js';
import { LooseIntervals } from './loose-intervals.js';

/** The longest that work waits while new connections keep arriving. One with TLS takes several milliseconds. */
export const ACCEPT_MS_MAX = 100;

/** A clock based on Node's timers and `performance.now`. */
export function createRealClock(turn: Turn): Clock {
  const nowMs = (): number => performance.now();
  const loose = new LooseIntervals({ nowMs, setTimer: startTimer });
  return {
    nowMs,
    wallMs,
    setTimer: startTimer,
    setInterval(intervalMs, run, slackMs = 0): Timer {
      const periodMs = Math.min(Math.max(intervalMs, 1), TIMEOUT_MS_MAX);
      if (slackMs > 0) return loose.add(periodMs, slackMs, run);
      const handle = setInterval(() => {
        run();
        loose.awake();
      }, periodMs);
      const waker = loose.wokenEvery(periodMs);
      return {
        cancel: () => {
          clearInterval(handle);
          waker.cancel();
        },
      };
    },
    defer: (run) => turn.defer(run),
  };
}

/** For a library that starts its work with the global `setImmediate`. If that is fake, the work starts at once. */
export function despiteFakeTimers<T>(call: () => T): T {
  const found = globalThis.setImmediate;
  if (found === setImmediate) return call();
  Object.assign(globalThis, { setImmediate: (run: () => void): void => run() });
  try {
    return call();
  } finally {
    globalThis.setImmediate = found;
  }
}

/**
 * The end of a loop turn. Node delivers all available input (poll phase) and then runs immediates (check phase): there
 * the deferred work of the node runs, and after it the corked sockets send. So input that arrived together is handled
 * together, and the output of the turn leaves in at most two writes per socket (`real-connection.ts`).
 *
 * Node accepts one connection per port in each poll phase, and the work of a busy turn takes many milliseconds. So a
 * turn polls again until no connection waits. That takes at most half of the time, so a flood cannot stop the work.
 */
export class Turn {
  #deferred: (() => void)[] = [];
  #flushes: (() => void)[] = [];
  #isScheduled = false;
  #accepted = acceptedConnections();
  #acceptUntilMs: number | undefined;
  /** When the work of the last turn began. */
  #workedMs = Number.NEGATIVE_INFINITY;
  readonly #nowMs: () => number;

  constructor(nowMs = (): number => performance.now()) {
    this.#nowMs = nowMs;
  }

  /** Runs `run` at the end of this turn; if called from deferred work, at the end of the next one. */
  defer(run: () => void): void {
    this.#deferred.push(run);
    this.#schedule();
  }

  /** Runs `flush` after the deferred work of this turn. */
  atEnd(flush: () => void): void {
    this.#flushes.push(flush);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => this.#end());
  }

  #isAccepting(nowMs: number): boolean {
    const before = this.#accepted;
    this.#accepted = acceptedConnections();
    if (this.#accepted === before) return false;
    this.#acceptUntilMs ??= nowMs + Math.min(nowMs - this.#workedMs, ACCEPT_MS_MAX);
    return nowMs < this.#acceptUntilMs;
  }

  #end(): void {
    this.#isScheduled = false;
    const nowMs = this.#nowMs();
    if (this.#isAccepting(nowMs)) return this.#schedule();
    this.#workedMs = nowMs;
    this.#acceptUntilMs = undefined;
    const deferred = this.#deferred;
    this.#deferred = [];
    // An exception below is a bug that ends the process. An embedding program may survive it, so nothing queued may be
    // lost.
    let done = 0;
    try {
      for (const run of deferred) {
        done++;
        run();
      }
    } finally {
      if (done < deferred.length) this.#deferred = deferred.slice(done).concat(this.#deferred);
      if (this.#deferred.length > 0) this.#schedule();
      const flushes = this.#flushes;
      this.#flushes = [];
      for (const flush of flushes) flush();
    }
  }
}
