/** Lets long work in one call give way to writes and keep-alives. */
import type { ClientClock } from './deps.js';

const nextTurns = new WeakMap<ClientClock, Promise<void>>();

/** Resolves after a turn of the event loop, in which writes and keep-alives get on. Calls in one turn share the promise. */
export function nextTurn(clock: ClientClock): Promise<void> {
  const shared = nextTurns.get(clock);
  if (shared !== undefined) return shared;
  const turn = new Promise<void>((resolve) => {
    const end = (): void => {
      nextTurns.delete(clock);
      resolve();
    };
    if (clock.defer === undefined) clock.schedule(0, end);
    else clock.defer(end);
  });
  nextTurns.set(clock, turn);
  return turn;
}
