/**
 * Expiring keys, each used once: the key is written with a TTL or a lease, perhaps written again, renewed or deleted,
 * and read before, around and after its end. A {@link LifeClient} sends the requests.
 */
import type { Random } from '@kvorum/server/internal/env/env.js';
import { chance, exponential, integerIn, pick, spread } from '../world/chance.js';
import type { EventQueue } from '../world/event-queue.js';
import type { Life, LifeAnswer, LifeHistory, LifeRequest } from './life-history.js';

/** Sends requests to a cluster. */
export interface LifeClient {
  /** Keeps its leases alive by itself, until they are revoked. */
  readonly keepsLeases: boolean;
  /** Never rejects. @param id of the operation: its value, if it writes one */
  ask(request: LifeRequest, id: number): Promise<LifeAnswer>;
}

/** Workloads whose acknowledged operations are counted. */
export const lifeWorkloads = [
  'keyWithTtl',
  'ttlKept',
  'ttlRemoved',
  'keyExpired',
  'leaseGranted',
  'leaseRenewed',
  'leaseRevoked',
  'leaseExpired',
] as const;

export type LifeWorkload = (typeof lifeWorkloads)[number];

export interface LivesDeps {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly history: LifeHistory;
  readonly client: LifeClient;
  readonly onDone: (workload: LifeWorkload) => void;
}

const TTL_MS = [20, 60_000] as const;
const LEASE_MS = [100, 30_000] as const;
/** The range of "last moment" times, in ms before an expiry; negative means after it. */
const LAST_MOMENT_MS = [-5, 20] as const;
/** Maximum number of keys in progress; most of them are only waiting to expire. */
const LIVES_MAX = 12;
/** After this many reads, a key that does not end is abandoned; the checker decides whether it may still exist. */
const LOOKS_MAX = 12;

export class Lives {
  readonly #number: number;
  readonly #deps: LivesDeps;
  /** Leases that the client keeps alive by itself. */
  readonly #kept = new Set<string>();
  #isStopped = false;
  #begun = 0;
  #living = 0;

  /** @param number of the client, from 1 on: no two have the same keys and leases */
  constructor(number: number, deps: LivesDeps) {
    this.#number = number;
    this.#deps = deps;
  }

