/**
 * The time of the system shard, and of every shard below feature level 4: there keys and leases have the same time, and
 * it travels only in entries. Every replica counts on from the last entry in its log, using its own monotonic clock. A
 * new leader's time lags by that entry's network delay, so leases and keys live that much longer. A replica's time may
 * even go backwards: the leader that wrote an entry may have lagged more, and the deadlines that it set must not expire
 * early.
 */
import { shardTimeOf } from '@kvorum/core/kv/entry-codec.js';
import type { Entry } from '@kvorum/core/raft/entry.js';
import type { Clock } from '../../env/env.js';
import type { Replica } from '../replica.js';

/** One per replica. */
export class LogClock {
  #baseMs = 0;
  #sinceMs = 0;
  readonly #replica: Pick<Replica, 'raw' | 'machine'>;
  readonly #clock: Pick<Clock, 'nowMs'>;

  constructor(replica: Pick<Replica, 'raw' | 'machine'>, clock: Pick<Clock, 'nowMs'>) {
    this.#replica = replica;
    this.#clock = clock;
    this.replaced();
  }

  /** An integer. On a follower, it is ahead of the leader's only by the drift of their clocks since the last entry. */
  shardTimeMs(): number {
    return Math.floor(this.#baseMs + Math.max(0, this.#clock.nowMs() - this.#sinceMs));
  }

  /** New entries are in the log: the time continues from the last one, unless this leader wrote that entry itself. */
  appended(entries: readonly Entry[]): void {
    const { raw } = this.#replica;
    // Only normal entries with data carry a time.
    const last = entries.findLast(({ type, data }) => type === 'normal' && data.length > 0);
    if (last !== undefined && !(raw.isLeader && last.term === raw.term)) this.#set(shardTimeOf(last.data));
  }

  /** Keeps the time from being behind the state, because the applied entry may be from before the node's start. */
  applied(): void {
    const { shardTimeMs = 0 } = this.#replica.machine ?? {};
    if (shardTimeMs > this.shardTimeMs()) this.#set(shardTimeMs);
  }

  /** A snapshot has replaced the state. */
  replaced(): void {
    this.#set(this.#replica.machine?.shardTimeMs ?? 0);
  }

  #set(baseMs: number): void {
    this.#baseMs = baseMs;
    this.#sinceMs = this.#clock.nowMs();
  }
}
