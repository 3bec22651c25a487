/** Ids that must not repeat in another history, as ids from log indexes would. */
import type { Random } from './env.js';

/** From 1 to 2^53 - 1, which a JavaScript number holds exactly. @param fraction random, in [0, 1) */
export function randomId(fraction: number): number {
  return Math.max(1, Math.floor(fraction * 2 ** 53));
}

/** From 1 to 2^63 - 1, because many languages hold it in a signed integer. */
export function randomLeaseId(random: Pick<Random, 'uint32'>): bigint {
  return (BigInt(random.uint32() >>> 1) << 32n) | BigInt(random.uint32()) || 1n;
}
