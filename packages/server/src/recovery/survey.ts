/** Describes the data of a stopped node, shard by shard, as the basis for a recovery. */
import { FeatureLevelError } from '@kvorum/core/kv/errors.js';
import type { Quota } from '@kvorum/core/kv/meta.js';
import type { Clock } from '../env/env.js';
import { resourceErrorOf } from '../env/resource-error.js';
import { isKeptFolder } from '../storage/directory/kept-data.js';
import type { ShardIdentity } from '../storage/directory/shard-identity.js';
import { isPlaced, type KeyspaceRow, type Placement, type ShardRow } from '../registry/placement.js';
import type { NodeRow, Registry } from '../registry/registry.js';
import { registryIn } from '../registry/registry-shard.js';
import { NO_LOG, type StoppedIdentity, type StoppedNode, type StoppedShard } from './stopped-node.js';
import { keyNames, replayInMemory } from './damaged-values.js';
import type { ReplayedShard } from './stopped-shard.js';

/** One shard of a stopped node, as of the end of its log. */
export interface ShardSurvey extends Partial<Pick<ShardIdentity, 'slots' | 'isSharded'>> {
  readonly shard: number;
  /** Empty if neither its directory nor the registry names it. */
  readonly keyspace: string;
  /** The last readable entry. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The node knew that entries up to here were committed. */
  readonly commitIndex: number;
  /** Entries up to here are in its store. */
  readonly flushedIndex: number;
  readonly revision: number;
  readonly compactRevision: number;
  readonly keys: number;
  readonly voters: readonly number[];
  /** The other half of a joint configuration; empty without one. */
  readonly votersOutgoing: readonly number[];
  /**
   * Voters before changes that may not have been committed: until they are, a majority of each group is needed, too.
   */
  readonly votersBefore: readonly (readonly number[])[];
  readonly learners: readonly number[];
  /** The node had found it corrupt and stopped serving it, or a recovery would have to leave out keys. */
  readonly isCorrupt: boolean;
  readonly hasDamagedValues?: true;
  /** Problems, in words. */
  readonly problems: readonly string[];
  /** The nodes in the registry; only for the system shard. */
  readonly nodes?: readonly NodeRow[];
  /** The keyspaces in the registry; only for the system shard. */
  readonly placement?: PlacementSurvey;
  /** Of a placed shard: the id of its keyspace. */
  readonly keyspaceId?: number;
  /** The log does not know this placed shard: the node may have stopped before the store was complete. */
  readonly isUnrecorded?: boolean;
  /** Its keyspace was being dropped. */
  readonly isSealed?: true;
  /** Its part of the keyspace's quota. */
  readonly quota?: Quota;
}

export interface PlacementSurvey extends Pick<Placement, 'ended'> {
  readonly keyspaces: readonly KeyspaceRow[];
  readonly shards: readonly Pick<ShardRow, 'id' | 'keyspace' | 'slots' | 'holders'>[];
}

/** A shard without usable data. */
export interface LostShard {
  readonly shard: number;
  readonly keyspace: string;
  readonly problem: string;
}

/** One data directory. */
export interface DirectorySurvey extends StoppedIdentity {
  readonly path: string;
  readonly shards: readonly ShardSurvey[];
  readonly lostShards: readonly LostShard[];
  /** Why the log could not be read to its end. */
  readonly logProblem: string | undefined;
}

/** Shards that every node has, with their names; the most important one first. */
export type Keyspaces = ReadonlyMap<number, string>;

/**
 * Reads everything in the directory. Damage is reported, not thrown. Fails with FeatureLevelError if a newer version
 * could read more, and on problems of the machine.
 */
