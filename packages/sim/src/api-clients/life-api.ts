/** Uses expiring keys and leases with the real client, which keeps its leases alive until they are revoked. */
import type { Kv, Lease } from '@kvorum/client';
import type { Processor } from '../machine/processor.js';
import type { Life, LifeAnswer, LifeRequest } from '../workload/life-history.js';
import type { LifeClient } from '../workload/lives.js';
import type { EventQueue } from '../world/event-queue.js';
import { failure } from './ask-api.js';

export interface LifeApiDeps {
  readonly queue: EventQueue;
  readonly client: Kv;
  readonly processor: Processor;
  readonly log: (what: string) => void;
  /** Whether a drop explains an error with this code. */
  readonly isExpected?: (code: string) => boolean;
}

/** If the client does not report a lease as lost, it renewed it within this share of its TTL. */
const HELD_SHARE = 0.9;
/** The client notices a lost lease by a timer, and timers are late. */
const TIMERS_LATE_MS = 10;

export class LifeApi implements LifeClient {
  readonly keepsLeases = true;
  readonly #deps: LifeApiDeps;
  readonly #leases = new Map<string, Lease>();

  constructor(deps: LifeApiDeps) {
    this.#deps = deps;
  }

  async ask(request: LifeRequest, id: number): Promise<LifeAnswer> {
    const { log } = this.#deps;
    log(`ask ${id} ${JSON.stringify(request)}`);
    const answer = await this.#call(request, id).catch((error: unknown): LifeAnswer => {
      const failed = failure(error, request.kind !== 'get');
      return failed.kind === 'refused' || failed.kind === 'unknown'
        ? failed
        : { kind: 'refused', code: 'BUG: a condition' };
    });
    log(`told ${id} ${JSON.stringify(answer)}`);
    return answer;
  }

  async #call(request: LifeRequest, id: number): Promise<LifeAnswer> {
    const { client } = this.#deps;
    switch (request.kind) {
      case 'put': {
        const { revision, createRevision } = await client.set(request.key, `${id}`, this.#lifetimeOf(request.life));
        return { kind: 'written', revision, isNew: createRevision === revision };
      }
      case 'delete': {
        const { revision, deleted } = await client.delete(request.key);
        return { kind: deleted ? 'deleted' : 'absent', revision };
      }
      case 'get': {
        const found = await client.get(request.key);
        if (found === undefined) return { kind: 'absent', revision: undefined };
        return { kind: 'found', modRevision: found.modRevision };
      }
      case 'grant':
        this.#leases.set(request.lease, await client.lease({ ttl: request.ttlMs }));
        return { kind: 'renewed' };
      case 'keepAlive':
        return this.#isHeld(request.lease);
      case 'revoke':
        await this.#leases.get(request.lease)?.revoke();
        // The client takes a keyspace that is gone for success, while other nodes may still serve it until its seal.
        if (this.#deps.isExpected?.('KEYSPACE_NOT_FOUND') === true) return { kind: 'unknown', code: 'NONE' };
        return { kind: 'deleted', revision: undefined };
    }
  }

  /** The client renews leases by itself, so the only question is whether it still considers this one valid. */
  async #isHeld(name: string): Promise<LifeAnswer> {
    const { queue, processor } = this.#deps;
    // After a pause, the client must first notice the loss.
    for (let beganMs = Number.NEGATIVE_INFINITY; queue.nowMs - beganMs > TIMERS_LATE_MS;) {
      beganMs = queue.nowMs;
      await new Promise<void>((resolve) => processor.setTimer(1, resolve));
    }
    const lease = this.#leases.get(name);
    if (lease === undefined || lease.signal.aborted) return { kind: 'refused', code: 'LOST' };
    return { kind: 'renewed', sinceMs: queue.nowMs - HELD_SHARE * lease.ttlMs - TIMERS_LATE_MS };
  }

  #lifetimeOf(life: Life) {
    if (life === 'endless') return {};
    if (life === 'keep') return { ttl: life };
    return 'ttlMs' in life ? { ttl: life.ttlMs } : { lease: this.#leases.get(life.lease) };
  }
}
