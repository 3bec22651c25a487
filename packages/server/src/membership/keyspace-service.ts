/**
 * What a node offers about keyspaces to HTTP, the command and embedders. Any node answers. All failures are
 * `KvorumError`s that say what to do.
 *
 * Types only.
 */
import type { Duration } from '@kvorum/client/internal/base/quantity.js';
import type { Quota } from '@kvorum/core/kv/meta.js';
import type { CacheCounts } from '@kvorum/core/kv/read-types.js';
import type { KeyspaceChange } from '../placement/keyspace-changes.js';
import type { QuotaOptions } from '../placement/quotas.js';

export interface DataSize {
  /** The number of keys that exist now. */
  readonly keys: number;
  /** Size of the keys' newest values in one replica, within 2 %. */
  readonly bytes: number;
  /** Size of all older versions in one replica, within 2 %. */
  readonly historyBytes: number;
  /** Only with a quota: what it counts. In each shard, that is `bytes`, or the memory of the keys if that is more. */
  readonly countedBytes?: number;
}

/** A shard as its replicas report it. The lists have node ids, in ascending order. */
export interface ShardInfo extends DataSize {
  /** Unique in the cluster. */
  readonly id: number;
  /** Its slots are from `firstSlot` to below `endSlot`. The only shard of a keyspace has all 16,384. */
  readonly firstSlot: number;
  /** The first slot after its range. */
  readonly endSlot: number;
  /** The voters in the shard's own configuration. If no replica answers: the last ones known. */
  readonly replicas: readonly number[];
  /** The id of the node that leads it; null if none is known. */
  readonly leader: number | null;
  /** Members that do not vote. In `default`, all other nodes; otherwise nodes that a replica moves to or from. */
  readonly learners: readonly number[];
  /** The voters after all moves. */
  readonly planned: readonly number[];
  /** Voters that do not answer, do not have their replica, or have a disk that hangs. */
  readonly missing: readonly number[];
  /** Nodes whose replica is corrupt. */
  readonly corrupt: readonly number[];
  /** Without a majority of voters that work, one of which reaches the rest, a shard takes no writes and no linearizable reads. */
  readonly hasMajority: boolean;
  /** No replica has reported its size. Its figures are then 0, and the sums of its keyspace are too low. */
  readonly isSizeUnknown?: boolean;
  /** Only in a cache: what the quota counts for the keys without a ttl, which are never evicted. */
  readonly unevictableBytes?: number;
  /** Missing unless it splits, or should. */
  readonly split?: SplitInfo;
}

/** The split of a shard into two. */
export interface SplitInfo {
  /** `waiting`: for its turn. `blocked`: for a node or for room. */
  readonly state: Move['state'];
  /** This split, and those of its halves that `targetShards` needs. */
  readonly count: number;
  /** Why it does not run, for people. */
  readonly reason: string | null;
}

/** A keyspace with its settings, size and shards. */
export interface KeyspaceInfo extends DataSize {
  /** Unique in the cluster. */
  readonly name: string;
  /** Only an `active` keyspace takes requests. */
  readonly state: 'active' | 'restoring' | 'dropping';
  /** Whether it was created with `shards`, so that the rules of slots apply. */
  readonly isSharded: boolean;
  /** As set by `create` or `alter`; for `default`, the cluster's number of voters. */
  readonly wantedReplicas: number;
  /** The limit on `countedBytes`, of which each shard has a part, by its slots. Missing without one. */
  readonly quota?: Quota;
  /** Only of a cache: what its replicas have counted since their starts. */
  readonly cache?: CacheCounts;
  /** As set by `alter`; missing before. */
  readonly targetShards?: number;
  /** A shard with more `bytes` splits. Missing if that is off. */
  readonly splitAtBytes?: number;
  /** Replicas to add, remove or move, and splits. */
  readonly movesLeft: number;
  /** How many more nodes may fail while it keeps working. While rights are on, that takes the system shard, too. */
  readonly toleratedFailures: number;
  /** In the order of their slots. */
  readonly shards: readonly ShardInfo[];
}

