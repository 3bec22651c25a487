/** The table of HTTP routes, and how a request finds its row. Each row is in the file of its handler. */
import { KvorumError } from '@kvorum/protocol';
import { gatewayRoutes } from '../etcd/gateway.js';
import { authRoutes } from './auth-routes.js';
import { backupRoute, recoverRoutes, restoreRoute } from './backup-route.js';
import { clusterRoutes } from './cluster-routes.js';
import { compactRoute } from './compact-route.js';
import { demoRoutes } from './demo-routes.js';
import { type Exchange, KEYSPACE_PREFIX } from './exchange.js';
import { gossipKeyRoutes } from './gossip-key-routes.js';
import { keyspaceRoutes } from './keyspace-routes.js';
import { keyRoutes } from './kv-routes.js';
import { leaseRoutes } from './lease-routes.js';
import { listRoute } from './list-route.js';
import { lockRoute } from './lock-route.js';
import { opsRoutes } from './ops-routes.js';
import { positionRoute } from './position-route.js';
import { mentions } from './query.js';
import { queueRoutes } from './queue-routes.js';
import { rateLimitRoute } from './rate-limit-route.js';
import { repeatingRoutes } from './repeating-routes.js';
import type { Route } from './route.js';
import { txnRoute } from './txn-route.js';
import { uiRoute } from './ui-route.js';
import { watchRoutes } from './watch-route.js';
import { workerRoutes } from './worker-routes.js';

/** These also exist under `/ks/{name}`. */
const dataRoutes: readonly Route[] = [
  ...keyRoutes,
  listRoute,
  ...watchRoutes,
  txnRoute,
  ...leaseRoutes,
  ...queueRoutes,
  ...workerRoutes,
  ...repeatingRoutes,
  lockRoute,
  rateLimitRoute,
  compactRoute,
  positionRoute,
];

/** In the order in which errors list them. */
export const routes: readonly Route[] = [
  ...dataRoutes,
  backupRoute,
  restoreRoute,
  ...recoverRoutes,
  ...keyspaceRoutes,
  ...clusterRoutes,
  ...gossipKeyRoutes,
  ...authRoutes,
  ...demoRoutes,
  ...opsRoutes,
  uiRoute,
  ...gatewayRoutes,
];

/** The values of the label `route` in metrics. */
export const httpMetricNames = distinct(routes.map(metricNameOf));

/** Those of reads and writes that end at once, unlike lists and watches. */
export const httpKeyRouteNames = distinct([...keyRoutes, txnRoute].map(metricNameOf));

export function metricNameOf({ name, group }: Route): string {
  return name ?? group ?? 'other';
}

/** A route's path up to its first placeholder. */
export function prefixOf({ path }: Route): string {
  return path.replace(/\{.*/, '');
}

/** The routes, prepared for matching. A selector goes before a fixed path, and that before a placeholder. */
const patterns = routes
  .map((route) => {
    const prefix = prefixOf(route);
    const isFixed = prefix === route.path;
    const { methods, selector, aliases } = route;
    const rank = (selector === undefined ? 2 : 0) + (isFixed ? 0 : 1);
    return { route, methods, selector, aliases, prefix, isFixed, afterId: route.path.split('{id}')[1], rank };
  })
  .sort((a, b) => a.rank - b.rank);
const dataPatterns = patterns.filter(({ route }) => dataRoutes.includes(route));

/** What the placeholder stands for, still encoded; empty without one. Undefined if the path does not match. */
function match({ aliases, prefix, isFixed, afterId }: (typeof patterns)[number], path: string): string | undefined {
  if (aliases?.includes(path) === true) return '';
  if (isFixed) return path === prefix ? '' : undefined;
  if (!path.startsWith(prefix)) return undefined;
  if (afterId === undefined) return path.slice(prefix.length);
  const id = path.slice(prefix.length, path.length - afterId.length);
  return path.endsWith(afterId) && id !== '' && !id.includes('/') ? id : undefined;
}

/** Also sets `exchange.pathPart`. With a wrong method, `route` is one of its path, and `isServed` is false. */
export function findRoute(exchange: Exchange): { readonly route: Route | undefined; readonly isServed: boolean } {
  let route: Route | undefined;
  for (const pattern of exchange.keyspace === undefined ? patterns : dataPatterns) {
    const part = match(pattern, exchange.path);
    if (part === undefined) continue;
    route = pattern.route;
    const methods: readonly string[] = pattern.methods;
    if (!methods.includes(exchange.request.method ?? '')) continue;
    if (pattern.selector !== undefined && !mentions(exchange.query, pattern.selector)) continue;
    exchange.pathPart = part;
    return { route, isServed: true };
  }
  return { route, isServed: false };
}

/** Answers 405, with the methods of all routes at this path. */
export function refuseMethod(exchange: Exchange, route: Route): void {
  const here = patterns.filter((pattern) => match(pattern, exchange.path) !== undefined);
  const plain = distinct(here.flatMap(({ methods, selector }) => (selector === undefined ? methods : [])));
  const selected = here.filter(({ methods }) => methods.some((method) => !plain.includes(method)));
  const allow = distinct([...plain, ...selected.flatMap(({ methods }) => methods)]).join(', ');
  const notes = selected.map(({ methods, selector }) => `, and ${methods.join(', ')} with ?${selector}`);
  if (route.refuseMethod !== undefined) route.refuseMethod(exchange, allow);
  else exchange.refuseMethod(route.path.replace('{key}', ''), allow, plain.join(', ') + notes.join(''));
}

/** Answers 404, with the paths that the caller may have meant. */
export function refusePath(exchange: Exchange, isOpsPort: boolean): void {
  const { path } = exchange;
  const folder = path.slice(0, path.indexOf('/', 1) + 1);
  const group = routes.find((route) => folder !== '' && route.path.startsWith(folder))?.group;
  let message = 'no such route; keys are under /kv/';
  let paths: readonly string[] = routes.flatMap(({ hint }) => hint ?? []);
  if (isOpsPort) {
    message =
      'no such route; this port (opsAddress) serves only probes and metrics; use the client port for everything else';
    paths = opsRoutes.map((route) => route.path);
  } else if (exchange.keyspace !== undefined || path.startsWith(KEYSPACE_PREFIX)) {
    message = 'no such route; the keys of a keyspace are under /ks/{name}/kv/';
    paths = dataRoutes.flatMap(({ hint }) => (hint === undefined ? [] : `/ks/{name}${hint}`));
  } else if (group !== undefined && group !== 'demo') {
    message = 'no such route';
    paths = distinct(routes.flatMap((route) => (route.group === group ? route.path : [])));
    // Whatever follows `/leases/` is about a lease.
    if (group === 'lease') exchange.metricName = group;
  }
  exchange.fail(new KvorumError('ROUTE_NOT_FOUND', message, { allowed: paths.join(', ') }));
}

function distinct<Item>(items: readonly Item[]): readonly Item[] {
  return [...new Set(items)];
}
