/**
 * Every call between nodes: its name, and the fields of its request and its answer.
 *
 * Nodes of different versions call each other during an upgrade. So names stay, a new field is `optional` or has a
 * fallback (`orElse`), and the caller of a new call expects `UNKNOWN_CALL`.
 */
import { isQuota } from '../../storage/snapshots/backup-format.js';
import { parseAddress } from '../../options/address.js';
import { isObject } from '../../storage/checksummed-file.js';
import { isTimeMark } from '../../storage/directory/time-marks-file.js';
import { GOSSIP_KEYS_MAX } from '../../transport/gossip/key-ring.js';
import type { HistoryLine, HistorySample } from '../cluster-service.js';
import { ringIn, type SharedRing } from '../gossip-keys/shared-ring.js';
import { compactionAnswer, compactionQuestion, QUESTIONS_MAX } from '../history-holds.js';
import { loadTables } from '../load-report.js';
import { keyspaceRow, shardRow } from '../../registry/placement-rows.js';
import { nodeRow } from '../../registry/row-codec.js';
import {
  boolean,
  checked,
  count,
  hexId,
  list,
  type Message,
  number,
  object,
  oneOf,
  optional,
  orElse,
  record,
  text,
  where,
} from '../../registry/json-fields.js';
import { defineCall } from './peer-calls.js';

// Creating a cluster (bootstrap/coordination.ts). Nodes are named by their incarnations.

/** Both nodes must wait for the same number of nodes: `expected`. */
const promise = { to: hexId, from: hexId, number: count(1), clusterName: text, expected: count(1) };
export type PromiseMessage = Message<typeof promise>;

/** A node asks whether a candidate exists, before it promises itself to it. */
export const presenceCall = defineCall('candidate', promise, {});
/** A node tells the coordinator about its promise. */
export const promiseCall = defineCall('promise', promise, { isReturned: orElse(boolean, false) });
/** A node asks for the release of its promise. */
export const releaseCall = defineCall('release', promise, { isReturned: orElse(boolean, false) });

// Joining (join/join-calls.ts).

/** A cluster, and how often it was recovered. */
const clusterEpoch = { clusterId: hexId, epoch: count(1) };
export type ClusterEpoch = Message<typeof clusterEpoch>;

const node = { nodeId: count(1), incarnation: hexId };

const joinRequest = {
  incarnation: hexId,
  // The registry checks its rows; here these only have to be text.
  peerAddress: text,
  clientAddress: text,
  zone: text,
  version: text,
  clusterName: text,
  /** The cluster whose data the machine has: others may have the same name. */
  clusterId: optional(hexId),
  protocolMin: count(1),
  protocolMax: count(1),
  /** The id that it would like to have. */
  nodeId: optional(count(1)),
  /** Set on a node that should never vote. Voters are chosen by the cluster. */
  pin: optional(oneOf(['learner'])),
  isInMemory: optional(oneOf([true])),
  isNew: optional(oneOf([true])),
  /** The node whose data this machine has lost. */
  replaces: optional(object(node)),
};
export type JoinRequest = Message<typeof joinRequest>;

/** `nodes` includes the new one. */
const joinAnswer = { ...clusterEpoch, nodeId: count(1), firstVoters: list(count(1)), nodes: list(nodeRow) };
export type JoinAnswer = Message<typeof joinAnswer>;

/** A node asks to join. A repeated request with the same incarnation gets the same answer. */
export const joinCall = defineCall('join', joinRequest, joinAnswer);

const membershipRequest = { ...clusterEpoch, ...node };
export type MembershipRequest = Message<typeof membershipRequest>;

/** `unknown`: as far as the answering node knows, the cluster never had this node. */
const memberships = ['member', 'unknown', 'left', 'replaced', 'operator'] as const;
export type MembershipAnswer = (typeof memberships)[number];

/** A node that starts, or that its peers refuse, asks whether it is a member. A member also gets its registered address. */
export const membershipCall = defineCall('standing', membershipRequest, {
  standing: oneOf(memberships),
  peerAddress: optional(text),
});

