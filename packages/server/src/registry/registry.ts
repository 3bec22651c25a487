/** The registry of a cluster as data: what the keys of the system shard say about its nodes (docs/architecture.md). */
import { EMPTY_PLACEMENT, type Placement } from './placement.js';

/**
 * The wanted state of a node. `leaving` and `lost` nodes are removed from every shard as soon as another node can
 * replace them; for `lost` ones without a grace time.
 */
export type NodeState = 'active' | 'leaving' | 'lost';

/** One node. Its id and incarnation never change and are never reused. */
export interface NodeRow {
  /** Unique in the cluster. */
  readonly nodeId: number;
  /** Of its data directory: 16 hex digits. */
  readonly incarnation: string;
  /** `host:port` for other nodes. */
  readonly peerAddress: string;
  /** `host:port`; empty for none. */
  readonly clientAddress: string;
  /** Empty for none. */
  readonly zone: string;
  /** Of the program. */
  readonly version: string;
  /** Whether it stays, leaves, or has lost its data. */
  readonly state: NodeState;
  /**
   * The node is `leaving` only because it was stopped with the option of this name; if it starts again, it undoes that.
   */
  readonly leaveOnStop?: true | undefined;
  /** Set by an operator; the autopilot follows it. */
  readonly pin?: 'voter' | 'learner' | undefined;
  /** The node whose data this machine has lost, or whose peer address it had when it joined. */
  readonly replaces?: number | undefined;
  /** It has joined, and has not been ready yet. */
  readonly isNew?: true | undefined;
  /** Its disk or memory is almost full, so it gives replicas to nodes that can take them. */
  readonly isShortOfSpace?: true | undefined;
  /** Keyspaces of which one more replica does not fit on its disk, or into its memory. */
  readonly noRoomFor?: readonly string[] | undefined;
  /** Missing in a cluster without keyspaces, and in rows from old releases. */
  readonly room?: NodeRoom | undefined;
  /** It has `storage: memory`. */
  readonly isInMemory?: true | undefined;
  /** Set if its open file limit allows fewer placed replicas than usual. */
  readonly replicasMax?: number | undefined;
  /** Its round trips to other nodes by their ids, to within a quarter. Missing unless one of them takes 10 ms. */
  readonly roundTripsMs?: Readonly<Record<number, number>> | undefined;
}

/** What a node has for data, roughly. A part without a limit is missing. */
export interface NodeRoom {
  /** The memory for keys. */
  readonly memory?: RoomPart | undefined;
  /** Its own files, and the free space above the reserve. */
  readonly disk?: RoomPart | undefined;
}

/** The memory or the disk of a node. */
export interface RoomPart {
  /** At this size, the node is full. */
  readonly limitBytes: number;
  /** What it uses beyond the sizes in the rows of its shards. */
  readonly otherBytes: number;
  /** What a copy must leave free below the limit. */
  readonly keptBytes?: number | undefined;
}

/** Why a node is no longer a member. */
export interface RemovedRow {
  /** The id that the node had. */
  readonly nodeId: number;
  /** The id of its data directory. */
  readonly incarnation: string;
  /** Whether it left, another node replaced it, or an operator removed it. */
  readonly why: 'left' | 'replaced' | 'operator';
}

/** What applies to the whole cluster. */
export interface ClusterRow {
  readonly format: 1;
  readonly name: string;
  /** 1, 3, 5 or 7. */
  readonly wantedVoters: number;
  /** The cluster raises `wantedVoters` with the replicas of its keyspaces. */
  readonly hasAutoVoters?: true | undefined;
  /** Voters at the start of the first shards' logs. */
  readonly firstVoters: readonly number[];
  /** Clients cannot write until there were this many voters once. */
  readonly minimumVoters: number;
  /** How long history is kept, in milliseconds; 0 or undefined: for ever. Undefined means that nobody has decided. */
  readonly historyMs?: number | undefined;
  /** Size that history may always have, whatever its age. */
  readonly historyBytes?: number | undefined;
  /** The quota of the keyspace `default`, which has no row of its own. Its leader copies it into its log. */
  readonly defaultMaxBytes?: number | undefined;
}

/** The whole registry at one revision of the system shard. */
export interface Registry {
  readonly revision: number;
  /** Undefined while the cluster has none: it is new, or one of its nodes is too old to read it. */
  readonly cluster: ClusterRow | undefined;
  readonly nodes: ReadonlyMap<number, NodeRow>;
  readonly removed: ReadonlyMap<number, RemovedRow>;
  /** Nodes whose row this version cannot read: they must not be changed. */
  readonly unreadable: ReadonlySet<number>;
  readonly placement: Placement;
}

/** A cluster without a registry, or with nothing applied yet. */
export const EMPTY_REGISTRY: Registry = {
  revision: 0,
  cluster: undefined,
  nodes: new Map(),
  removed: new Map(),
  unreadable: new Set(),
  placement: EMPTY_PLACEMENT,
};
