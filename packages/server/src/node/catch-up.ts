/**
 * Which replicas have not caught up since the start, in any kind of shard. The node is not ready until all have, so
 * that a rolling restart does not stop a second replica of their shards.
 */
import type { Clock } from '../env/env.js';
import { DEFAULT_SHARD, SYSTEM_SHARD } from '../registry/placement.js';
import type { Replica } from '../shard/replica.js';

/**
 * Election timeouts after which a replica that has no leader no longer counts. Otherwise one shard without a majority
 * would keep the node from serving the others. That does not hold for `default`: a node is never ready without it.
 */
export const LEADERLESS_TIMEOUTS = 5;

/** What a node has of a shard: a replica that runs, a store that it is going to open, or nothing to wait for. */
export type Returning = Replica | 'opening' | undefined;

/** One per start of a node. A replica that was back once never counts again. */
export class CatchUp {
  /** By shard: since when its replica runs without a leader. */
  readonly #behind = new Map<number, number | undefined>([
    [SYSTEM_SHARD, undefined],
    [DEFAULT_SHARD, undefined],
  ]);
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #leaderlessMs: number;
  readonly #find: (shard: number) => Returning;

  constructor(clock: Pick<Clock, 'nowMs'>, electionTimeoutMs: number, find: (shard: number) => Returning) {
    this.#clock = clock;
    this.#leaderlessMs = LEADERLESS_TIMEOUTS * electionTimeoutMs;
    this.#find = find;
  }

  /** A placed shard has a replica on disk. */
  expect(shard: number): void {
    this.#behind.set(shard, undefined);
  }

  /** Whether the node is not ready because of this shard. */
  awaits(shard: number): boolean {
    if (this.#behind.has(shard) && !this.#isAwaited(shard)) this.#behind.delete(shard);
    return this.#behind.has(shard);
  }

  /** A read barrier has shown that the replica has caught up, sooner than the leader's next rounds would. */
  passedBarrier(shard: number): void {
    this.#behind.delete(shard);
  }

  /** Why the node is not ready; undefined if all replicas are back. */
  refusal(): string | undefined {
    const size = [...this.#behind.keys()].filter((shard) => this.awaits(shard)).length;
    if (size === 0) return undefined;
    const replicas = size === 1 ? '1 replica is' : `${size} replicas are`;
    return `${replicas} still catching up after this node's start; wait before you stop another node`;
  }

  #isAwaited(shard: number): boolean {
    const replica = this.#find(shard);
    if (replica === 'opening') return true;
    // A replica knows the age of its state once it has applied what its leader had committed after this start.
    if (replica?.isServing !== true || replica.stalenessMs() !== undefined) return false;
    if (shard === DEFAULT_SHARD) return true;
    const nowMs = this.#clock.nowMs();
    const sinceMs = replica.leader === undefined ? (this.#behind.get(shard) ?? nowMs) : undefined;
    this.#behind.set(shard, sinceMs);
    return sinceMs === undefined || nowMs - sinceMs < this.#leaderlessMs;
  }
}
