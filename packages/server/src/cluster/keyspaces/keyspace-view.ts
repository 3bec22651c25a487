/** Keyspaces as operators see them: the rows of the registry, corrected by what the replicas report. Pure. */
import { isCache, type Quota } from '@kvorum/core/kv/meta.js';
import type { CacheCounts } from '@kvorum/core/kv/read-types.js';
import { slotCount } from '@kvorum/protocol';
import { finalVoters } from '../../autopilot/plan-step.js';
import type { NodeStats, ReplicaReport } from '../../membership/calls/call-table.js';
import type { DataSize, KeyspaceInfo, ShardInfo } from '../../membership/keyspace-service.js';
import { isSameQuota, shardQuota } from '../../placement/quotas.js';
import {
  DEFAULT_SHARD,
  isPlaced,
  isReplaced,
  type KeyspaceRow,
  knownVoters,
  type Placement,
  type ShardRow,
  SYSTEM_KEYSPACE,
  SYSTEM_SHARD,
} from '../../registry/placement.js';
import type { Registry } from '../../registry/registry.js';
import { isMajority } from '../../shard/configuration/membership.js';
import type { NodeAnswer } from '../health/diagnose.js';
import { hasMajority, type Link, type ShardVotes, survivalOf, type VoterFault } from '../health/survival.js';

/** For a replica that does not know the age of its state. The reports are from slightly different moments. */
const BEHIND_ENTRIES = 100;
const MISSING_FAULTS: readonly (VoterFault | undefined)[] = ['away', 'noReplica', 'hung'];

/** With what its node says about its storage and its links. */
export interface SeenReplica extends ReplicaReport {
  readonly isFull?: boolean | undefined;
  readonly isInMemory?: boolean;
  readonly isLogHung?: boolean | undefined;
  readonly isStoreHung?: boolean | undefined;
  /** Nodes that have answered, too, but that its node has no connection to. */
  readonly unreached?: readonly number[];
}

/** The replicas of each node that has answered, by shard. Undefined if they are not known: then none is missing. */
export interface Reports extends ReadonlyMap<number, ReadonlyMap<number, SeenReplica> | undefined> {
  /** Nodes that have not answered, although Raft's connection to them works. */
  readonly onlyConnected?: readonly number[];
}

/** The keyspace `default`, as far as the answering node knows it by itself. */
export interface DefaultKeyspace {
  readonly shard: number;
  readonly voters: readonly number[];
  readonly wantedVoters: number;
  readonly quota?: Quota | undefined;
}

/** The shards of a cluster, without those of dropped keyspaces. */
export interface ClusterVotes {
  readonly serving: readonly ShardVotes[];
  /** They take no requests yet: a restore or a recovery is copying them. */
  readonly loading: readonly ShardVotes[];
}

export function reportsOf(answers: ReadonlyMap<number, NodeAnswer>): Reports {
  const answered = [...answers].flatMap(([nodeId, answer]) => ('stats' in answer ? nodeId : []));
  const onlyConnected = [...answers].flatMap(([id, answer]) => ('error' in answer && answer.isConnected ? id : []));
  const reports: Reports = new Map(
    [...answers].flatMap(([nodeId, answer]) => {
      if ('error' in answer) return [];
      const { replicas, systemReplica, dataDir, isNoSpace, isLogHung, isStoreHung, links } = answer.stats;
      const connected = links === undefined ? answered : connectedIn(links);
      const unreached = answered.filter((id) => id !== nodeId && !connected.includes(id));
      const ofNode = { isFull: isNoSpace, isInMemory: dataDir === undefined };
      const seen = replicas?.map((replica): SeenReplica => ({ ...replica, ...ofNode })).concat(systemReplica ?? []);
      const faults = { isLogHung, isStoreHung, unreached };
      return [[nodeId, seen && new Map(seen.map((replica) => [replica.shard, { ...replica, ...faults }]))]];
    }),
  );
  return Object.assign(reports, { onlyConnected });
}

export function connectedIn(links: NonNullable<NodeStats['links']>): readonly number[] {
  return links.flatMap(({ nodeId, brokenMs }) => (brokenMs === undefined ? nodeId : []));
}

/**
 * What keeps a voter from working, apart from being behind or full: those depend on the other voters.
 * @param corrupt the nodes that the registry names
 */
