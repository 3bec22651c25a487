/**
 * All clients of a run: those that call nodes' services directly, real clients, and watching ones of both kinds. Each
 * has its own random stream.
 */
import { ApiClient, nameOfApiClient } from './api-clients/api-client.js';
import { ApiWatch } from './api-clients/api-watch.js';
import { newClient } from './api-clients/client-host.js';
import type { Knobs } from './knobs.js';
import type { SimCluster } from './sim-cluster.js';
import { Client } from './workload/client.js';
import type { History } from './workload/history.js';
import type { Workload } from './workload/requests.js';
import { WatchClient } from './workload/watch-client.js';
import { stream } from './world/chance.js';

export interface AllClientsDeps {
  readonly seed: number;
  readonly knobs: Knobs;
  readonly cluster: SimCluster;
  readonly history: History;
  /** Whether the run has had too little activity so far. */
  readonly isQuiet: () => boolean;
  /** An operation was acknowledged. */
  readonly onDone: (workload: Workload) => void;
}

/** Clients that read and write. */
export function clientsOf(deps: AllClientsDeps): (Client | ApiClient)[] {
  const { clients, apiClients } = deps.knobs;
  return Array.from({ length: clients }, (_, id) => (id < apiClients ? apiClient(deps, id) : directClient(deps, id)));
}

/** Clients that watch. */
export function watchesOf(deps: AllClientsDeps): (WatchClient | ApiWatch)[] {
  const direct = ['', 'k'].map((prefix, i) => directWatch(deps, `w${i}`, prefix));
  if (deps.knobs.progressShare > 0) direct.push(directWatch(deps, 'w3', 'k1', deps.knobs.progressShare));
  return deps.knobs.apiClients > 0 ? [...direct, apiWatch(deps, 'w2')] : direct;
}

function directClient({ seed, knobs, cluster, history, isQuiet, onDone }: AllClientsDeps, id: number): Client {
  const { queue, machines } = cluster;
  const random = stream(seed, `client ${id}`);
  const log = (who: string, what: string): void => cluster.log.add(who, what);
  return new Client(id, { queue, random, history, machines, log, isQuiet, onDone }, knobs);
}

function apiClient({ seed, knobs, cluster, history, isQuiet, onDone }: AllClientsDeps, id: number): ApiClient {
  const { queue } = cluster;
  const name = nameOfApiClient(id);
  const { processor, network, token } = cluster.addClientHost(name);
  const random = stream(seed, `client ${id}`);
  const log = (what: string): void => cluster.log.add(name, what);
  const nodes = nodesOf(cluster);
  return new ApiClient(id, { queue, random, history, processor, network, token, nodes, log, isQuiet, onDone }, knobs);
}

function directWatch({ seed, cluster }: AllClientsDeps, name: string, prefix: string, progressShare = 0): WatchClient {
  const { queue, machines } = cluster;
  const log = (who: string, what: string): void => cluster.log.add(who, what);
  return new WatchClient(name, prefix, { queue, machines, log, random: stream(seed, `watch ${name}`), progressShare });
}

/** Watches all keys. */
function apiWatch({ seed, cluster }: AllClientsDeps, name: string): ApiWatch {
  const { processor, network, token } = cluster.addClientHost(name);
  const random = stream(seed, `watch ${name}`);
  const client = newClient({ processor, network, random, token }, nodesOf(cluster));
  const log = (what: string): void => cluster.log.add(name, what);
  return new ApiWatch(name, '', { queue: cluster.queue, client, close: () => client.close(), processor, random, log });
}

function nodesOf({ machines }: SimCluster): string[] {
  return machines.map(({ name }) => name);
}