/** Asks who runs at an address (find-run.ts). Also a node that is starting answers. */
export const runCall = defineCall('run', {}, { incarnation: hexId, runId: text });

/** A node says that its disk hangs, or works again, and learns about the other's disk (hung-disks.ts). */
export const diskCall = defineCall('disk', { ...node, clusterId: text, isHung: boolean }, { isWorking: boolean });

/** A node asks another one of its cluster for the list of nodes. */
export const nodesCall = defineCall('nodes', clusterEpoch, {
  nodes: list(object({ ...node, peerAddress: where(text, (address) => parseAddress(address, 1) !== undefined) })),
});

// Gossip and its keys (gossip-keys/ring-exchange.ts). Keys are sent only encrypted, or over mutual TLS.

/** Asks a node for its gossip address. */
export const gossipCall = defineCall('gossip', {}, { address: orElse(text, '') });

const fingerprint = where(text, (digits) => /^[0-9a-f]{12}$/.test(digits));
/** No more than a ring and the options allow together. */
const fingerprints = where(list(fingerprint), ({ length }) => length <= 2 * GOSSIP_KEYS_MAX);
const ringView = { generation: count(0), keys: where(fingerprints, ({ length }) => length > 0) };

const ringRequest = {
  /** Random, for this call only. Without it, the answer has only fingerprints. */
  question: optional(where(text, (digits) => /^[0-9a-f]{32}$/.test(digits))),
  /** The caller's keys; required with `question`. */
  holds: orElse(fingerprints, undefined),
};
export type RingQuestion = Message<typeof ringRequest>;

/** What a node reports about its keys. It only decrypts with the `extras`, which its options have. */
const ringState = { ...ringView, extras: fingerprints };
export type RingState = Message<typeof ringState>;

const ringAnswer = {
  ...ringState,
  /** The ring, encrypted with the key in use, if the caller has that. */
  sealed: orElse(text, undefined),
  /** The ring in clear, over mutual TLS. */
  ring: (value: unknown): SharedRing | undefined => (isObject(value) ? ringIn(value) : undefined),
};
export type RingAnswer = Message<typeof ringAnswer>;

/** Asks a node for its ring. */
export const ringCall = defineCall('gossipRing', ringRequest, ringAnswer);
/** Tells a node to ask the node `from` for its ring now. */
export const takeRingCall = defineCall('takeGossipRing', { from: count(1) }, ringState);

// Running a cluster (the folders cluster and compaction).

/** Asks a node how far compactions may go (shared-calls.ts). */
export const compactionCall = defineCall(
  'compaction',
  {
    ...compactionQuestion,
    more: optional(where(list(object(compactionQuestion)), ({ length }) => length < QUESTIONS_MAX)),
  },
  { ...compactionAnswer, more: optional(list(object(compactionAnswer))) },
);

/** A node tells a leader that its room has changed, so that the leader asks again (room-changes.ts). */
export const roomCall = defineCall('room', { nodeId: count(1) }, {});

/** A follower whose missed entries do not fit into its memory asks its leader for a snapshot. */
export const snapshotCall = defineCall('snapshot', { shard: count(1), nodeId: count(1) }, {});

/** Asks a replica when its revisions were the newest. A node without one has no marks. */
export const timeMarksCall = defineCall(
  'timeMarks',
  { shard: count(1) },
  { historyId: count(0), marks: list(checked(isTimeMark)) },
);

/** The members of a shard at a committed position. */
const appliedMembers = { term: count(1), index: count(1), members: list(count(1)) };
export type AppliedMembers = Message<typeof appliedMembers>;

/** A node that wants to delete its replica asks another one. No `applied` unless that one serves as a member. */
export const appliedMembersCall = defineCall(
  'appliedMembers',
  { clusterId: hexId, shard: count(1) },
  { applied: optional(object(appliedMembers)) },
);

/** A node with a corrupt system shard asks for the current shards, each as `SHARD KEYSPACE_ID FIRST_SLOT-END_SLOT`. */
export const shardsCall = defineCall('shards', { clusterId: hexId }, { shards: list(text) });

