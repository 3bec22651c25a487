/** `/leases`: keys that are put with a lease are deleted together, when it is revoked or expires. */
import { KvorumError } from '@kvorum/protocol';
import type { KvService, LeaseInfo } from '../../service/kv-service.js';
import { refused } from '../../service/refused.js';
import type { Exchange } from './exchange.js';
import { byteField } from './ndjson.js';
import { PacedWriter } from './paced-writer.js';
import { parseLease, parseQuery, type Query, type QueryName } from './query.js';

export const LEASES_PATH = '/leases';

interface LeaseRoute {
  readonly isChange: boolean;
  readonly parameters: readonly QueryName[];
  /** Resolves with the response's JSON; in pieces if it can be long. */
  readonly answer: (kv: KvService, query: Query, id: bigint) => Promise<string | AsyncIterable<string>>;
}

type LeaseRoutes = Readonly<Record<string, LeaseRoute>>;

/** @param rest of the path, after `/leases` */
export function serveLeases(exchange: Exchange, kv: KvService, rest: string, queryText: string | undefined): void {
  exchange.route = 'lease';
  const { method = '' } = exchange.request;
  const [, idText, verb] = /^\/([^/]+)(\/keep-alive)?$/.exec(rest) ?? [];
  if (rest !== '' && idText === undefined) {
    const allowed = '/leases, /leases/{id}, /leases/{id}/keep-alive';
    throw new KvorumError('ROUTE_NOT_FOUND', 'no such route', { allowed });
  }
  const routes = idText === undefined ? allLeases : verb === undefined ? oneLease : keepAlive;
  const route = routes[method === 'HEAD' ? 'GET' : method];
  if (route === undefined) {
    const allowed = Object.keys(routes).join(', ').replace('GET', 'GET, HEAD');
    const path = idText === undefined ? LEASES_PATH : `${LEASES_PATH}/{id}${verb ?? ''}`;
    exchange.refuseMethod(path, allowed);
    return;
  }
  if (route.isChange) exchange.beginWrite();
  const query = parseQuery(queryText, route.parameters);
  const id = idText === undefined ? 0n : parseLease(idText, 'id');
  route
    .answer(kv, query, id)
    .then((json) => send(exchange, json))
    .catch((error: unknown) => (exchange.response.headersSent ? exchange.breakOff(error) : exchange.fail(error)));
}

/** A short answer is sent whole, a long one as fast as the client reads. */
async function send(exchange: Exchange, json: string | AsyncIterable<string>): Promise<void> {
  const { response } = exchange;
  const headers = ['Cache-Control', 'no-store'];
  const writer = new PacedWriter(exchange);
  if (typeof json === 'string') writer.add(json);
  else {
    for await (const piece of json) {
      if (exchange.isGone) return;
      if (!writer.add(piece)) continue;
      if (!response.headersSent) exchange.begin(200, [...headers, 'Content-Type', 'application/json']);
      await writer.flush();
    }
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

const allLeases: LeaseRoutes = {
  GET: {
    isChange: false,
    parameters: ['limit'],
    answer: async (kv, { limit }) =>
      withList('{"leases":', await kv.listLeases({ limit }), ({ leases }) => leases.map(leaseFields)),
  },
  POST: {
    isChange: true,
    parameters: ['ttl', 'id', 'timeout'],
    answer: async (kv, { ttl, id, timeout: timeoutMs }) => {
      if (typeof ttl !== 'number') throw refused('ttl', 'missing ttl', 'a duration with a unit: ttl=30s');
      return `{${leaseFields(await kv.grantLease(ttl, id, { timeoutMs }))}}`;
    },
  },
};

const oneLease: LeaseRoutes = {
  GET: {
    isChange: false,
    parameters: ['keys'],
    answer: async (kv, { keys: wantsKeys = false }, id) => {
      const { lease, pages } = await kv.listLeaseKeys(id);
      if (!wantsKeys) return `{${leaseFields(lease)}}`;
      return withList(`{${leaseFields(lease)},"keys":`, pages, (keys) => keys.map((key) => byteField('key', key)));
    },
  },
  DELETE: {
    isChange: true,
    parameters: ['timeout'],
    answer: async (kv, { timeout: timeoutMs }, id) => {
      const { deleted, revision } = await kv.revokeLease(id, { timeoutMs });
      return JSON.stringify({ deleted, revision });
    },
  },
};

const keepAlive: LeaseRoutes = {
  POST: {
    isChange: true,
    parameters: ['timeout'],
    answer: async (kv, { timeout: timeoutMs }, id) => `{${leaseFields(await kv.keepLease(id, { timeoutMs }))}}`,
  },
};

/** The id is text, because many languages cannot represent JSON numbers above 2^53 exactly. */
function leaseFields({ id, ttlMs, remainingMs }: LeaseInfo): string {
  return `"id":"${id}","ttlMs":${ttlMs},"remainingMs":${remainingMs}`;
}
