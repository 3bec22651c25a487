/** The health of the cluster, from what one node sees and what the others report. Pure. */
import { type Warning, warn, warningFields } from '../../env/warnings.js';
import type {
  ClusterHealth,
  ClusterMember,
  ClusterView,
  KeyspacesHealth,
  NodeHealth,
} from '../../membership/cluster-service.js';
import { DEFAULT_SHARD, isPlaced, SYSTEM_SHARD } from '../../registry/placement.js';
import { connectedIn } from '../keyspaces/keyspace-view.js';
import { summaryOf, zoneSummary } from './health-summary.js';
import type { NodeStats } from '../../membership/calls/call-table.js';
import { keyspaceWarnings } from './keyspace-warnings.js';
import { hasMajority, neededZones, type ShardVotes, survivalOf } from './survival.js';
import { type Absence, isAway, nodeWarnings, type Situation } from './node-warnings.js';
import { isSpare } from './spares.js';
import { memoryWarnings } from './memory-warnings.js';

/** A node's answer, or why there is none. */
export type NodeAnswer =
  | { readonly stats: NodeStats; readonly clockAheadMs?: number }
  | {
      readonly error: string;
      readonly absence?: Absence;
      /** Raft's connection to it was still open when the question had failed. */
      readonly isConnected?: boolean;
    };

/** A disk is slow if 1 of 100 syncs takes longer, in milliseconds. */
const SLOW_SYNC_MS = 100;
/** With fewer syncs, the percentile is not reliable. */
const SYNCS_MIN = 200;

interface ServingShards {
  readonly votes: readonly ShardVotes[];
  /** Then every request needs the system shard. */
  readonly areRightsOn: boolean;
  /** From `room-warnings.ts`: the ids of the shards that wait for room, and the warnings. */
  readonly room?: { readonly waiting: readonly number[]; readonly warnings: readonly Warning[] };
}

/** The result of the rules. */
export type Diagnosis = Omit<ClusterHealth, 'suggestions'>;

/** @param answers by node; a member without one counts as not answering */
export function diagnose(
  view: ClusterView,
  answers: ReadonlyMap<number, NodeAnswer>,
  placed: KeyspacesHealth = { keyspaces: [], isRebalancePaused: false },
  { votes, areRightsOn, room }: ServingShards = { votes: [], areRightsOn: false },
  graceMs?: number,
): Diagnosis {
  const situation = { ...situationOf(view, answers, votes, neededNodes(placed.keyspaces, votes)), graceMs };
  const { nodes, voters, hasQuorum, hasLeader } = situation;
  const stoppedSystem = votes.find((each) => each.shard === SYSTEM_SHARD && !hasMajority(each));
  const lacksRights = areRightsOn && stoppedSystem !== undefined;
  const isDefaultStopped = votes.some((each) => each.shard === DEFAULT_SHARD && !hasMajority(each));
  const hasDefault = hasQuorum && hasLeader && !isDefaultStopped;
  const problems = [
    ...nodeWarnings(situation),
    ...(hasDefault && stoppedSystem !== undefined ? systemWarning(stoppedSystem, areRightsOn) : []),
    ...memoryWarnings(nodes, placed.keyspaces),
    ...keyspaceWarnings(placed.keyspaces, nodes, placed.isRebalancePaused, hasQuorum, room?.waiting),
    ...(hasQuorum ? (room?.warnings ?? []) : []),
  ];
  const active = placed.keyspaces.filter(({ name, state }) => name !== 'default' && state === 'active');
  const health = {
    status: hasDefault && !lacksRights ? (problems.length === 0 ? 'ok' : 'degraded') : 'down',
    toleratedFailures: survivalOf(votes.filter(({ shard }) => !isPlaced(shard))).toleratedFailures,
    nodes: nodes.map((node) => node.health),
  } as const;
  const { stopped, toleratedFailures } = survivalOf(votes);
  const zones = neededZones(votes, nodes);
  const ofNodes = summaryOf(health, voters.length, lacksRights ? [] : active);
  const showsZones = hasDefault && stopped.length === 0 && nodes.some(({ zone }) => zone !== '');
  const summary = showsZones ? `${ofNodes} ${zoneSummary(zones)}` : ofNodes;
  const tolerance = { toleratedFailures, toleratesZoneFailure: zones.length === 0 };
  return { ...health, ...tolerance, summary, ...warningFields(problems), ...placed };
}

/** For a node whose registry may be old: shards that it does not know may tolerate no failure. */
export function withoutTolerance(diagnosis: Diagnosis): Diagnosis {
  if (diagnosis.toleratedFailures === 0) return diagnosis;
  const tolerance = { toleratedFailures: 0, toleratesZoneFailure: false };
  if (diagnosis.status === 'down') return { ...diagnosis, ...tolerance };
  const summary = 'The cluster works, but this node cannot tell which failures it survives.';
  const warning = 'this node cannot read the current list of shards; try again in a moment, or ask another node';
  const problems = [...diagnosis.problems, ...warn('SHARDS_UNKNOWN', warning)];
  return { ...diagnosis, ...tolerance, status: 'degraded', summary, ...warningFields(problems) };
}

