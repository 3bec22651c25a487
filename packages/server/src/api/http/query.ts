/** Strict parser for query strings: each route lists its parameters, and others are errors. */
import { Buffer } from 'node:buffer';
import { readQuantity } from '@kvorum/client/internal/base/quantity.js';
import { TTL_MS_MAX } from '@kvorum/core/kv/command.js';
import { KvorumError } from '@kvorum/protocol';
import { nodeIdMax } from '../../options/option-table.js';
import { LIST_LIMIT_MAX, maxStalenessMsMax, revisionMax, timeoutMsMax, TIMEOUT_MS_MIN } from './limits.js';
import { decodePercent } from './percent.js';

/** The parameters of a request. */
export interface Query {
  readonly prefix?: Uint8Array;
  readonly start?: Uint8Array;
  readonly end?: Uint8Array;
  readonly cursor?: string;
  readonly limit?: number;
  readonly revision?: number;
  readonly timeout?: number;
  readonly serializable?: boolean;
  readonly maxStaleness?: number;
  readonly keys?: boolean;
  readonly count?: boolean;
  readonly keyspace?: string;
  readonly watch?: boolean;
  readonly from?: number;
  /** Milliseconds since 1970. */
  readonly since?: number;
  readonly prev?: boolean;
  readonly node?: number;
  readonly voters?: number;
  readonly key?: string;
  readonly force?: boolean;
  readonly history?: string;
  readonly historyBytes?: string;
  /** In milliseconds. */
  readonly ttl?: number | 'keep';
  readonly lease?: bigint;
  /** Of a lease. */
  readonly id?: bigint;
  readonly increment?: boolean;
  readonly by?: number;
  readonly min?: number;
  readonly max?: number;
}

export type QueryName = keyof Query;
type MutableQuery = { -readonly [name in QueryName]?: Query[name] };

const noQuery: Query = {};

/** The path and query of a request. A proxy may send the absolute form `http://host/path`. A `#` is not special. */
export function splitTarget(given: string): { readonly path: string; readonly query: string | undefined } {
  const target = given.startsWith('/') ? given : given.replace(/^https?:\/\/[^/?]*\/?/i, '/');
  const mark = target.indexOf('?');
  return mark < 0 ? { path: target, query: undefined } : { path: target.slice(0, mark), query: target.slice(mark + 1) };
}

/** True if the query has this parameter, with any value. */
export function mentions(queryText: string | undefined, name: QueryName): boolean {
  if (queryText?.includes(name) !== true) return false;
  return queryText.split('&').some((part) => part === name || part.startsWith(`${name}=`));
}

/**
 * Parses what follows `?`; undefined without a query. Fails with INVALID_ARGUMENT naming the parameter and what is
 * allowed.
 */
export function parseQuery(text: string | undefined, allowed: readonly QueryName[]): Query {
  if (text === undefined || text === '') return noQuery;
  const query: MutableQuery = {};
  for (const part of text.split('&')) {
    if (part === '') continue;
    const equals = part.indexOf('=');
    const given = asText(equals < 0 ? part : part.slice(0, equals), 'the query');
    const value = equals < 0 ? undefined : part.slice(equals + 1);
    const name = allowed.find((each) => each === given);
    if (name === undefined) throw unknownParameter(given, allowed);
    if (query[name] !== undefined)
      throw new KvorumError('INVALID_ARGUMENT', `query parameter ${name} is given twice`, { field: name });
    setParameter(query, name, value);
  }
  return query;
}

