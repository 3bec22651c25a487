/**
 * Options and results of the operations, and a node's status. Types only.
 *
 * Longer than 400 lines because it is the reference of `node.kv` and `node.status()`, with a comment on each field.
 */
import type { Seen } from '@kvorum/core/kv/branches.js';
import type { Duration } from '@kvorum/client/internal/base/quantity.js';
import type { ClaimOperation } from '@kvorum/core/kv/claims/claim.js';
import type {
  Compare,
  DeleteOperation,
  GetOperation,
  IncrementOperation,
  PutOperation,
} from '@kvorum/core/kv/transaction.js';
import type { KvorumError } from '@kvorum/protocol';
import type { Warning } from '../env/warnings.js';
import type { createKv } from './kv-facade.js';

/**
 * `node.kv`: the node's own operations, on bytes. They reject with a `KvorumError`.
 * @interface
 */
export type KvService = ReturnType<typeof createKv>;

/** A key's state at a revision. Byte fields belong to the caller. */
export interface KeyValue {
  /** The key. */
  readonly key: Uint8Array;
  /** Empty in a list with `keysOnly`. */
  readonly value: Uint8Array;
  /** The revision that created the key. */
  readonly createRevision: number;
  /** The revision of its last write. */
  readonly modRevision: number;
  /** The number of writes since the key was created. */
  readonly version: number;
  /**
   * Only if the key was written with a lease, and this node has read it. Not enumerable, because `JSON.stringify`
   * fails at a bigint.
   */
  readonly lease?: bigint;
  /** Only in a list with `lifetimes`: when the key expires by this node's wall clock, in ms since 1970. */
  readonly expiresAtMs?: number;
  /** Only in a list with `lifetimes`, if the key has a lease. */
  readonly hasLease?: boolean;
}

/** Options of the reads of `node.kv`. */
export interface ReadOptions {
  /**
   * `linearizable` (default) shows every write acknowledged before the call. `serializable` answers at once from this
   * node's data. `maxStaleness` does so only if the data includes every write acknowledged `maxStalenessMs` before the
   * call, and fails with UNAVAILABLE otherwise.
   */
  readonly consistency?: 'linearizable' | 'serializable' | 'maxStaleness';
  /** Required with `maxStaleness`, at least 1; not allowed otherwise. */
  readonly maxStalenessMs?: number | undefined;
  /** Read the state at this revision (≥ 1). Default: the newest. */
  readonly revision?: number | undefined;
  /** Fails with TIMEOUT after this time; default: the node's request timeout. */
  readonly timeoutMs?: Duration | undefined;
}

export interface GetOptions extends ReadOptions {
  /**
   * Shared by the reads of one answer. Each takes the size of its key and value from it; once less than nothing is
   * left, the others fail with TOO_MANY_REQUESTS, before their values are copied.
   */
  readonly budget?: { bytesLeft: number } | undefined;
}

/**
 * Makes a write happen once, even if it is sent again. Integers from 1 on; `firstUnacknowledged` ≤ `sequence`, which
 * must be less than 1,024 above the highest `firstUnacknowledged` sent so far. A later write with a higher
 * `firstUnacknowledged` acknowledges the results of lower sequences.
 */
export interface WriteSession {
  readonly id: number;
  /** Number of this write; the same for all retries, different for all other writes. */
  readonly sequence: number;
  /** The caller knows the results of all lower sequences. */
  readonly firstUnacknowledged: number;
  /** Up to 16 lower sequences. The write fails with SEQUENCE_REFUSED until each has a result or is acknowledged. */
  readonly after?: readonly number[] | undefined;
}

/** At most one of the two conditions; the write is unconditional without one. */
export interface WriteOptions {
  /** Makes retries safe: they get the result and revision of the first execution. */
  readonly session?: WriteSession | undefined;
  /** Only if the key's modRevision is this (≥ 1). */
  readonly ifModRevision?: number | undefined;
  /** Only if the key does not exist. A delete then changes nothing, and is a check in the order of writes. */
  readonly ifAbsent?: boolean | undefined;
  /** Fails with TIMEOUT after this time; default: the node's request timeout. */
  readonly timeoutMs?: Duration | undefined;
}