  /** Starts a new key or lease every `everyMs` on average. */
  start(everyMs: number): void {
    const { queue, random } = this.#deps;
    queue.after(exponential(random, everyMs), () => {
      if (this.#isStopped) return;
      if (this.#living < LIVES_MAX) void this.#live();
      this.start(everyMs);
    });
  }

  /** Sends no more requests, except to end leases that would be kept alive forever. */
  stop(): void {
    this.#isStopped = true;
    for (const lease of this.#kept) void this.#ask({ kind: 'revoke', lease });
  }

  /** A key and a lease whose time runs while nobody writes. Resolves when both have ended, or after too many reads. */
  async idle(ttlMs: number): Promise<void> {
    const { queue, random } = this.#deps;
    const lease = await this.#grant(ttlMs);
    const lives: Life[] = [{ ttlMs }, ...(lease === undefined ? [] : [{ lease }])];
    const keys = await this.#putAll(lives);
    const endMs = queue.nowMs + ttlMs;
    await this.#sleep(ttlMs - integerIn(random, 50, 500));
    for (const key of keys) await this.#ask({ kind: 'get', key });
    for (const key of keys) await this.#seeEnd(key, endMs);
  }

  async #live(): Promise<void> {
    const { random } = this.#deps;
    this.#living += 1;
    if (chance(random, 0.4)) await this.#leased(Math.round(spread(random, ...LEASE_MS)));
    else await this.#timed(Math.round(spread(random, ...TTL_MS)));
    this.#living -= 1;
  }

  /** A key with its own TTL, which may change. */
  async #timed(ttlMs: number): Promise<void> {
    const { queue, random, onDone } = this.#deps;
    const [key] = await this.#putAll([{ ttlMs }]);
    if (key === undefined) return;
    onDone('keyWithTtl');
    let endMs = queue.nowMs + ttlMs;
    await this.#sleepUpTo(endMs);
    const turn = pick(random, ['look', 'look', 'keep', 'renew', 'remove', 'delete'] as const);
    if (turn === 'look') await this.#ask({ kind: 'get', key });
    if (turn === 'keep' && (await this.#put(key, 'keep'))) onDone('ttlKept');
    if (turn === 'renew' && (await this.#put(key, { ttlMs }))) endMs = queue.nowMs + ttlMs;
    if (turn === 'remove' && (await this.#put(key, 'endless'))) {
      onDone('ttlRemoved');
      await this.#sleep(endMs - queue.nowMs + exponential(random, 100));
      await this.#ask({ kind: 'get', key });
    }
    const isDeleted = turn === 'delete' || turn === 'remove';
    if (isDeleted) await this.#ask({ kind: 'delete', key });
    if ((await this.#seeEnd(key, isDeleted ? queue.nowMs : endMs)) && !isDeleted) onDone('keyExpired');
  }

  /**
   * A lease with some keys that is kept alive for a while, sometimes only at the last moment, and then revoked or
   * abandoned.
   */
  async #leased(ttlMs: number): Promise<void> {
    const { queue, random, onDone, client } = this.#deps;
    const lease = await this.#grant(ttlMs);
    if (lease === undefined) return;
    onDone('leaseGranted');
    let endMs = queue.nowMs + ttlMs;
    const keys = await this.#putAll(Array.from({ length: integerIn(random, 1, 3) }, () => ({ lease })));
    for (let signs = integerIn(random, 0, 3); signs > 0; signs -= 1) {
      await this.#sleepUpTo(endMs);
      const askedMs = queue.nowMs;
      const { kind } = await this.#ask({ kind: 'keepAlive', lease });
      if (kind === 'leaseNotFound') break;
      if (kind !== 'renewed') continue;
      onDone('leaseRenewed');
      endMs = askedMs + ttlMs;
      for (const key of keys.slice(0, 1)) await this.#ask({ kind: 'get', key });
    }
    const isRevoked = client.keepsLeases || chance(random, 0.3);
    this.#kept.delete(lease);
    if (isRevoked && (await this.#ask({ kind: 'revoke', lease })).kind === 'deleted') onDone('leaseRevoked');
    if (isRevoked) endMs = queue.nowMs;
    for (const key of keys) if ((await this.#seeEnd(key, endMs)) && !isRevoked) onDone('leaseExpired');
  }

  /** Reads a key around its end, at one node after the other: a key that is gone must not come back. */
  async #seeEnd(key: string, endMs: number): Promise<boolean> {
    const { queue, random } = this.#deps;
    await this.#sleep(endMs - queue.nowMs - integerIn(random, ...LAST_MOMENT_MS));
    let isGone = false;
    for (let looks = 0; looks < LOOKS_MAX && !isGone; looks += 1) {
      isGone = (await this.#ask({ kind: 'get', key })).kind === 'absent';
      if (!isGone) await this.#sleep(exponential(random, 4 * 2 ** looks));
    }
    if (!isGone) return false;
    for (const meanMs of [2, 5, 500]) {
      await this.#sleep(exponential(random, meanMs));
      await this.#ask({ kind: 'get', key });
    }
    return true;
  }

  async #grant(ttlMs: number): Promise<string | undefined> {
    const lease = `${this.#number * 1_000_000 + this.#next()}`;
    const isKept = this.#deps.client.keepsLeases;
    const { kind } = await this.#ask({ kind: 'grant', lease, ttlMs, isKept });
    if (kind !== 'renewed') return undefined;
    if (isKept) this.#kept.add(lease);
    return lease;
  }

  /** Writes a new key for each lifetime; returns the keys that were certainly written. */
  async #putAll(lives: readonly Life[]): Promise<string[]> {
    const keys: string[] = [];
    for (const life of lives) {
      const key = `life/${this.#number}.${this.#next()}`;
      if (await this.#put(key, life)) keys.push(key);
    }
    return keys;
  }

  async #put(key: string, life: Life): Promise<boolean> {
    return (await this.#ask({ kind: 'put', key, life })).kind === 'written';
  }

  #next(): number {
    this.#begun += 1;
    return this.#begun;
  }

  async #ask(request: LifeRequest): Promise<LifeAnswer> {
    const { queue, history, client } = this.#deps;
    const operation = history.ask(request, queue.nowMs);
    history.answer(operation, await client.ask(request, operation.id), queue.nowMs);
    return operation.answer;
  }

  /** Sleeps until a random time before `endMs`, or until the last moment, so that a renewal races with the expiry. */
  #sleepUpTo(endMs: number): Promise<void> {
    const { queue, random } = this.#deps;
    const leftMs = endMs - queue.nowMs;
    return this.#sleep(chance(random, 0.5) ? random.float() * leftMs : leftMs - integerIn(random, ...LAST_MOMENT_MS));
  }

  /** Never resolves after `stop`. */
  #sleep(forMs: number): Promise<void> {
    return new Promise((resolve) => {
      this.#deps.queue.after(Math.max(0, forMs), () => {
        if (!this.#isStopped) resolve();
      });
    });
  }
}
