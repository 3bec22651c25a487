/** The cluster as the page has it: told once a second by one node, and by another one when that is gone. */
import type {
  ClusterHealth,
  ClusterMember,
  ClusterView,
  MemberHistory,
  NodeHealth,
} from '@kvorum/server/internal/membership/cluster-service.js';

export type { MemberHistory, NodeHealth };

export interface Cluster extends ClusterView {
  readonly health: ClusterHealth;
}

/** A member with what it tells of itself. */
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
  /** Why there is no news. */
  readonly problem: string | undefined;
  /** Another node that answers, at which to go on. */
  readonly other: string | undefined;
}

/** A node that says nothing for so long is given up. */
const IDLE_TIMEOUT_MS = 3_500;
const PROBE_MS = 1_000;

/** Calls `tell` at each change. Returns what ends that. */
export function followCluster(tell: (state: LiveState) => void): () => void {
  let state: LiveState = { cluster: undefined, problem: undefined, other: undefined };
  const change = (part: Partial<LiveState>): void => {
    state = { ...state, ...part };
    tell(state);
  };
  let source: EventSource;
  let silence: ReturnType<typeof setTimeout>;
  const wait = (ms = IDLE_TIMEOUT_MS): void => {
    clearTimeout(silence);
    const own = setTimeout(() => void onIdle(own), ms);
    silence = own;
  };
  const noAnswer = `${location.host} does not answer`;
  const onIdle = async (own: typeof silence): Promise<void> => {
    const other = await findOther(state.cluster);
    // There was news while it looked.
    if (silence !== own) return;
    change({ problem: noAnswer, other });
    wait();
  };
  const heard = (part: Partial<LiveState>): void => {
    wait();
    change({ problem: undefined, other: undefined, ...part });
  };
  const connect = (): void => {
    source = new EventSource('/cluster/live');
    source.addEventListener('cluster', ({ data }) => heard({ cluster: JSON.parse(String(data)) }));
    source.addEventListener('failure', ({ data }) => heard({ problem: JSON.parse(String(data)).message }));
    source.onerror = () => {
      // After an answer that is no stream a browser gives up for good.
      if (source.readyState === EventSource.CLOSED) setTimeout(connect, 1_000);
      if (state.problem !== undefined) return;
      change({ problem: noAnswer });
      // Looks for another node at once.
      wait(0);
    };
  };
  connect();
  wait();
  return () => {
    clearTimeout(silence);
    source.onerror = null;
    source.close();
  };
}

/** The dashboard of another node that answers. */
async function findOther(cluster: Cluster | undefined): Promise<string | undefined> {
  const alive = cluster === undefined ? [] : nodesOf(cluster).filter(({ isAlive }) => isAlive);
  const addresses = alive.map(({ clientAddress }) => clientAddress);
  const probes = addresses
    .filter((address) => address !== '' && address !== location.host)
    .map(async (address) => {
      const signal = AbortSignal.timeout(PROBE_MS);
      // The answer can't be read, but only a node that lives gives one.
      await fetch(`${location.protocol}//${address}/livez`, { mode: 'no-cors', cache: 'no-store', signal });
      return `${location.protocol}//${address}/ui/`;
    });
  return Promise.any(probes).catch(() => undefined);
}