/** When a key expires. By default it does not. */
export interface PutOptions extends WriteOptions {
  /** Expires after this many ms, from 1 to 100 years. `keep`: keeps its present ttl or lease. */
  readonly ttlMs?: number | 'keep' | undefined;
  /** Deleted with this lease. Not together with `ttlMs`. */
  readonly lease?: bigint | undefined;
}

export interface IncrementOptions extends Pick<WriteOptions, 'session' | 'timeoutMs'> {
  /** Default 1. All numbers are safe integers. */
  readonly by?: number | undefined;
  /** Fails with OUT_OF_BOUNDS, and writes nothing, if the result would be lower or higher. */
  readonly min?: number | undefined;
  readonly max?: number | undefined;
  /** Used if the counter is new. An existing one keeps its ttl or lease. */
  readonly ttlMs?: number | undefined;
}

export interface IncrementResult {
  readonly revision: number;
  readonly value: number;
}

/** A state machine transaction whose reads also specify which fields to return. */
export interface Txn {
  readonly compares: readonly TxnCompare[];
  readonly success: readonly TxnOperation[];
  readonly failure: readonly TxnOperation[];
}

/** With `prefersNumber`, the target `value` means `number`. Only a node of 0.7.0 forwards a comparison in this form. */
export type TxnCompare = Compare & { readonly prefersNumber?: true | undefined };

export type TxnOperation =
  | (Omit<GetOperation, 'revision'> & { readonly limit: number; readonly keysOnly: boolean })
  | PutOperation
  | DeleteOperation
  | IncrementOperation
  | ClaimOperation
  | { readonly kind: 'transaction'; readonly transaction: Txn };

export interface TxnBranchResult {
  /** Whether all comparisons were true. */
  readonly succeeded: boolean;
  /** One for each operation of the executed branch. */
  readonly results: readonly TxnOperationResult[];
}

export type TxnOperationResult =
  /** `isMore`: keys are missing because of the limit or the size of the response. `ttlMs`: of a single key that has one. */
  | { readonly kind: 'get'; readonly rows: readonly KeyValue[]; readonly isMore: boolean; readonly ttlMs?: number }
  | { readonly kind: 'put'; readonly createRevision: number; readonly version: number }
  | { readonly kind: 'delete'; readonly deleted: number }
  | { readonly kind: 'increment'; readonly value: number }
  | { readonly kind: 'claim'; readonly keys: readonly ClaimedKey[]; readonly areNeighbours: boolean }
  | ({ readonly kind: 'transaction' } & TxnBranchResult);

export interface ClaimedKey {
  readonly kv: KeyValue;
  /** The new version of its key below `tries`, or 0. */
  readonly tries: number;
}

export interface UnclaimedWait {
  /** Read only the first: whether the range has an unclaimed key. After false, ask again. */
  readonly answers: AsyncIterable<boolean>;
  /** Idempotent. */
  readonly close: () => void;
}

export interface TxnResult extends TxnBranchResult {
  /** The revision of all writes; the newest one if there were none. */
  readonly revision: number;
  /**
   * The transaction was executed, but the revision of its reads has been compacted since, so the reads have no rows.
   */
  readonly isCompacted: boolean;
}

export interface SlotOptions extends Pick<WriteOptions, 'timeoutMs'> {
  /** In a sharded keyspace, a lease belongs to the slot of this key, and a session to its shard. It need not exist. */
  readonly key?: Uint8Array | undefined;
}

export interface LeaseInfo {
  readonly id: bigint;
  readonly ttlMs: number;
  /** Time until the lease expires. */
  readonly remainingMs: number;
  /** Only from reads, while rights are on. */
  readonly ownerId?: number;
}

export interface LeaseListOptions {
  /** Continues a list, on any node: the cursor of its last page. */
  readonly cursor?: number | undefined;
  /** At most this many leases; 0 or absent: no limit. */
  readonly limit?: number | undefined;
}

/** Leases in no particular order; may be empty. */
export interface LeasePage {
  readonly leases: readonly LeaseInfo[];
  /** Where the list continues, at least 1; undefined at its end. */
  readonly cursor: number | undefined;
}

