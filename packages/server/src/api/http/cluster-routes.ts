/**
 * `/cluster/…`: the cluster's members and health, and changes of them. Changes are PUTs that describe the wanted state,
 * so that they can be repeated, and pages of other sites cannot cause them.
 */
import { KvorumError, requestBytesMax } from '@kvorum/protocol';
import type { Log } from '../../env/env.js';
import type { ClusterService } from '../../membership/cluster-service.js';
import type { NodeRunner } from '../../membership/node-runner.js';
import type { NodeInfo } from '../../service/kv-service.js';
import { refusedWith } from '../../service/refused.js';
import { collectBody } from './body.js';
import type { Exchange } from './exchange.js';
import { gossipKeyRoutes, requirePrivacy } from './gossip-key-routes.js';
import type { LiveStreams } from './live-route.js';
import { parseQuery, type Query, type QueryName } from './query.js';

export const CLUSTER_PATH = '/cluster/';

/** The actions that a runner may support. */
const runActions = ['start', 'stop', 'kill', 'add', 'retire'] as const;
type RunAction = (typeof runActions)[number];

export interface ClusterRouteDeps {
  readonly cluster: ClusterService;
  readonly info: NodeInfo;
  readonly live: LiveStreams;
  readonly log: Pick<Log, 'error'>;
  readonly runner?: NodeRunner | undefined;
}

interface ClusterRoute {
  /** The PUT route with the same path, if the path has both GET and PUT. */
  readonly change?: ClusterRoute;
  readonly isChange: boolean;
  readonly parameters: readonly QueryName[];
  /** Resolves with the response's body. */
  readonly answer: (deps: ClusterRouteDeps, query: Query) => Promise<unknown>;
}

/** Serves the route after `/cluster/`. */
export function serveCluster(
  exchange: Exchange,
  deps: ClusterRouteDeps,
  name: string,
  queryText: string | undefined,
): void {
  const { method = '' } = exchange.request;
  if (name === 'live') {
    exchange.route = 'cluster';
    if (method === 'GET') deps.live.serve(exchange);
    else exchange.refuseMethod(`${CLUSTER_PATH}live`, 'GET');
    return;
  }
  const named = clusterRoutes.get(name);
  const route = (method === 'PUT' ? named?.change : undefined) ?? named;
  const keyRoute = gossipKeyRoutes.get(name);
  const found = route ?? keyRoute;
  if (found === undefined) throw unknownRoute();
  exchange.route = 'cluster';
  const { isChange, parameters } = found;
  const allowed = isChange ? ['PUT'] : ['GET', 'HEAD', ...(named?.change === undefined ? [] : ['PUT'])];
  if (!allowed.includes(method)) {
    const list = allowed.join(', ');
    exchange.refuseMethod(`${CLUSTER_PATH}${name}`, list);
    return;
  }
  if (keyRoute !== undefined) requirePrivacy(exchange.request.socket);
  if (isChange) exchange.beginWrite();
  if (runActions.some((action) => action === name)) requireActionHeader(exchange);
  const query = parseQuery(queryText, parameters);
  const send = (answering: Promise<unknown>): void => {
    answering.then(
      (body) => exchange.sendJson(200, body, ['Cache-Control', 'no-store']),
      (error: unknown) => exchange.fail(error),
    );
  };
  if (route !== undefined) send(route.answer(deps, query));
  if (keyRoute === undefined) return;
  collectBody(exchange, requestBytesMax, (body) => {
    send(keyRoute.answer(deps.cluster.gossipKeys, query, new TextDecoder().decode(body)));
  });
}

const clusterRoutes: ReadonlyMap<string, ClusterRoute> = new Map<string, ClusterRoute>([
  ['members', { isChange: false, parameters: [], answer: ({ cluster }) => cluster.members() }],
  [
    'health',
    { isChange: false, parameters: ['timeout'], answer: ({ cluster }, { timeout }) => cluster.health(timeout) },
  ],
  [
    'history',
    {
      isChange: false,
      parameters: ['since'],
      answer: async ({ cluster }, { since }) => ({ nodes: await cluster.history(since) }),
    },
  ],
  [
    'promote',
    changeOf(async ({ cluster }, nodeId, timeoutMs) => {
      await cluster.promote(nodeId, timeoutMs);
      return { nodeId, membership: 'voter' };
    }),
  ],
  [
    'demote',
    changeOf(async ({ cluster }, nodeId, timeoutMs) => {
      await cluster.demote(nodeId, timeoutMs);
      return { nodeId, membership: 'learner' };
    }),
  ],
  [
    'unpin',
    changeOf(async ({ cluster }, nodeId) => {
      await cluster.unpin(nodeId);
      return { nodeId };
    }),
  ],
  [
    'remove',
    changeOf(async ({ cluster }, nodeId, timeoutMs) => {
      await cluster.remove(nodeId, timeoutMs);
      return { nodeId, membership: 'none' };
    }),
  ],
  [
    'runner',
    {
      isChange: false,
      parameters: [],
      answer: ({ runner }) =>
        Promise.resolve({ runner: runner?.kind ?? null, actions: runActions.filter((name) => runner?.[name]) }),
    },
  ],
  ['start', runOf('start')],
  ['stop', runOf('stop')],
  ['kill', runOf('kill')],
  ['retire', runOf('retire')],
  [
    'add',
    {
      isChange: true,
      parameters: [],
      answer: async ({ runner }) => {
        await run(runner, 'add');
        return {};
      },
    },
  ],
  ['leave', { isChange: true, parameters: ['node', 'timeout'], answer: leave }],
  [
    'transfer-leader',
    changeOf(async ({ cluster }, nodeId, timeoutMs) => ({ leader: await cluster.transferLeader(nodeId, timeoutMs) })),
  ],
  ['wanted-voters', { isChange: true, parameters: ['voters'], answer: setWantedVoters }],
  [
    'settings',
    {
      isChange: false,
      parameters: [],
      answer: ({ cluster }) => cluster.settings(),
      change: {
        isChange: true,
        parameters: ['history', 'historyBytes'],
        answer: changeSettings,
      },
    },
  ],
]);

