/**
 * Ends an attempt of a list or count that gets no answer. Such a read can take long on a server that works well: after
 * many deletes, with little CPU, or on a slow line. A new attempt would begin the same work again. So after half of
 * the limit, the server gets a *probe*, the same read for a single key. If it answers that, the limit begins anew.
 */
import type { ClientClock, Scheduled } from '../base/deps.js';

export interface StallDeps {
  readonly clock: ClientClock;
  readonly limitMs: number;
  /** Resolves with whether the server has answered. On a slow line, that can be after `timeoutMs`. Never rejects. */
  readonly probe: ((timeoutMs: number) => Promise<boolean>) | undefined;
  readonly onStall: () => void;
}

interface Wait {
  readonly sinceMs: number;
  readonly untilMs: number;
  probe: 'due' | 'open' | 'none';
}

export class StallTimer {
  readonly #deps: StallDeps;
  #wait: Wait | undefined = undefined;
  /** One timer serves many short waits. */
  #timer: Scheduled | undefined = undefined;

  constructor(deps: StallDeps) {
    this.#deps = deps;
  }

  get hasProbe(): boolean {
    return this.#deps.probe !== undefined;
  }

  /** An answer is awaited from now on, and no longer than `untilMs`. */
  start(untilMs: number): void {
    const { clock, probe } = this.#deps;
    this.#wait = { sinceMs: clock.nowMs(), untilMs, probe: probe === undefined ? 'none' : 'due' };
    if (this.#timer === undefined) this.#check();
  }

  /** The answer has come, and the reader may take its time. */
  pause(): void {
    this.#wait = undefined;
  }

  stop(): void {
    this.pause();
    this.#timer?.cancel();
  }

  #check(): void {
    const { clock, limitMs, onStall } = this.#deps;
    const wait = this.#wait;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (wait === undefined) return;
    const nowMs = clock.nowMs();
    const halfMs = limitMs / 2;
    if (wait.probe === 'due' && nowMs >= wait.sinceMs + halfMs && nowMs < wait.untilMs) this.#probe(wait, halfMs);
    const nextMs = { due: wait.sinceMs + halfMs, open: nowMs + halfMs, none: wait.sinceMs + limitMs }[wait.probe];
    const leftMs = Math.min(nextMs, wait.untilMs) - nowMs;
    if (leftMs <= 0) onStall();
    else this.#timer = clock.schedule(leftMs, () => this.#check());
  }

  #probe(wait: Wait, timeoutMs: number): void {
    wait.probe = 'open';
    void this.#deps.probe?.(timeoutMs).then((isAnswered) => {
      if (wait !== this.#wait) return;
      if (isAnswered) this.start(wait.untilMs);
      else wait.probe = 'none';
      this.#check();
    });
  }
}
