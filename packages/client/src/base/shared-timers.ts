/** Timers that may run a little early. Those that are due at nearly the same time run in one turn, so their calls share a message. */
import type { ClientClock, Scheduled } from './deps.js';

interface Group {
  readonly timers: Set<{ run: (() => void) | undefined }>;
  /** The earliest time at which one of them was due. */
  dueMs: number;
  timer: Scheduled | undefined;
}

/** A timer runs early by at most this fraction of its period. */
const EARLY_PART = 1 / 10;

/** For each clock, its groups by the time at which their window begins. */
const allGroups = new WeakMap<ClientClock, Map<number, Group>>();

/**
 * Calls `run` after `delayMs`, or earlier together with another timer, but never later.
 * @param run must not throw
 * @param periodMs the usual delay of such timers
 */
export function scheduleShared(clock: ClientClock, delayMs: number, periodMs: number, run: () => void): Scheduled {
  const groups = allGroups.get(clock) ?? new Map<number, Group>();
  const dueMs = clock.nowMs() + delayMs;
  const windowMs = periodMs * EARLY_PART;
  const fromMs = Math.floor(dueMs / windowMs) * windowMs;
  const group = groups.get(fromMs) ?? { timers: new Set(), dueMs: Number.POSITIVE_INFINITY, timer: undefined };
  const close = (): void => {
    group.timer?.cancel();
    if (groups.get(fromMs) === group) groups.delete(fromMs);
  };
  const own: { run: typeof run | undefined } = { run };
  group.timers.add(own);
  if (dueMs < group.dueMs) {
    close();
    allGroups.set(clock, groups.set(fromMs, group));
    group.dueMs = dueMs;
    group.timer = clock.schedule(delayMs, () => {
      close();
      for (const each of group.timers) each.run?.();
    });
  }
  const cancel = (): void => {
    // The former tables of a long-lived set keep its deleted items until a full garbage collection.
    own.run = undefined;
    if (group.timers.delete(own) && group.timers.size === 0) close();
  };
  return { cancel };
}