export async function surveyNode(clock: Clock, node: StoppedNode, keyspaces: Keyspaces): Promise<DirectorySurvey> {
  const shards: ShardSurvey[] = [];
  const lostShards: LostShard[] = [];
  const add = async (shard: number, identity: Pick<ShardSurvey, 'keyspace' | 'slots' | 'isSharded'>): Promise<void> => {
    const { keyspace } = identity;
    try {
      const left = await node.openShard(shard);
      // Placed replicas are set aside without the rest of their node.
      if (left === undefined && isKeptFolder(node.path)) return;
      if (left === undefined) lostShards.push({ shard, keyspace, problem: 'no copy' });
      else if (isPlaced(shard) && !hasBegun(left)) await left.close();
      else shards.push({ shard, ...identity, ...(await surveyShard(clock, left, shard, keyspace === 'system')) });
    } catch (error) {
      if (error instanceof FeatureLevelError || resourceErrorOf(error) !== undefined) throw error;
      lostShards.push({ shard, keyspace, problem: error instanceof Error ? error.message : String(error) });
    }
  };
  for (const [shard, keyspace] of keyspaces) await add(shard, { keyspace });
  const rows = shards.flatMap(({ placement }) => placement?.shards ?? []);
  for (const [shard, identity] of await node.placedShards()) {
    const row = rows.find(({ id }) => id === shard);
    await add(shard, identity ?? (row === undefined ? { keyspace: '' } : { keyspace: row.keyspace, slots: row.slots }));
  }
  return { path: node.path, ...node.identity, shards, lostShards, logProblem: node.log.damage?.message };
}

/** A placed replica begins with state. The store of an unfinished split or snapshot has a meta row of one byte. */
function hasBegun({ store, log }: StoppedShard): boolean {
  const meta = store.readMeta();
  return meta !== undefined && (meta.length > 1 || log !== NO_LOG);
}

type ShardFacts = Omit<ShardSurvey, 'shard' | 'keyspace'>;

async function surveyShard(clock: Clock, left: StoppedShard, shard: number, hasRegistry: boolean): Promise<ShardFacts> {
  const { log, corruption } = left;
  try {
    const replayed = await replayInMemory(clock, left, shard);
    const { damagedKeys, hasDamagedValues } = replayed;
    const marked = corruption && `marked as corrupt at log index ${corruption.index} (${corruption.detail})`;
    const problems = [marked, damageProblem(damagedKeys, shard), replayed.tail.problem].flatMap(
      (problem) => problem ?? [],
    );
    // Only committed entries get into a store.
    const commitIndex = Math.max(log.hardState.commit, replayed.flushed.index);
    const registry = hasRegistry ? registryFacts(registryIn(replayed.machine).registry) : {};
    const sealed =
      replayed.machine.isSealed && replayed.machine.children === undefined ? { isSealed: true as const } : {};
    const placed = isPlaced(shard)
      ? { keyspaceId: replayed.machine.meta.historyId, isUnrecorded: log === NO_LOG || log.isRemoved }
      : {};
    return {
      ...factsOf(replayed),
      ...registry,
      ...sealed,
      ...(replayed.machine.quota && { quota: replayed.machine.quota }),
      ...placed,
      commitIndex,
      ...(hasDamagedValues && { hasDamagedValues }),
      isCorrupt: corruption !== undefined || (isPlaced(shard) && damagedKeys.length > 0),
      problems,
    };
  } finally {
    await left.close();
  }
}

/** A placed shard is recovered through a backup, which cannot hold a damaged value. */
function damageProblem(keys: readonly Uint8Array[], shard: number): string | undefined {
  if (keys.length === 0) return undefined;
  const advice = isPlaced(shard)
    ? '--accept-corrupt takes this copy without them'
    : 'after a recovery from this copy, write them again or delete them, then run kvorum compact';
  return `these keys have damaged values: ${keyNames(keys)}; ${advice}`;
}

function registryFacts({ nodes, placement }: Registry): Pick<ShardFacts, 'nodes' | 'placement'> {
  const keyspaces = [...placement.keyspaces.values()];
  const shards = [...placement.shards.values()].map(({ id, keyspace, slots, holders }) => ({
    id,
    keyspace,
    slots,
    holders,
  }));
  return { nodes: [...nodes.values()], placement: { keyspaces, shards, ended: placement.ended } };
}

function factsOf({
  machine,
  membership,
  earlier,
  flushed,
}: ReplayedShard): Omit<ShardFacts, 'commitIndex' | 'isCorrupt' | 'problems'> {
  const { voters, votersOutgoing, learners } = membership.confState;
  return {
    lastIndex: machine.appliedIndex,
    lastTerm: machine.appliedTerm,
    flushedIndex: flushed.index,
    revision: machine.currentRevision,
    compactRevision: machine.compactRevision,
    keys: machine.keyCount,
    voters,
    votersOutgoing,
    votersBefore: earlier.flatMap((one) => [one.voters, one.votersOutgoing]),
    learners,
  };
}
