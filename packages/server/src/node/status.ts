/** Builds a node's status from its parts. Pure. */
import { FEATURE_LEVEL_MIN } from '@kvorum/core/kv/feature-level.js';
import { isCache } from '@kvorum/core/kv/meta.js';
import { hashText } from '@kvorum/core/kv/state-hash.js';
import { KvorumError } from '@kvorum/protocol';
import { withoutAdvice } from '../service/public-errors.js';
import { type Warning, warn } from '../env/warnings.js';
import { waitingToStart } from '../cluster/health/node-warnings.js';
import { inKeyspaces, START_WORKERS } from '../cluster/health/words.js';
import type { ReplicaReport } from '../membership/calls/call-table.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import type { MemberStatus, NodeStatus, ShardStatus } from '../service/kv-service.js';
import type { Replica } from '../shard/replica.js';
import type { Corruption } from '../storage/stores/corruption-mark.js';

export function shardStatus(replica: Replica, keyspace: string): ShardStatus {
  const { shard, machine } = replica;
  const { corruption } = replica.guard;
  const raft = replica.raw.basicStatus();
  return {
    shard,
    keyspace,
    // A replica that has stopped serving takes no part, whatever its Raft core says.
    role: replica.isServing ? raft.role : 'follower',
    leader: replica.leader,
    term: raft.term,
    commitIndex: raft.commit,
    appliedIndex: machine?.appliedIndex ?? 0,
    flushedIndex: replica.flushedIndex,
    lastIndex: raft.lastIndex,
    revision: machine?.currentRevision ?? 0,
    compactRevision: machine?.compactRevision ?? 0,
    keys: machine?.keyCount ?? 0,
    ...(machine?.sizes ?? { liveBytes: 0, historyBytes: 0 }),
    ...quotaStatus(machine),
    featureLevel: machine?.featureLevel ?? 0,
    historyId: machine?.historyId ?? 0,
    chainHash: machine === undefined ? '' : hashText(machine.chainHash),
    contentHash: machine === undefined ? '' : hashText(machine.contentHash),
    corruption: corruption && describeCorruption(corruption),
  };
}

function quotaStatus(machine: Replica['machine']): Partial<ShardStatus> {
  if (machine?.quota === undefined) return {};
  const { hits, misses, evictions } = machine.cacheCounts;
  const { quota, countedBytes } = machine;
  return { maxBytes: quota.maxBytes, countedBytes, evictedKeys: evictions, cacheHits: hits, cacheMisses: misses };
}

/** A replica is behind if its state is older than this many election timeouts. An election alone takes less. */
const BEHIND_TIMEOUTS = 3;

/** What other nodes need to describe the shard. */
export function replicaReport(
  { shard, leader, raw, machine, guard, snapshots, freshness, isServing, isPaused }: Replica,
  { electionTimeoutMs }: Pick<ResolvedNodeOptions, 'electionTimeoutMs'>,
  isStopping: boolean,
): ReplicaReport {
  const ageMs = freshness.stalenessMs(machine?.appliedIndex ?? 0);
  const isOld = ageMs === undefined ? undefined : ageMs > BEHIND_TIMEOUTS * electionTimeoutMs;
  const { voters, votersOutgoing, learners } = raw.confState();
  const { liveBytes: bytes = 0, historyBytes = 0 } = machine?.sizes ?? {};
  return {
    shard,
    term: raw.term,
    leader,
    appliedIndex: machine?.appliedIndex ?? 0,
    voters,
    votersOutgoing,
    learners,
    keys: machine?.keyCount ?? 0,
    bytes,
    historyBytes,
    quota: machine?.quota,
    countedBytes: machine?.quota && machine.countedBytes,
    cache: isCache(machine?.quota) ? machine.cacheCounts : undefined,
    unevictableBytes: isCache(machine?.quota) ? machine.unevictableBytes : undefined,
    isCorrupt: guard.corruption !== undefined,
    isBehind: isStopping || !isServing || isPaused || isOld,
    sending: snapshots.progress(),
  };
}

/** The highest feature level of the shards here: what a node must support to take part. */
export function featureLevel(shards: Iterable<Replica>): number {
  return Math.max(FEATURE_LEVEL_MIN, ...[...shards].map(({ machine }) => machine?.featureLevel ?? 0));
}

