/**
 * The leases of released locks, in one keyspace. The next lock takes one instead of a grant, so it costs one write.
 *
 * Two locks never use one lease at the same time. So after a failure, a revoke deletes the keys of only one lock. It also
 * passes the queue of an overloaded node, and no late write can land after it.
 *
 * A spare lease has no key and no timer. It expires unless a lock takes it.
 */
import type { ClientClock } from '../base/deps.js';
import { type Moment, msSince } from './moment.js';

export interface SpareLease {
  readonly id: bigint;
  readonly ttlMs: number;
  /** When its last answered keep-alive was sent. */
  readonly lived: Moment;
}

const SPARES_MAX = 1_000;
/** A longer lease is revoked, because programs that run only briefly would leave many of them behind. */
const TTL_MS_MAX = 3_600_000;
/** As a fraction of the ttl. Until then no keep-alive is due, so the lease survives the same outage as any other. */
const AGE_PART_MAX = 1 / 3;

export class SpareLeases {
  readonly #clock: ClientClock;
  /** In the order of their release. */
  #spares: SpareLease[] = [];

  constructor(clock: ClientClock) {
    this.#clock = clock;
  }

  /** Whether a lease with this ttl is worth keeping. */
  wants(ttlMs: number): boolean {
    const [oldest] = this.#spares;
    if (oldest !== undefined && !this.#isFresh(oldest)) this.#spares = this.#spares.filter((one) => this.#isFresh(one));
    return ttlMs <= TTL_MS_MAX && this.#spares.length < SPARES_MAX;
  }

  /** @param spare must have no key, and no write of one may be on its way */
  add(spare: SpareLease): void {
    if (this.#spares.length < SPARES_MAX) this.#spares.push(spare);
  }

  take(ttlMs: number): SpareLease | undefined {
    const at = this.#spares.findLastIndex((spare) => spare.ttlMs === ttlMs && this.#isFresh(spare));
    return at < 0 ? undefined : this.#spares.splice(at, 1)[0];
  }

  clear(): void {
    this.#spares = [];
  }

  #isFresh({ ttlMs, lived }: SpareLease): boolean {
    return msSince(lived, this.#clock) < ttlMs * AGE_PART_MAX;
  }
}