export interface LeaseKeyListing {
  readonly lease: LeaseInfo;
  /** Its keys in order. Fails with LEASE_NOT_FOUND if the lease ends meanwhile. */
  readonly pages: AsyncIterable<readonly Uint8Array[]>;
}

/** The result of `node.kv.get`. */
export interface GetResult {
  /** Undefined when the key is absent. */
  readonly kv: KeyValue | undefined;
  /** Time until the key expires; absent for keys without a ttl. At an old revision, it is 1 if that time has passed. */
  readonly ttlMs?: number;
  /** The key is deleted with this lease. */
  readonly lease?: bigint;
  /** The revision of the shard that the result shows. */
  readonly revision: number;
}

/** The result of `node.kv.put`. */
export interface PutResult {
  /** The revision of the write, and the key's new modRevision. */
  readonly revision: number;
  /** The revision that created the key. */
  readonly createRevision: number;
  /** The number of writes since the key was created, including this one. */
  readonly version: number;
}

/** The result of `node.kv.delete` and `revokeLease`. */
export interface DeleteResult {
  /** The revision of the deletion, or the current one if nothing was deleted. */
  readonly revision: number;
  /** 0 if the key did not exist; then nothing changed. */
  readonly deleted: number;
}

/** One write of a batch, with its own conditions and session. */
export type BatchOperation =
  | ({ readonly kind: 'put'; readonly key: Uint8Array; readonly value: Uint8Array } & Omit<WriteOptions, 'timeoutMs'>)
  | ({ readonly kind: 'delete'; readonly key: Uint8Array } & Omit<WriteOptions, 'timeoutMs'>);

/** The result of one operation; others may succeed if it fails. */
export type BatchResult =
  | ({ readonly kind: 'put' } & PutResult)
  | ({ readonly kind: 'delete' } & DeleteResult)
  | { readonly kind: 'failed'; readonly error: KvorumError };

/** The result of `node.kv.compact`. */
export interface CompactResult {
  /** The newest one. */
  readonly revision: number;
  /** Versions before it are removed. It is lower than requested if a reader still needs older ones: try again later. */
  readonly compactRevision: number;
  /** In a sharded keyspace, where both revisions are 0: how far it is compacted. */
  readonly cursor?: string;
}

export interface SessionInfo {
  readonly id: number;
  /** The session ends if no write or `keepSession` uses it for this time. */
  readonly idleMs: number;
  /** The history that it belongs to. 0 if that has no id yet. */
  readonly historyId?: number;
  /** That of its shard. */
  readonly featureLevel?: number;
}

/** Options of `node.kv.list`. */
export interface ListOptions extends ReadOptions {
  /** Keys with this prefix; empty or absent: all keys. */
  readonly prefix?: Uint8Array | undefined;
  /** Starts at this key (inclusive) instead of the prefix, to continue a list. */
  readonly from?: Uint8Array | undefined;
  /** Ends before this key; empty or absent: no other end than that of the prefix. */
  readonly end?: Uint8Array | undefined;
  /** At most this many keys; 0 or absent: no limit. */
  readonly limit?: number | undefined;
  /** Leaves out values: rows have an empty `value`. */
  readonly keysOnly?: boolean | undefined;
  /** Rows have `expiresAtMs` or `hasLease`, if they end. */
  readonly lifetimes?: boolean | undefined;
  /** The same keys, with the highest first. To continue such a list, lower `end`. */
  readonly reverse?: boolean | undefined;
  /** Instead of `revision`, to continue a list of several slots: its {@link Listing.cursor}. */
  readonly cursor?: string | undefined;
}

export type CountOptions = Omit<ListOptions, 'limit' | 'keysOnly' | 'reverse' | 'lifetimes'>;

/** A list that is read page by page; all pages show the same revision. */
export interface Listing {
  /** 0 if the list has a `cursor`. */
  readonly revision: number;
  /** Only in a list of several slots: the revision of each. A watch from it gets every change that the list lacks. */
  readonly cursor?: string;
  /** Pages in the order of the list; ends at the limit or the last key. Stopping early releases its resources. */
  readonly pages: AsyncIterable<readonly KeyValue[]>;
  /** After the last page: the first key that the limit left out, or undefined. */
  readonly nextKey: () => Uint8Array | undefined;
}

