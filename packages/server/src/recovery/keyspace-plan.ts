/**
 * Decides which copy of each shard other than 0 and 1 a recovery takes. Pure.
 *
 * The registry may be older than the stores, so a store counts also without a row. Shard ids only rise: of two keyspaces
 * with the same name, the later one has the higher ids, and of two shards with the same slot, the successor or child
 * has.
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
  const stored = directories
    .flatMap(({ shards }) => shards)
    .filter(({ shard, keyspace }) => isPlaced(shard) && keyspace !== '')
    .sort((a, b) => Number(a.isUnrecorded === true) - Number(b.isUnrecorded === true) || b.shard - a.shard);
  const copies = stored.filter(({ shard }) => !isEnded({ ended }, shard));
  const names = [...new Set([...rows.map(({ name }) => name), ...copies.map(({ keyspace }) => keyspace)])].sort();
  return names.flatMap((name) => {
    const latest = copies.find(({ keyspace }) => keyspace === name);
    const own = copies.filter(({ keyspace, keyspaceId }) => keyspace === name && keyspaceId === latest?.keyspaceId);
    const listed = rows.find((one) => one.name === name);
    const isSame = latest === undefined || listed?.id === latest.keyspaceId;
    const row =
      isSame || listed?.shards.length === 0 || listed?.shards.some((id) => id >= latest.shard) ? listed : undefined;
    if (row?.state === 'dropping' || own.some(({ isSealed }) => isSealed === true)) return [];
    const ownRows = isSame ? shardRows.filter(({ keyspace }) => keyspace === name) : [];
    const ranges = narrowestRanges([...own, ...ownRows].map(({ slots = ALL_SLOTS }) => slots));
    const id = latest?.keyspaceId ?? row?.id;
    const related = stored.filter(({ keyspace, keyspaceId }) => keyspace === name && keyspaceId === id);
    const shards = ranges.map((range) => {
      const has = ({ slots = ALL_SLOTS }: { readonly slots?: Slots }): boolean => containsSlots(slots, range);
      const isAncestor = ({ slots = ALL_SLOTS }: ShardSurvey): boolean => !areSameSlots(slots, range);
      const holders = ownRows.filter(has).flatMap((one) => one.holders);
      // Even an ancestor that has ended is better than nothing.
      const youngest = own.find(has) ?? related.filter(has).find(isAncestor);
      return { slots: range, ...chooseCopy(directories, youngest?.shard, holders, acceptCorrupt) };
    });
    const replicas = row?.replicas ?? Math.min(Math.max(1, ...own.map(({ voters }) => voters.length)), REPLICAS_MAX);
    const isSharded = ranges.length > 1 || (isSame ? row : latest)?.isSharded;
    const limits = isSame && row !== undefined ? row : { quota: latest && wholeQuota(latest) };
    const settings = settingsOf({ ...limits, name, replicas, isSharded });
    return shards.map((shard) => ({ ...settings, ...shard, isUnlisted: row === undefined }));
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
