/** The part of the registry that says which keyspaces exist, and which nodes hold their shards. */
import type { Children, Quota } from '@kvorum/core/kv/meta.js';
import { countBelow } from '@kvorum/core/kv/transaction.js';

/** These two are on every node, and have no row. Their numbers are fixed since the first data format. */
export const SYSTEM_SHARD = 0;
export const DEFAULT_SHARD = 1;
export const FIRST_PLACED_SHARD = 2;

/** What the system shard is called where keyspaces are listed. */
export const SYSTEM_KEYSPACE = 'system';

export const KEYSPACES_MAX = 1_024;
/** Of one keyspace. */
export const SHARDS_MAX = 256;
/** For a new sharded keyspace. */
export const SPLIT_AT_BYTES_DEFAULT = 2 ** 30;
/** Of one shard. */
export const REPLICAS_MAX = 7;
export const REPLICAS_DEFAULT = 3;
/** Without those of shards 0 and 1. */
export const REPLICAS_PER_NODE_MAX = 256;

/** A keyspace other than `default`. */
export interface KeyspaceRow {
  readonly name: string;
  /** Random, and new after a restore or a recovery. Clients know it as the history id of the keyspace. */
  readonly id: number;
  /** The id that it was created with, if `id` is another by now. Grants name it by that. */
  readonly firstId?: number | undefined;
  /** How many nodes should hold each shard. */
  readonly replicas: number;
  /** Only an `active` keyspace takes requests. A `restoring` one has no shards until its backup is loaded. */
  readonly state: 'active' | 'restoring' | 'dropping';
  /** Its keys have slots, even if it has only one shard. Otherwise it is plain. */
  readonly isSharded?: true | undefined;
  /** Of all its shards together. Their leaders copy it into their logs. */
  readonly quota?: Quota | undefined;
  /** A power of two. Shards split until none has more slots than each of so many equal ones. */
  readonly targetShards?: number | undefined;
  /** A shard with more live bytes splits. */
  readonly splitAtBytes?: number | undefined;
  /** In the order of their slots. */
  readonly shards: readonly number[];
}

export function firstIdOf({ id, firstId = id }: KeyspaceRow): number {
  return firstId;
}

/** A shard of such a keyspace. Its lists have node ids. They are hints: only its own log says who its members are. */
export interface ShardRow {
  /** Never reused. */
  readonly id: number;
  readonly keyspace: string;
  /** From the first slot to the one after the last. Never changes. */
  readonly slots: readonly [number, number];
  /** What its founders begin with: nothing, or data that a restore, a recovery or a split gives them. */
  readonly origin: 'empty' | 'copy';
  /** The voters at the start of its log. */
  readonly founders: readonly number[];
  /** Where the planner wants it in the end. */
  readonly planned: readonly number[];
  /** The voters that its leader works towards; the first should lead. Becomes `planned` when the move starts. */
  readonly wanted: readonly number[];
  /** Every node that may be a member. Such a node is not retired. */
  readonly holders: readonly number[];
  /** As its leader last reported them; empty before the first report. */
  readonly voters: readonly number[];
  /** Nodes whose replica is corrupt, until they have deleted it or are removed. */
  readonly corrupt: readonly number[];
  /** It has applied its seal, so it never accepts a write again. */
  readonly isSealed: boolean;
  /** It has lost its majority, and a recovery replaces it. Its replicas never run again. */
  readonly isStopped?: true | undefined;
  /** It is the successor of such a shard, and its keyspace does not list it yet. */
  readonly recovery?: ShardRecovery | undefined;
  /** The revision near which a `copy` began. If all replicas are lost, the successor begins above it. */
  readonly firstRevision?: number | undefined;
  /** The shard whose split has made it. */
  readonly parent?: number | undefined;
  /** The slots of its first ancestor. */
  readonly originalSlots?: readonly [number, number] | undefined;
  /** Reserved for its split. They stay if that is cancelled, because its seal may be on the way. */
  readonly children?: Children | undefined;
  readonly split?: ShardSplit | undefined;
  /** Why a voter cannot split it, until that voter finds that it can. */
  readonly splitObstacle?: { readonly nodeId: number; readonly reason: SplitObstacle } | undefined;
  /** Its leader has found more live bytes than `splitAtBytes`, or keys that take too much of a node's memory. */
  readonly isOversized?: true | undefined;
  /** Its live bytes, roughly; missing until its leader has reported them. */
  readonly bytes?: number | undefined;
  /** What a replica takes of the memory for keys, roughly. Rows from old releases lack it. */
  readonly memoryBytes?: number | undefined;
  /** The same for the disk. */
  readonly diskBytes?: number | undefined;
  /** When the row was last written, for compare-and-set. Not stored; 0 in a new row. */
  readonly revision: number;
}

export interface ShardSplit {
  /** `replaced`: it is sealed, and its keyspace lists its children instead. */
  readonly phase: 'copying' | 'replaced';
  /** The voters whose copy is not nearly done; once it is replaced, those that have yet to found a child. */
  readonly waitsFor: readonly number[];
}

export const SPLIT_OBSTACLES = ['disk', 'memory', 'quota', 'uneven', 'silent'] as const;
export type SplitObstacle = (typeof SPLIT_OBSTACLES)[number];

