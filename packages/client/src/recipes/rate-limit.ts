/** A rate limit that all programs of a cluster share. */
import { checkOptions } from '../base/call-options-check.js';
import { ClientError } from '../base/errors.js';
import { type CallOptions, type Duration, durationMs } from '../kv/call-options.js';
import { checkCount, checkName, type RecipeDeps } from './recipe.js';

export interface RateLimitOptions extends CallOptions {
  readonly limit: number;
  /** The length of the window. A window starts with the first use, and the count resets when it ends. */
  readonly per: Duration;
}

export interface RateLimitResult {
  readonly allowed: boolean;
  /** How many uses are left in this window. */
  readonly remaining: number;
  /** The time until the window ends; 0 if the call was allowed. */
  readonly retryAfterMs: number;
}

const optionNames: ReadonlySet<string> = new Set(['limit', 'per', 'signal', 'timeoutMs']);

export async function rateLimit({ kv }: RecipeDeps, name: string, options: RateLimitOptions): Promise<RateLimitResult> {
  checkOptions(options, optionNames);
  const { limit, per, ...call } = options;
  checkCount('limit', limit);
  const ttl = durationMs('per', per);
  const key = `limits/${checkName(name)}`;
  try {
    const { value } = await kv.increment(key, { ...call, max: limit, ttl });
    return { allowed: true, remaining: limit - value, retryAfterMs: 0 };
  } catch (error) {
    if (!(error instanceof ClientError) || error.code !== 'OUT_OF_BOUNDS') throw error;
    const { ttlMs = 0 } = (await kv.get(key, call)) ?? {};
    return { allowed: false, remaining: 0, retryAfterMs: ttlMs };
  }
}
