/**
 * Decides which copy of each shard other than 0 and 1 a recovery takes. Pure.
 *
 * The registry may be older than the stores, so a store counts also without a row. Shard ids only rise: of two keyspaces
 * with the same name, the later one has the higher ids, and of two shards with the same slot, the successor or child
 * has.
 *
 * For example, the registry lists shard 5 with all slots of `carts`, but that has split into 8 and 9 since. The given
 * directories have stores of 5 and 8. The plan takes 8 for its half of the slots, and the older 5 for the other half.
 */
import type { Quota } from '@kvorum/core/kv/meta.js';
import { slotCount } from '@kvorum/protocol';
import { ALL_SLOTS, areSameSlots, containsSlots, narrowestRanges, type Slots } from '../storage/slot-ranges.js';
import { DEFAULT_SHARD, isEnded, isPlaced, REPLICAS_MAX } from '../registry/placement.js';
import { type KeyspaceSettings, settingsOf } from '../storage/snapshots/backup-format.js';
import { furthestOf } from './advice.js';
import type { DirectorySurvey, PlacementSurvey, ShardSurvey } from './survey.js';

const NAME_LENGTH_MAX = 64;

/** One shard of a keyspace after the recovery. */
export interface KeyspacePlan extends KeyspaceSettings {
  readonly slots: Slots;
  /** The best copy, which has more slots if it is from before a split; undefined if none can be used. */
  readonly copy: (ShardSurvey & { readonly path: string }) | undefined;
  /** Why there is no copy, in words; else empty. */
  readonly problem: string;
  /** The best copy is marked as corrupt, or has keys with damaged values. */
  readonly isCorrupt: boolean;
  /** Nodes that held it, and whose directories were not given: they may have a copy, or a newer one. */
  readonly otherNodes: readonly number[];
  /** Only its store knows it: the registry has lost its row. */
  readonly isUnlisted: boolean;
}

/** By name and slots; every slot of a keyspace occurs once. Keyspaces that were being dropped are left out. */
export function planKeyspaces(
  directories: readonly DirectorySurvey[],
  placement: PlacementSurvey | undefined,
  acceptCorrupt: boolean,
): readonly KeyspacePlan[] {
  const { keyspaces: rows = [], shards: shardRows = [], ended = [] } = placement ?? {};
  const stored = storesOf(directories);
  const copies = stored.filter(({ shard }) => !isEnded({ ended }, shard));
  const names = [...new Set([...rows.map(({ name }) => name), ...copies.map(({ keyspace }) => keyspace)])].sort();
  return names.flatMap((name) => {
    const found = findKeyspace(name, rows, copies);
    const { own, row, isSame } = found;
    if (row?.state === 'dropping' || own.some(({ isSealed }) => isSealed === true)) return [];
    const ownRows = isSame ? shardRows.filter(({ keyspace }) => keyspace === name) : [];
    const ranges = narrowestRanges([...own, ...ownRows].map(({ slots = ALL_SLOTS }) => slots));
    const settings = settingsFor(found, ranges.length);
    return ranges.map((slots) => {
      const holders = ownRows.filter(having(slots)).flatMap((one) => one.holders);
      const chosen = chooseCopy(directories, youngestShard(found, stored, slots), holders, acceptCorrupt);
      return { ...settings, slots, ...chosen, isUnlisted: row === undefined };
    });
  });
}

/**
 * The keyspaces in data that a repair has set aside, also `default`. Each gets the name `kept-NAME`, so that it can be
 * loaded beside its original.
 */
export function planKept(
  directories: readonly DirectorySurvey[],
  placement: PlacementSurvey | undefined,
): readonly KeyspacePlan[] {
  const ofDefault = { name: 'default', replicas: 1, slots: ALL_SLOTS, isUnlisted: false };
  const all = [
    { ...ofDefault, ...chooseCopy(directories, DEFAULT_SHARD, [], true) },
    ...planKeyspaces(directories, placement, true),
  ];
  // A quota could evict keys, or refuse them.
  return all.map(({ quota: _, ...plan }) => ({ ...plan, name: `kept-${plan.name}`.slice(0, NAME_LENGTH_MAX) }));
}

