/** Reports what took too long. The time of faults does not count, nor the time in which `timer.mjs` was late, too. */
import { fork } from 'node:child_process';
import { STALL_MS } from './timeouts.mjs';

export class Stalls {
  /** Of the whole machine: `fromMs` and `toMs`. */
  pauses = [];
  timer = fork(new URL('timer.mjs', import.meta.url), { execArgv: [] });
  #problems;
  #faults;
  #waiting = [];

  constructor({ problems, faults, say }) {
    this.#problems = problems;
    this.#faults = faults;
    const offsetMs = performance.now() - Number(process.hrtime.bigint()) / 1e6;
    this.timer.on('message', (message) => {
      if (message === 'reported') return this.#waiting.shift()?.();
      this.pauses.push({ fromMs: message.fromMs + offsetMs, toMs: message.toMs + offsetMs });
      return say(`the whole machine paused for ${Math.round(message.toMs - message.fromMs)} ms`);
    });
    this.timer.on('disconnect', () => this.#waiting.splice(0).forEach((resolve) => resolve()));
  }

  /** Call it when `what` has ended. Never rejects. */
  async judge(what, sinceMs, limitMs = STALL_MS, nowMs = performance.now()) {
    if (this.#countedMs(sinceMs, nowMs) <= limitMs) return;
    // After a pause, this process may run before the timer does.
    await this.askTimer();
    const countedMs = this.#countedMs(sinceMs, nowMs);
    if (countedMs > limitMs) this.#problems.report('stall', `${what} took ${Math.round(countedMs)} ms outside faults`);
  }

  /** Resolves when `pauses` has all until now, or the timer has ended. */
  askTimer() {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.timer.send('report', (error) => error && resolve());
    });
  }

  async close() {
    await this.askTimer();
    this.timer.kill();
  }

  #countedMs(sinceMs, nowMs) {
    const calmMs = (fromMs, toMs) => (fromMs < toMs ? this.#faults.calmMsSince(fromMs, toMs) : 0);
    const pausedMs = ({ fromMs, toMs }) => calmMs(Math.max(fromMs, sinceMs), Math.min(toMs, nowMs));
    return this.pauses.reduce((ms, pause) => ms - pausedMs(pause), calmMs(sinceMs, nowMs));
  }
}
