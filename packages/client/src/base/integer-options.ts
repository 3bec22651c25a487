/** Checks the options that are integers. Unlike `options.ts`, it needs no module of Node, so the dashboard can use it. */
import { shownOption } from './call-options-check.js';
import { invalidArgument } from './errors.js';
import { adviceForTime, type Duration, readDuration, wholeMs } from './quantity.js';

export const HOUR_MS = 3_600_000;
export const timeoutRange = [1, HOUR_MS] as const;

/** The time limit of one call in milliseconds. Throws as `resolveClientOptions` does. */
export function checkTimeout(timeoutMs: Duration): number {
  return integerOf('timeoutMs', timeoutMs, ...timeoutRange);
}

/**
 * Only a time may also be text or a `Temporal.Duration`. Text without a unit needs no warning there, because the
 * option's name has the unit.
 */
export function integerOf(name: string, given: Duration, min: number, max: number): number {
  const isTime = name.endsWith('Ms');
  const value = isTime ? wholeMs(readDuration(given) ?? Number.NaN) : given;
  if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max) return value;
  const units = isTime && typeof given !== 'number' ? `, in milliseconds or like '5s'${adviceForTime(given)}` : '';
  throw invalidArgument(name, `${name} is ${shownOption(given)}; allowed: an integer from ${min} to ${max}${units}`);
}
