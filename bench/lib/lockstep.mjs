/**
 * Makes real nodes and clients in one process do the same steps in each run, however busy the machine is. Sockets and
 * files stay real. Loopback delivers a write before the call returns, so only two things could change the order: the
 * disk and the clock. So the disk works only when nothing else is left to do, and time passes only after that.
 */
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers';
import { createSeededRandom } from '../../packages/server/dist/env/testing/seeded-random.js';

const { setImmediate } = timers;
/** Bytes that a turn writes are read in the next one, and an answer to them needs another. */
const QUIET_TURNS = 3;
const START_WALL_MS = Date.UTC(2030, 0);
const STEP_MS_MAX = 100;
const RUN_MS_MAX = 120_000;

export class Lockstep {
  /** The promises that this class has created. */
  promises = 0;
  #clock;
  #quietTurns = 0;
  #diskWork = [];
  #run;

  /** Replaces the timers, clocks and `Math.random` of the process. Call it before you import code that uses them. */
  static async install() {
    const lockstep = new Lockstep();
    lockstep.#replaceGlobals();
    // Only now, because it imports the module that keeps the timers.
    const { DeferredWork, SteppedClock } = await import('../../packages/server/dist/env/stepped-clock.js');
    lockstep.#clock = new SteppedClock(new DeferredWork());
    return lockstep;
  }

  #replaceGlobals() {
    const nowMs = () => this.#clock?.nowMs() ?? 0;
    const cancel = (handle) => handle?.timer.cancel();
    const replaced = {
      setTimeout: (run, ms = 1) => new Handle(this.#clock.setTimer(Math.max(1, ms), run)),
      setInterval: (run, ms) => new Handle(this.#clock.setInterval(ms, run)),
      clearTimeout: cancel,
      clearInterval: cancel,
      setImmediate: (run) => {
        this.#quietTurns = 0;
        return setImmediate(run);
      },
    };
    for (const target of [timers, globalThis]) Object.assign(target, replaced);
    syncBuiltinESMExports();
    // Real times have fractions, and V8 allocates such numbers.
    performance.now = () => nowMs() + 0.5;
    Date.now = () => START_WALL_MS + nowMs();
    const random = createSeededRandom(0);
    Math.random = () => random.float();
  }

  /** Calls `start(finish)` when it is the disk's turn. `done` gets what `finish` got, after all work of that turn. */
  onDisk(start, done) {
    this.#diskWork.push({ start, done, result: undefined });
  }

  /** Makes these asynchronous methods of `target` run in the disk's turn. */
  order(target, names) {
    for (const name of names) {
      const call = target[name].bind(target);
      target[name] = (...args) => {
        this.promises += 2;
        return new Promise((resolve, reject) => {
          const start = (finish) =>
            call(...args).then(
              (value) => finish(() => resolve(value)),
              (error) => finish(() => reject(error)),
            );
          this.onDisk(start, (settle) => settle());
        });
      };
    }
    return target;
  }

  /** Runs the process until `work` has settled and nothing is left to do. Time passes only while `work` needs it. */
  run(work) {
    this.promises += 2;
    return new Promise((resolve, reject) => {
      const run = { end: undefined, reject, untilMs: this.#clock.nowMs() + RUN_MS_MAX };
      this.#run = run;
      work.then((value) => (run.end = () => resolve(value)), reject);
      this.#resume();
    });
  }

  pass(ms) {
    this.promises += 1;
    return this.run(new Promise((resolve) => this.#clock.setTimer(ms, resolve)));
  }

  #resume() {
    this.#quietTurns = 0;
    setImmediate(this.#turn);
  }

  #turn = () => {
    this.#quietTurns += 1;
    if (this.#quietTurns < QUIET_TURNS) setImmediate(this.#turn);
    else if (this.#diskWork.length > 0) this.#useDisk(this.#diskWork.splice(0), 0);
    else if (this.#run.end !== undefined) this.#run.end();
    else if (this.#clock.nowMs() > this.#run.untilMs) this.#run.reject(new Error('the work does not end'));
    else {
      this.#clock.move(Math.min(this.#clock.nextInMs, STEP_MS_MAX));
      this.#clock.runDue();
      this.#resume();
    }
  };

  /** One after the other, so that each wakes the event loop once. */
  #useDisk(all, at) {
    if (at === all.length) {
      for (const { done, result } of all) done(result);
      this.#resume();
      return;
    }
    all[at].start((result) => {
      all[at].result = result;
      setImmediate(() => this.#useDisk(all, at + 1));
    });
  }
}

class Handle {
  constructor(timer) {
    this.timer = timer;
  }

  ref() {
    return this;
  }

  unref() {
    return this;
  }
}
