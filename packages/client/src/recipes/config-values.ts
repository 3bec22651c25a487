/** All requests of a program read the same settings, so no request may change a setting in place. */
import { invalidArgument } from '../base/errors.js';

const frozen = new WeakSet<object>();

/**
 * Copies and freezes plain objects and arrays, at any depth. Other objects, which a schema can return, stay as they
 * are.
 * @param copies ends cycles
 */
export function frozenCopy(value: unknown, copies = new Map<object, object>()): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (copies.has(value)) return copies.get(value);
  const prototype: object | null = Object.getPrototypeOf(value);
  const isPlain = prototype === null || Object.getPrototypeOf(prototype) === null;
  if (!isPlain && !Array.isArray(value)) return value;
  const copy: Record<string, unknown> = Object.setPrototypeOf(isPlain ? { ...value } : [...(value as [])], prototype);
  copies.set(value, copy);
  for (const name of Object.keys(copy)) copy[name] = frozenCopy(copy[name], copies);
  frozen.add(copy);
  return Object.freeze(copy);
}

/** Outside strict mode, an assignment to a frozen object does nothing. `set` would then store the old value. */
export function refuseFrozenCopy(name: string, value: unknown): void {
  if (!frozen.has(Object(value))) return;
  const message = `the value for ${name} comes from config.values, which is frozen, so it has none of your changes; change a copy, such as structuredClone(config.values.${name})`;
  throw invalidArgument('value', message);
}
