/**
 * `POST /locks/{name}`: the client's `lock`, for other languages. The node keeps the lease alive while the caller waits
 * in line. After the answer, the caller renews and revokes it under `/leases`.
 */
import { acquireLock } from '@kvorum/client/internal/recipes/lock.js';
import { WAIT_MS } from './limits.js';
import { byteField } from './ndjson.js';
import { parseBytes, parseCount, parseTime, waitUpTo } from './query.js';
import { recipeDeps } from './recipe-deps.js';
import { handOver, hostOf, nameIn, prefixIn, recipeRoute, refuseBody } from './recipe-route.js';

/** TCP notices after about this time that the machine of a waiting caller has died. */
const PROBE_MS = 15_000;

export const lockRoute = recipeRoute(
  {
    name: 'lock',
    methods: ['POST'],
    path: '/locks/{name}',
    hint: '/locks/{name}',
    parameters: { ttl: parseTime, wait: waitUpTo('1h'), limit: parseCount, prefix: parseBytes },
    access: 'write',
    ports: 'client',
  },
  async (exchange, query, node) => {
    const { ttl, wait = WAIT_MS, limit } = query;
    await refuseBody(exchange);
    if (exchange.isGone) return;
    const signal = node.watches.admit(exchange);
    // A wait can be longer than a connection may be silent. Node.js sets that limit again after the answer.
    exchange.request.socket.setTimeout?.(0);
    exchange.request.socket.setKeepAlive?.(true, PROBE_MS);
    const steps = { timeoutMs: undefined, holder: { host: hostOf(exchange) } };
    const deps = await recipeDeps(exchange, node, prefixIn(query), steps);
    const { key, token, lease } = await acquireLock(deps, nameIn(exchange), { ttl, wait, limit, signal });
    // If this fails, the lease expires.
    if (!(await handOver(exchange, lease, () => lease.revoke().catch(() => undefined)))) return;
    const guard = `{${byteField('key', key)},"createRevision":${token}}`;
    const json = `{"token":${token},"lease":"${lease.id}","ttlMs":${lease.ttlMs},"guard":${guard}}`;
    exchange.sendJsonText(200, json, ['Cache-Control', 'no-store']);
  },
);
