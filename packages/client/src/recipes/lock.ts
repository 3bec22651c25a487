/** Distributed locks. */
import { checkOptions } from '../base/call-options-check.js';
import { Ownership, acquire, type Held, ownershipOptionNames, type OwnershipOptions } from './ownership.js';
import { traced } from '../base/spans.js';
import { checkCount, type RecipeDeps, wallMs } from './recipe.js';

/** Options of `lock` and `withLock`. */
export interface LockOptions extends OwnershipOptions {
  /**
   * How many callers may hold the lock at once, which makes it a semaphore. Default: 1. If callers give different
   * limits, the lock never has more holders than the lowest limit among them. A `token` cannot fence several holders;
   * use `guard`.
   */
  readonly limit?: number | undefined;
}

const optionNames: ReadonlySet<string> = new Set([...ownershipOptionNames, 'limit']);

/** A lock that this program holds. */
export class Lock extends Ownership {
  /** Releases the lock. Succeeds even if the lock was already lost. */
  release(): Promise<void> {
    return this.end();
  }
}

export async function lock(deps: RecipeDeps, name: string, options: LockOptions): Promise<Lock> {
  return new Lock({ kind: 'lock', name }, await traced('lock', deps, () => acquireLock(deps, name, options)));
}

export async function acquireLock(deps: RecipeDeps, name: string, options: LockOptions): Promise<Held> {
  checkOptions(options, optionNames);
  const { limit = 1, ttl, wait, signal } = options;
  const askedAt = new Date(wallMs(deps)).toISOString();
  // `lock-value.ts` of the protocol reads the fields in this order.
  const { host, pid } = deps.process ?? {};
  const value = JSON.stringify({ limit: checkCount('limit', limit), host, pid, askedAt });
  return acquire(deps, { kind: 'lock', name, value, limit }, { ttl, wait, signal });
}

export async function withLock<T>(
  deps: RecipeDeps,
  name: string,
  run: (lock: Lock) => T | Promise<T>,
  options: LockOptions,
): Promise<T> {
  const held = await lock(deps, name, options);
  try {
    return await run(held);
  } finally {
    // The outcome of `run` matters more than a failed release: without keep-alives, the lock expires anyway.
    await held.release().catch(() => undefined);
  }
}
