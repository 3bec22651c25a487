/** Distributed locks. */
import { Ownership, acquire, type OwnershipOptions } from './ownership.js';
import { traced } from '../base/spans.js';
import type { RecipeDeps } from './recipe.js';

/**
 * Options of `lock` and `withLock`.
 * @interface
 */
export type LockOptions = OwnershipOptions;

/** A lock that this program holds. */
export class Lock extends Ownership {
  /** Releases the lock. Succeeds even if the lock was already lost. */
  release(): Promise<void> {
    return this.end();
  }
}

export async function lock(deps: RecipeDeps, name: string, options: LockOptions): Promise<Lock> {
  const wanted = { kind: 'lock', name, value: '' } as const;
  return new Lock(wanted, await traced('lock', deps, () => acquire(deps, wanted, options)));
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
