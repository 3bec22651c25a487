/**
 * The `rate` of workers: a counter of the jobs that were taken, which expires at the end of its window. The transaction
 * that takes jobs also counts them, so a job is either taken and counted, or untouched.
 */
import { queueKey } from '@kvorum/protocol/internal/recipe-keys.js';
import { checkOptions } from '../../base/call-options-check.js';
import { invalidArgument } from '../../base/errors.js';
import { type Duration, durationMs } from '../../kv/call-options.js';
import { checkCount } from '../recipe.js';

/** How many attempts may begin in a time. */
export interface WorkRate {
  /** How many attempts each window allows. */
  readonly limit: number;
  /** The length of a window. It begins when its first job is taken. */
  readonly per: Duration;
}

/** The checked {@link WorkRate}. */
export interface Rate {
  readonly limit: number;
  readonly perMs: number;
}

const rateNames: ReadonlySet<string> = new Set(['limit', 'per']);

export function checkRate(rate: WorkRate): Rate {
  if (typeof rate !== 'object' || rate === null)
    throw invalidArgument('rate', "rate must be an object, such as { limit: 10, per: '1s' }");
  checkOptions(rate, rateNames);
  return { limit: checkCount('limit', rate.limit), perMs: durationMs('per', rate.per) };
}

/** Each length of a window has its own counter. */
export function rateKey(prefix: string, { perMs }: Rate): string {
  return queueKey(prefix, 'rate', String(perMs));
}
