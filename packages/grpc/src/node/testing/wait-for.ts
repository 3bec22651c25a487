/** Polling in real time, for conditions without an event. The tests of all packages share it. */
import { setTimeout as sleep, setImmediate as turn } from 'node:timers/promises';

type Found<T> = T | undefined | null | false;

/** Resolves with the first result that is not undefined, null or false: 0 and '' count. Fails after `timeoutMs`. */
export async function waitFor<T>(
  probe: () => Found<T> | Promise<Found<T>>,
  what: string | (() => string),
  { timeoutMs = 10_000, pollMs = 10 } = {},
): Promise<T> {
  // Not `performance.now`, which `ignorePauses` slows down.
  const endMs = Date.now() + timeoutMs;
  for (;;) {
    const found = await probe();
    if (found !== undefined && found !== null && found !== false) return found;
    if (Date.now() > endMs)
      throw new Error(`waited ${timeoutMs} ms in vain for ${typeof what === 'string' ? what : what()}`);
    await sleep(pollMs);
  }
}

/** Turns the event loop until `isTrue`, so it sees a state that lasts one turn. Only the runner limits the time. */
export async function turnLoopUntil(isTrue: () => boolean): Promise<void> {
  while (!isTrue()) await turn();
}
