/** Asks a member for its stats, and checks that the right node answers. */
import type { LinkReport } from '../../autopilot/links.js';
import type { Timer } from '../../env/env.js';
import { HandshakeError, NetworkError } from '../../env/network.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { healthCall, historyCall, type NodeIdentity } from '../../membership/calls/call-table.js';
import { type AnswerCall, answerCall, stillStarting } from '../../membership/calls/peer-calls.js';
import type { ClusterMember, MemberHistory } from '../../membership/cluster-service.js';
import type { ClusterParts } from '../cluster-parts.js';
import { connectedIn } from '../keyspaces/keyspace-view.js';
import { HEALTH_MS_CONNECTED, HEALTH_MS_DEFAULT } from '../limits.js';
import type { NodeAnswer } from './diagnose.js';

const OTHER_NODE = 'OTHER_NODE';
const TOO_LATE = 'no answer in time';
/** How often to look whether a late node is still connected. */
const POLL_MS = 100;
/** A comparison of clocks can be wrong by half of the time that the answer took. */
const CLOCK_ANSWER_MS_MAX = 2_000;

/** Always resolves, after `timeoutMs` at the latest. */
export async function fetchStats(
  { self, peers }: Pick<ClusterParts, 'self' | 'peers'>,
  member: Pick<ClusterMember, 'nodeId' | 'incarnation'>,
  timeoutMs: number,
  withReplicas = false,
): Promise<NodeAnswer> {
  if (member.nodeId === self.nodeId) return { stats: self.stats(withReplicas) };
  try {
    const request = { incarnation: member.incarnation, withReplicas };
    const stats = await peers.call(member.nodeId, healthCall, request, timeoutMs);
    const other = otherThan({ ...member, clusterId: self.clusterId }, stats);
    return other === undefined ? { stats } : { error: `its address is now used by ${other}`, absence: 'gone' };
  } catch (error) {
    if (error instanceof PeerCallError)
      return { ...noAnswerOf(error), ...(peers.isConnected(member.nodeId) && { isConnected: true }) };
    return { error: error instanceof Error ? error.message : String(error) };
  }
}

/** Undefined if the node does not answer. */
export async function fetchLinks(
  parts: Pick<ClusterParts, 'self' | 'peers'>,
  nodeId: number,
  timeoutMs: number,
): Promise<LinkReport | undefined> {
  const answer = await fetchStats(parts, { nodeId, incarnation: '' }, timeoutMs);
  if (!('stats' in answer)) return undefined;
  const { links, isCutOff = false, isReady } = answer.stats;
  return links && { connected: connectedIn(links), isCutOff, isReady };
}

/** With replicas, and how far the member's wall clock is ahead of this node's, unless the answer was too slow to tell. */
export async function fetchWithClock(
  parts: Pick<ClusterParts, 'clock' | 'self' | 'peers'>,
  member: Pick<ClusterMember, 'nodeId' | 'incarnation'>,
  timeoutMs: number | undefined,
): Promise<NodeAnswer> {
  const { clock } = parts;
  const [askedMs, askedWallMs] = [clock.nowMs(), clock.wallMs()];
  const answer = await (timeoutMs === undefined && parts.peers.isConnected(member.nodeId)
    ? fetchWhileConnected(parts, member)
    : fetchStats(parts, member, timeoutMs ?? HEALTH_MS_DEFAULT, true));
  const tookMs = clock.nowMs() - askedMs;
  if ('error' in answer || answer.stats.wallMs === undefined || tookMs > CLOCK_ANSWER_MS_MAX) return answer;
  return { ...answer, clockAheadMs: answer.stats.wallMs - (askedWallMs + tookMs / 2) };
}

/**
 * A call opens a connection, which takes several round trips. On a full line, or with little CPU, a working node
 * misses the usual limit. So it gets more time while its messages arrive; a silent one soon loses its connection.
 */
