/** Polls for a condition that has no event to wait for. */
import type { Clock } from './env.js';

/** Default interval, in milliseconds. */
const POLL_MS_DEFAULT = 50;

/** Resolves with true as soon as `isDone` returns true, with false at `untilMs`. `isDone` must not throw. */
export function waitUntil(
  clock: Pick<Clock, 'nowMs' | 'setInterval'>,
  untilMs: number,
  isDone: () => boolean,
  pollMs = POLL_MS_DEFAULT,
): Promise<boolean> {
  return new Promise((resolve) => {
    const isOver = (): boolean => {
      const done = isDone();
      if (!done && clock.nowMs() < untilMs) return false;
      resolve(done);
      return true;
    };
    if (isOver()) return;
    const interval = clock.setInterval(pollMs, () => {
      if (isOver()) interval.cancel();
    });
  });
}