/** Its voters are usually those of `default`, whose warning then says it all. */
function systemWarning({ voters, faults }: ShardVotes, areRightsOn: boolean): readonly Warning[] {
  const isOneAway = [...faults.values()].includes('away');
  const advice = isOneAway ? 'start those of its voters that are down' : 'see the other warnings about its voters';
  const effect = areRightsOn ? 'rights cannot be checked' : 'members and keyspaces cannot change';
  return warn(
    'NO_SYSTEM_QUORUM',
    `no majority in the system shard, so ${effect}: ${advice} (node ids: ${voters.join(', ')})`,
  );
}

/** Those that a stopped shard waits for. `votes` has the system shard, and `keyspaces` those that are being restored. */
function neededNodes(keyspaces: KeyspacesHealth['keyspaces'], votes: readonly ShardVotes[]): ReadonlySet<number> {
  const shards = keyspaces.flatMap((keyspace) => (keyspace.state === 'dropping' ? [] : keyspace.shards));
  const system = votes.flatMap((each) => (each.shard === SYSTEM_SHARD && !hasMajority(each) ? each.voters : []));
  return new Set([...system, ...shards.flatMap((shard) => (shard.hasMajority ? [] : shard.missing))]);
}

function situationOf(
  view: ClusterView,
  answers: ReadonlyMap<number, NodeAnswer>,
  votes: readonly ShardVotes[],
  needed: ReadonlySet<number>,
): Situation {
  const answered = [...answers.values()].flatMap((answer) => ('stats' in answer ? [answer.stats] : []));
  const leader = answered.find(({ role }) => role === 'leader');
  const linked = new Set(answered.flatMap(({ links = [] }) => connectedIn(links)));
  // Without it, a node that has restarted opens no replica, however long one waits.
  const hasRegistry = votes.every((each) => each.shard !== SYSTEM_SHARD || hasMajority(each));
  const nodes = view.members.map((member) => {
    const answer = answers.get(member.nodeId);
    const absence = answer !== undefined && 'error' in answer ? answer.absence : undefined;
    const stats = answer !== undefined && 'stats' in answer ? answer.stats : undefined;
    const { gossipKeys: ring, dataDir, links, isLogHung } = stats ?? {};
    const clockAheadMs = answer !== undefined && 'stats' in answer ? answer.clockAheadMs : undefined;
    const reported = { ring, dataDir, links, isLogHung, clockAheadMs };
    return {
      ...member,
      ...reported,
      health: healthOf(member, answer, leader),
      isDiskSlow: isDiskSlow(answer),
      absence,
      isStarting: absence === 'starting' || (hasRegistry && stats?.hasUnopened === true),
      isNeeded: needed.has(member.nodeId),
      isOnlyConnected: answer !== undefined && 'error' in answer && answer.isConnected === true,
      mayRun:
        absence === 'unresolved' || absence === 'untrusted' || (absence !== 'stopped' && linked.has(member.nodeId)),
    };
  });
  const voters = nodes.filter(({ membership }) => membership === 'voter');
  const away = voters.filter(isAway);
  const quorum = Math.floor(voters.length / 2) + 1;
  const commits = votes.some(({ shard, hasConnectedMajority }) => shard === DEFAULT_SHARD && hasConnectedMajority);
  return {
    view,
    nodes,
    voters,
    away,
    quorum,
    hasQuorum: commits || voters.length - away.length >= quorum,
    hasLeader: leader !== undefined || answered.some((stats) => stats.leader !== undefined),
    spares: nodes.filter(isSpare),
    awaited: answered.some(({ awaited }) => awaited !== undefined)
      ? answered.flatMap(({ awaited = [] }) => awaited)
      : undefined,
  };
}

function isDiskSlow(answer: NodeAnswer | undefined): boolean {
  const { count, p99 } = (answer !== undefined && 'stats' in answer && answer.stats.syncs) || noSyncs;
  return count >= SYNCS_MIN && p99 > SLOW_SYNC_MS;
}

const noSyncs = { count: 0, p99: 0 };

function healthOf(
  { nodeId, membership }: ClusterMember,
  answer: NodeAnswer | undefined,
  leader: NodeStats | undefined,
): NodeHealth {
  if (answer === undefined || 'error' in answer) {
    const error = answer?.error ?? 'not asked';
    const nothing = { lagEntries: undefined, syncMs: undefined, gossipHealthScore: undefined, ...warningFields([]) };
    return { nodeId, isReady: false, role: 'unknown', ...nothing, error };
  }
  const { isReady, appliedIndex, syncs, gossipHealthScore, links = [], problems = [] } = answer.stats;
  const role = membership === 'learner' ? 'learner' : answer.stats.role;
  const syncMs = syncs && { p50: syncs.p50, p99: syncs.p99 };
  const lagEntries = leader === undefined ? undefined : Math.max(0, leader.lastIndex - appliedIndex);
  const times = links.flatMap(({ nodeId: to, roundTripMs: ms }) => (ms === undefined ? [] : [[to, ms] as const]));
  const measured = { lagEntries, syncMs, ...(times.length > 0 && { roundTripsMs: Object.fromEntries(times) }) };
  return { nodeId, isReady, role, ...measured, gossipHealthScore, ...warningFields(problems), error: undefined };
}
