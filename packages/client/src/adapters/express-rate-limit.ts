/** A store for express-rate-limit. */
import { checkOptions } from '../base/call-options-check.js';
import { ClientError, invalidArgument } from '../base/errors.js';
import type { KeyValue } from '../base/key-value.js';
import { type Duration, readDuration } from '../base/quantity.js';
import { durationMs } from '../kv/call-options.js';
import { KvView } from '../kv-view.js';
import { checkPrefix, keysOf, type KvOrTarget, type OwnedKv } from './keys-of.js';

export interface KvorumRateLimitStoreOptions {
  /**
   * The prefix of all keys. Limiters with the same prefix and `windowMs` share their counts. By default it is `rate-limit/`,
   * and they share them only if their `limit` is the same, too, or is a function.
   */
  readonly prefix?: string | undefined;
}

/** The requests of one visitor in the present window. */
export interface RateLimitHits {
  readonly totalHits: number;
  readonly resetTime: Date;
}

/** The options of a limiter that the store reads. */
interface Limiter {
  readonly windowMs: Duration;
  readonly limit?: unknown;
  readonly passOnStoreError?: boolean | undefined;
}

const DEFAULT_PREFIX = 'rate-limit/';
const SHARED = 'limiters with different windowMs have the same store; create a KvorumRateLimitStore for each limiter';
const optionNames: ReadonlySet<string> = new Set(['prefix']);

/**
 * Counts the requests of all processes together. Each limiter needs its own store.
 * @example
 * app.use(rateLimit({ windowMs: 60_000, limit: 100, store: new KvorumRateLimitStore('10.0.0.1') }));
 */
export class KvorumRateLimitStore {
  /** Tells express-rate-limit that other stores share the keys. */
  readonly localKeys = false;
  /** The prefix of this limiter's keys. After `init` it includes the window and, by default, the limit. */
  prefix: string;
  readonly #given: string | undefined;
  readonly #keys: OwnedKv;
  readonly #limiters: Limiter[] = [];
  #windowMs: number | undefined = undefined;
  /** What `init` has thrown. express-rate-limit only logs that, so each later call throws it again. */
  #refusal: unknown = undefined;

  /** @param given a client, a node, or a target for `connect()` */
  constructor(given?: KvOrTarget, options: KvorumRateLimitStoreOptions = {}) {
    checkOptions(options, optionNames);
    this.#given = options.prefix;
    this.prefix = checkPrefix(options.prefix ?? DEFAULT_PREFIX);
    this.#keys = keysOf(given);
  }

  /** Called by express-rate-limit. */
  init(limiter: Limiter): void {
    this.#limiters.push(limiter);
    try {
      this.#windowMs = windowOf(this.#limiters);
      this.#refusal = undefined;
    } catch (error) {
      this.#refusal = error;
      throw error;
    }
    // The key must not depend on the order of the limiters, which can differ between processes.
    const limit = Number(limiter.limit);
    const hasLimit = this.#given === undefined && this.#limiters.every((each) => Number(each.limit) === limit);
    this.prefix = `${this.#given ?? DEFAULT_PREFIX}${this.#windowMs}${hasLimit ? `-${limit}` : ''}/`;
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

  /** The name of `close` in express-rate-limit. */
  shutdown(): Promise<void> {
    return this.close();
  }

  #keyOf(visitor: string): string {
    this.#requireWindow();
    return this.prefix + visitor;
  }

  #resetTime(row: KeyValue | undefined): Date {
    return new Date(Date.now() + (row?.ttlMs ?? this.#requireWindow()));
  }

  #requireWindow(): number {
    if (this.#refusal instanceof Error) throw this.#refusal;
    if (this.#windowMs !== undefined) return this.#windowMs;
    throw invalidArgument('store', 'the store has no window yet; pass it to rateLimit({ store }) first');
  }
}

/** Throws INVALID_ARGUMENT for different windows, unless that error would let all requests pass. */
function windowOf(limiters: readonly Limiter[]): number {
  const roundedUp = (window: Duration) => Math.ceil(readDuration(window) ?? Number.NaN) || window;
  const windows = new Set(limiters.map(({ windowMs }) => durationMs('windowMs', roundedUp(windowMs))));
  if (windows.size > 1) {
    if (!limiters.some(({ passOnStoreError }) => passOnStoreError)) throw invalidArgument('store', SHARED);
    process.emitWarning(`kvorum: ${SHARED}. Until then, they count together in the longest window`);
  }
  return Math.max(...windows);
}
