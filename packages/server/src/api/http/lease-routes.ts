/** `/leases`: keys that are put with a lease are deleted together, when it is revoked or expires. */
import type { LeaseInfo } from '../../service/kv-service.js';
import { operations } from '../../service/operations/operations.js';
import { refused } from '../../service/refused.js';
import type { Exchange } from './exchange.js';
import { byteField } from './ndjson.js';
import { PacedWriter } from './paced-writer.js';
import { parseBytes, parseFlag, parseLease, parseLimit, parseTimeout, parseTtlOrKeep } from './query.js';
import { type Route, route } from './route.js';

const all = { group: 'lease', path: '/leases', access: 'user', ports: 'client' } as const;
const one = { ...all, path: '/leases/{id}', parameters: { timeout: parseTimeout } };
const grantParameters = { ttl: parseTtlOrKeep, id: parseLease, key: parseBytes, timeout: parseTimeout };

export const leaseRoutes: readonly Route[] = [
  route({ ...all, methods: ['GET', 'HEAD'], parameters: { limit: parseLimit } }, async (exchange, { limit }) => {
    const pages = await exchange.execute(operations.listLeases, { limit });
    await send(
      exchange,
      withList('{"leases":', pages, ({ leases }) => leases.map(leaseFields)),
    );
  }),
  route({ ...all, methods: ['POST'], parameters: grantParameters, hint: all.path }, async (exchange, query) => {
    const { ttl, id = 0n, key, timeout } = query;
    if (typeof ttl !== 'number') throw refused('ttl', 'missing ttl', 'a duration with a unit: ttl=30s');
    sendLease(exchange, await exchange.execute(operations.grantLease, { ttlMs: ttl, id, key }, timeout));
  }),
  route({ ...one, methods: ['GET', 'HEAD'], parameters: { keys: parseFlag } }, async (exchange, query) => {
    const { lease, pages } = await exchange.execute(operations.listLeaseKeys, leaseOf(exchange));
    const keyFields = (keys: readonly Uint8Array[]) => keys.map((key) => byteField('key', key));
    if (query.keys === true) await send(exchange, withList(`{${leaseFields(lease)},"keys":`, pages, keyFields));
    else sendLease(exchange, lease);
  }),
  route({ ...one, methods: ['DELETE'] }, async (exchange, { timeout }) => {
    const { deleted, revision } = await exchange.execute(operations.revokeLease, leaseOf(exchange), timeout);
    exchange.sendJson(200, { deleted, revision }, ['Cache-Control', 'no-store']);
  }),
  route({ ...one, methods: ['POST'], path: '/leases/{id}/keep-alive' }, async (exchange, { timeout }) => {
    sendLease(exchange, await exchange.execute(operations.keepLease, leaseOf(exchange), timeout));
  }),
];

function leaseOf({ pathPart }: Exchange): { readonly id: bigint } {
  return { id: parseLease(pathPart, 'id') };
}

function sendLease(exchange: Exchange, lease: LeaseInfo): void {
  exchange.sendJsonText(200, `{${leaseFields(lease)}}`, ['Cache-Control', 'no-store']);
}

/** A short answer is sent whole, a long one as fast as the client reads. */
async function send(exchange: Exchange, json: AsyncIterable<string>): Promise<void> {
  const { response } = exchange;
  const headers = ['Cache-Control', 'no-store'];
  const writer = new PacedWriter(exchange);
  for await (const piece of json) {
    if (exchange.isGone) return;
    if (!writer.add(piece)) continue;
    if (!response.headersSent) exchange.begin(200, [...headers, 'Content-Type', 'application/json']);
    await writer.flush();
  }
  if (response.headersSent) response.end(`${writer.takeRest()}\n`);
  else exchange.sendJsonText(200, writer.takeRest(), headers);
}

/** An object whose last field is a list; `head` ends with the colon of that field. */
async function* withList<Page>(
  head: string,
  pages: AsyncIterable<Page>,
  fieldsOf: (page: Page) => readonly string[],
): AsyncGenerator<string> {
  yield `${head}[`;
  let comma = '';
  for await (const page of pages) {
    const items = fieldsOf(page);
    if (items.length === 0) continue;
    yield `${comma}{${items.join('},{')}}`;
    comma = ',';
  }
  yield ']}';
}

/** The id is text, because many languages cannot represent JSON numbers above 2^53 exactly. */
function leaseFields({ id, ttlMs, remainingMs }: LeaseInfo): string {
  return `"id":"${id}","ttlMs":${ttlMs},"remainingMs":${remainingMs}`;
}
