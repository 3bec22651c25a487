/** Builds a node's status from its parts. Pure. */
import { FEATURE_LEVEL_MIN } from '@kvorum/core/kv/feature-level.js';
import { hashText } from '@kvorum/core/kv/state-hash.js';
import type { NodeAddresses } from './membership.js';
import { waitingToStart } from '../membership/service/diagnose.js';
import type { MemberStatus, NodeStatus, ShardStatus } from '../service/kv-service.js';
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import type { Introduction } from '../transport/transport.js';
import { version } from './version.js';
import type { Replica } from '../shard/replica.js';
import type { Corruption } from '../storage/corruption-mark.js';

/** Shard numbers, fixed since the first data format. */
export const SYSTEM_SHARD = 0;
export const DEFAULT_SHARD = 1;

export const keyspaceNames: ReadonlyMap<number, string> = new Map([
  [SYSTEM_SHARD, 'system'],
  [DEFAULT_SHARD, 'default'],
]);

export function shardStatus(replica: Replica): ShardStatus {
  const { shard, machine } = replica;
  const { corruption } = replica.guard;
  const raft = replica.raw.basicStatus();
  return {
    shard,
    keyspace: keyspaceNames.get(shard) ?? String(shard),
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
    featureLevel: machine?.featureLevel ?? 0,
    chainHash: machine === undefined ? '' : hashText(machine.chainHash),
    contentHash: machine === undefined ? '' : hashText(machine.contentHash),
    corruption: corruption && describeCorruption(corruption),
  };
}

/** The highest feature level of the shards here: what a node must support to take part. */
export function featureLevel(shards: Iterable<Replica>): number {
  return Math.max(FEATURE_LEVEL_MIN, ...[...shards].map(({ machine }) => machine?.featureLevel ?? 0));
}

export interface MemberInput {
  readonly nodeId: number;
  readonly zone: string;
  /** All nodes of the cluster, by ascending id. */
  readonly nodes: readonly NodeAddresses[];
  readonly leader: number | undefined;
  readonly ownClientAddress: string | undefined;
  readonly isConnected: (nodeId: number) => boolean;
  readonly introductionOf: (nodeId: number) => Introduction | undefined;
  readonly obstacleTo: (nodeId: number) => string | undefined;
  /** Of the default keyspace, as applied on this node. */
  readonly confState: ConfState | undefined;
}

export function memberStatus(input: MemberInput): readonly MemberStatus[] {
  const { nodes, confState } = input;
  const self = { clientAddress: input.ownClientAddress, zone: input.zone, version };
  return nodes.map(({ nodeId, peerAddress, registered }) => {
    const isSelf = nodeId === input.nodeId;
    const { clientAddress, zone, version: program } = isSelf ? self : (input.introductionOf(nodeId) ?? registered);
    return {
      nodeId,
      peerAddress,
      clientAddress,
      zone,
      version: program,
      membership: membershipOf(nodeId, confState),
      isSelf,
      isConnected: isSelf || input.isConnected(nodeId),
      obstacle: isSelf ? undefined : input.obstacleTo(nodeId),
      isLeader: nodeId === input.leader,
    };
  });
}

/** A node that is becoming a learner still votes until then. */
function membershipOf(nodeId: number, confState: ConfState | undefined): MemberStatus['membership'] {
  if (confState === undefined) return 'none';
  const { voters, votersOutgoing, learners } = confState;
  if (voters.includes(nodeId) || votersOutgoing.includes(nodeId)) return 'voter';
  return learners.includes(nodeId) ? 'learner' : 'none';
}

/** Problems of a node, each as a sentence with what to do. */
export function statusWarnings(
  state: NodeStatus['state'],
  members: readonly MemberStatus[],
  leader: number | undefined,
): readonly string[] {
  const away = awayWarning(members);
  const warnings: string[] = [];
  if (state === 'forming') warnings.push(formingWarning(members));
  else if (away !== undefined) warnings.push(away);
  if (state === 'running' && leader === undefined) {
    warnings.push(
      `no leader: to elect one, ${Math.floor(members.length / 2) + 1} of ${members.length} nodes must be connected`,
    );
  }
  return warnings;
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

/** A follower with a full disk does not stop writes: the node stops when nothing is left. */
export function noSpaceWarning(isLeader: boolean): string {
  const effect = isLeader ? 'writes are refused' : 'the node will stop if the space runs out';
  return `the disk is full: less than diskReserveBytes is free, and ${effect}; delete keys, free space on the disk, or use a larger one`;
}

/** For all corrupt replicas on this node. */
export function corruptionWarnings(replicas: Iterable<Pick<Replica, 'shard' | 'guard'>>): readonly string[] {
  return [...replicas].flatMap(({ shard, guard: { corruption } }) => {
    if (corruption === undefined) return [];
    const what = `this node's copy of keyspace ${keyspaceNames.get(shard) ?? shard} is corrupt and is no longer served`;
    return [`${what}: ${describeCorruption(corruption)}. ${corruption.cause === 'noMajority' ? DECIDE : COPY_AGAIN}`];
  });
}

const COPY_AGAIN =
  'Start any nodes that are down: once all are up, the copy is repaired automatically. In a single-node cluster, restore a backup into an empty directory: kvorum restore';

/** Without a majority, no node copies the data of another. */
const DECIDE =
  'The nodes cannot repair this by themselves, so you have to decide which data is right: restore a backup into an empty directory (kvorum restore), or stop all nodes and continue with the data of one (kvorum recover --apply --accept-corrupt --data-dir DIR)';

function describeCorruption({ cause, index, detail }: Corruption): string {
  switch (cause) {
    case 'minority':
      return `at log index ${index}, it differs from the majority (${detail})`;
    case 'noMajority':
      return `at log index ${index}, the replicas differ, and no majority has the same data (${detail})`;
    case 'record':
      return `a read found inconsistent data near log index ${index} (${detail})`;
  }
}