async function fetchWhileConnected(
  parts: Pick<ClusterParts, 'clock' | 'self' | 'peers'>,
  member: Pick<ClusterMember, 'nodeId' | 'incarnation'>,
): Promise<NodeAnswer> {
  const { clock, peers } = parts;
  let timer: Timer | undefined;
  const silence = new Promise<NodeAnswer>((resolve) => {
    const look = (): void => {
      if (peers.isConnected(member.nodeId)) timer = clock.setTimer(POLL_MS, look);
      else resolve({ error: TOO_LATE, absence: 'unheard' });
    };
    timer = clock.setTimer(HEALTH_MS_DEFAULT, look);
  });
  return Promise.race([fetchStats(parts, member, HEALTH_MS_CONNECTED, true), silence]).finally(() => timer?.cancel());
}

/** Always resolves, after `timeoutMs` at the latest. */
export async function fetchHistory(
  { self, peers }: Pick<ClusterParts, 'self' | 'peers'>,
  { nodeId }: Pick<ClusterMember, 'nodeId'>,
  sinceMs: number,
  timeoutMs: number,
): Promise<MemberHistory> {
  if (nodeId === self.nodeId) return { nodeId, ...self.history(sinceMs), error: undefined };
  try {
    return { nodeId, ...(await peers.call(nodeId, historyCall, { sinceMs }, timeoutMs)), error: undefined };
  } catch (error) {
    return { nodeId, startedMs: 0, samples: [], lines: [], error: whyNoAnswer(error) };
  }
}

/** A few words for a failed call, to show beside the name of the node. */
export function whyNoAnswer(error: unknown): string {
  const known = error instanceof PeerCallError ? noAnswerOf(error) : undefined;
  return known !== undefined && 'error' in known ? known.error : String(error);
}

/**
 * Answers {@link healthCall} before a node runs. A new node at the address of a lost one must not pass for that node
 * starting, because without a quorum it waits for ever.
 */
export function answerWhileStarting(own: string): [string, AnswerCall] {
  return answerCall(healthCall, ({ incarnation }) => {
    if (incarnation === '' || incarnation === own) throw stillStarting();
    throw new PeerCallError(OTHER_NODE, 'its address is now used by a new node that has not joined yet', true);
  });
}

/** The node that answered instead; undefined if it was the right one. */
function otherThan(asked: NodeIdentity, { nodeId, incarnation, clusterId }: NodeIdentity): string | undefined {
  if (clusterId !== asked.clusterId) return `node ${nodeId} of another cluster (${clusterId})`;
  if (nodeId !== asked.nodeId) return `node ${nodeId}`;
  // For a node from the options that has not connected yet, only the id is known.
  return asked.incarnation === '' || asked.incarnation === incarnation
    ? undefined
    : 'a node with another data directory';
}

function noAnswerOf({ code, message, retryable, cause }: PeerCallError): NodeAnswer {
  // The port is open before the node has found its cluster, or opened its data.
  if (code === 'UNKNOWN_CALL' && retryable) return { error: 'it is starting', absence: 'starting' };
  if (code === OTHER_NODE) return { error: message, absence: 'gone' };
  if (cause instanceof NetworkError && cause.code === 'ECONNREFUSED') {
    return { error: 'connection refused', absence: 'stopped' };
  }
  if (cause instanceof HandshakeError) return { error: cause.message, absence: 'untrusted' };
  // Not ENOTFOUND: the name of a pod or container ends with it.
  if (cause instanceof NetworkError && cause.code === 'EAI_AGAIN') {
    return { error: 'the DNS lookup of its name fails', absence: 'unresolved' };
  }
  const error = noAnswerReasons.get(code) ?? message;
  return code === 'UNREACHABLE' || code === 'TIMEOUT' ? { error, absence: 'unheard' } : { error };
}

/** Why a node did not answer, shown beside its name and address. */
const noAnswerReasons: ReadonlyMap<string, string> = new Map([
  ['UNREACHABLE', 'unreachable'],
  ['TIMEOUT', TOO_LATE],
  ['CONNECTION_LOST', 'connection lost'],
  ['UNKNOWN_CALL', 'its version is too old'],
]);