/** A change of one node, which must be named. */
function changeOf(
  change: (deps: ClusterRouteDeps, nodeId: number, timeoutMs: number | undefined) => Promise<unknown>,
): ClusterRoute {
  const answer = (deps: ClusterRouteDeps, { node, timeout }: Query) =>
    change(deps, given(node, 'node', 'a node id from /cluster/members'), timeout);
  return { isChange: true, parameters: ['node', 'timeout'], answer };
}

/**
 * Blocks cross-site requests: a page of another origin can only add a header with CORS permission, which nodes never
 * give.
 */
function requireActionHeader({ request }: Exchange): void {
  if (request.headers['x-kvorum-dashboard'] === '1') return;
  const message = 'to start or stop nodes, send the header "X-Kvorum-Dashboard: 1"';
  throw new KvorumError('INVALID_ARGUMENT', message, { field: 'X-Kvorum-Dashboard', allowed: '1' });
}

/** Starts or ends the process of one node. */
function runOf(action: Exclude<RunAction, 'add'>): ClusterRoute {
  return changeOf(async ({ runner, info, log }, nodeId) => {
    const done = run(runner, action, nodeId);
    const isOwnEnd = action !== 'start' && nodeId === info.status().nodeId;
    if (!isOwnEnd || runner?.resolvesBeforeEnd === true) await done;
    // This node is stopping itself, so it must answer without waiting for the stop.
    else
      done.catch((error: unknown) =>
        log.error(`could not ${action} this node as requested; it keeps running`, { cause: String(error) }),
      );
    return { nodeId };
  });
}

/** Throws synchronously if the runner does not support the action. */
function run(runner: NodeRunner | undefined, action: RunAction, nodeId = 0): Promise<void> {
  const method = runner?.[action];
  if (method !== undefined) return method.call(runner, nodeId);
  const message =
    runner === undefined
      ? 'starting and stopping nodes is turned off. On Kubernetes, turn it on with the Helm value dashboard.actions=true; in a program, with the option runner of startNode()'
      : `the action "${action}" is not available for nodes that are run by "${runner.kind}"`;
  throw new KvorumError('ROUTE_NOT_FOUND', message);
}

/** Without `node`, the node that received the request leaves. */
async function leave({ cluster, info }: ClusterRouteDeps, { node, timeout }: Query): Promise<unknown> {
  const nodeId = node ?? info.status().nodeId;
  await cluster.leave(nodeId, timeout);
  return { nodeId, membership: 'none' };
}

/** Settings in a body would otherwise be answered with 200 and ignored. */
async function changeSettings({ cluster }: ClusterRouteDeps, settings: Query): Promise<unknown> {
  if (Object.keys(settings).length > 0) return cluster.changeSettings(settings);
  const message = 'no setting to change; give it in the query, as in /cluster/settings?history=10m';
  throw refusedWith('history', message, 'the query parameters history and historyBytes');
}

async function setWantedVoters({ cluster }: ClusterRouteDeps, { voters }: Query): Promise<unknown> {
  const wantedVoters = given(voters, 'voters', '1, 3, 5 or 7');
  await cluster.setWantedVoters(wantedVoters);
  return { wantedVoters };
}

function given(value: number | undefined, field: QueryName, allowed: string): number {
  if (value !== undefined) return value;
  throw new KvorumError('INVALID_ARGUMENT', `missing query parameter ${field}; allowed: ${allowed}`, {
    field,
    allowed,
  });
}

function unknownRoute(): KvorumError {
  const allowed = ['live', ...clusterRoutes.keys(), ...gossipKeyRoutes.keys()]
    .map((name) => `${CLUSTER_PATH}${name}`)
    .join(', ');
  return new KvorumError('ROUTE_NOT_FOUND', 'no such route', { allowed });
}
