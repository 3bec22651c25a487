/**
 * What a node offers about keyspaces to HTTP, the command and embedders. Any node answers. All failures are
 * `KvorumError`s that say what to do.
 *
 * Types only.
 */
import type { Quota } from '@kvorum/core/kv/meta.js';
import type { Timeout } from '../options/timeout.js';
import type { KeyspaceChange } from '../placement/keyspace-changes.js';
import type { QuotaOptions } from '../placement/quotas.js';

export interface DataSize {
  readonly keys: number;
  /** Size of the keys' newest values in one replica, and of all older versions; both within 2 %. */
  readonly bytes: number;
  readonly historyBytes: number;
}

/** A shard as its replicas report it. The lists have node ids, in ascending order. */
export interface ShardInfo extends DataSize {
  readonly id: number;
  /** Its slots are from `firstSlot` to below `endSlot`. The only shard of a keyspace has all 16,384. */
  readonly firstSlot: number;
  readonly endSlot: number;
  /** The voters in the shard's own configuration. If no replica answers: the last ones known. */
  readonly replicas: readonly number[];
  readonly leader: number | null;
  /** Members that do not vote. In `default`, all other nodes; otherwise nodes that a replica moves to or from. */
  readonly learners: readonly number[];
  /** The voters after all moves. */
  readonly planned: readonly number[];
  /** Voters that do not answer, or do not have their replica. */
  readonly missing: readonly number[];
  /** Nodes whose replica is corrupt. */
  readonly corrupt: readonly number[];
  /** Without a majority of its voters, a shard takes no writes and no linearizable reads. */
  readonly hasMajority: boolean;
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

export interface KeyspaceInfo extends DataSize {
  readonly name: string;
  /** Only an `active` keyspace takes requests. */
  readonly state: 'active' | 'restoring' | 'dropping';
  /** Whether it was created with `shards`, so that the rules of slots apply. */
  readonly isSharded: boolean;
  /** As set by `create` or `alter`; for `default`, the cluster's number of voters. */
  readonly wantedReplicas: number;
  /** The limit on `bytes`, of which each shard has a part, by its slots. Missing without one. */
  readonly quota?: Quota;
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
  readonly keyspace: string;
  /** Null unless the keyspace is sharded. */
  readonly slot: number | null;
  readonly shard: ShardInfo;
}

/** A replica that is moved, added (`from` is null) or removed (`to` is null). */
export interface Move {
  readonly keyspace: string;
  readonly shard: number;
  readonly from: number | null;
  readonly to: number | null;
  /** `waiting`: for its turn. `blocked`: the shard has no majority, or the node `to` does not answer. */
  readonly state: 'running' | 'waiting' | 'paused' | 'blocked';
  /** How much has to be copied in all, and how much of that has been. */
  readonly bytes: number;
  readonly copiedBytes: number;
}

export interface Rebalance {
  /** Only repairs start. */
  readonly isPaused: boolean;
  /** Both include the splits. */
  readonly movesLeft: number;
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
  readonly timeoutMs?: Timeout | undefined;
}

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

export interface KeyspaceService {
  /** Resolves when the keyspace serves. */
  create(name: string, options?: CreateKeyspaceOptions): Promise<KeyspaceInfo>;
  /** `default` first, then by name. */
  list(): Promise<readonly KeyspaceInfo[]>;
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
  resume(): Promise<Rebalance>;
}
