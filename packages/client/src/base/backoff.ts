/** The delay before a retry. */
import type { ClientRandom } from './deps.js';

const FIRST_MS = 25;
const WAIT_MS_MAX = 400;

/**
 * A random delay between half and all of 25 ms, doubled after each failure up to 400 ms. It is short because a new
 * leader is elected within a second or two.
 */
export function backoffMs(failures: number, random: ClientRandom): number {
  const fullMs = Math.min(FIRST_MS * 2 ** Math.min(failures - 1, 16), WAIT_MS_MAX);
  return fullMs * (0.5 + 0.5 * random.next());
}
