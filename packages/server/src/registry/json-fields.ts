/**
 * Readers for the fields of JSON: messages between nodes, and rows of the registry. Unknown fields are left out,
 * because newer versions may write more. A reader returns {@link Invalid} instead of throwing, so that a long list of
 * invalid items costs little.
 */
import { isCount, isHexId, isObject } from '../storage/checksummed-file.js';

/** A missing or invalid value. */
export class Invalid {
  /** The innermost field that contains it. */
  readonly field: string;

  constructor(field: string) {
    this.field = field;
  }
}

/** Reads a JSON value, which is undefined if the field is missing. */
export type Field<T> = (value: unknown, name: string) => T | Invalid;

export type Fields = Readonly<Record<string, Field<unknown>>>;

type ValueOf<F extends Field<unknown>> = Exclude<ReturnType<F>, Invalid>;
type OptionalNames<F extends Fields> = {
  [Name in keyof F]: undefined extends ValueOf<F[Name]> ? Name : never;
}[keyof F];
type Values<F extends Fields> = { readonly [Name in keyof F]: ValueOf<F[Name]> };

/** The object with these fields. Those that can be undefined can also be left out. */
export type Message<F extends Fields> = Omit<Values<F>, OptionalNames<F>> & Partial<Values<F>>;

/** A value that passes a check. */
export function checked<T>(isValid: (value: unknown) => value is T): Field<T> {
  return (value, name) => (isValid(value) ? value : new Invalid(name));
}

export const text = checked((value) => typeof value === 'string');
export const number = checked((value) => typeof value === 'number');
export const boolean = checked((value) => typeof value === 'boolean');
export const hexId = checked(isHexId);

/** An integer in [min, 2^53). */
export function count(min: number): Field<number> {
  return checked((value): value is number => isCount(value, min));
}

export function oneOf<const T>(allowed: readonly T[]): Field<T> {
  return (value, name) => allowed.find((one) => one === value) ?? new Invalid(name);
}

/** A valid value that also meets a condition. */
export function where<T>(field: Field<T>, holds: (value: T) => boolean): Field<T> {
  return (value, name) => {
    const read = field(value, name);
    return read instanceof Invalid || holds(read) ? read : new Invalid(name);
  };
}

/** May be missing, but not invalid. */
export function optional<T>(field: Field<T>): Field<T | undefined> {
  return (value, name) => (value === undefined ? undefined : field(value, name));
}

/** Never fails: a missing or invalid value is read as `fallback`. */
export function orElse<T, Fallback>(field: Field<T>, fallback: Fallback): Field<T | Fallback> {
  return (value, name) => {
    const read = field(value, name);
    return read instanceof Invalid ? fallback : read;
  };
}

/** An invalid item makes the list invalid, or with `skip` is left out. */
export function list<T>(item: Field<T>, onInvalid: 'refuse' | 'skip' = 'refuse'): Field<readonly T[]> {
  return (value, name) => {
    if (!Array.isArray(value)) return new Invalid(name);
    const items: T[] = [];
    for (const each of value) {
      const read = item(each, name);
      if (!(read instanceof Invalid)) items.push(read);
      else if (onInvalid === 'refuse') return read;
    }
    return items;
  };
}

/** An object with any keys, whose values pass a check. */
export function record<T>(isValid: (value: unknown) => value is T): Field<Readonly<Record<string, T>>> {
  return checked((value): value is Record<string, T> => isObject(value) && Object.values(value).every(isValid));
}

/** Fields that are read as undefined are left out. */
export function object<F extends Fields>(fields: F): Field<Message<F>> {
  const readers = Object.entries(fields);
  return (value, name) => {
    if (!isObject(value)) return new Invalid(name);
    const message: Record<string, unknown> = {};
    for (const [key, field] of readers) {
      const read = field(value[key], key);
      if (read instanceof Invalid) return read;
      if (read !== undefined) message[key] = read;
    }
    // TypeScript cannot see that each value comes from the reader of its name.
    return message as Message<F>;
  };
}