function setParameter(query: MutableQuery, name: QueryName, value: string | undefined) {
  switch (name) {
    case 'prefix':
    case 'start':
    case 'end':
      query[name] = decodePercent(value ?? '', name);
      return;
    case 'cursor':
      query.cursor = asText(value ?? '', name);
      return;
    case 'keyspace':
    case 'key':
    case 'history':
    case 'historyBytes':
      query[name] = asText(value ?? '', name);
      return;
    case 'limit':
      query.limit = parseInteger(value, name, 1, LIST_LIMIT_MAX);
      return;
    case 'revision':
    case 'from':
    case 'since':
      query[name] = parseInteger(value, name, 1, revisionMax);
      return;
    case 'node':
    case 'voters':
      query[name] = parseInteger(value, name, 1, nodeIdMax);
      return;
    case 'maxStaleness':
      query.maxStaleness = parseInteger(value, name, 1, maxStalenessMsMax);
      return;
    case 'timeout':
      query.timeout = parseInteger(value, name, TIMEOUT_MS_MIN, timeoutMsMax);
      return;
    case 'serializable':
    case 'keys':
    case 'count':
    case 'watch':
    case 'prev':
    case 'force':
    case 'increment':
      query[name] = parseFlag(value, name);
      return;
    case 'ttl':
      query.ttl = value === 'keep' ? value : parseTtl(asText(value ?? '', name), name);
      return;
    case 'lease':
    case 'id':
      query[name] = parseLease(value, name);
      return;
    case 'by':
    case 'min':
    case 'max':
      query[name] = parseSigned(value, name);
      return;
  }
}

/**
 * A time to live in milliseconds, from text such as `30s` or `1h30m`. The unit is required, because `30` means seconds
 * in etcd and Redis.
 */
export function parseTtl(text: string, field: string): number {
  const ttlMs = /[a-z]$/i.test(text) ? readQuantity(text, 'ms') : undefined;
  if (ttlMs !== undefined && Number.isInteger(ttlMs) && ttlMs >= 1 && ttlMs <= TTL_MS_MAX) return ttlMs;
  throw notAllowed(field, text, 'a time from 1 ms to 100 years, with a unit, such as 500ms, 30s, 10m, 12h or 7d');
}

/** The id of a lease. */
export function parseLease(text: string | undefined, field: string): bigint {
  const id = text !== undefined && /^[0-9]{1,20}$/.test(text) ? BigInt(text) : 0n;
  if (id > 0n && id < 1n << 64n) return id;
  throw notAllowed(field, text, 'a lease id from POST /leases: 1 to 18446744073709551615');
}

function parseSigned(text: string | undefined, field: string): number {
  const value = text !== undefined && /^-?[0-9]{1,16}$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(value)) return value;
  throw notAllowed(field, text, `an integer from ${Number.MIN_SAFE_INTEGER} to ${Number.MAX_SAFE_INTEGER}`);
}

/** A decimal integer within the range, digits only. */
export function parseInteger(text: string | undefined, field: string, min: number, max: number): number {
  const value = text !== undefined && /^[0-9]{1,16}$/.test(text) ? Number(text) : Number.NaN;
  if (value >= min && value <= max) return value;
  throw notAllowed(field, text, `an integer from ${min} to ${max}`);
}

function parseFlag(value: string | undefined, field: string): boolean {
  if (value === undefined || value === '' || value === 'true') return true;
  if (value === 'false') return false;
  throw notAllowed(field, value, 'true, false, or no value');
}

function notAllowed(field: string, text: string | undefined, allowed: string): KvorumError {
  const shown = JSON.stringify((text ?? '').slice(0, 64));
  return new KvorumError('INVALID_ARGUMENT', `${field} is ${shown}; allowed: ${allowed}`, { field, allowed });
}

function asText(text: string, field: string): string {
  return Buffer.from(decodePercent(text, field)).toString('utf8');
}

function unknownParameter(name: string, allowed: readonly QueryName[]): KvorumError {
  const list = allowed.length === 0 ? 'none' : allowed.join(', ');
  const shown = JSON.stringify(name.slice(0, 64));
  return new KvorumError(
    'INVALID_ARGUMENT',
    `unknown query parameter ${shown}; ${allowed.length === 0 ? 'this route takes none' : `allowed: ${list}`}`,
    {
      field: name.slice(0, 64),
      allowed: list,
    },
  );
}
