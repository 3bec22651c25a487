/** A node's clock, for code of the client that runs in the node. */
import type { ClientClock } from '@kvorum/client';
import type { Clock } from './env.js';

export function clientClock(clock: Clock): ClientClock {
  return {
    nowMs: () => clock.nowMs(),
    wallMs: () => clock.wallMs(),
    schedule: (delayMs, run) => clock.setTimer(delayMs, run),
    defer: (run) => clock.defer(run),
  };
}

/** Without a wall clock, the client does not check four times a second whether the machine was suspended. */
export function neverSuspended(clock: Clock): ClientClock {
  return { nowMs: () => clock.nowMs(), schedule: (delayMs, run) => clock.setTimer(delayMs, run) };
}
