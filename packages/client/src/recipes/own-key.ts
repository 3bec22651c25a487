/** Tells an owner that its key was deleted by hand. It reads the key, because a watch for each lock would use up a node's watches. */
import type { ClientClock } from '../base/deps.js';
import type { RecipeDeps } from './recipe.js';

/** As often as the keep-alives, as a fraction of the ttl. */
const READ_PART = 1 / 3;
/** The largest timeout that a call supports. */
const READ_MS_MAX = 3_600_000;

/** By a test node's clock, the reads of its owners. It runs them itself, because the clock of its keep-alives stands still. */
export const readsOfTestNodes = new WeakMap<ClientClock, Set<() => unknown>>();

/** @param signal aborts when ownership ends */
export function checkOwnKey(deps: RecipeDeps, key: string, ttlMs: number, signal: AbortSignal, onGone: () => void) {
  const everyMs = Math.ceil(Math.min(ttlMs * READ_PART, READ_MS_MAX));
  readRegularly(deps, everyMs, signal, async () => {
    // A failed read shows nothing. The lease notices an outage or a denial.
    const row = await deps.kv.get(key, { signal, timeoutMs: everyMs }).catch(() => 'unknown');
    if (row === undefined && !signal.aborted) onGone();
  });
}

/** Calls `read` beside the keep-alives of a lease, until the signal aborts. It must not reject. */
export function readRegularly(deps: RecipeDeps, everyMs: number, signal: AbortSignal, read: () => Promise<void>): void {
  const { clock, upkeep } = deps;
  const again = (): void => {
    timer = upkeep.schedule(everyMs, again);
    void read();
  };
  let timer = upkeep.schedule(everyMs, again);
  readsOfTestNodes.get(clock)?.add(read);
  signal.addEventListener('abort', () => {
    timer.cancel();
    readsOfTestNodes.get(clock)?.delete(read);
  });
}