export interface ShardRecovery {
  /** The stopped shard. */
  readonly of: number;
  /** What the founder begins with: its replica of that shard or of its parent, a backup that it is sent, or no keys. */
  readonly source: 'replica' | 'parent' | 'backup' | 'nothing';
  /** Added to revision, index and term. */
  readonly raiseBy: number;
  /** The operator has accepted that the replica is corrupt, so keys with damaged values may be left out. */
  readonly acceptsCorrupt?: true | undefined;
}

export interface Placement {
  readonly keyspaces: ReadonlyMap<string, KeyspaceRow>;
  readonly shards: ReadonlyMap<number, ShardRow>;
  readonly nextShardId: number;
  /** Ids of the shards that have ended, as ascending ranges from the first id to the one after the last. */
  readonly ended: readonly (readonly [number, number])[];
  /** Only repairs start. */
  readonly isPaused: boolean;
  /** Nodes that were down for the grace time, until they are heard again. Stored, so that a new leader plans alike. */
  readonly deadNodes: readonly number[];
}

/** Writes that happen together. */
export interface PlacementChange {
  readonly keyspaces?: readonly KeyspaceRow[];
  /** New ids must be from `nextShardId` on, which then rises by itself. */
  readonly shards?: readonly ShardRow[];
  readonly deleteKeyspaces?: readonly string[];
  /** Deletes their rows, and allows every node to delete its replica. */
  readonly endShards?: readonly number[];
  readonly isPaused?: boolean;
  readonly deadNodes?: readonly number[];
  /** Skips the ids below it. */
  readonly nextShardId?: number;
}

export const EMPTY_PLACEMENT: Placement = {
  keyspaces: new Map(),
  shards: new Map(),
  nextShardId: FIRST_PLACED_SHARD,
  ended: [],
  isPaused: false,
  deadNodes: [],
};

export function isPlaced(shard: number): boolean {
  return shard >= FIRST_PLACED_SHARD;
}

/** A shard without a row need not have ended: this registry may be behind, or may have lost the row in a recovery. */
export function isEnded({ ended }: Pick<Placement, 'ended'>, shard: number): boolean {
  return ended.some(([first, end]) => shard >= first && shard < end);
}

/** Whether it has a row, has ended, or is reserved for a split. */
export function isKnownShard(placement: Placement, shard: number): boolean {
  if (placement.shards.has(shard) || isEnded(placement, shard)) return true;
  return [...placement.shards.values()].some(({ children }) => children?.includes(shard));
}

/** Undefined if the keyspace has no shards at the moment. */
export function shardOfSlot({ shards }: Pick<Placement, 'shards'>, keyspace: KeyspaceRow, slot: number) {
  const before = countBelow(keyspace.shards, slot, (id) => ((shards.get(id)?.slots[1] ?? 0) <= slot ? -1 : 1));
  return shards.get(keyspace.shards[before] ?? 0);
}

/** The shard that a recovery has begun in the place of a stopped one. */
export function successorOf({ shards }: Pick<Placement, 'shards'>, shard: number): ShardRow | undefined {
  return [...shards.values()].find(({ recovery }) => recovery?.of === shard);
}

/** Whether its children serve its slots. It only stays until all its voters have founded them. */
export function isReplaced({ split }: Pick<ShardRow, 'split'>): boolean {
  return split?.phase === 'replaced';
}

/** The range that it, or its first ancestor, got when the keyspace was created or restored. */
export function originalSlotsOf({ slots, originalSlots = slots }: Pick<ShardRow, 'slots' | 'originalSlots'>) {
  return originalSlots;
}

export function halvesOf([first, end]: ShardRow['slots']): readonly [ShardRow['slots'], ShardRow['slots']] {
  const middle = Math.floor((first + end) / 2);
  return [
    [first, middle],
    [middle, end],
  ];
}

/** The first rows of a shard's children. These serve from the seal on, before the registry has their rows. */
export function childRows(parent: ShardRow, founders = parent.holders): readonly ShardRow[] {
  const [lower, upper] = halvesOf(parent.slots);
  return (parent.children ?? []).map((id, at) => ({
    ...{ id, keyspace: parent.keyspace, slots: at === 0 ? lower : upper, origin: 'copy' },
    ...{ founders, planned: founders, wanted: founders, holders: founders, voters: [], corrupt: [] },
    ...{ parent: parent.id, originalSlots: originalSlotsOf(parent), isSealed: false, revision: 0 },
  }));
}

/** The shards that have the node among their holders. */
export function shardsHeldBy({ shards }: Pick<Placement, 'shards'>, nodeId: number): readonly ShardRow[] {
  return [...shards.values()].filter(({ holders }) => holders.includes(nodeId));
}

/** Whether the shard is of use without one of its values. A node needs every row of the system shard. */
export function mayKeepDamage(shard: number): boolean {
  return shard !== SYSTEM_SHARD;
}

/** The voters of a shard, as far as the registry knows. */
export function knownVoters({ voters, founders }: Pick<ShardRow, 'voters' | 'founders'>): readonly number[] {
  return voters.length > 0 ? voters : founders;
}

/** Whether two lists have the same nodes, in any order. */
export function haveSameNodes(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((nodeId) => b.includes(nodeId));
}