/** Options of `node.kv.backup`. */
export interface BackupOptions {
  /** Only this keyspace; default: all. */
  readonly keyspace?: string | undefined;
  /** Leaves out keyspaces that are not available, instead of failing. `verifyBackup` lists them as `missing`. */
  readonly skipUnavailable?: boolean | undefined;
  /** `linearizable` (default): all writes acknowledged before the call; `serializable`: what this node has applied. */
  readonly consistency?: 'linearizable' | 'serializable';
  /** Time limit until the stream starts; default: the node's request timeout. */
  readonly timeoutMs?: Duration | undefined;
}

/** Keyspaces with their history, each at one revision, as a stream in the backup format. */
export interface Backup {
  /** Only if it is of one placed shard. */
  readonly shard?: number;
  /** Of `default`; 0 without it. */
  readonly revision: number;
  /** Approximate size; usually it is smaller. 0 with several keyspaces: their sizes are not known at the start. */
  readonly bytesEstimate: number;
  /** Can be read once. Fails if reading takes longer than ten minutes or the node stops. */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Call it if the stream is not read to its end. Idempotent. */
  readonly close: () => void;
}

/** A change of one key. */
export interface WatchEvent {
  readonly type: 'put' | 'delete';
  /** Set if a delete happened because the key or its lease expired. */
  readonly isExpired?: true;
  /** For a delete: only key and modRevision; the rest is empty or 0. */
  readonly kv: KeyValue;
  /** With `prevKv`: the previous version; undefined if there was none, or it is compacted. */
  readonly prevKv: KeyValue | undefined;
}

export interface WatchOptions {
  /** At most one of `key`, `prefix` and `range`; without them, all keys. */
  readonly key?: Uint8Array | undefined;
  readonly prefix?: Uint8Array | undefined;
  /** Keys [start, end); without an end, all keys from `start` on. */
  readonly range?: { readonly start: Uint8Array; readonly end?: Uint8Array | undefined } | undefined;
  /** First reported revision, also a future one. 0 or absent: what follows the writes acknowledged before the call. */
  readonly fromRevision?: number | undefined;
  /** Instead of `fromRevision`, for several slots of a sharded keyspace: reports what follows this cursor. */
  readonly cursor?: string | undefined;
  /** The watch fails with HISTORY_CHANGED if this was lost. @internal */
  readonly seen?: Seen | undefined;
  readonly prevKv?: boolean | undefined;
  /** Only these events. */
  readonly only?: 'put' | 'delete' | undefined;
  /** Sends an empty batch every `WATCH_PROGRESS_MS` while idle. Without it, only before a compaction. */
  readonly progress?: boolean | undefined;
  /** A revision with very many events may be split into several batches. */
  readonly fragment?: boolean | undefined;
  /** Only in `default`: the watch stays open while the node has no leader. */
  readonly waitsForLeader?: boolean | undefined;
  /** Only in `default`: the reader ignores the revision of a batch with events, as etcd's clients do. */
  readonly resumesAtLastEvent?: boolean | undefined;
  /** Only in `default`: the caller knows that this replica has all writes that precede the watch, so it starts at once. */
  readonly skipsBarrier?: boolean | undefined;
  /** Its reader doubles its memory, so it counts twice. */
  readonly isLarge?: boolean | undefined;
  /** An object that identifies the caller's connection, for the limit `WATCHES_PER_CONNECTION_MAX`. */
  readonly connection?: object | undefined;
  /** Time limit until the watch has started. */
  readonly timeoutMs?: Duration | undefined;
}

/**
 * Events in the order of revisions. Those of one revision are in one batch, unless it `isFragment`. Shared with other
 * watches: do not change it.
 */