export function faultOf(
  nodeId: number,
  shard: number,
  corrupt: readonly number[],
  reports: Reports,
): VoterFault | undefined {
  const own = reports.get(nodeId)?.get(shard);
  if (corrupt.includes(nodeId) || own?.isCorrupt) return 'corrupt';
  if (!reports.has(nodeId)) return 'away';
  // Every node has the system shard, but one that is too old does not report it.
  if (shard !== SYSTEM_SHARD && reports.get(nodeId)?.has(shard) === false) return 'noReplica';
  if (own?.isLogHung) return 'hung';
  return own?.isStoreHung ? 'storeHung' : undefined;
}

/** Among these nodes of a shard. It is enough that one end reports it. */
export function brokenLinksOf(shard: number, nodeIds: readonly number[], reports: Reports): readonly Link[] {
  const lacks = (a: number, b: number): boolean => reports.get(a)?.get(shard)?.unreached?.includes(b) === true;
  const ids = ascending(nodeIds);
  return ids.flatMap((a) => ids.filter((b) => a < b && (lacks(a, b) || lacks(b, a))).map((b): Link => [a, b]));
}

/** `default` first, then by name. @param needed shards that every request needs beside its own */
export function describeAll(
  own: DefaultKeyspace,
  placement: Placement,
  reports: Reports,
  needed: readonly ShardVotes[] = [],
): readonly KeyspaceInfo[] {
  const rows = [...placement.keyspaces.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  return [
    describeDefault(own, reports, needed),
    ...rows.map((row) => describeKeyspace(row, placement, reports, needed)),
  ];
}

export function describeDefault(
  { shard: id, voters, wantedVoters, quota }: DefaultKeyspace,
  reports: Reports,
  needed: readonly ShardVotes[] = [],
): KeyspaceInfo {
  const seen = seeUnplaced(id, voters, reports);
  // Its voters are the cluster's: no plan moves them.
  const shard = { ...seen.shard, planned: seen.shard.replicas };
  return summed({ name: 'default', state: 'active', replicas: wantedVoters, quota }, [{ ...seen, shard }], needed);
}

export function describeKeyspace(
  row: KeyspaceRow,
  placement: Placement,
  reports: Reports,
  needed: readonly ShardVotes[] = [],
): KeyspaceInfo {
  const shards = shardsOf(row, placement).map((shard) => seeShard(shard, reports, placement.isPaused));
  return summed(row, shards, needed);
}

/** Of shards 0 and 1, with the voters that they are about to get. @param votersOf as the answering node knows them */
export function unplacedVotes(
  registry: Registry,
  reports: Reports,
  votersOf: (shard: number) => readonly number[],
): readonly [ShardVotes, ShardVotes] {
  const members = new Map(
    [...reports.keys()].map((id) => [id, { state: 'heard', isLive: true, isCaughtUp: true } as const]),
  );
  const foresee = (id: number, preferred: readonly number[]): ShardVotes => {
    const { shard, votes } = seeUnplaced(id, votersOf(id), reports);
    const view = { isSystemShard: id === SYSTEM_SHARD, leader: shard.leader ?? 0, registry, members, preferred };
    return { ...votes, votersNext: ascending(finalVoters(view, votes.voters)) };
  };
  const system = foresee(SYSTEM_SHARD, []);
  return [system, foresee(DEFAULT_SHARD, system.votersNext)];
}

export function placedVotes({ keyspaces, shards, isPaused }: Placement, reports: Reports): ClusterVotes {
  const stateOf = (row: ShardRow) => (row.recovery === undefined ? keyspaces.get(row.keyspace)?.state : 'restoring');
  const inState = (state: KeyspaceRow['state']): readonly ShardVotes[] =>
    [...shards.values()].flatMap((row) =>
      stateOf(row) === state && !isReplaced(row) ? seeShard(row, reports, isPaused).votes : [],
    );
  return { serving: inState('active'), loading: inState('restoring') };
}

/** Whether the node has not caught up in the system shard, and others have shards that it does not know. */
export function lacksShards(nodeId: number, { shards }: Pick<Placement, 'shards'>, reports: Reports): boolean {
  if (reports.get(nodeId)?.get(SYSTEM_SHARD)?.isBehind === false) return false;
  return [...reports.values()].some((own) => [...(own?.keys() ?? [])].some((id) => isPlaced(id) && !shards.has(id)));
}

/** Whether each shard with a majority has applied its part of the keyspace's quota, or that there is none. */
export function hasAppliedQuota({ quota, shards }: KeyspaceInfo, reports: Reports): boolean {
  return shards.every(({ id, firstSlot, endSlot, hasMajority }) => {
    const all = [...reports.values()].flatMap((own) => own?.get(id) ?? []);
    const [newest] = all.sort((a, b) => b.appliedIndex - a.appliedIndex);
    return !hasMajority || isSameQuota(newest?.quota, shardQuota(quota, slotCount / (endSlot - firstSlot)));
  });
}

export function shardsOf(row: KeyspaceRow, placement: Placement): readonly ShardRow[] {
  return row.shards.flatMap((id) => placement.shards.get(id) ?? []);
}

/** The steps from `replicas` to `planned`: a node that loses its replica is paired with one that gets one. */
export function movesOf({
  replicas,
  planned,
}: Pick<ShardInfo, 'replicas' | 'planned'>): readonly { readonly from: number | null; readonly to: number | null }[] {
  const from = replicas.filter((nodeId) => !planned.includes(nodeId));
  const to = planned.filter((nodeId) => !replicas.includes(nodeId));
  const length = Math.max(from.length, to.length);
  return Array.from({ length }, (_, at) => ({ from: from[at] ?? null, to: to[at] ?? null }));
}

interface SeenShard {
  readonly shard: ShardInfo;
  readonly votes: ShardVotes;
  /** Of each replica that has reported any. */
  readonly cacheCounts: readonly CacheCounts[];
}

function seeUnplaced(id: number, voters: readonly number[], reports: Reports): SeenShard {
  const keyspace = id === SYSTEM_SHARD ? SYSTEM_KEYSPACE : 'default';
  const nodes = { holders: [...reports.keys()], voters, founders: [], planned: [], wanted: [], corrupt: [] };
  return seeShard({ id, keyspace, slots: [0, slotCount], ...nodes }, reports, false);
}

function seeShard(
  row: Pick<
    ShardRow,
    'id' | 'keyspace' | 'slots' | 'holders' | 'voters' | 'founders' | 'planned' | 'wanted' | 'corrupt' | 'split'
  >,
  reports: Reports,
  isPaused: boolean,
): SeenShard {
  const { id, keyspace } = row;
  const [firstSlot, endSlot] = row.slots;
  const reportOf = (nodeId: number) => reports.get(nodeId)?.get(id);
  // The planned nodes too, because this copy of the registry may be behind.
  const nodes = ascending([...row.holders, ...row.planned]);
  const sound = nodes.flatMap((nodeId) => reportOf(nodeId) ?? []).filter(({ isCorrupt }) => !isCorrupt);
  // Only committed configurations are applied, so the replica that has applied most has the newest.
  const [newest] = sound.filter(({ voters }) => voters.length > 0).sort((a, b) => b.appliedIndex - a.appliedIndex);
  const term = Math.max(0, ...sound.map((report) => report.term));
  const leader = sound.find((report) => report.term === term && report.leader !== undefined)?.leader ?? null;
  const { voters = knownVoters(row), votersOutgoing = [], learners = [] } = newest ?? {};
  const { keys = 0, bytes = 0, historyBytes = 0, countedBytes = bytes, unevictableBytes } = newest ?? {};
  const counted = newest?.quota && { countedBytes };
  const size = { keys, bytes, historyBytes, ...counted, ...(unevictableBytes !== undefined && { unevictableBytes }) };
  const replicas = ascending([...voters, ...votersOutgoing]);
  const corrupt = ascending([...row.corrupt, ...nodes.filter((nodeId) => reportOf(nodeId)?.isCorrupt)]);
  const missing = replicas.filter((nodeId) => MISSING_FAULTS.includes(faultOf(nodeId, id, [], reports)));
  const faults = new Map<number, VoterFault>();
  for (const nodeId of replicas) {
    const fault = faultOf(nodeId, id, row.corrupt, reports);
    if (fault !== undefined || isBehind(nodeId, reportOf(nodeId), sound)) faults.set(nodeId, fault ?? 'behind');
  }
  const full = replicas.filter((nodeId) => !faults.has(nodeId) && reportOf(nodeId)?.isFull === true);
  // Where puts are refused already, a stop makes nothing worse, and the operator may need it to enlarge a disk.
  if (isMajority(voters, (nodeId) => !faults.has(nodeId) && !full.includes(nodeId)))
    for (const nodeId of full) faults.set(nodeId, 'full');
  const target = ascending(isPaused ? row.wanted : row.planned);
  const canMoveTo = (ids: readonly number[]): boolean =>
    ids.length > 0 && ids.every((nodeId) => voters.includes(nodeId) || reports.has(nodeId));
  const votersBetween = canMoveTo(row.wanted) ? ascending(row.wanted) : voters;
  const votersNext = canMoveTo(target) ? target : votersBetween;
  const splitting = row.split && { isSplitting: true };
  const brokenLinks = brokenLinksOf(id, [...nodes, ...replicas], reports);
  const configurations = { voters, votersOutgoing, votersBetween, votersNext };
  const answering = { shard: id, keyspace, ...configurations, faults, brokenLinks, ...splitting };
  const isLeaderless = leader === null && sound.length > 0;
  const votes = isLeaderless ? answering : withConnected(answering, leader, reports);
  const members = { replicas, leader, learners: ascending(learners), planned: ascending(row.planned) };
  const state = { missing, corrupt, hasMajority: hasMajority(votes), ...(!newest && { isSizeUnknown: true }) };
  const cacheCounts = sound.flatMap(({ cache }) => cache ?? []);
  return { shard: { id, firstSlot, endSlot, ...members, ...state, ...size }, votes, cacheCounts };
}

/** A question needs a new connection, and Raft does not. So a shard can commit with voters that do not answer. */
function withConnected(votes: ShardVotes, leader: number | null, { onlyConnected = [] }: Reports): ShardVotes {
  const connected = onlyConnected.filter((nodeId) => votes.faults.get(nodeId) === 'away');
  if (connected.length === 0) return votes;
  const faults = new Map([...votes.faults].filter(([nodeId]) => !connected.includes(nodeId)));
  // A leader without a majority steps down.
  const isLed = leader !== null && connected.includes(leader);
  return { ...votes, hasConnectedMajority: isLed || hasMajority({ ...votes, faults }) };
}

function isBehind(nodeId: number, own: ReplicaReport | undefined, all: readonly ReplicaReport[]): boolean {
  if (own === undefined) return false;
  if (all.some(({ sending }) => sending.some(({ to }) => to === nodeId))) return true;
  const isFarAhead = ({ appliedIndex }: ReplicaReport): boolean => appliedIndex > own.appliedIndex + BEHIND_ENTRIES;
  return own.isBehind ?? (own.leader === undefined || all.some(isFarAhead));
}

function summed(
  row: Pick<KeyspaceRow, 'name' | 'state' | 'isSharded' | 'replicas' | 'quota' | 'targetShards' | 'splitAtBytes'>,
  seen: readonly SeenShard[],
  needed: readonly ShardVotes[],
): KeyspaceInfo {
  const { name, state, isSharded = false, replicas: wantedReplicas, quota, targetShards, splitAtBytes } = row;
  const shards = seen.map(({ shard }) => shard);
  const sum = (field: keyof DataSize): number =>
    shards.reduce((total, shard) => total + (shard[field] ?? shard.bytes), 0);
  const size = { keys: sum('keys'), bytes: sum('bytes'), historyBytes: sum('historyBytes') };
  const movesLeft = shards.flatMap(movesOf).length;
  const { toleratedFailures } = survivalOf(seen.length === 0 ? [] : [...needed, ...seen.map(({ votes }) => votes)]);
  return {
    name,
    state,
    isSharded,
    wantedReplicas,
    ...(quota && { quota, countedBytes: sum('countedBytes') }),
    ...(isCache(quota) && { cache: cacheCountsOf(seen) }),
    ...(targetShards !== undefined && { targetShards }),
    ...(splitAtBytes !== undefined && { splitAtBytes }),
    ...size,
    movesLeft,
    toleratedFailures,
    shards,
  };
}

/** One replica answers a read, but all replicas of a shard evict the same keys. */
function cacheCountsOf(seen: readonly SeenShard[]): CacheCounts {
  const total = { hits: 0, misses: 0, evictions: 0 };
  for (const { cacheCounts } of seen) {
    for (const { hits, misses } of cacheCounts) {
      total.hits += hits;
      total.misses += misses;
    }
    total.evictions += Math.max(0, ...cacheCounts.map(({ evictions }) => evictions));
  }
  return total;
}

function ascending(nodeIds: readonly number[]): readonly number[] {
  return [...new Set(nodeIds)].sort((a, b) => a - b);
}
