/**
 * When keys and leases may end, and when they must be gone. Their time starts when the request was sent at the
 * earliest, and runs by the fastest clock of any node. They must end soon only after all faults are over.
 */
import type { Life, LifeOperation } from '../workload/life-history.js';

/** Input for the bounds. */
export interface Times {
  /** How far any node's clock can have moved between two moments. */
  readonly mostMs: (fromMs: number, toMs: number) => number;
  /** From this time on there are no faults, except that leaders are lost one at a time. */
  readonly calmMs: number;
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
  /** The request that may have ended it early. */
  revoke: LifeOperation | undefined;
}

/** Whether a client deleted a key. */
export type Deletion = 'certain' | 'possible' | 'none';

/**
 * Allowed delay of an expiry. A leader looks for expired keys once per tick, and a new leader's shard time lags by the
 * time that the last log entry took to arrive.
 */
const LATE_MS_MAX = 1_000;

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
    return 'ttlMs' in life ? this.#whyAlive(life.ttlMs, since, atMs) : this.whyLeased(life.lease, atMs);
  }

  /** The same for a lease. */
  whyLeased(id: string, atMs: number): string | undefined {
    const { ttlMs = 0, renewals = [], revoke } = this.#leases.get(id) ?? {};
    if (revoke !== undefined && revoke.askedMs <= atMs) return undefined;
    const whys = renewals.map((renewal) => this.#whyAlive(ttlMs, renewal, atMs));
    return whys.findLast((why) => why !== undefined);
  }

  /** Why a request at a moment must not find the key; undefined if it may. */
  whyGone({ life, since }: Version, askedMs: number): string | undefined {
    if (life === 'endless') return undefined;
    if ('ttlMs' in life) return this.#whyOver(life.ttlMs, since, askedMs);
    const { ttlMs = 0, renewals = [], revoke, isOpen = true } = this.#leases.get(life.lease) ?? {};
    if (revoke?.answer.kind === 'deleted' && revoke.answeredMs < askedMs)
      return `operation ${revoke.id} had revoked its lease`;
    const whys = renewals.map((renewal) => this.#whyOver(ttlMs, renewal, askedMs));
    return isOpen || whys.includes(undefined) ? undefined : whys.at(-1);
  }

  /** Whether revoking the lease deleted the key at a revision. */
  revocation({ life }: Version, revision: number): Deletion {
    const { answer } = (typeof life === 'object' && 'lease' in life && this.#leases.get(life.lease)?.revoke) || {};
    if (answer === undefined || answer.kind === 'leaseNotFound') return 'none';
    if (answer.kind !== 'deleted' || answer.revision === undefined) return 'possible';
    return answer.revision === revision ? 'certain' : 'none';
  }

  #whyAlive(ttlMs: number, { id, askedMs, answer }: LifeOperation, atMs: number): string | undefined {
    const sinceMs = answer.kind === 'renewed' ? (answer.sinceMs ?? askedMs) : askedMs;
    const mostMs = this.#times.mostMs(sinceMs, atMs);
    // The shard's time is in whole milliseconds.
    if (mostMs >= ttlMs - 1) return undefined;
    return `operation ${id} asked for ${ttlMs} ms, of which at most ${Math.ceil(mostMs)} were over`;
  }

  #whyOver(ttlMs: number, { id, answeredMs }: LifeOperation, atMs: number): string | undefined {
    const overMs = atMs - Math.max(answeredMs, this.#times.calmMs) - ttlMs;
    return overMs <= LATE_MS_MAX
      ? undefined
      : `the ${ttlMs} ms of operation ${id} were over ${Math.floor(overMs)} ms ago`;
  }

  #add(operation: LifeOperation): void {
    const { request, answer } = operation;
    if (request.kind === 'grant') {
      const renewals = answer.kind === 'renewed' ? [operation] : [];
      const { lease, ttlMs, isKept = false } = request;
      this.#leases.set(lease, { ttlMs, renewals, isOpen: isKept, revoke: undefined });
    }
    if (request.kind !== 'keepAlive' && request.kind !== 'revoke') return;
    const lease = this.#leases.get(request.lease);
    if (lease === undefined || answer.kind === 'refused') return;
    if (request.kind === 'revoke') lease.revoke = operation;
    else if (answer.kind === 'renewed') lease.renewals.push(operation);
    else if (answer.kind === 'unknown') lease.isOpen = true;
  }
}
