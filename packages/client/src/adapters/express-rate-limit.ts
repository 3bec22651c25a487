/** A store for express-rate-limit. */
import { checkOptions } from '../base/call-options-check.js';
import { ClientError, invalidArgument } from '../base/errors.js';
import type { KeyValue } from '../base/key-value.js';
import { durationMs } from '../kv/call-options.js';
import { KvView } from '../kv-view.js';
import { keysOf, type KvOrTarget, type OwnedKv } from './keys-of.js';

export interface KvorumRateLimitStoreOptions {
  /** The prefix of all keys. Limiters with the same `windowMs` need different ones. Default `rate-limit/`. */
  readonly prefix?: string | undefined;
}

/** The requests of one visitor in the present window. */
export interface RateLimitHits {
  readonly totalHits: number;
  readonly resetTime: Date;
}

const optionNames: ReadonlySet<string> = new Set(['prefix']);

/**
 * Counts the requests of all processes together. Each limiter needs its own store.
 * @example
 * app.use(rateLimit({ windowMs: 60_000, limit: 100, store: new KvorumRateLimitStore('10.0.0.1') }));
 */
export class KvorumRateLimitStore {
  /** Tells express-rate-limit that other stores share the keys. */
  readonly localKeys = false;
  /** The prefix of this limiter's keys. After `init` it includes the window, so that two windows never share a count. */
  prefix: string;
  readonly #base: string;
  readonly #keys: OwnedKv;
  #windowMs: number | undefined = undefined;

  /** @param given a client, a node, or a target for `connect()` */
  constructor(given?: KvOrTarget, options: KvorumRateLimitStoreOptions = {}) {
    checkOptions(options, optionNames);
    this.#base = options.prefix ?? 'rate-limit/';
    this.prefix = this.#base;
    this.#keys = keysOf(given);
  }

  /** Called by express-rate-limit. */
  init({ windowMs }: { readonly windowMs: number }): void {
    const ms = durationMs('windowMs', Math.ceil(windowMs));
    if (ms !== (this.#windowMs ?? ms)) {
      throw invalidArgument('store', 'this store already has another windowMs; create a store for each limiter');
    }
    this.#windowMs = ms;
    this.prefix = `${this.#base}${ms}/`;
  }

  async get(visitor: string): Promise<RateLimitHits | undefined> {
    const row = await this.#keys.kv.get(this.#keyOf(visitor));
    return row && { totalHits: Number(row.text()), resetTime: this.#resetTime(row) };
  }

  async increment(visitor: string): Promise<RateLimitHits> {
    const { kv } = this.#keys;
    const key = this.#keyOf(visitor);
    // The read may come before or after the write. If it finds no key, the window has just begun.
    const [{ value }, row] = await Promise.all([kv.increment(key, { ttl: this.#requireWindow() }), kv.get(key)]);
    KvView.refuseCache(kv, 'rate limits');
    return { totalHits: value, resetTime: this.#resetTime(row) };
  }

  async decrement(visitor: string): Promise<void> {
    await this.#keys.kv.increment(this.#keyOf(visitor), { by: -1, min: 0 }).catch((error: unknown) => {
      // The window of the request has ended meanwhile.
      if (!(error instanceof ClientError) || error.code !== 'OUT_OF_BOUNDS') throw error;
    });
  }

  async resetKey(visitor: string): Promise<void> {
    await this.#keys.kv.delete(this.#keyOf(visitor));
  }

  async resetAll(): Promise<void> {
    await this.#keys.kv.deletePrefix(this.#keyOf(''));
  }

  /** Closes the connection if the store opened it. A client or node that you passed in stays open. */
  close(): Promise<void> {
    return this.#keys.close();
  }

  #keyOf(visitor: string): string {
    return `${this.#base}${this.#requireWindow()}/${visitor}`;
  }

  #resetTime(row: KeyValue | undefined): Date {
    return new Date(Date.now() + (row?.ttlMs ?? this.#requireWindow()));
  }

  #requireWindow(): number {
    if (this.#windowMs !== undefined) return this.#windowMs;
    throw invalidArgument('store', 'the store has no window yet; pass it to rateLimit({ store }) first');
  }
}
