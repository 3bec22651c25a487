/**
 * What a node offers about its cluster's membership to HTTP, the command and embedders. Any node answers; tasks for a
 * leader are forwarded to it. All failures are `KvorumError`s that say what to do.
 *
 * Types only.
 */
import type { Duration } from '@kvorum/client/internal/base/quantity.js';
import type { Warning } from '../env/warnings.js';
import type { GossipKeyService } from './gossip-keys/gossip-key-service.js';
import type { KeyspaceInfo, KeyspaceService } from './keyspace-service.js';
import type { NodeRow, RemovedRow } from '../registry/registry.js';
import type { ClusterSettings, SettingsChange } from '../registry/settings.js';

/** A node of the cluster. */
export interface ClusterMember extends Omit<NodeRow, 'room'> {
  /** Its role in the default keyspace. */
  readonly membership: 'voter' | 'learner' | 'none';
  /** Whether it leads the default keyspace. */
  readonly isLeader: boolean;
  /** Whether the answering node is connected to it, or is it. */
  readonly isConnected: boolean;
  /** As seen by gossip on the answering node; undefined if gossip is off. */
  readonly gossip: 'alive' | 'suspect' | 'dead' | 'left' | 'unknown' | undefined;
}

/** The members at one revision of the system shard. */
export interface ClusterView {
  /** 16 hex digits. */
  readonly clusterId: string;
  /** The option `clusterName`. */
  readonly name: string;
  /** Rises with each recovery from a lost majority. */
  readonly epoch: number;
  /** How many nodes should vote in `default` and the system shard. */
  readonly wantedVoters: number;
  /** `wantedVoters` rises with the replicas of keyspaces. */
  readonly hasAutoVoters?: true | undefined;
  /** The revision of the registry that this view shows. */
  readonly revision: number;
  /** Also those that are down, joining or leaving. */
  readonly members: readonly ClusterMember[];
  /** Former members. */
  readonly removed: readonly RemovedRow[];
}

/** One node's own stats, or an `error` if it did not answer in time. */
export interface NodeHealth {
  /** The node that was asked. */
  readonly nodeId: number;
  /** As in its status; false if it did not answer. */
  readonly isReady: boolean;
  /** Its role in the default keyspace, such as `leader`. */
  readonly role: string;
  /** Entries between the leader's last index and what this node has applied; undefined if no leader is known. */
  readonly lagEntries: number | undefined;
  /** Median and p99 of the log's syncs over the last minutes, in milliseconds; undefined without a disk. */
  readonly syncMs: { readonly p50: number; readonly p99: number } | undefined;
  /** Its round trips to the nodes that it is connected to, by their ids. Missing until one is measured. */
  readonly roundTripsMs?: Readonly<Record<number, number>> | undefined;
  /** From 0 (best) to 7; undefined without gossip. */
  readonly gossipHealthScore: number | undefined;
  /** The problems that the node itself reports. */
  readonly warnings: readonly string[];
  /** The same as `warnings`, each with its code. */
  readonly problems: readonly Warning[];
  /** Why it did not answer. */
  readonly error: string | undefined;
}

/** A node's stats over ten seconds. */
export interface HistorySample {
  /** The end of the ten seconds, by the node's wall clock. */
  readonly atMs: number;
  /** From clients, over gRPC and HTTP. Each operation of a batch counts. */
  readonly requestsPerS: number;
  /** Commands that the node applied, from any client. */
  readonly writesPerS: number;
  readonly requestP50Ms: number;
  readonly requestP99Ms: number;
  readonly syncP99Ms: number;
  /** The longest delay of the event loop. */
  readonly loopDelayMs: number;
  /** Committed entries that it has not applied yet. */
  readonly behindEntries: number;
  /** Only from the leader: how many entries of its log each node lacks, by node id. */
  readonly missingEntries?: Readonly<Record<number, number>> | undefined;
  readonly memoryBytes: number;
  /** All keys, including their history. */
  readonly dataBytes: number;
  /** The files of its log and its stores; undefined with memory storage. */
  readonly diskBytes?: number | undefined;
  /** Open connections to its client port. */
  readonly connections?: number | undefined;
}

/** A line of a node's log. */
export interface HistoryLine {
  readonly atMs: number;
  readonly level: 'info' | 'warn' | 'error';
  readonly message: string;
  readonly fields: Readonly<Record<string, string>>;
}

/** A node's last hour, oldest first. */
export interface NodeHistory {
  /** When the node started, by its wall clock; 0 if it does not answer. */
  readonly startedMs: number;
  readonly samples: readonly HistorySample[];
  /** The last seconds up to now, while the newest sample can be ten seconds old. */
  readonly current?: HistorySample | undefined;
  readonly lines: readonly HistoryLine[];
  /** The time of the newest line that was dropped for lack of room. Missing if there is none. */
  readonly droppedMs?: number | undefined;
}

/** One node's last hour, or an `error` if it did not answer. */
export interface MemberHistory extends NodeHistory {
  readonly nodeId: number;
  readonly error: string | undefined;
}

