/** What the routes for queues, locks and rate limits share: parameters, errors, and how a caller gets a lease. */
import { exactText } from '@kvorum/client/internal/base/bytes.js';
import { KeyPrefix } from '@kvorum/client/internal/base/key-prefix.js';
import { readMsWithUnit } from '@kvorum/client/internal/base/quantity.js';
import { type Lease, Leases } from '@kvorum/client/internal/kv/leases.js';
import { KvorumError } from '@kvorum/protocol';
import { refused } from '../../service/refused.js';
import { readBody } from './body.js';
import type { Exchange } from './exchange.js';
import { invalidValue } from './invalid.js';
import { integerIn, parseBytes, type Parser, parseText, parseTtl } from './query.js';
import { nodeError } from './recipe-deps.js';
import { type Route, type RouteDeps, type Row, route } from './route.js';

/** Some libraries send `{}` with each POST. */
const NO_BODY_BYTES = 2;

export const parseCount = integerIn(1, Number.MAX_SAFE_INTEGER);

/** A write begins with reads, whose errors do not say that nothing was written. */
export function recipeRoute<Query>(
  row: Row<Query>,
  handle: (exchange: Exchange, query: Partial<Query>, node: RouteDeps) => Promise<void>,
): Route {
  return route(row, (exchange, query, node) =>
    handle(exchange, query, node).catch((cause: unknown) => {
      const error = nodeError(cause);
      if (!(error instanceof KvorumError) || !exchange.isWrite) throw error;
      throw new KvorumError(error.code, error.message, { mayHaveHappened: false, ...error.details }, error.cause);
    }),
  );
}

export function answer(exchange: Exchange, body: object, status = 200): void {
  exchange.sendJson(status, body, ['Cache-Control', 'no-store']);
}

/**
 * Leaves it to the caller to renew a lease, whose ttl begins now. False if the caller has hung up.
 * @param giveUp frees what the lease holds, if the caller does not get it
 */
export async function handOver(exchange: Exchange, lease: Lease, giveUp: () => unknown): Promise<boolean> {
  let isHanded = false;
  try {
    await Leases.refresh(lease);
    isHanded = !exchange.isGone;
  } finally {
    if (isHanded) Leases.pause(lease, null);
    else giveUp();
  }
  return isHanded;
}

/** Options in a body would otherwise be ignored. */
export async function refuseBody(exchange: Exchange): Promise<void> {
  const advice = 'none. Put the parameters into the URL';
  await readBody(exchange, NO_BODY_BYTES, () => refused('body', 'this route takes no body', advice));
}

export function required<Value>(field: string, value: Value | undefined, allowed: string): Value {
  if (value === undefined) throw refused(field, `the parameter ${field} is missing`, allowed);
  return value;
}

export function nameIn({ pathPart }: Exchange): string {
  return parseExactText(pathPart, 'name');
}

export function prefixIn({ prefix }: { readonly prefix?: Uint8Array }): KeyPrefix {
  return KeyPrefix.none.nested(prefix ?? '');
}

export function hostOf({ request }: Exchange): string {
  return request.socket.remoteAddress?.replace(/^::ffff:/, '') ?? '';
}

/** With replacement characters, different names or ids would become the same. */
export function parseExactText(encoded: string | undefined, field: string): string {
  const text = exactText(parseBytes(encoded, field));
  if (text === undefined) throw refused(field, `the ${field} is not UTF-8`, 'percent-encoded UTF-8');
  return text;
}

/** The client takes any text with a unit, but not any number. */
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
