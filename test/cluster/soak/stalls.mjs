/** Reports what took too long. The time of faults does not count, nor the time in which `timer.mjs` was late, too. */
import { fork } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { STALL_MS } from './timeouts.mjs';

/** The CPU time that the host has withheld from this virtual machine: `steal` in proc(5). Only Linux tells. */
const stolenMs = () =>
  process.platform !== 'linux' ? Number.NaN : 10 * Number(readFileSync('/proc/stat', 'utf8').split(/\s+/, 9)[8]);

export class Stalls {
  /** Of the whole machine: `fromMs` and `toMs`. */
  pauses = [];
  timer = fork(new URL('timer.mjs', import.meta.url), { execArgv: [] });
  #problems;
  #faults;
  #say;
  #waiting = [];
  #stolen = [{ atMs: 0, ms: stolenMs() }];
  #sampler = setInterval(() => this.#stolen.push({ atMs: performance.now(), ms: stolenMs() }), 500).unref();

  constructor({ problems, faults, say }) {
    this.#problems = problems;
    this.#faults = faults;
    this.#say = say;
    const offsetMs = performance.now() - Number(process.hrtime.bigint()) / 1e6;
    this.timer.on('message', (message) => {
      if (message === 'reported') this.#waiting.shift()?.();
      else this.pauses.push({ fromMs: message.fromMs + offsetMs, toMs: message.toMs + offsetMs });
    });
    this.timer.on('disconnect', () => this.#waiting.splice(0).forEach((resolve) => resolve()));
  }

  get pausedMs() {
    return this.pauses.reduce((ms, { fromMs, toMs }) => ms + toMs - fromMs, 0);
  }

  /** Call it when `what` has ended. Never rejects. */
  async judge(what, sinceMs, limitMs = STALL_MS, nowMs = performance.now()) {
    const calmMs = this.#faults.calmMsSince(sinceMs, nowMs);
    if (calmMs <= limitMs) return;
    // After a pause, this process may run before the timer does.
    await this.askTimer();
    const countedMs = this.#countedMs(sinceMs, nowMs);
    const stolen = stolenMs() - this.#stolen.findLast(({ atMs }) => atMs <= sinceMs).ms;
    const shared = `the timer shared ${Math.round(calmMs - countedMs)} ms, and the host took ${stolen} ms of CPU`;
    this.#say(`slow: ${what} took ${Math.round(calmMs)} ms outside faults; ${shared}`);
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
    clearInterval(this.#sampler);
    await this.askTimer();
    this.timer.kill();
  }

  #countedMs(sinceMs, nowMs) {
    const calmMs = (fromMs, toMs) => (fromMs < toMs ? this.#faults.calmMsSince(fromMs, toMs) : 0);
    const pausedMs = ({ fromMs, toMs }) => calmMs(Math.max(fromMs, sinceMs), Math.min(toMs, nowMs));
    return this.pauses.reduce((ms, pause) => ms - pausedMs(pause), calmMs(sinceMs, nowMs));
  }
}
