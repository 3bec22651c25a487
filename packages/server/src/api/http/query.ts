/** Strict parser for query strings: each route lists its parameters, and others are errors. */
import { Buffer } from 'node:buffer';
import { exactText } from '@kvorum/client/internal/base/bytes.js';
import { readMs, readMsWithUnit, TIMESTAMP_MIN } from '@kvorum/client/internal/base/quantity.js';
import { TTL_MS_MAX } from '@kvorum/core/kv/command.js';
import { KvorumError } from '@kvorum/protocol';
import { refused } from '../../service/refused.js';
import { REQUEST_TIMEOUT_MS_MAX } from '../../service/request-checks.js';
import { invalid, invalidValue, invalidWith } from './invalid.js';
import { LIST_LIMIT_MAX, revisionMax, TIMEOUT_MS_MIN } from './limits.js';
import { decodePercent } from './percent.js';

/** Parses the value of a parameter, which is still encoded, and undefined if there is no `=`. */
export type Parser<Value> = (text: string | undefined, field: string) => Value;

/** The parameters of a route, by name. All are optional. */
export type QueryParameters<Query> = { readonly [Name in keyof Query]: Parser<Query[Name]> };

/** What {@link parseQuery} returns for these parameters. */
export type QueryOf<Parsers extends Record<string, Parser<unknown>>> = {
  readonly [Name in keyof Parsers]?: ReturnType<Parsers[Name]>;
};

const noQuery = {};

/** True if the query has this parameter, with any value. */
export function mentions(queryText: string | undefined, name: string): boolean {
  if (queryText?.includes(name) !== true) return false;
  return queryText.split('&').some((part) => part === name || part.startsWith(`${name}=`));
}

/**
 * Parses what follows `?`; undefined without a query. `+` is a space, as the usual libraries write it. Fails with
 * INVALID_ARGUMENT naming the parameter and what is allowed.
 */
export function parseQuery<Query>(text: string | undefined, parameters: QueryParameters<Query>): Partial<Query> {
  if (text === undefined || text === '') return noQuery;
  const query: Partial<Query> = {};
  for (const part of text.replaceAll('+', ' ').split('&')) {
    if (part === '') continue;
    const equals = part.indexOf('=');
    const name = parseText(equals < 0 ? part : part.slice(0, equals), 'the query');
    if (!Object.hasOwn(parameters, name)) throw unknownParameter(name, Object.keys(parameters));
    if (Object.hasOwn(query, name))
      throw new KvorumError('INVALID_ARGUMENT', `query parameter ${name} is given twice`, { field: name });
    const known = name as keyof Query;
    query[known] = parameters[known](equals < 0 ? undefined : part.slice(equals + 1), name);
  }
  return query;
}

/** Decimal digits only. */
export function integerIn(min: number, max: number): Parser<number> {
  return (text, field) => {
    const value = text !== undefined && /^[0-9]{1,16}$/.test(text) ? Number(text) : Number.NaN;
    if (value >= min && value <= max) return value;
    throw invalidValue(field, text, `an integer from ${min} to ${max}`);
  };
}

/** Milliseconds, or a time with a unit. */
export function timeIn(minMs: number, maxMs: number): Parser<number> {
  return (text, field) => {
    const ms = readMs(parseText(text, field));
    if (ms !== undefined && ms >= minMs && ms <= maxMs) return ms;
    throw invalidValue(field, text, `an integer from ${minMs} to ${maxMs}, in milliseconds or like 5s`);
  };
}

export const parseTimeout = timeIn(TIMEOUT_MS_MIN, REQUEST_TIMEOUT_MS_MAX);
export const parseRevision = integerIn(1, revisionMax);
export const parseCount = integerIn(1, Number.MAX_SAFE_INTEGER);
export const parseLimit = integerIn(1, LIST_LIMIT_MAX);

export function parseBytes(text: string | undefined, field: string): Uint8Array {
  return decodePercent(text ?? '', field);
}

export function parseText(text: string | undefined, field: string): string {
  return Buffer.from(parseBytes(text, field)).toString('utf8');
}

export function parseTtlOrKeep(text: string | undefined, field: string): number | 'keep' {
  return text === 'keep' ? text : parseTtl(parseText(text, field), field);
}

/** A time to live in milliseconds, from text such as `30s` or `1h30m`. */
export function parseTtl(text: string, field: string): number {
  const ttlMs = readMsWithUnit(text);
  if (ttlMs !== undefined && ttlMs >= 1 && ttlMs <= TTL_MS_MAX) return ttlMs;
  const allowed = 'a time from 1 ms to 100 years, with a unit, such as 500ms, 30s, 10m, 12h or 7d';
  // With the usual advice, the caller would append `ms`, and get 57 years.
  if (Number(text) > TIMESTAMP_MIN)
    throw invalid(field, `${field} looks like a timestamp: give the time from now on instead`, allowed);
  throw invalidValue(field, text, allowed);
}

/** With replacement characters, different names or ids would become the same. */
export function parseExactText(encoded: string | undefined, field: string): string {
  const text = exactText(parseBytes(encoded, field));
  if (text === undefined) throw refused(field, `the ${field} is not UTF-8`, 'percent-encoded UTF-8');
  return text;
}

/** For the client's code, which takes any text with a unit, but not any number. */
export function parseTime(encoded: string | undefined, field: string): string {
  return `${parseTtl(parseText(encoded, field), field)}ms`;
}

/** A program may compute a delay of zero or less, which means now. */
export function parseDelay(encoded: string | undefined, field: string): string {
  return readMsWithUnit(parseText(encoded, field)) === 0 ? '0ms' : parseTime(encoded, field);
}

export function waitUpTo(longest: string): Parser<number> {
  return (encoded, field) => {
    const ms = readMsWithUnit(parseText(encoded, field));
    if (ms !== undefined && ms <= (readMsWithUnit(longest) ?? 0)) return ms;
    throw invalidValue(field, encoded, `0 to ${longest}, with a unit; to wait longer, repeat the request`);
  };
}

/** The id of a lease. */
export function parseLease(text: string | undefined, field: string): bigint {
  const id = text !== undefined && /^[0-9]{1,20}$/.test(text) ? BigInt(text) : 0n;
  if (id > 0n && id < 1n << 64n) return id;
  throw invalidValue(field, text, 'a lease id from POST /leases: 1 to 18446744073709551615');
}

export function parseSigned(text: string | undefined, field: string): number {
  const value = text !== undefined && /^-?[0-9]{1,16}$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(value)) return value;
  throw invalidValue(field, text, `an integer from ${Number.MIN_SAFE_INTEGER} to ${Number.MAX_SAFE_INTEGER}`);
}

export function parseFlag(value: string | undefined, field: string): boolean {
  if (value === undefined || value === '' || value === 'true') return true;
  if (value === 'false') return false;
  throw invalidValue(field, value, 'true, false, or no value');
}

/** A flag that switches a check off. `force=` is refused, because an unset variable in a script looks like that. */
export function parseOverride(value: string | undefined, field: string): boolean {
  if (value === '') throw invalidValue(field, value, 'true, false, or the name alone, without =');
  return parseFlag(value, field);
}

function unknownParameter(name: string, names: readonly string[]): KvorumError {
  const field = name.slice(0, 64);
  const allowed = names.length === 0 ? 'none' : names.join(', ');
  const advice = names.length === 0 ? 'this route takes none' : `allowed: ${allowed}`;
  return invalidWith(field, `unknown query parameter ${JSON.stringify(field)}; ${advice}`, allowed);
}
