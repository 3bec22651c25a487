/**
 * A rate limit that all programs of a cluster share: a counter that expires at the end of its window.
 *
 * The counter of the first period under a name is `limits/NAME`, which is where early versions stored every period.
 * The key `limit-periods/first/NAME` says which period that is, and every other period counts in
 * `limit-periods/MS/NAME`.
 *
 * Programs must agree on the counter of a period. If a period has both a counter of its own and the reservation of
 * `limits/NAME`, the older of the two keys decides. So a call that may have created either key looks again.
 *
 * A sharded keyspace never had that layout, so every period has its own counter. A counter is a single key, and so
 * needs no tag.
 */
import { rateLimitKeys } from '@kvorum/protocol/internal/recipe-keys.js';
import { checkOptions } from '../base/call-options-check.js';
import { ClientError, invalidArgument, partlyDone } from '../base/errors.js';
import type { KeyValue } from '../base/key-value.js';
import { LinkedSet } from '../base/linked-set.js';
import type { Duration } from '../base/quantity.js';
import { type CallOptions, checkedMs, durationMs, timeoutOf, TTL_MS_MAX } from '../kv/call-options.js';
import type { History } from '../servers/history.js';
import { checkCount, checkName, needsNewKeys, type RecipeDeps, refuseCache } from './recipe.js';

/** Options of `rateLimit`. */
export interface RateLimitOptions extends CallOptions {
  /** How many uses each window allows. */
  readonly limit: number;
  /** The length of the window. A window starts with the first use, and the count resets when it ends. */
  readonly per: Duration;
  /** How many uses this call counts as, up to `limit`. A call that is refused counts as none. Default 1. */
  readonly cost?: number | undefined;
}

/** The result of `rateLimit`. */
export interface RateLimitResult {
  /** Whether the call was within the limit, and was counted. */
  readonly allowed: boolean;
  /** How many uses are left in this window. */
  readonly remaining: number;
  /** The time until the window ends; 0 if the call was allowed. */
  readonly retryAfterMs: number;
  /** The time until the window ends. */
  readonly resetMs: number;
}

/**
 * What a client last saw of a counter. Remembering this saves reads; only the servers decide whether a call is allowed.
 */
interface Window {
  readonly id: string;
  readonly key: string;
  /** Whether the key is `limits/NAME`. */
  readonly isReserved: boolean;
  readonly history: History;
  /** Whether the call that found the window has also begun it, and was counted. */
  readonly isBegun?: boolean;
  /** When the window ends, on the client's clock. */
  readonly endMs: number;
  count: number;
}

interface Limit {
  readonly name: string;
  readonly perMs: number;
  /** The options for the next call. */
  readonly call: () => CallOptions;
}

const optionNames: ReadonlySet<string> = new Set(['limit', 'per', 'cost', 'signal', 'timeoutMs']);
/**
 * The key with the first period outlives the counter by at least this time, so that no other period takes a live
 * counter.
 */
const OUTLIVE_MS = 1_000;
/** Servers differ a little in how much time they see left. */
const TTL_SLACK_MS = 250;
/** How many windows a client remembers. */
const WINDOWS_MAX = 100_000;

/** The newest windows that a client has seen. The oldest windows are forgotten when they end. */
class Windows {
  readonly #byId = new Map<string, Window>();
  readonly #ids = new LinkedSet<string>();

  get(id: string): Window | undefined {
    return this.#byId.get(id);
  }