/** Such a node reads the rows of a shard that it leads. The answer is empty if no current shard has that identity. */
export const readShardCall = defineCall(
  'readShard',
  { clusterId: hexId, shard: count(1), identity: text },
  { found: optional(object({ keyspace: keyspaceRow, row: shardRow, revision: count(1) })) },
);
/** It replaces the shard's row, if that still has this revision. */
export const replaceShardCall = defineCall(
  'replaceShard',
  { clusterId: hexId, row: shardRow, revision: count(1) },
  { isReplaced: boolean },
);

/** A replica, with the end of its log. */
const copy = {
  shard: count(1),
  /** The index of its last log entry. */
  lastIndex: count(0),
  /** The term of that entry. */
  lastTerm: count(0),
  /** Its newest revision. */
  revision: count(0),
  /** The number of its keys. */
  keys: count(0),
  voters: list(count(1)),
  votersOutgoing: list(count(1)),
  /** Whether its data is known to be wrong. */
  isCorrupt: boolean,
  hasDamagedValues: optional(boolean),
  /** It will never get further. */
  isStopped: optional(boolean),
};
export type CopyReport = Message<typeof copy>;

const copies = {
  copies: list(object(copy)),
  /** Shards whose replicas cannot be read, and those whose replicas are being opened or made. */
  damaged: list(count(1)),
  busy: list(count(1)),
  /** The nodes that this one hears. */
  connected: list(count(1)),
};
export type CopiesAnswer = Message<typeof copies>;

/** A recovery asks the node `nodeId` what it has of a keyspace. */
export const copiesCall = defineCall('copies', { clusterId: hexId, nodeId: count(1), keyspace: text }, copies);

/** Has a `code` if the node refuses. */
const transferAnswer = { code: optional(text), message: optional(text) };
export type TransferAnswer = Message<typeof transferAnswer>;

/** Asks a node to transfer the leadership that it has. */
export const transferCall = defineCall('transferLeader', { to: count(1) }, transferAnswer);

/** The permanent identity of a node: its id, its data directory and its cluster. */
const identity = { nodeId: count(1), incarnation: text, clusterId: text };
export type NodeIdentity = Message<typeof identity>;

/** `obstacle`: why it is not connected; empty if unknown. */
const awaitedNode = { nodeId: count(1), obstacle: text };
export type AwaitedNode = Message<typeof awaitedNode>;

const link = {
  nodeId: count(1),
  /** For how long there has been no connection, and why. */
  brokenMs: optional(number),
  obstacle: optional(text),
  /** That node is refused for its version. */
  isTooOld: optional(boolean),
  roundTripMs: optional(number),
};

/** A replica of `default` or of another keyspace, with the configuration that it has applied. */
const replica = {
  shard: count(1),
  term: count(0),
  leader: optional(count(1)),
  appliedIndex: count(0),
  voters: list(count(1)),
  votersOutgoing: list(count(1)),
  learners: list(count(1)),
  keys: count(0),
  bytes: number,
  historyBytes: number,
  quota: optional(checked(isQuota)),
  /** Only with a quota. */
  countedBytes: optional(number),
  /** These two only of a cache. */
  cache: optional(object({ hits: count(0), misses: count(0), evictions: count(0) })),
  unevictableBytes: optional(number),
  isCorrupt: boolean,
  /** Its state is old, or its node is stopping. Undefined if it does not know the age yet. */
  isBehind: optional(boolean),
  /** What it counts in its node's budget; 0 while it installs a snapshot. */
  memoryBytes: optional(number),
  /** Snapshots on their way: how much has been sent, and in what time. */
  sending: list(object({ to: count(1), bytes: count(0), ms: number })),
};
export type ReplicaReport = Message<typeof replica>;

/**
 * Starts with the node's identity, because another node may run at the address of a former one. Calls need no
 * handshake, so a node that is too old answers, too: fields that it lacks stay optional.
 */
