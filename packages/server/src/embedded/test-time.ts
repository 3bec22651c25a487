/**
 * The time of a test node. It jumps from one deadline to the next, so the cost of `advance` depends on what happens,
 * not on the duration. There are three clocks:
 *
 * | clock | times | moves |
 * |---|---|---|
 * | `program` | what the caller waits for, such as the `wait` of a lock | always; each of its timers is a step |
 * | `node` | the ttl of keys, and the node's own tasks | always; its timers run late, at the next step |
 * | `upkeep` | the client's keep-alives and retries; the shard's time for leases and sessions | only while a lease can expire |
 *
 * A lease can expire only if the client no longer keeps it. Otherwise `upkeep` stands still on both ends, so a lock is
 * held for a month without a million keep-alives.
 */
import type { Clock } from '../env/env.js';
import { DeferredWork, SteppedClock } from '../env/stepped-clock.js';
import type { Replica } from '../shard/replica.js';

/** The node's `heartbeatMs`. */
export const TICK_MS = 100;
/** Loop turns in which the node must become idle at one point in time. A call takes a few. */
export const BUSY_TURNS_MAX = 1_000_000;
/** Ticks in which the node must create or drop a keyspace. It takes a few. */
const TASK_TICKS_MAX = 1_000;

/** What decides the length of a step. */
export interface Deadlines {
  /** One for each keyspace. */
  readonly replicas: readonly Pick<Replica, 'machine' | 'time'>[];
  /** The number of leases that the client keeps alive. */
  readonly keptLeases: number;
}

export class TestTime {
  readonly #work = new DeferredWork();
  readonly #node = new SteppedClock(this.#work);
  readonly program = new SteppedClock(this.#work, this.#node.wallMs());
  readonly upkeep = new SteppedClock(this.#work, this.#node.wallMs());
  readonly node: Clock = {
    nowMs: () => this.#node.nowMs(),
    wallMs: () => this.#node.wallMs(),
    setTimer: (delayMs, run) => this.#node.setTimer(delayMs, run),
    // A tick deletes what has expired, so even the shortest step needs one.
    setInterval: (intervalMs, run) => this.#node.setInterval(intervalMs === TICK_MS ? 1 : intervalMs, run),
    defer: (run) => this.#node.defer(run),
  };

  /** Moves to the next deadline, by at most `msMax`, and runs what is due. Call it when idle. Resolves with the time. */
  async step(msMax: number, { replicas, keptLeases }: Deadlines): Promise<number> {
    const inMs = (kind: 'keyMs' | 'shardMs'): number =>
      Math.min(
        ...replicas.map(
          ({ machine, time }) => (machine?.nextDeadlines[kind] ?? Number.POSITIVE_INFINITY) - time.now()[kind],
        ),
      );
    const canLeaseExpire = replicas.reduce((sum, { machine }) => sum + (machine?.leaseCount ?? 0), 0) > keptLeases;
    const upkeepInMs = canLeaseExpire ? Math.min(this.upkeep.nextInMs, inMs('shardMs')) : msMax;
    const stepMs = Math.max(1, Math.min(msMax, this.program.nextInMs, inMs('keyMs'), upkeepInMs));
    const upkeepMs = canLeaseExpire ? stepMs : 0;
    for (const { time } of replicas) time.limitShardTime(upkeepMs);
    this.#node.move(stepMs);
    this.program.move(stepMs);
    this.upkeep.move(upkeepMs);
    // The node first: a job that is due when a `wait` ends is still taken.
    this.#node.runDue();
    await this.idle();
    this.upkeep.runDue();
    this.program.runDue();
    await this.idle();
    return stepMs;
  }

  /** Lets the node finish a task that takes some of its ticks, such as founding a shard, without moving the time. */
  async finish<T>(task: Promise<T>): Promise<T> {
    let isOver = false;
    const settled = Promise.allSettled([task]).then(() => (isOver = true));
    for (let ticks = 0; ticks < TASK_TICKS_MAX; ticks += 1) {
      await Promise.race([settled, this.idle()]);
      if (isOver) return task;
      this.#node.runEarly(TICK_MS);
    }
    throw new Error(`bug in kvorum, please report it: the test node did not finish within ${TASK_TICKS_MAX} ticks`);
  }

  /** Resolves when the node and its callers have nothing left to do at this time. */
  async idle(): Promise<void> {
    if (await this.#work.finished(BUSY_TURNS_MAX)) return;
    throw new Error(
      `advance() cannot move the time: the node was still busy after ${BUSY_TURNS_MAX} turns of the event loop; stop any loop that calls it without a pause`,
    );
  }
}
