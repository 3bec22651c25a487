/** Waits for another process or the network. */
import { waitFor } from '../../node/testing/wait-for.js';

/** For `waitFor`, when the other side must act. */
export const PEER_WAIT = { timeoutMs: 5_000, pollMs: 5 };

/** Repeats `value` until it returns the same twice. */
export async function settled(value: () => number): Promise<number> {
  let last = -1;
  const isStill = (): boolean => {
    const before = last;
    last = value();
    return last === before;
  };
  await waitFor(isStill, 'the value to settle', { ...PEER_WAIT, pollMs: 100 });
  return last;
}
