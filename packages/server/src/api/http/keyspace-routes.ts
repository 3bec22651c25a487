/**
 * `/keyspaces` and `/cluster/rebalance`: creating, changing and dropping keyspaces, and the moves of their replicas.
 *
 * `POST` with `shards=N` splits the shards until there are at least so many, and `PUT` and `POST` take `splitAt=4GiB`
 * or `off`. The answer has these as `targetShards` and `splitAtBytes`. A shard that splits, or should, has `split`: its
 * `state`, the `reason` why it waits, and the `count` of splits left in its slots. `movesLeft` includes them.
 *
 * `state` is `active`, `restoring` or `dropping`. Sizes are those of one replica, and `endSlot` is not included.
 * `planned` are the nodes where the cluster wants a shard, and `missing` those whose replica does not answer. If none
 * answers, `replicas` are the last ones known, and `leader` is `null`.
 *
 * A move has `keyspace`, `shard`, the nodes `from` and `to` (or `null`), `bytes`, `copiedBytes`, and a `state`:
 * `running`, `waiting`, `paused`, or `blocked` by nodes that are down. `splits` lists each `split` with `keyspace`,
 * `shard` and `bytes`. `msLeft` is an estimate from the measured speed. It is `null` before that, while a move is
 * paused or blocked, and while a split is left. After `POST /cluster/rebalance/pause` only repairs start, until `POST
 * /cluster/rebalance/resume`.
 */
import { readWhenFull } from '../../placement/quotas.js';
import { change, read } from './cluster-routes.js';
import type { Exchange } from './exchange.js';
import { invalid } from './invalid.js';
import { parseBytes, parseFlag, parseSigned, parseText, parseTimeout, type QueryParameters } from './query.js';
import { type Route, type RouteDeps, type Row, route } from './route.js';

type Keyspaces = RouteDeps['cluster']['keyspaces'];

const settings = {
  replicas: parseSigned,
  shards: parseSigned,
  splitAt: parseText,
  maxBytes: parseText,
  whenFull: (text = '') => readWhenFull(text),
};

export const keyspaceRoutes: readonly Route[] = [
  {
    ...read('keyspaces', {}, async ({ cluster }) => ({ keyspaces: await cluster.keyspaces.list() })),
    path: '/keyspaces',
    hint: '/keyspaces',
  },
  {
    ...named(['GET', 'HEAD'], { key: parseBytes }, (keyspaces, name, { key }) => {
      if (key === undefined) throw invalid('key', 'missing query parameter key', 'a key, percent-encoded');
      return keyspaces.locate(name, key);
    }),
    path: '/keyspaces/{id}/locate',
    secretParameters: ['key'],
  },
  named(['GET', 'HEAD'], {}, (keyspaces, name) => keyspaces.describe(name)),
  named(
    ['PUT'],
    { ...settings, ifMissing: parseFlag, timeout: parseTimeout },
    async (keyspaces, name, { timeout, ...options }, exchange) => {
      refuseBody(exchange);
      return keyspaces.create(name, { ...options, timeoutMs: timeout });
    },
  ),
  named(['POST'], settings, (keyspaces, name, wanted) => keyspaces.alter(name, wanted)),
  {
    ...named(['DELETE'], { timeout: parseTimeout }, async (keyspaces, name, { timeout }) => {
      await keyspaces.drop(name, { timeoutMs: timeout });
      return { name };
    }),
    access: 'root',
    audit: 'always',
  },
  read('rebalance', {}, ({ cluster }) => cluster.keyspaces.rebalance()),
  // PUT too, like the other changes under `/cluster`.
  { ...change('rebalance/pause', {}, ({ cluster }) => cluster.keyspaces.pause()), methods: ['POST', 'PUT'] },
  { ...change('rebalance/resume', {}, ({ cluster }) => cluster.keyspaces.resume()), methods: ['POST', 'PUT'] },
];

/** A route for one keyspace; `answer` resolves with the response's body. */
function named<Query>(
  methods: Row<Query>['methods'],
  parameters: QueryParameters<Query>,
  answer: (keyspaces: Keyspaces, name: string, query: Partial<Query>, exchange: Exchange) => Promise<unknown>,
): Route {
  const access = methods.includes('GET') ? 'observe' : 'operate';
  const row = { group: 'cluster', methods, path: '/keyspaces/{name}', parameters, access, ports: 'client' } as const;
  return route(row, async (exchange, query, { cluster }) => {
    const body = await answer(cluster.keyspaces, parseText(exchange.pathPart, 'keyspace'), query, exchange);
    exchange.sendJson(200, body, ['Cache-Control', 'no-store']);
  });
}

/** Settings in a body would otherwise be answered with 200 and ignored. */
function refuseBody({ request: { headers } }: Exchange): void {
  if (Number(headers['content-length'] ?? 0) === 0) return;
  throw invalid('body', 'the request has a body', 'settings in the query, as in /keyspaces/orders?replicas=3');
}