const stats = {
  ...identity,
  /** Can serve linearizable requests now. */
  isReady: boolean,
  /** For the default keyspace, like leader and indexes. */
  role: text,
  leader: orElse(count(1), undefined),
  appliedIndex: count(0),
  lastIndex: count(0),
  syncs: orElse(object({ count: count(1), p50: number, p99: number }), undefined),
  gossipHealthScore: orElse(count(0), undefined),
  /** Undefined if gossip is not encrypted. */
  gossipKeys: orElse(object(ringView), undefined),
  /** Nodes that it waits for before its new cluster starts; undefined after that. */
  awaited: orElse(list(object(awaitedNode), 'skip'), undefined),
  /** Its peers. */
  links: optional(list(object(link))),
  /** No majority has confirmed its copy of the system shard for a long time. */
  isCutOff: optional(boolean),
  /** A write to its log does not end, so it can neither vote nor acknowledge entries. */
  isLogHung: optional(boolean),
  /** A write to a store does not end, so it applies entries only until its memory for them is used up. */
  isStoreHung: optional(boolean),
  wallMs: optional(number),
  /** Its disk or memory is full. */
  isNoSpace: orElse(boolean, undefined),
  isMemoryFull: optional(boolean),
  /** Only of a full node: whether it has room for the workers of queues. */
  hasReserve: optional(boolean),
  /** Only if it lacks memory, and has a disk with room for old versions. */
  shortage: optional(object({ missingBytes: number, historyBytes: number })),
  /** Absolute path; undefined if its data is in memory. */
  dataDir: orElse(text, undefined),
  /** Problems that only the node itself can know, each as a sentence with what to do. */
  warnings: list(text, 'skip'),
  /** The same with codes. */
  problems: orElse(list(object({ code: text, message: text, openMessage: optional(text) }), 'skip'), undefined),
  /** Possible improvements that only the node itself can know. */
  suggestions: optional(list(text, 'skip')),
  /** It has replicas on its disk that it has yet to open. */
  hasUnopened: optional(boolean),
  /** Undefined without `withReplicas`. */
  replicas: orElse(list(object(replica)), undefined),
  /** The same for the system shard, which 0.7.0 would refuse in that list. */
  systemReplica: orElse(object({ ...replica, shard: count(0) }), undefined),
};
export type NodeStats = Message<typeof stats>;

/** Asks a node about its health. `incarnation` is empty if the caller does not know it. */
export const healthCall = defineCall(
  'health',
  { incarnation: orElse(text, ''), withReplicas: orElse(boolean, undefined) },
  stats,
);

const sample = {
  atMs: number,
  requestsPerS: number,
  writesPerS: number,
  requestP50Ms: number,
  requestP99Ms: number,
  syncP99Ms: number,
  loopDelayMs: number,
  behindEntries: number,
  missingEntries: optional(record((value) => typeof value === 'number')),
  memoryBytes: number,
  dataBytes: number,
  diskBytes: optional(number),
  connections: optional(number),
} satisfies Record<keyof HistorySample, unknown>;

const line = {
  atMs: number,
  // Any text, so that a line with a level of a newer version is still shown.
  level: checked((value): value is HistoryLine['level'] => typeof value === 'string'),
  message: text,
  fields: record((value) => typeof value === 'string'),
} satisfies Record<keyof HistoryLine, unknown>;

/** Asks a node for its last hour. */
export const historyCall = defineCall(
  'history',
  { sinceMs: orElse(number, 0) },
  {
    startedMs: orElse(number, 0),
    samples: orElse(list(object(sample), 'skip'), []),
    current: optional(object(sample)),
    lines: orElse(list(object(line), 'skip'), []),
    droppedMs: optional(number),
  },
);

/** Each a second. */
const rates = { reads: number, writes: number, bytes: number, refused: number, work: number };
const nodeLoad = { total: object(rates), rows: list(object({ name: text, ...rates })) };
export type NodeLoad = Message<typeof nodeLoad>;

/** Asks the node `nodeId` who causes its load (service/load). */
export const loadCall = defineCall('load', { clusterId: hexId, nodeId: count(1), by: oneOf(loadTables) }, nodeLoad);

/** Waits until a node has this revision of the rights, and with `mustSave` until that is on its disk. */
export const rightsCall = defineCall(
  'rights',
  { incarnation: hexId, revision: count(0), mustSave: boolean },
  { revision: count(0), plainPorts: list(text) },
);
