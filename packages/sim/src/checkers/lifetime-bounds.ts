/**
 * When keys and leases may end, and when they must be gone. Their time starts when the request was sent at the
 * earliest, and runs by the fastest clock of any node. For leases, outages don't count. Wall clocks may end a key early
 * only at a start, and only if more than one was wrong. Keys and leases must end soon after all faults are over; keys
 * also during faults that leave the cluster all it needs to know the time.
 */
import { type Span, spansWithin } from '../machine/time-record.js';
import type { Life, LifeOperation } from '../workload/life-history.js';

/** Input for the bounds. */
export interface Times {
  /** How far any node's clock can have moved between two moments. */
  readonly mostMs: (fromMs: number, toMs: number) => number;
  /** From this time on there are no faults, except that leaders are lost one at a time. */
  readonly calmMs: number;
  /** Keys that are written from this time on must count every outage and stop. */
  readonly calendarMs: number;
  /** As in `TimeRecord`. */
  readonly outages: readonly Span[];
  readonly leaderless: readonly Span[];
  readonly misledStarts: readonly Span[];
  /** How much of each outage may count, because the leader has not noticed it yet. */
  readonly unnoticedMs: number;
}

/** The state of a key after a write. */
export interface Version {
  readonly revision: number;
  readonly life: Exclude<Life, 'keep'>;
  /** The request that set its time to live. */
  readonly since: LifeOperation;
}

interface Lease {
  readonly ttlMs: number;
  /** The grant and all acknowledged renewals. */
  readonly renewals: LifeOperation[];
  /** A renewal with unknown outcome may have happened at any time. */
  isOpen: boolean;
  /** The real client keeps it, and revokes it by itself when a ttl has passed without a renewal, also in an outage. */
  readonly isKept: boolean;
  /** The request that may have ended it early. */
  revoke: LifeOperation | undefined;
}

/** Whether a client deleted a key. `afterTtl`: possibly, but not before the key could have expired. */
export type Deletion = 'certain' | 'possible' | 'afterTtl' | 'none';

/**
 * Allowed delay of an expiry. A leader looks for expired keys once per tick, and a new leader's shard time lags by the
 * time that the last log entry took to arrive.
 */
const LATE_MS_MAX = 1_000;
/** Further delay of a key for each time without a leader: stored readings of the wall clock are not exact. */
const START_LATE_MS_MAX = 500;

export class LifetimeBounds {
  readonly #times: Times;
  readonly #leases = new Map<string, Lease>();

  constructor(operations: readonly LifeOperation[], times: Times) {
    this.#times = times;
    for (const operation of operations) this.#add(operation);
  }

  /** Why the key cannot have expired at a moment; undefined if it can. */
  whyThere({ life, since }: Version, atMs: number): string | undefined {
    if (life === 'endless') return 'it has no end';
    if (!('ttlMs' in life)) return this.whyLeased(life.lease, atMs);
    if (spansWithin(this.#times.misledStarts, since.askedMs, atMs).length > 0) return undefined;
    return this.#whyAlive(life.ttlMs, since, atMs, []);
  }

  /** The same for a lease. */
  whyLeased(id: string, atMs: number): string | undefined {
    const { ttlMs = 0, renewals = [], revoke, isKept = false } = this.#leases.get(id) ?? {};
    if (revoke !== undefined && revoke.askedMs <= atMs) return undefined;
    const whys = renewals.map((renewal) => this.#whyAlive(ttlMs, renewal, atMs, isKept ? [] : this.#times.outages));
    return whys.findLast((why) => why !== undefined);
  }

  /** Why a request at a moment must not find the key; undefined if it may. */
  whyGone({ life, since }: Version, askedMs: number): string | undefined {
    if (life === 'endless') return undefined;
    if ('ttlMs' in life) return this.#whyKeyOver(life.ttlMs, since, askedMs);
    const { ttlMs = 0, renewals = [], revoke, isOpen = true } = this.#leases.get(life.lease) ?? {};
    if (revoke?.answer.kind === 'deleted' && revoke.answeredMs < askedMs)
      return `operation ${revoke.id} had revoked its lease`;
    const whys = renewals.map((renewal) => this.#whyLeaseOver(ttlMs, renewal, askedMs));
    return isOpen || whys.includes(undefined) ? undefined : whys.at(-1);
  }

  /** Whether revoking the lease deleted the key at a revision. */
  revocation({ life }: Version, revision: number): Deletion {
    const lease = typeof life === 'object' && 'lease' in life ? this.#leases.get(life.lease) : undefined;
    const answer = lease?.revoke?.answer;
    const unasked = lease?.isKept === true ? 'afterTtl' : 'none';
    if (answer === undefined || answer.kind === 'leaseNotFound') return unasked;
    if (answer.kind !== 'deleted' || answer.revision === undefined) return 'possible';
    return answer.revision === revision ? 'certain' : unasked;
  }

  #whyAlive(
    ttlMs: number,
    { id, askedMs, answer }: LifeOperation,
    atMs: number,
    outages: readonly Span[],
  ): string | undefined {
    const sinceMs = answer.kind === 'renewed' ? (answer.sinceMs ?? askedMs) : askedMs;
    let mostMs = this.#times.mostMs(sinceMs, atMs);
    for (const { fromMs, toMs } of spansWithin(outages, sinceMs, atMs))
      mostMs -= Math.max(0, toMs - fromMs - this.#times.unnoticedMs);
    // The shard's time is in whole milliseconds.
    if (mostMs >= ttlMs - 1) return undefined;
    return `operation ${id} asked for ${ttlMs} ms, of which at most ${Math.ceil(mostMs)} were over`;
  }

  #whyKeyOver(ttlMs: number, { id, askedMs, answeredMs }: LifeOperation, atMs: number): string | undefined {
    const { calmMs, calendarMs, leaderless } = this.#times;
    const starts = askedMs < calendarMs ? Number.POSITIVE_INFINITY : spansWithin(leaderless, answeredMs, atMs).length;
    return whyOver(id, ttlMs, atMs - Math.min(Math.max(answeredMs, calmMs), answeredMs + starts * START_LATE_MS_MAX));
  }

  #whyLeaseOver(ttlMs: number, { id, answeredMs }: LifeOperation, atMs: number): string | undefined {
    const sinceMs = Math.max(answeredMs, this.#times.calmMs);
    const waits = spansWithin(this.#times.leaderless, sinceMs, atMs);
    return whyOver(
      id,
      ttlMs,
      waits.reduce((ms, { fromMs, toMs }) => ms - (toMs - fromMs), atMs - sinceMs),
    );
  }

  #add(operation: LifeOperation): void {
    const { request, answer } = operation;
    if (request.kind === 'grant') {
      const renewals = answer.kind === 'renewed' ? [operation] : [];
      const { lease, ttlMs, isKept = false } = request;
      this.#leases.set(lease, { ttlMs, renewals, isOpen: isKept, isKept, revoke: undefined });
    }
    if (request.kind !== 'keepAlive' && request.kind !== 'revoke') return;
    const lease = this.#leases.get(request.lease);
    if (lease === undefined || answer.kind === 'refused') return;
    if (request.kind === 'revoke') lease.revoke = operation;
    else if (answer.kind === 'renewed') lease.renewals.push(operation);
    else if (answer.kind === 'unknown') lease.isOpen = true;
  }
}

function whyOver(id: number, ttlMs: number, countedMs: number): string | undefined {
  const overMs = countedMs - ttlMs;
  return overMs <= LATE_MS_MAX
    ? undefined
    : `the ${ttlMs} ms of operation ${id} were over ${Math.floor(overMs)} ms ago`;
}
