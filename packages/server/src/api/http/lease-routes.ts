/** `/leases`: keys that are put with a lease are deleted together, when it is revoked or expires. */
import { KvorumError } from '@kvorum/protocol';
import type { KvService, LeaseInfo } from '../../service/kv-service.js';
import { refused } from '../../service/refused.js';
import type { Exchange } from './exchange.js';
import { byteField } from './ndjson.js';
import { parseLease, parseQuery, type Query, type QueryName } from './query.js';

export const LEASES_PATH = '/leases';

interface LeaseRoute {
  readonly isChange: boolean;
  readonly parameters: readonly QueryName[];
  /** Resolves with the response's JSON. */
  readonly answer: (kv: KvService, query: Query, id: bigint) => Promise<string>;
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
  route.answer(kv, query, id).then(
    (json) => exchange.sendJsonText(200, json, ['Cache-Control', 'no-store']),
    (error: unknown) => exchange.fail(error),
  );
}

const allLeases: LeaseRoutes = {
  GET: {
    isChange: false,
    parameters: [],
    answer: async (kv) => `{"leases":[${(await kv.leases()).map((lease) => `{${leaseFields(lease)}}`).join()}]}`,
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
      const { keys, ...lease } = await kv.getLease(id, wantsKeys);
      const shown = wantsKeys ? `,"keys":[${keys.map((key) => `{${byteField('key', key)}}`).join()}]` : '';
      return `{${leaseFields(lease)}${shown}}`;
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
