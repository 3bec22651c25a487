/** What the routes for queues, locks and rate limits share: their errors and answers, and how a caller gets a lease. */
import { KeyPrefix } from '@kvorum/client/internal/base/key-prefix.js';
import { type Lease, Leases } from '@kvorum/client/internal/kv/leases.js';
import { KvorumError } from '@kvorum/protocol';
import { refused } from '../../service/refused.js';
import { readBody } from './body.js';
import type { Exchange } from './exchange.js';
import { parseExactText } from './query.js';
import { nodeError } from './recipe-deps.js';
import { type Route, type RouteDeps, type Row, route } from './route.js';

/** Some libraries send `{}` with each POST. */
const NO_BODY_BYTES = 2;
const LEASE_RAN_OUT = 'the lease ran out before the answer; try again, with a longer timeout or ttl if this repeats';

export function recipeRoute<Query>(
  row: Row<Query>,
  handle: (exchange: Exchange, query: Partial<Query>, node: RouteDeps) => Promise<void>,
): Route {
  return route(row, (exchange, query, node) =>
    handle(exchange, query, node).catch((cause: unknown) => {
      throw answerError(exchange, cause);
    }),
  );
}

/** A write begins with reads, whose errors do not say that nothing was written. */
export function answerError({ isWrite }: Exchange, cause: unknown): unknown {
  const error = nodeError(cause);
  if (!(error instanceof KvorumError) || !isWrite) return error;
  return new KvorumError(error.code, error.message, { mayHaveHappened: false, ...error.details }, error.cause);
}

export function answer(exchange: Exchange, body: object, status = 200, headers: string[] = []): void {
  exchange.sendJson(status, body, [...headers, 'Cache-Control', 'no-store']);
}

/**
 * Leaves it to the caller to renew a lease, whose ttl begins now. False if the caller has hung up.
 * @param giveUp frees what the lease holds, if the caller does not get it
 */
export async function handOver(exchange: Exchange, lease: Lease, giveUp: () => unknown): Promise<boolean> {
  let isHanded = false;
  try {
    if (!(await Leases.refresh(lease))) throw new KvorumError('UNAVAILABLE', LEASE_RAN_OUT);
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

export function prefixIn({ prefix }: { readonly prefix?: Uint8Array | string | undefined }): KeyPrefix {
  return KeyPrefix.none.nested(prefix ?? '');
}

export function hostOf({ request }: Exchange): string {
  return request.socket.remoteAddress?.replace(/^::ffff:/, '') ?? '';
}
