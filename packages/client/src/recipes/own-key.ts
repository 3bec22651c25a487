/**
 * Tells an owner that its key was deleted by hand. The key is read regularly, because a watch for each lock would use
 * up a node's watches.
 */
import type { ClientClock } from '../base/deps.js';
import { Ending } from '../base/ending.js';
import { scheduleShared } from '../base/shared-timers.js';
import type { RecipeDeps } from './recipe.js';

/** The time between two reads, as a fraction of the ttl. The keep-alives are sent just as often. */
const READ_PART = 1 / 3;
/** The largest timeout that a call supports. */
const READ_MS_MAX = 3_600_000;

/**
 * The regular reads of the owners on each test node, by the node's clock. A test node runs these reads itself, because
 * the clock of its keep-alives stands still.
 */
export const readsOfTestNodes = new WeakMap<ClientClock, Set<() => unknown>>();

export function checkOwnKey(deps: RecipeDeps, key: string, ttlMs: number, ownership: Ending, onGone: () => void): void {
  const everyMs = Math.ceil(Math.min(ttlMs * READ_PART, READ_MS_MAX));
  readRegularly(deps, everyMs, ownership, async () => {
    // A failed read shows nothing. The lease notices an outage or a denial.
    const row = await deps.kv.get(key, { signal: ownership.signal, timeoutMs: everyMs }).catch(() => 'unknown');
    if (row === undefined && !ownership.isEnded) onGone();
  });
}

/** Calls `read` beside the keep-alives of a lease, until the end or the abort. `read` must not reject. */
export function readRegularly(
  deps: RecipeDeps,
  everyMs: number,
  until: Ending | AbortSignal,
  read: () => Promise<void>,
): void {
  const { clock, upkeep } = deps;
  const again = (): void => {
    timer = scheduleShared(upkeep, everyMs, everyMs, again);
    void read();
  };
  let timer = scheduleShared(upkeep, everyMs, everyMs, again);
  readsOfTestNodes.get(clock)?.add(read);
  const stop = (): void => {
    timer.cancel();
    readsOfTestNodes.get(clock)?.delete(read);
  };
  if (until instanceof Ending) until.onEnd = stop;
  else until.addEventListener('abort', stop);
}
