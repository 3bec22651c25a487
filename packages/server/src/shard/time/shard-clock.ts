/**
 * A shard's two times as one replica counts them, by its monotonic clock. Key time always runs. Shard time runs up to a
 * limit, which the leader raises as long as it has a quorum. Pure: `nowMs` is the local clock.
 *
 * A copy on another replica is never ahead of the leader's, apart from the drift of their clocks: it arrives later, and
 * has the same limit. So a new leader can continue from a copy, and nothing expires early.
 */
import type { ShardTimes } from '@kvorum/core/kv/read-types.js';
import type { KnownTime } from '../../transport/time-codec.js';

export class ShardClock {
  #time: KnownTime;
  /** The local time at which key time was `#time.keyMs`. */
  #sinceMs: number;
  #toldAtMs: number;

  constructor(time: KnownTime, nowMs: number) {
    this.#time = time;
    this.#sinceMs = nowMs;
    this.#toldAtMs = nowMs;
  }

  /** The term of the leader whose time this is. */
  get term(): number {
    return this.#time.term;
  }

  /** For another replica. */
  known(nowMs: number): KnownTime {
    return { ...this.#time, keyMs: this.#keyMs(nowMs) };
  }

  at(nowMs: number): ShardTimes {
    const keyMs = this.#keyMs(nowMs);
    return { keyMs, shardMs: shardMsOf(this.#time, keyMs) };
  }

  /** On the leader: shard time continues from where it is, for at most `forMs`. The time that it stood is not made up. */
  runFor(forMs: number, nowMs: number): void {
    const { keyMs, shardMs } = this.at(nowMs);
    this.#time = { ...this.#time, aheadMs: keyMs - shardMs, limitMs: shardMs + forMs };
  }

  /** On the leader: the time for its followers. */
  report(nowMs: number): KnownTime {
    this.#time = { ...this.#time, heardMs: this.#keyMs(nowMs) };
    return this.known(nowMs);
  }

  /**
   * On a follower: takes over a later message of the same leader. After an outage, messages arrive that were sent long
   * ago, all at once. So each may set the clock back by only half of the time since the one before, and by at most
   * `backMsMax`. That still corrects a local clock that is too fast.
   */
  follow(time: KnownTime, backMsMax: number, nowMs: number): void {
    const leastMs = this.#keyMs(nowMs) - Math.ceil(Math.min((nowMs - this.#toldAtMs) / 2, backMsMax));
    this.#time = time.keyMs >= leastMs ? time : { ...time, keyMs: leastMs, heardMs: this.#time.heardMs };
    this.#sinceMs = nowMs;
    this.#toldAtMs = nowMs;
  }

  #keyMs(nowMs: number): number {
    return this.#time.keyMs + Math.floor(Math.max(0, nowMs - this.#sinceMs));
  }
}

/** The shard time that belongs to a key time. */
export function shardMsOf({ aheadMs, limitMs }: KnownTime, keyMs: number): number {
  return Math.min(keyMs - aheadMs, limitMs);
}