  add(window: Window, nowMs: number): void {
    this.#byId.set(window.id, window);
    this.#ids.delete(window.id);
    this.#ids.add(window.id);
    for (let oldest = this.#ids.first; oldest !== undefined; oldest = this.#ids.first) {
      if (this.#ids.size <= WINDOWS_MAX && (this.#byId.get(oldest)?.endMs ?? 0) > nowMs) return;
      this.#ids.delete(oldest);
      this.#byId.delete(oldest);
    }
  }
}

const allWindows = new WeakMap<RecipeDeps, Windows>();

export async function rateLimit(deps: RecipeDeps, name: string, options: RateLimitOptions): Promise<RateLimitResult> {
  checkOptions(options, optionNames);
  const { limit, per, cost = 1 } = options;
  checkCount('limit', limit);
  if (checkCount('cost', cost) > limit) {
    throw invalidArgument(
      'cost',
      `cost is ${cost}, so the call could never pass; allowed: up to the limit of ${limit}`,
    );
  }
  const perMs = durationMs('per', per);
  const wanted = { name: checkName(name), perMs, call: callsWithin(deps, options) };
  const { kv, clock, history } = deps;
  const windows = allWindows.get(deps) ?? new Windows();
  allWindows.set(deps, windows);
  const read = async (firstCount?: number): Promise<Window> => {
    const found = await readWindow(deps, wanted, firstCount);
    windows.add(found, clock.nowMs());
    return found;
  };
  const leftMs = ({ endMs }: Window): number => Math.max(1, Math.min(perMs, Math.ceil(endMs - clock.nowMs())));
  let known = windows.get(idOf(wanted));
  const isOpen = known?.history === history() && known.count > 0 && known.endMs > clock.nowMs();
  if (!isOpen || (known?.count ?? 0) + cost > limit) known = undefined;
  for (; ; known = undefined) {
    let window = known ?? (await read(cost));
    if (window !== known && window.isBegun === true)
      return { allowed: true, remaining: limit - cost, retryAfterMs: 0, resetMs: perMs };
    const { key, count, history: readIn } = window;
    if (count + cost > limit) {
      const resetMs = leftMs(window);
      return { allowed: false, remaining: Math.max(0, limit - count), retryAfterMs: resetMs, resetMs };
    }
    const counted = await kv
      .increment(key, { by: cost, max: limit, ttl: checkedMs(perMs), ...wanted.call() })
      .catch(ifFull);
    if (counted === undefined) continue;
    const { value } = counted;
    // If the count had gone down before this call, another window has begun.
    const mayHaveBegun = !window.isReserved && (count === 0 || window.endMs <= clock.nowMs());
    // A keyspace that was created again as the other kind has other counters.
    const isOutdated = readIn !== history();
    if (value - cost < count || mayHaveBegun || isOutdated) window = await read().catch(afterCounting);
    if (window.key !== key && (window.isReserved || isOutdated)) continue;
    window.count = Math.max(window.count, value);
    const resetMs = value === cost ? perMs : leftMs(window);
    return { allowed: true, remaining: limit - value, retryAfterMs: 0, resetMs };
  }
}

/**
 * Finds the counter of this period. If `limits/NAME` is free, the call reserves it.
 * @param firstCount if the name has no keys, its counter begins with this count, in the same write
 */
async function readWindow(deps: RecipeDeps, limit: Limit, firstCount?: number): Promise<Window> {
  const { kv, clock, history, isSharded } = deps;
  const { name, perMs, call } = limit;
  const { firstKey, periodKey, ownKey } = rateLimitKeys(name, perMs);
  for (;;) {
    const isOwnOnly = await isSharded(call());
    refuseCache(deps, 'rate limits');
    const seen = { id: idOf(limit), history: history() };
    const askedMs = clock.nowMs();
    const windowOf = (key: string, row: KeyValue | undefined): Window => {
      // `increment` reports a value that is not a number.
      const count = Number(row?.text() ?? 0) || 0;
      return {
        id: seen.id,
        history: seen.history,
        key,
        isReserved: key === firstKey,
        count,
        endMs: askedMs + (row?.ttlMs ?? perMs),
      };
    };
    if (isOwnOnly) return windowOf(ownKey, await kv.get(ownKey, call()));
    const [first, own, period] = await Promise.all([firstKey, ownKey, periodKey].map((key) => kv.get(key, call())));
    const firstMs = first === undefined ? perMs : (first.ttlMs ?? Number.POSITIVE_INFINITY);
    // A counter that an early version stored has no period. If the counter has more time left than this period lasts,
    // it belongs to another period.
    const isTaken = firstMs > perMs + TTL_SLACK_MS || (period !== undefined && period.text() !== `${perMs}`);
    const isOwnOlder = own !== undefined && (period === undefined || own.createRevision < period.createRevision);
    if (isTaken || isOwnOlder) return windowOf(ownKey, own);
    if ((period?.ttlMs ?? 0) >= Math.min(firstMs + OUTLIVE_MS, TTL_MS_MAX / 2)) return windowOf(firstKey, first);
    const ttl = checkedMs(Math.min(firstMs + 2 * OUTLIVE_MS, TTL_MS_MAX));
    if (firstCount !== undefined && (first ?? own ?? period) === undefined) {
      const txn = kv
        .txn()
        .if(firstKey, 'version', '=', 0)
        .if(ownKey, 'version', '=', 0)
        .if(periodKey, 'version', '=', 0);
      txn.set(periodKey, `${perMs}`, { ttl }).set(firstKey, `${firstCount}`, { ttl: checkedMs(perMs) });
      const result = await txn.commit(call()).catch((error: unknown) => {
        if (!needsNewKeys(error, deps, seen.history)) throw error;
      });
      if (result?.succeeded === true) return { isBegun: true, ...windowOf(firstKey, first), count: firstCount };
      continue;
    }
    const condition = period === undefined ? { ifAbsent: true } : { ifModRevision: period.modRevision };
    try {
      await kv.set(periodKey, `${perMs}`, { ...call(), ...condition, ttl });
      if (period !== undefined || (await kv.get(ownKey, call())) === undefined) return windowOf(firstKey, first);
    } catch (error) {
      if (!(error instanceof ClientError) || error.code !== 'CONDITION_FAILED') throw error;
    }
  }
}

function idOf({ name, perMs }: Limit): string {
  return `${perMs} ${name}`;
}

function afterCounting(error: unknown): never {
  throw error instanceof ClientError ? partlyDone(error, 'this call may have been counted') : error;
}

function ifFull(error: unknown): undefined {
  if (error instanceof ClientError && error.code === 'OUT_OF_BOUNDS') return undefined;
  throw error;
}

/** Gives each call what is left of the caller's timeout. */
function callsWithin({ clock }: RecipeDeps, options: CallOptions): () => CallOptions {
  const { signal } = options;
  if (options.timeoutMs === undefined) return () => ({ signal });
  const endMs = clock.nowMs() + timeoutOf(options, 0);
  return () => ({ signal, timeoutMs: Math.max(1, Math.round(endMs - clock.nowMs())) });
}
