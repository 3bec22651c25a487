/**
 * How long the disk calls of one machine take, and which of them fail: latency, slow periods, stalls, planned errors.
 */
import { DiskError } from '@kvorum/server/internal/env/disk.js';
import type { Random } from '@kvorum/server/internal/env/env.js';
import { chance, exponential } from '../world/chance.js';
import type { EventQueue } from '../world/event-queue.js';
import type { Processor } from './processor.js';
import { SyncTimes } from './sync-times.js';

/** Share of calls that take ten times as long. */
const SPIKE_PROBABILITY = 0.01;

/** Longer than any run. */
const HUNG_MS = 1e9;

/** Calls that will fail, or that trigger something else. */
export interface PlannedFailure {
  /** Kinds of calls; all if empty. */
  readonly operations: readonly string[];
  /** Error code; undefined: the call continues, if its process still lives after `onHit`. */
  readonly code: string | undefined;
  /** Number of matching calls that pass first. */
  skip: number;
  readonly onHit: (operation: string) => void;
}

export class DiskLatency {
  /** Factor for the duration of calls. */
  slowness = 1;
  /** No call ends before this time. */
  stalledUntilMs = 0;
  /** Commits of stores wait until this time. */
  storeStalledUntilMs = 0;
  /** A persistent host problem: the system error code, and the calls that fail until it is cleared. */
  trouble: { readonly code: string; readonly calls: readonly string[] } | undefined;
  spikes = 0;
  readonly #queue: EventQueue;
  readonly #random: Random;
  readonly #meanMs: number;
  #failures: PlannedFailure[] = [];
  #syncTimes = new SyncTimes();
  /** Active calls. */
  readonly #waiting = new Set<{ end: () => void }>();

  constructor(queue: EventQueue, random: Random, meanMs: number) {
    this.#queue = queue;
    this.#random = random;
    this.#meanMs = meanMs;
  }

  fail(failure: PlannedFailure): void {
    this.#failures.push(failure);
  }

  /** No further call ends, until `clear`. */
  hang(): void {
    this.stalledUntilMs = HUNG_MS;
  }

  /** The same for the commits of stores. */
  hangStores(): void {
    this.storeStalledUntilMs = HUNG_MS;
  }

  get isHung(): boolean {
    return this.stalledUntilMs === HUNG_MS;
  }

  /** Because of spikes, or of a recent fault. */
  get hasSlowSyncs(): boolean {
    return this.#syncTimes.areSlow(this.#queue.nowMs);
  }

  /** A new process knows nothing of earlier syncs. */
  forgetSyncs(): void {
    this.#syncTimes = new SyncTimes();
  }

  /** No more problems from now on. */
  clear(): void {
    this.#failures = [];
    this.trouble = undefined;
    this.slowness = 1;
    this.stalledUntilMs = 0;
    this.storeStalledUntilMs = 0;
    for (const waiting of this.#waiting) waiting.end();
    this.#waiting.clear();
  }

  /** Resolves or rejects when a disk call of this process ends. */
  pass(processor: Processor, operation: string, path: string, log: (what: string) => void): Promise<void> {
    const begunMs = this.#queue.nowMs;
    return new Promise((resolve, reject) => {
      const end = (): void =>
        processor.input(() => {
          const code = this.#takeFailure(operation);
          log(`disk ${operation} ${path} ${code ?? ''}`);
          if (processor.isDead) return;
          if (operation === 'append') this.#syncTimes.add(begunMs, this.#queue.nowMs);
          if (code === undefined) resolve();
          else reject(new DiskError(operation, path, code));
        });
      const event = this.#queue.at(this.#dueMs(operation), () => {
        this.#waiting.delete(waiting);
        end();
      });
      const waiting = {
        end: (): void => {
          event.cancel();
          this.#queue.after(0, end);
        },
      };
      this.#waiting.add(waiting);
    });
  }

  #dueMs(operation: string): number {
    const isSpike = chance(this.#random, SPIKE_PROBABILITY);
    if (isSpike) this.spikes += 1;
    const needsDisk = operation !== 'space' && operation !== 'list' && operation !== 'lock';
    const ms = (needsDisk ? exponential(this.#random, this.#meanMs) : 0.001) * this.slowness * (isSpike ? 10 : 1);
    const isStore = operation.startsWith('store');
    return Math.max(this.#queue.nowMs + ms, this.stalledUntilMs, isStore ? this.storeStalledUntilMs : 0);
  }

  troubleOf(operation: string): string | undefined {
    return this.trouble?.calls.includes(operation) === true ? this.trouble.code : undefined;
  }

  #takeFailure(operation: string): string | undefined {
    for (const failure of this.#failures) {
      if (failure.operations.length > 0 && !failure.operations.includes(operation)) continue;
      if (failure.skip > 0) {
        failure.skip -= 1;
        continue;
      }
      this.#failures = this.#failures.filter((other) => other !== failure);
      failure.onHit(operation);
      return failure.code;
    }
    return this.troubleOf(operation);
  }
}