/** The cluster's health in words. */
export interface ClusterHealth {
  /** `ok`: nothing to do. `degraded`: it serves, but needs attention. `down`: `default` does not serve. */
  readonly status: 'ok' | 'degraded' | 'down';
  /** The status and what it means, in a sentence or two. */
  readonly summary: string;
  /** Further node failures that every shard tolerates, also the system shard. */
  readonly toleratedFailures: number;
  /** Whether every shard tolerates the failure of any one zone instead. Nodes without a zone count as one zone. */
  readonly toleratesZoneFailure: boolean;
  /** One for each member. */
  readonly nodes: readonly NodeHealth[];
  /** `default` first, then by name. */
  readonly keyspaces: readonly KeyspaceInfo[];
  /** If so, only moves that repair a shard start. */
  readonly isRebalancePaused: boolean;
  /** Problems, each as a sentence with what to do. */
  readonly warnings: readonly string[];
  /** The same as `warnings`, each with its code. */
  readonly problems: readonly Warning[];
  /** Possible improvements, though nothing is wrong. */
  readonly suggestions: readonly string[];
}

export type KeyspacesHealth = Pick<ClusterHealth, 'keyspaces' | 'isRebalancePaused'>;

/** Nodes that would stop together: those in `nodes`, and all of `zone`. */
export interface StopQuestion {
  /** The ids of nodes. */
  readonly nodes?: readonly number[] | undefined;
  /** All nodes of this zone. */
  readonly zone?: string | undefined;
  /** Their data will be deleted. So no restore may need it, and each shard must keep a replica on disk. */
  readonly erase?: boolean | undefined;
}

/** The result of `canStop`. */
export interface StopAnswer {
  /** Whether every shard keeps a working majority without the nodes. */
  readonly canStop: boolean;
  /** With those of the zone, in ascending order. */
  readonly nodes: readonly number[];
  /** The answer in a sentence or two. */
  readonly summary: string;
  /** Empty if they can stop. */
  readonly obstacles: readonly StopObstacle[];
}

/** Shards that are at risk for the same reason. */
export interface StopObstacle {
  readonly shards: readonly { readonly id: number; readonly keyspace: string }[];
  readonly message: string;
}

/** The result of `roomWithout`. */
export interface RoomAnswer {
  /** Whether the other nodes can take the replicas, and none becomes full. */
  readonly hasRoom: boolean;
  /** The answer in words; for a no, with figures. */
  readonly summary: string;
  /** For a no: what would help. */
  readonly advice?: string;
  /** What gets worse all the same: a node passes 80 %, or the cluster no longer survives the loss of a zone. */
  readonly notes: readonly string[];
}

/** `node.cluster`: shows and changes the cluster. */
export interface ClusterService {
  /** The keys that encrypt gossip, and changes of them. */
  readonly gossipKeys: GossipKeyService;
  /** Creates, shows, changes and drops keyspaces. */
  readonly keyspaces: KeyspaceService;
  /** The members as this node knows them. Needs no quorum. */
  members(): Promise<ClusterView>;
  /** Asks every node, and says what needs attention. */
  health(timeoutMs?: Duration): Promise<ClusterHealth>;
  /** Whether every shard keeps a working majority without these nodes. It changes and reserves nothing. */
  canStop(question: StopQuestion): Promise<StopAnswer>;
  /** Whether the other nodes have room for the replicas of these. It changes and reserves nothing. */
  roomWithout(nodeIds: readonly number[]): Promise<RoomAnswer>;
  /** The last hour of each node, limited to what is later than `sinceMs` of the wall clock. */
  history(sinceMs?: number): Promise<readonly MemberHistory[]>;
  /** Makes a learner a voter and pins it as one. Resolves when this is done. */
  promote(nodeId: number, timeoutMs?: Duration): Promise<void>;
  /**
   * The reverse, which also moves the node's placed replicas to other nodes. Like `remove` and `leave`, it waits for as
   * long as they move, unless `timeoutMs` is given.
   */
  demote(nodeId: number, timeoutMs?: Duration): Promise<void>;
  /** Removes the pin of `promote` or `demote`, so that the cluster decides again. Resolves when this is saved. */
  unpin(nodeId: number): Promise<void>;
  /** Removes a node that is gone for good. Resolves when no shard has it any more. */
  remove(nodeId: number, timeoutMs?: Duration): Promise<void>;
  /** The node itself asks to leave; refused if other nodes cannot take its vote or its replicas. */
  leave(nodeId: number, timeoutMs?: Duration): Promise<void>;
  /** Makes a leaving node active again. Resolves when this is saved. */
  cancelLeave(nodeId: number): Promise<void>;
  /** For all shards. Resolves with the new leader of the default keyspace. */
  transferLeader(to: number, timeoutMs?: Duration): Promise<number>;
  /** 1, 3, 5 or 7; or `auto`, which keeps the number, and raises it with the replicas of keyspaces. */
  setWantedVoters(wantedVoters: number | 'auto'): Promise<void>;
  /** Settings of the whole cluster, as of the last acknowledged change. */
  settings(): Promise<ClusterSettings>;
  /** Changes the given settings; resolves with all. */
  changeSettings(settings: SettingsChange): Promise<ClusterSettings>;
}
