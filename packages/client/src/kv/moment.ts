/** Measures the age of a lease. */
import type { ClientClock } from '../base/deps.js';

/** A point in time on both the monotonic clock and the wall clock. */
export interface Moment {
  readonly ms: number;
  readonly wallMs: number;
}

export function now(clock: ClientClock): Moment {
  return { ms: clock.nowMs(), wallMs: clock.wallMs?.() ?? 0 };
}

/**
 * Uses the clock that advanced more: the monotonic one may stop while the machine is suspended, and the wall clock may
 * be set back.
 */
export function msSince({ ms, wallMs }: Moment, clock: ClientClock): number {
  const current = now(clock);
  return Math.max(current.ms - ms, current.wallMs - wallMs);
}