/** Where a key is, or would be. */
export interface KeyLocation {
  /** The name of the key's keyspace. */
  readonly keyspace: string;
  /** Null unless the keyspace is sharded. */
  readonly slot: number | null;
  /** The shard that has the key, or would have it. */
  readonly shard: ShardInfo;
}

/** A replica that is moved, added (`from` is null) or removed (`to` is null). */
export interface Move {
  /** The name of the shard's keyspace. */
  readonly keyspace: string;
  /** The id of the shard. */
  readonly shard: number;
  /** The node that loses a replica; null if one is only added. */
  readonly from: number | null;
  /** The node that gets a replica; null if one is only removed. */
  readonly to: number | null;
  /** `waiting`: for its turn. `blocked`: the shard has no majority, or the node `to` does not answer. */
  readonly state: 'running' | 'waiting' | 'paused' | 'blocked';
  /** How much has to be copied in all. */
  readonly bytes: number;
  /** How much has been copied so far. */
  readonly copiedBytes: number;
}

/** The progress of the moves of all keyspaces. */
export interface Rebalance {
  /** Only repairs start. */
  readonly isPaused: boolean;
  /** Replicas to add, remove or move, plus the splits. */
  readonly movesLeft: number;
  /** Shards that lack a replica for which no node has room. Missing if there are none. */
  readonly waitingForRoom?: number;
  /** How much these moves and splits still have to copy. */
  readonly bytesLeft: number;
  /** An estimate; null until a speed was measured, and while a move is paused or blocked, or a split is left. */
  readonly msLeft: number | null;
  /** Running ones first. */
  readonly moves: readonly Move[];
  /** The shards that split, or should. Running ones first. */
  readonly splits: readonly (SplitInfo & Pick<Move, 'keyspace' | 'shard' | 'bytes'>)[];
}

export interface KeyspaceWaitOptions {
  /** Default: 30 s. After that, the change continues in the background. */
  readonly timeoutMs?: Duration | undefined;
}

/** The settings of a new keyspace. */
export interface CreateKeyspaceOptions extends KeyspaceWaitOptions, QuotaOptions {
  /** 1 to 7; default: 3. With fewer nodes, the keyspace grows when nodes join. */
  readonly replicas?: number | undefined;
  /** A power of two from 1 to 256; `alter` can raise it. Default: a plain keyspace, without slots. */
  readonly shards?: number | undefined;
  /** A shard splits when its live keys and values exceed this size; or `off`. Needs `shards`. Default: `1GiB`. */
  readonly splitAt?: number | string | undefined;
  /** Leaves an active keyspace of this name as it is, instead of failing with KEYSPACE_EXISTS. */
  readonly ifMissing?: boolean | undefined;
}

/** `node.cluster.keyspaces`: manages keyspaces, and the moves of their replicas. */
export interface KeyspaceService {
  /** Resolves when the keyspace serves. */
  create(name: string, options?: CreateKeyspaceOptions): Promise<KeyspaceInfo>;
  /** `default` first, then by name. */
  list(): Promise<readonly KeyspaceInfo[]>;
  /** Shows one keyspace, or rejects with KEYSPACE_NOT_FOUND. */
  describe(name: string): Promise<KeyspaceInfo>;
  /** The key need not exist. */
  locate(name: string, key: string | Uint8Array): Promise<KeyLocation>;
  /** Resolves when the change is saved, and its quota holds in every shard with a majority; moves and splits follow. */
  alter(name: string, change: KeyspaceChange): Promise<KeyspaceInfo>;
  /** Deletes the keyspace with all its keys. Resolves when the name is free. */
  drop(name: string, options?: KeyspaceWaitOptions): Promise<void>;
  /** The moves that are left. The cluster starts them by itself. */
  rebalance(): Promise<Rebalance>;
  /** From now on only repairs start. Running moves finish. */
  pause(): Promise<Rebalance>;
  /** Ends a pause, so that all moves can start. */
  resume(): Promise<Rebalance>;
}