/** The stores of placed shards: the youngest first, but unrecorded ones last. */
function storesOf(directories: readonly DirectorySurvey[]): readonly ShardSurvey[] {
  const rank = ({ isUnrecorded }: ShardSurvey): number => (isUnrecorded === true ? 1 : 0);
  return directories
    .flatMap(({ shards }) => shards)
    .filter(({ shard, keyspace }) => isPlaced(shard) && keyspace !== '')
    .sort((a, b) => rank(a) - rank(b) || b.shard - a.shard);
}

/** What the stores and the registry have of the latest keyspace with a name. */
interface Found {
  readonly name: string;
  /** Its stores, in the order of {@link storesOf}. */
  readonly own: readonly ShardSurvey[];
  /** Undefined if the registry has none, or only that of an earlier keyspace. */
  readonly row: PlacementSurvey['keyspaces'][number] | undefined;
  /** False if the stores are of another keyspace than the one in the registry. */
  readonly isSame: boolean;
}

function findKeyspace(name: string, rows: PlacementSurvey['keyspaces'], copies: readonly ShardSurvey[]): Found {
  const latest = copies.find(({ keyspace }) => keyspace === name);
  const own = copies.filter(({ keyspace, keyspaceId }) => keyspace === name && keyspaceId === latest?.keyspaceId);
  const listed = rows.find((one) => one.name === name);
  const isSame = latest === undefined || listed?.id === latest.keyspaceId;
  const isCurrent = isSame || listed?.shards.length === 0 || listed?.shards.some((id) => id >= latest.shard);
  return { name, own, row: isCurrent ? listed : undefined, isSame };
}

function settingsFor({ name, own, row, isSame }: Found, shards: number): KeyspaceSettings {
  const [latest] = own;
  const replicas = row?.replicas ?? Math.min(Math.max(1, ...own.map(({ voters }) => voters.length)), REPLICAS_MAX);
  const isSharded = shards > 1 || (isSame ? row : latest)?.isSharded;
  const limits = isSame && row !== undefined ? row : { quota: latest && wholeQuota(latest) };
  return settingsOf({ ...limits, name, replicas, isSharded });
}

/** The id of the youngest stored shard with these slots. Even an ancestor that has ended is better than nothing. */
function youngestShard({ name, own, row }: Found, stored: readonly ShardSurvey[], range: Slots): number | undefined {
  const id = own[0]?.keyspaceId ?? row?.id;
  const isAncestor = ({ keyspace, keyspaceId, slots = ALL_SLOTS }: ShardSurvey): boolean =>
    keyspace === name && keyspaceId === id && !areSameSlots(slots, range);
  return (own.find(having(range)) ?? stored.filter(having(range)).find(isAncestor))?.shard;
}

function having(range: Slots): (shard: { readonly slots?: Slots }) => boolean {
  return ({ slots = ALL_SLOTS }) => containsSlots(slots, range);
}

function wholeQuota({ quota, slots: [first, end] = ALL_SLOTS }: ShardSurvey): Quota | undefined {
  return quota && { ...quota, maxBytes: (quota.maxBytes * slotCount) / (end - first) };
}

function chooseCopy(
  directories: readonly DirectorySurvey[],
  shard: number | undefined,
  listedHolders: readonly number[],
  acceptCorrupt: boolean,
): Pick<KeyspacePlan, 'copy' | 'problem' | 'isCorrupt' | 'otherNodes'> {
  const best = shard === undefined ? undefined : furthestOf(directories, shard);
  const { voters = [], votersOutgoing = [], isCorrupt = false } = best?.survey ?? {};
  const holders = new Set([...voters, ...votersOutgoing, ...listedHolders]);
  const otherNodes = [...holders]
    .filter((id) => !directories.some(({ nodeId }) => nodeId === id))
    .sort((a, b) => a - b);
  const copy =
    best !== undefined && (acceptCorrupt || !isCorrupt) ? { ...best.survey, path: best.directory.path } : undefined;
  return { copy, problem: copy === undefined ? missingReason(best?.survey, otherNodes) : '', isCorrupt, otherNodes };
}

function missingReason(refused: ShardSurvey | undefined, otherNodes: readonly number[]): string {
  const fault = refused?.hasDamagedValues === true ? 'has damaged values' : 'is marked as corrupt';
  const found =
    refused !== undefined
      ? `its only copy here ${fault} (--accept-corrupt takes it)`
      : 'no given directory has a usable copy';
  if (otherNodes.length === 0) return found;
  return `${found}; it was on ${otherNodes.length === 1 ? 'node' : 'nodes'} ${otherNodes.join(', ')}`;
}