export interface WatchBatch {
  /** This batch completes all requested events up to and including this revision. */
  readonly revision: number;
  readonly events: readonly WatchEvent[];
  /** More events of the last revision follow. */
  readonly isFragment: boolean;
  /** Only with `resumesAtLastEvent`: an empty batch without which the reader could not resume after a compaction. */
  readonly isBeforeCompaction?: true;
  /** Only in a watch of several slots, where `revision` is 0: where to resume after this batch. */
  readonly cursor?: string;
  /** The same after only the first `count` events, from 1 to all. */
  readonly cursorAfter?: (count: number) => string;
}

/**
 * A running watch. Read `batches` once, with one reader. A slow reader costs the node only a cursor; if the events that
 * it still needs are compacted, reading fails with COMPACTED. All other failures mean that this node has stopped
 * serving: continue on another node, from the last batch's revision + 1.
 */
export interface Watch {
  /** The first reported revision. */
  readonly fromRevision: number;
  /** Only in a watch of several slots, where `fromRevision` is 1: where it starts. */
  readonly cursor?: string;
  /** Absent in `default`, whose history id is the node's. */
  readonly historyId?: number;
  /** A branch that reaches to the start and all batches so far; 0 if none is known. A cursor has its own. @internal */
  readonly branchId?: () => number;
  readonly batches: AsyncIterable<WatchBatch>;
  /**
   * Requests a batch as soon as all events so far are delivered, even if it is empty.
   * @param firstSlots in a watch of several slots: ask only the shards that begin at these
   */
  readonly requestProgress: (firstSlots?: ReadonlySet<number>) => void;
  /** Ends `batches` without an error. Idempotent. */
  readonly close: () => void;
  /** Only in `default`. */
  readonly state?: WatchState;
}

/** What a reader on the same node can learn without a batch. */
export interface WatchState {
  /** It has that option, and is open. */
  readonly waitsForLeader: boolean;
  /** No idle watch of the keyspace has an event to deliver up to this revision. */
  readonly idleRevision: number;
  /**
   * Returns whether the watch is idle: its reader waits, and has all events so far. If so, `listener` is called once,
   * as soon as that may have changed. It should only note this.
   */
  onIdleEnd(listener: () => void): boolean;
}

export type NodeRole = 'leader' | 'follower' | 'candidate' | 'preCandidate' | 'learner';

/** One replica on this node. */
export interface ShardStatus {
  /** The id of its shard: 0 for the system shard, 1 for `default`. */
  readonly shard: number;
  /** The name of the shard's keyspace. */
  readonly keyspace: string;
  /** What it does in Raft now. */
  readonly role: NodeRole;
  /** Undefined if unknown. */
  readonly leader: number | undefined;
  /** The number of the latest election that it knows. */
  readonly term: number;
  /** The last log entry that it knows to be on a majority. */
  readonly commitIndex: number;
  /** The last entry that it has executed. */
  readonly appliedIndex: number;
  /** The last entry whose changes are in its store. */
  readonly flushedIndex: number;
  /** The last entry in its log. */
  readonly lastIndex: number;
  /** Its newest revision. */
  readonly revision: number;
  /** The oldest revision that can still be read. */
  readonly compactRevision: number;
  /** The number of keys that exist now. */
  readonly keys: number;
  /** Size of the keys' newest values, within 2 %. */
  readonly liveBytes: number;
  /** Size of all older versions, within 2 %. */
  readonly historyBytes: number;
  /** Only with a quota: the shard's part of it. */
  readonly maxBytes?: number;
  /** Only with a quota: what it counts. That is `liveBytes`, or the memory of the keys if that is more. */
  readonly countedBytes?: number;
  /** Only with a quota: the keys that this replica has evicted since it was opened. */
  readonly evictedKeys?: number;
  /** Only with a quota: the reads of a single key that this replica of a cache has answered with a value since then. */
  readonly cacheHits?: number;
  /** Only with a quota: those that found no key. */
  readonly cacheMisses?: number;
  /**
   * The newest level of commands and formats that every replica supports; it rises by itself after the last node is
   * upgraded.
   */
  readonly featureLevel: number;
  /** Changes when the cluster is restored, recovered or emptied. 0 until this replica knows it. */
  readonly historyId: number;
  /** A hash of its changes, as 16 hex digits; comparable between replicas at the same appliedIndex. */
  readonly chainHash: string;
  /** A hash of its stored records, comparable like `chainHash` once compacted ones are removed. */
  readonly contentHash: string;
  /** Why this replica has stopped serving; undefined if it is sound. */
  readonly corruption: string | undefined;
}

