/**
 * Routes to try a cluster with curl or a browser's address bar. They change data by GET, so they are off by default.
 * They use plain text, also for errors.
 */
import { Buffer } from 'node:buffer';
import { errorTable, KvorumError } from '@kvorum/protocol';
import type { Access } from '../../service/access.js';
import { operations } from '../../service/operations/operations.js';
import type { Exchange } from './exchange.js';
import { decodeKey } from './kv-routes.js';
import { decodePercent } from './percent.js';
import type { Route } from './route.js';

export const demoRoutes: readonly Route[] = [
  dataRoute('Set', '{key}/{value}', 'write', set),
  dataRoute('Get', '{key}', 'read', get),
  dataRoute('Delete', '{key}', 'write', remove),
  demoRoute('/isLeader', 'user', (exchange, { info }) => {
    const isLeader = info.status().shards.some((shard) => shard.keyspace === 'default' && shard.role === 'leader');
    exchange.sendText(200, isLeader ? 'I am the leader' : 'I am not the leader');
  }),
  { ...demoRoute('/Health', 'open', (exchange) => exchange.sendText(200, 'OK')), audit: 'never' },
];

function demoRoute(path: string, access: Access, serve: Route['serve']): Route {
  const refuseMethod = (exchange: Exchange, allow: string): void =>
    exchange.sendText(405, `Method not allowed. Expected ${allow}`, ['Allow', allow]);
  return { group: 'demo', methods: ['GET'], path, parameters: {}, access, ports: 'client', refuseMethod, serve };
}

/** The path contains keys and values, and a query is the rest of one with a question mark. */
function dataRoute(verb: string, parts: string, access: Access, handle: (exchange: Exchange) => Promise<void>): Route {
  const serve = (exchange: Exchange) => handle(exchange).catch((error: unknown) => failInText(exchange, error));
  return { ...demoRoute(`/${verb}/${parts}`, access, serve), aliases: [`/${verb}`], secretPart: 'path' };
}

async function set(exchange: Exchange): Promise<void> {
  exchange.beginWrite();
  const [key, value] = decodeParts(exchange, 2, 'Set/{key}/{value}');
  await exchange.execute(operations.put, { key, value, options: {} });
  exchange.send(200, textHeaders(), Buffer.concat([text("Set key '"), key, text("' to value '"), value, text("'\n")]));
}

async function get(exchange: Exchange): Promise<void> {
  const [key] = decodeParts(exchange, 1, 'Get/{key}');
  const { kv: found } = await exchange.execute(operations.get, { key, options: {} });
  if (found === undefined) exchange.sendText(404, 'Key not found');
  else exchange.send(200, textHeaders(), found.value);
}

async function remove(exchange: Exchange): Promise<void> {
  exchange.beginWrite();
  const [key] = decodeParts(exchange, 1, 'Delete/{key}');
  const { deleted } = await exchange.execute(operations.delete, { key, options: {} });
  if (deleted === 0) exchange.sendText(404, 'Key not found');
  else exchange.send(200, textHeaders(), Buffer.concat([text("Deleted key '"), key, text("'\n")]));
}

/** Key and, if expected, value. Empty parts are invalid; a slash in a part is `%2F`. */
function decodeParts({ pathPart, query }: Exchange, count: number, expected: string): [Uint8Array, Uint8Array] {
  const malformed = () => new KvorumError('INVALID_ARGUMENT', `Invalid URL format. Expected ${expected}`);
  const parts = pathPart.split('/');
  if (query !== undefined || parts.length !== count || parts.includes('')) throw malformed();
  const [key = '', value = ''] = parts;
  try {
    return [decodeKey(key), decodePercent(value, 'value')];
  } catch (error) {
    if (error instanceof KvorumError && error.code === 'KEY_TOO_LARGE') throw error;
    throw malformed();
  }
}

function failInText(exchange: Exchange, cause: unknown): void {
  const error = exchange.publicError(cause);
  exchange.sendText(errorTable[error.code].http, `${error.message}${outcome(exchange, error)}`);
}

/** Says whether a failed write may have happened, on a separate line. Invalid requests need none. */
function outcome({ isWrite }: Exchange, { details }: KvorumError): string {
  if (!isWrite || details.mayHaveHappened === undefined) return '';
  return details.mayHaveHappened
    ? '\nThe write may have happened: read the key before trying again\n'
    : '\nThe write did not happen\n';
}

function textHeaders(): string[] {
  return ['Content-Type', 'text/plain; charset=utf-8', 'X-Content-Type-Options', 'nosniff'];
}

function text(value: string): Buffer {
  return Buffer.from(value, 'utf8');
}
