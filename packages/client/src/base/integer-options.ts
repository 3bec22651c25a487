/** Checks the options that are integers. Unlike `options.ts`, it needs no module of Node, so the dashboard can use it. */
import { shownOption } from './call-options-check.js';
import { invalidArgument } from './errors.js';
import { readQuantity, wholeMs } from './quantity.js';

export const HOUR_MS = 3_600_000;
export const timeoutRange = [1, HOUR_MS] as const;

/** The time limit of one call in milliseconds. Throws as `resolveClientOptions` does. */
export function checkTimeout(timeoutMs: number | string): number {
  return integerOf('timeoutMs', timeoutMs, ...timeoutRange);
}

/** A time may be text. A number without a unit needs no warning there, because the option's name has the unit. */
export function integerOf(name: string, given: number | string, min: number, max: number): number {
  const isText = typeof given === 'string' && name.endsWith('Ms');
  const read = isText ? readQuantity(given, 'ms') : given;
  const value = typeof read === 'number' && name.endsWith('Ms') ? wholeMs(read) : read;
  if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max) return value;
  const units = isText ? ", in milliseconds or like '5s'" : '';
  throw invalidArgument(name, `${name} is ${shownOption(given)}; allowed: an integer from ${min} to ${max}${units}`);
}