/** Problems of a node, each as a sentence with what to do. */
export function statusWarnings(
  state: NodeStatus['state'],
  members: readonly MemberStatus[],
  leader: number | undefined,
): readonly Warning[] {
  if (state === 'forming') return warn('CLUSTER_FORMING', formingWarning(members));
  const noLeader =
    members.length === 1
      ? 'no leader: the only node is not serving; if this lasts more than a moment, see its log'
      : `no leader: an election needs ${Math.floor(members.length / 2) + 1} of the ${members.length} nodes to be running and connected`;
  const isLeaderless = state === 'running' && leader === undefined;
  return [...warn('NODE_DOWN', awayWarning(members)), ...warn('NO_LEADER', isLeaderless ? noLeader : undefined)];
}

/** What a new cluster of fixed peers waits for. */
export function formingWarning(members: readonly MemberStatus[]): string {
  return waitingToStart(awayNames(members));
}

/** Undefined when all are connected. */
export function awayWarning(members: readonly MemberStatus[]): string | undefined {
  const names = awayNames(members);
  return names === ''
    ? undefined
    : `no connection to ${names}: start the nodes that are down; if they are running, check their addresses, their peer TLS options and the network`;
}

/** With address and reason. */
function awayNames(members: readonly MemberStatus[]): string {
  return members
    .filter(({ isConnected }) => !isConnected)
    .map(
      ({ nodeId, peerAddress, obstacle }) => `node ${nodeId} (${[peerAddress, obstacle].filter(Boolean).join(', ')})`,
    )
    .join(', ');
}

/**
 * A follower with a full disk does not stop writes.
 * @param advice if the room is taken by history whose compaction waits
 */
export function noSpaceWarning(
  led: readonly { readonly name: string }[],
  advice = `${START_WORKERS} Free some space, enlarge the disk, or delete keys`,
): string {
  const effect = led.length === 0 ? 'other nodes take over where they can' : `writes are refused${inKeyspaces(led)}`;
  return `the disk is almost full (free space is below diskReserveBytes); ${effect}. ${advice}`;
}

/** For shards whose leader has found different states, none of them on a majority. */
export function undecidedWarning(shards: readonly { readonly name: string }[]): string | undefined {
  if (shards.length === 0) return undefined;
  return `the nodes have different data${inKeyspaces(shards)}, and no majority agrees so far. Until one does, no learner becomes a voter. Start the nodes that are down; if they are lost for good, restore a backup`;
}

/** For a corrupt replica on this node. */
export function corruptionWarning(keyspace: string, corruption: Corruption, isHeldBack = false): string {
  const repair = isHeldBack ? STAY : COPY_AGAIN;
  const advice = corruption.cause === 'noMajority' ? DECIDE : repair;
  return `this node has stopped serving the keyspace "${keyspace}": ${describeCorruption(corruption)}. ${advice}`;
}

/** For a replica that goes on with damaged values. */
export function damagedValuesWarning(keyspace: string, revisions: readonly number[]): string | undefined {
  if (revisions.length === 0) return undefined;
  return `the keyspace "${keyspace}" has damaged values on this node (modRevision ${revisions.join(', ')}), and a repair would leave a shard without a majority. Other keys are served, but backups and copies from this node fail. Start any nodes that are down. If there are none, write these keys again or delete them, then run kvorum compact --keyspace ${keyspace}. Check the disk`;
}

const COPY_AGAIN =
  'Use another node for now. The data is repaired automatically when all nodes are up, so start any that are down. If this is the only node, restore a backup: kvorum restore';

const STAY =
  'Use another node for now. Its repair waits, because a shard would lose its majority without this node. Start any nodes that are down, and do not restart this one';

/** Without a majority, no node copies the data of another. */
const DECIDE =
  'This cannot be repaired automatically. The safe way is to restore a backup (kvorum restore). Without a backup, stop all nodes and continue with the data of one, which may be wrong: kvorum recover --apply --accept-corrupt --data-dir DIR';

function describeCorruption({ cause, index, detail }: Corruption): string {
  switch (cause) {
    case 'minority':
      return `its copy is corrupt, and differs from that of most other nodes (log index ${index}, ${detail})`;
    case 'noMajority':
      return `the copies on the nodes differ, so at least one is corrupt, and no majority agrees (log index ${index}, ${detail})`;
    case 'record':
      return `its copy is corrupt (near log index ${index}, ${detail})`;
  }
}

/** Without a leader or quorum, missing nodes are the likely cause, so the error names them. */
export function withAway(error: unknown, members: readonly MemberStatus[]): unknown {
  const away = awayWarning(members);
  const isOfQuorum = error instanceof KvorumError && (error.code === 'UNAVAILABLE' || error.code === 'TIMEOUT');
  if (!isOfQuorum || away === undefined) return error;
  return new KvorumError(error.code, `${withoutAdvice(error)}; ${away}`, error.details, error);
}
