/** Live cluster state, streamed once a second by the page's node. If that node fails, finds another to switch to. */
import type {
  ClusterHealth,
  ClusterMember,
  ClusterView,
  MemberHistory,
  NodeHealth,
} from '@kvorum/server/internal/membership/cluster-service.js';
import type { KeyspaceInfo, ShardInfo } from '@kvorum/server/internal/membership/keyspace-service.js';
import { DENIED_EVENT } from './request.js';

export type { KeyspaceInfo, MemberHistory, NodeHealth, ShardInfo };

export interface Cluster extends ClusterView {
  readonly health: ClusterHealth;
}

/** A cluster member with the health that it reports. */
export interface Node extends ClusterMember {
  readonly health: NodeHealth | undefined;
  readonly isAlive: boolean;
}

export function nodesOf({ members, health }: Cluster): readonly Node[] {
  return members.map((member) => {
    const own = health.nodes.find(({ nodeId }) => nodeId === member.nodeId);
    return { ...member, health: own, isAlive: own !== undefined && own.error === undefined };
  });
}

export interface LiveState {
  readonly cluster: Cluster | undefined;
  /** Why the state is not being updated. */
  readonly problem: string | undefined;
  /** The dashboard URL of a reachable node to switch to. */
  readonly other: string | undefined;
}

/** A node that sends nothing for this long is considered down. */
const IDLE_TIMEOUT_MS = 3_500;
const PROBE_MS = 1_000;

/** Calls `listener` on every change. Returns a function that unsubscribes. */
export function followCluster(listener: (state: LiveState) => void): () => void {
  let state: LiveState = { cluster: undefined, problem: undefined, other: undefined };
  const change = (part: Partial<LiveState>): void => {
    state = { ...state, ...part };
    listener(state);
  };
  let source: EventSource;
  let again: ReturnType<typeof setTimeout> | undefined;
  let idleTimer: ReturnType<typeof setTimeout> | undefined;
  const resetIdleTimer = (ms = IDLE_TIMEOUT_MS): void => {
    clearTimeout(idleTimer);
    const timer = setTimeout(() => void onIdle(timer), ms);
    idleTimer = timer;
  };
  const noAnswer = `${location.host} does not answer`;
  const onIdle = async (timer: typeof idleTimer): Promise<void> => {
    const other = await findOther(state.cluster);
    // An update arrived during the search.
    if (idleTimer !== timer) return;
    change({ problem: noAnswer, other });
    resetIdleTimer();
  };
  const onMessage = (part: Partial<LiveState>): void => {
    resetIdleTimer();
    change({ problem: undefined, other: undefined, ...part });
  };
  const connect = (): void => {
    source = new EventSource('/cluster/live');
    source.addEventListener('cluster', ({ data }) => onMessage({ cluster: JSON.parse(String(data)) }));
    source.addEventListener('failure', ({ data }) => onMessage({ problem: JSON.parse(String(data)).message }));
    source.onerror = () => {
      // An `EventSource` does not tell the status.
      dispatchEvent(new Event(DENIED_EVENT));
      // The browser does not reconnect after a response that is not an event stream.
      if (source.readyState === EventSource.CLOSED) again = setTimeout(connect, 1_000);
      if (state.problem !== undefined) return;
      change({ problem: noAnswer });
      // Look for another node immediately.
      resetIdleTimer(0);
    };
  };
  connect();
  resetIdleTimer();
  return () => {
    clearTimeout(again);
    clearTimeout(idleTimer);
    idleTimer = undefined;
    source.onerror = null;
    source.close();
  };
}

/** Returns the dashboard URL of another reachable node. */
async function findOther(cluster: Cluster | undefined): Promise<string | undefined> {
  const alive = cluster === undefined ? [] : nodesOf(cluster).filter(({ isAlive }) => isAlive);
  const addresses = alive.map(({ clientAddress }) => clientAddress);
  const probes = addresses
    .filter((address) => address !== '' && address !== location.host)
    .map(async (address) => {
      const signal = AbortSignal.timeout(PROBE_MS);
      // A `no-cors` response is opaque, but any response shows that the node is up.
      await fetch(`${location.protocol}//${address}/livez`, { mode: 'no-cors', cache: 'no-store', signal });
      return `${location.protocol}//${address}/ui/`;
    });
  return Promise.any(probes).catch(() => undefined);
}
