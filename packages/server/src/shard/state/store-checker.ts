/**
 * Looks for damage in the stores of a running node. A pass checks one replica after the other, in short steps with long
 * pauses, so its share of CPU and disk does not depend on their number or size. A replica with damage stops serving, and
 * is repaired like any corrupt one.
 */
import { CorruptError } from '@kvorum/core/kv/errors.js';
import type { Clock, Log } from '../../env/env.js';
import type { StoreMetrics } from '../../env/node-metrics.js';
import type { FlushMutex } from '../../storage/stores/flush-mutex.js';
import type { StepLimits } from '../../storage/stores/store-check.js';
import type { Replica } from '../replica.js';
import type { ShardLoop } from '../shard-loop.js';
import { isStoreDamage } from '../state-comparison/corruption-guard.js';
import { Pauses } from './pauses.js';

/** The size of a step, and the shortest pause after it. */
export interface CheckPace extends StepLimits {
  readonly pauseMs: number;
}

/** At most 20 MiB per second. */
const DEFAULT_PACE: CheckPace = { rows: 2_000, bytes: 1024 * 1024, ms: 1, pauseMs: 50 };

/** A pause is this many times as long as its step, so a pass takes 2 % of the loop's time, also with a slow disk. */
const PAUSE_FACTOR = 49;
/** A step during which the process was suspended must not stop the pass for long. */
const PAUSE_MS_MAX = 5_000;

export interface StoreCheckerDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly loop: Pick<ShardLoop, 'all'>;
  /** The node's gate: a check begins between flushes. */
  readonly gate: FlushMutex;
  readonly metrics: StoreMetrics;
  /** Stops the node. */
  readonly fail: (error: unknown) => void;
}

/** One per node. */
export class StoreChecker {
  readonly #deps: StoreCheckerDeps;
  readonly #pace: CheckPace;
  readonly #pauses: Pauses;

  constructor(deps: StoreCheckerDeps, pace = DEFAULT_PACE) {
    this.#deps = deps;
    this.#pace = pace;
    this.#pauses = new Pauses(deps.clock);
  }

  /** @param intervalMs the time before each pass, also before the first: the start has just checked everything */
  start(intervalMs: number): void {
    this.#run(intervalMs).catch(this.#deps.fail);
  }

  /** Gives up a running pass, which reads no further row. Idempotent. */
  close(): void {
    this.#pauses.close();
  }

  async #run(intervalMs: number): Promise<void> {
    while (await this.#pauses.wait(intervalMs)) await this.#checkAll();
  }

  /** This is a separate function, because a waiting function keeps its variables. They could hold a deleted replica. */
  async #checkAll(): Promise<void> {
    const { clock, log, loop, metrics } = this.#deps;
    const startedMs = clock.nowMs();
    let bytes = 0;
    // Replicas that come later are checked as they are opened.
    for (const replica of [...loop.all]) bytes += await this.#check(replica);
    if (this.#pauses.isClosed) return;
    const ms = Math.round(clock.nowMs() - startedMs);
    metrics.lastCheck = { endedWallMs: clock.wallMs(), ms, bytes };
    log.info('background check of the stores finished', { bytes, ms });
  }

  /** Returns the bytes of a store that was found sound, otherwise 0. */
  async #check(replica: Replica): Promise<number> {
    const { clock, gate } = this.#deps;
    const { state } = replica;
    const isWanted = (): boolean => !this.#pauses.isClosed && replica.isServing;
    try {
      const check = await gate.run(() => Promise.resolve(isWanted() ? state.beginCheck(this.#pace) : undefined));
      let stepMs = 0;
      while (check !== undefined && (await this.#waitAfter(stepMs)) && isWanted() && state.check === check) {
        const startedMs = clock.nowMs();
        if (!check.step()) return check.bytes;
        stepMs = clock.nowMs() - startedMs;
      }
    } catch (error) {
      if (!isStoreDamage(error)) throw error;
      const found = new CorruptError(`the background check found damage in the store: ${error.message}`);
      if (isWanted()) replica.guard.reportDamage(found);
    } finally {
      state.endCheck();
    }
    return 0;
  }

  #waitAfter(stepMs: number): Promise<boolean> {
    return this.#pauses.wait(Math.max(this.#pace.pauseMs, Math.min(stepMs * PAUSE_FACTOR, PAUSE_MS_MAX)));
  }
}