/** A member of the cluster, as this node sees it. */
export interface MemberStatus {
  /** Unique in the cluster. */
  readonly nodeId: number;
  /** `host:port` for other nodes. */
  readonly peerAddress: string;
  /** From the member's handshake; undefined before that. */
  readonly clientAddress: string | undefined;
  /** From the node itself; empty if it has none or has not connected. */
  readonly zone: string;
  /** Version of kvorum, from the node itself; empty if unknown. */
  readonly version: string;
  /** Its role in the default keyspace, as applied on this node. */
  readonly membership: 'voter' | 'learner' | 'none';
  /** Whether it is this node. */
  readonly isSelf: boolean;
  /** Whether this node is connected to it, or is it. */
  readonly isConnected: boolean;
  /** Why it is not connected, from the last attempt. */
  readonly obstacle?: string | undefined;
  /** Leads the default keyspace, as far as this node knows. */
  readonly isLeader: boolean;
}

/** The result of `node.status()`. */
export interface NodeStatus {
  /** Unique in the cluster. */
  readonly nodeId: number;
  /** 16 hex digits. */
  readonly clusterId: string;
  /** The version of kvorum. */
  readonly version: string;
  /** `forming`: it waits for the other nodes of a new cluster. */
  readonly state: 'starting' | 'forming' | 'running' | 'stopping' | 'failed';
  /** As `/readyz`, without its read: this node serves, has caught up, and waits for no repair. */
  readonly isReady: boolean;
  /** Why it is not ready, or what needs attention, in words with what to do. */
  readonly warnings: readonly string[];
  /** The same as `warnings`, each with its code. */
  readonly problems: readonly Warning[];
  /** The replicas on this node. */
  readonly shards: readonly ShardStatus[];
  /** The nodes that it knows, including itself. */
  readonly members: readonly MemberStatus[];
  /** `host:port` as bound; undefined without a client port. */
  readonly clientAddress: string | undefined;
  /** `host:port` as bound; undefined without a peer port. */
  readonly peerAddress: string | undefined;
  /** Where it keeps its data. */
  readonly storage: 'disk' | 'memory';
  /** The time since its start. */
  readonly uptimeMs: number;
}

/** A node's place in the keyspace `default`. */
export interface NodePosition
  extends Pick<NodeStatus, 'clusterId' | 'nodeId'>,
    Pick<ShardStatus, 'leader' | 'term' | 'revision'> {}

/** How long old versions of keys stay. */
export interface HistoryOutlook {
  /** By the cluster's settings. Undefined: for ever. */
  readonly keepMs: number | undefined;
  /** Why they may go within seconds. */
  readonly risk: 'cache' | 'full' | undefined;
}

/** What the ops routes need from a node. */
export interface NodeInfo {
  status(): NodeStatus;
  /** Resolves after a successful linearizable read, rejects with a `KvorumError` otherwise. */
  checkServing(timeoutMs: number): Promise<void>;
  /**
   * For `/readyz`: also rejects while the node catches up after its start, or waits for repairs as a new node. The time
   * that a read spends between the nodes is added to `timeoutMs`.
   */
  checkReady(timeoutMs: number): Promise<void>;
  /** {@link ShardStatus.historyId} of the default keyspace, without the cost of a status. */
  historyId(): number;
  /** Cheap enough for every request. */
  position(): NodePosition;
  /** While `default` has no leader: whether that is so recent that an ordinary election explains it. */
  expectsLeader?(): boolean;
  /** A client has called etcd's API, which changes how much history is kept. */
  noteEtcdCall?(): void;
  /** As far as this node knows. */
  historyOutlook?(keyspace: string): HistoryOutlook;
  /** False once the node has failed; needs no quorum. */
  isLive(): boolean;
  /** Prometheus text. */
  metricsText(): Promise<string>;
}
