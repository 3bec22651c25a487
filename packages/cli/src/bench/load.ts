/**
 * The load generator of `kvorum bench`: workers with one open request each. In a closed loop, a worker sends its next
 * request after the answer. In an open loop (`rate`), requests are due at fixed times. If one has to wait for a free
 * worker, its latency counts from when it was due. Otherwise a slow store would look faster than it is. Does no I/O
 * itself.
 */
import { Latencies } from './latencies.js';

/** The store under test. Both reject if the request failed. */
export interface LoadTarget {
  put(key: Uint8Array, value: Uint8Array): Promise<unknown>;
  get(key: Uint8Array): Promise<unknown>;
}

export interface LoadClock {
  /** Monotonic milliseconds. */
  nowMs(): number;
  /** Resolves after the time, or at once when the signal aborts. */
  sleep(ms: number, signal: AbortSignal): Promise<void>;
}

export interface LoadPlan {
  /** Percentage of gets; the rest are puts. */
  readonly readPercent: number;
  /** Open requests per target. */
  readonly inFlight: number;
  /** Puts use the keys in turn, gets choose them at random. */
  readonly keys: readonly Uint8Array[];
  readonly value: Uint8Array;
  /** Requests per second for all targets together. Undefined: a closed loop. */
  readonly rate?: number | undefined;
  /** Ends the load, whichever comes first. */
  readonly durationMs?: number | undefined;
  readonly requests?: number | undefined;
}

export interface LoadDeps {
  readonly targets: readonly LoadTarget[];
  readonly clock: LoadClock;
  /** A random number from 0 to below 1. */
  readonly chance: () => number;
  /** Ends the load early, after the open requests. */
  readonly signal: AbortSignal;
  /** Groups failures. */
  readonly codeOf: (error: unknown) => string;
  /** Called after each request. */
  readonly onDone: (elapsedMs: number, done: number) => void;
}

export interface LoadResult {
  readonly elapsedMs: number;
  readonly puts: Latencies;
  readonly gets: Latencies;
  /** Successful requests in each second. */
  readonly perSecond: readonly number[];
  /** Failures by code. */
  readonly failures: ReadonlyMap<string, number>;
  /** Whether the load was stopped after too many failures. */
  readonly isGivenUp: boolean;
}

/** The load stops after this many failures in a row, so as not to flood a store that refuses everything. */
export const FAILURES_IN_ROW_MAX = 1000;

/** Runs the load. Never rejects. */
export async function runLoad(plan: LoadPlan, deps: LoadDeps): Promise<LoadResult> {
  const load = new Load(plan, deps);
  await Promise.all(deps.targets.flatMap((target) => Array.from({ length: plan.inFlight }, () => load.work(target))));
  return load.result();
}

class Load {
  readonly #plan: LoadPlan;
  readonly #deps: LoadDeps;
  readonly #startMs: number;
  readonly #requestsMax: number;
  readonly #endMs: number;
  readonly #puts = new Latencies();
  readonly #gets = new Latencies();
  readonly #perSecond: number[] = [];
  readonly #failures = new Map<string, number>();
  #taken = 0;
  #done = 0;
  #failedInRow = 0;

  constructor(plan: LoadPlan, deps: LoadDeps) {
    this.#plan = plan;
    this.#deps = deps;
    this.#startMs = deps.clock.nowMs();
    this.#requestsMax = plan.requests ?? Number.POSITIVE_INFINITY;
    this.#endMs = this.#startMs + (plan.durationMs ?? Number.POSITIVE_INFINITY);
  }

  async work(target: LoadTarget): Promise<void> {
    for (;;) {
      const number = this.#take();
      if (number === undefined) return;
      const fromMs = await this.#untilDue(number);
      if (fromMs === undefined) return;
      await this.#request(target, number, fromMs);
    }
  }

  result(): LoadResult {
    const elapsedMs = this.#deps.clock.nowMs() - this.#startMs;
    const perSecond = Array.from(this.#perSecond, (count) => count ?? 0);
    const isGivenUp = this.#failedInRow >= FAILURES_IN_ROW_MAX;
    return { elapsedMs, puts: this.#puts, gets: this.#gets, perSecond, failures: this.#failures, isGivenUp };
  }

  /** The number of the next request. Undefined if there is none. */
  #take(): number | undefined {
    if (this.#taken >= this.#requestsMax || this.#isOver(this.#deps.clock.nowMs())) return undefined;
    this.#taken += 1;
    return this.#taken - 1;
  }

  #isOver(nowMs: number): boolean {
    return nowMs >= this.#endMs || this.#deps.signal.aborted || this.#failedInRow >= FAILURES_IN_ROW_MAX;
  }

  /** The time from which the request's latency counts. Undefined if the load ends before it is due. */
  async #untilDue(number: number): Promise<number | undefined> {
    const { clock, signal } = this.#deps;
    const nowMs = clock.nowMs();
    if (this.#plan.rate === undefined) return nowMs;
    const dueMs = this.#startMs + (number * 1000) / this.#plan.rate;
    if (dueMs <= nowMs) return dueMs;
    await clock.sleep(Math.min(dueMs, this.#endMs) - nowMs, signal);
    // The store is not to blame for a late timer.
    const wokenMs = clock.nowMs();
    return dueMs >= this.#endMs || this.#isOver(wokenMs) ? undefined : wokenMs;
  }

  async #request(target: LoadTarget, number: number, fromMs: number): Promise<void> {
    const { keys, value, readPercent } = this.#plan;
    const { chance, clock, codeOf, onDone } = this.#deps;
    const isGet = readPercent > 0 && chance() * 100 < readPercent;
    const key = keys[isGet ? Math.floor(chance() * keys.length) : number % keys.length] ?? value;
    try {
      await (isGet ? target.get(key) : target.put(key, value));
      const nowMs = clock.nowMs();
      (isGet ? this.#gets : this.#puts).add(nowMs - fromMs);
      const second = Math.floor((nowMs - this.#startMs) / 1000);
      this.#perSecond[second] = (this.#perSecond[second] ?? 0) + 1;
      this.#failedInRow = 0;
    } catch (error) {
      const code = codeOf(error);
      this.#failures.set(code, (this.#failures.get(code) ?? 0) + 1);
      this.#failedInRow += 1;
    }
    this.#done += 1;
    onDone(clock.nowMs() - this.#startMs, this.#done);
  }
}
