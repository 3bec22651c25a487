/** Keyspaces as operators see them: the rows of the registry, corrected by what the replicas report. Pure. */
import { quorumOf } from '@kvorum/core/raft/quorum/majority.js';
import { slotCount } from '@kvorum/protocol';
import type { ReplicaReport } from '../../membership/calls/call-table.js';
import type { DataSize, KeyspaceInfo, ShardInfo } from '../../membership/keyspace-service.js';
import { type KeyspaceRow, knownVoters, type Placement, type ShardRow } from '../../registry/placement.js';
import type { NodeAnswer } from '../health/diagnose.js';

/** The replicas of each node that has answered, by shard. Undefined if they are not known: then none is missing. */
export type Reports = ReadonlyMap<number, ReadonlyMap<number, ReplicaReport> | undefined>;

/** The keyspace `default`, as far as the answering node knows it by itself. */
export interface DefaultKeyspace {
  readonly shard: number;
  readonly voters: readonly number[];
  readonly wantedVoters: number;
}

export function reportsOf(answers: ReadonlyMap<number, NodeAnswer>): Reports {
  return new Map(
    [...answers].flatMap(([nodeId, answer]) => {
      if ('error' in answer) return [];
      const { replicas } = answer.stats;
      return [[nodeId, replicas && new Map(replicas.map((replica) => [replica.shard, replica]))]];
    }),
  );
}

/** `default` first, then by name. */
export function describeAll(own: DefaultKeyspace, placement: Placement, reports: Reports): readonly KeyspaceInfo[] {
  const rows = [...placement.keyspaces.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  return [describeDefault(own, reports), ...rows.map((row) => describeKeyspace(row, placement, reports))];
}

export function describeDefault({ shard: id, voters, wantedVoters }: DefaultKeyspace, reports: Reports): KeyspaceInfo {
  const nodes = { holders: [...reports.keys()], voters, founders: [], planned: [], corrupt: [] };
  const seen = seeShard({ id, slots: [0, slotCount], ...nodes }, reports);
  // Its voters are the cluster's: no plan moves them.
  const shard = { ...seen.shard, planned: seen.shard.replicas };
  return summed({ name: 'default', state: 'active', replicas: wantedVoters }, [{ ...seen, shard }]);
}

export function describeKeyspace(row: KeyspaceRow, placement: Placement, reports: Reports): KeyspaceInfo {
  const shards = shardsOf(row, placement).map((shard) => seeShard(shard, reports));
  return summed(row, shards);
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
  /** Negative without a majority. */
  readonly spareVoters: number;
}

function seeShard(
  row: Pick<ShardRow, 'id' | 'slots' | 'holders' | 'voters' | 'founders' | 'planned' | 'corrupt'>,
  reports: Reports,
): SeenShard {
  const { id } = row;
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
  const { keys = 0, bytes = 0, historyBytes = 0 } = newest ?? {};
  const replicas = ascending([...voters, ...votersOutgoing]);
  const corrupt = ascending([...row.corrupt, ...nodes.filter((nodeId) => reportOf(nodeId)?.isCorrupt)]);
  const missing = replicas.filter((nodeId) => !reports.has(nodeId) || reports.get(nodeId)?.has(id) === false);
  const spareOf = (half: readonly number[]): number =>
    half.filter((nodeId) => !missing.includes(nodeId) && !corrupt.includes(nodeId)).length - quorumOf(half.length);
  const spareVoters = Math.min(spareOf(voters), spareOf(votersOutgoing.length > 0 ? votersOutgoing : voters));
  const members = { replicas, leader, learners: ascending(learners), planned: ascending(row.planned) };
  const state = { missing, corrupt, hasMajority: spareVoters >= 0 };
  return { shard: { id, firstSlot, endSlot, ...members, ...state, keys, bytes, historyBytes }, spareVoters };
}

function summed(
  row: Pick<KeyspaceRow, 'name' | 'state' | 'isSharded' | 'replicas'>,
  seen: readonly SeenShard[],
): KeyspaceInfo {
  const { name, state, isSharded = false, replicas: wantedReplicas } = row;
  const shards = seen.map(({ shard }) => shard);
  const sum = (field: keyof DataSize): number => shards.reduce((total, shard) => total + shard[field], 0);
  const size = { keys: sum('keys'), bytes: sum('bytes'), historyBytes: sum('historyBytes') };
  const movesLeft = shards.flatMap(movesOf).length;
  const spare = seen.map(({ spareVoters }) => spareVoters);
  const toleratedFailures = spare.length === 0 ? 0 : Math.max(0, Math.min(...spare));
  return { name, state, isSharded, wantedReplicas, ...size, movesLeft, toleratedFailures, shards };
}

function ascending(nodeIds: readonly number[]): readonly number[] {
  return [...new Set(nodeIds)].sort((a, b) => a - b);
}
