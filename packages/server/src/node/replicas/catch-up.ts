/**
 * Which replicas from before a restart are not back yet. The node is not ready until all are, so that a rolling restart
 * does not stop a second replica of their shards.
 */
import type { Clock } from '../../env/env.js';
import type { Replica } from '../../shard/replica.js';

/**
 * Election timeouts after which a replica that has no leader no longer counts. Otherwise one shard without a majority
 * would keep the node from serving the others.
 */
const LEADERLESS_TIMEOUTS = 5;

/** What a node has of a shard: a replica that runs, a store that it is going to open, or nothing to wait for. */
export type Returning = Replica | 'opening' | undefined;

/** One per start of a node. A replica that was back once never counts again. */
export class CatchUp {
  /** By shard: since when its replica runs without a leader. */
  readonly #behind = new Map<number, number | undefined>();
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #leaderlessMs: number;
  readonly #find: (shard: number) => Returning;

  constructor(clock: Pick<Clock, 'nowMs'>, electionTimeoutMs: number, find: (shard: number) => Returning) {
    this.#clock = clock;
    this.#leaderlessMs = LEADERLESS_TIMEOUTS * electionTimeoutMs;
    this.#find = find;
  }

  /** The shard has a replica on disk. */
  expect(shard: number): void {
    this.#behind.set(shard, undefined);
  }

  /** Why the node is not ready; undefined if all replicas are back. */
  refusal(): string | undefined {
    for (const shard of this.#behind.keys()) if (!this.#isAwaited(shard)) this.#behind.delete(shard);
    const { size } = this.#behind;
    if (size === 0) return undefined;
    const replicas = size === 1 ? '1 replica of a keyspace is' : `${size} replicas of keyspaces are`;
    return `${replicas} still catching up after this node's start; wait before you stop another node`;
  }

  #isAwaited(shard: number): boolean {
    const replica = this.#find(shard);
    if (replica === 'opening') return true;
    // A replica knows the age of its state once it has applied what its leader had committed after this start.
    if (replica?.isServing !== true || replica.stalenessMs() !== undefined) return false;
    const nowMs = this.#clock.nowMs();
    const sinceMs = replica.leader === undefined ? (this.#behind.get(shard) ?? nowMs) : undefined;
    this.#behind.set(shard, sinceMs);
    return sinceMs === undefined || nowMs - sinceMs < this.#leaderlessMs;
  }
}
