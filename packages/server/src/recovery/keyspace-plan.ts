/**
 * Decides which copy of each shard other than 0 and 1 a recovery takes. Pure.
 *
 * The registry may be older than the stores, so a store counts also without a row. Shard ids only rise: of two keyspaces
 * with the same name, the later one has the higher ids, and of two shards with the same slots, the successor has.
 */
import type { Quota } from '@kvorum/core/kv/meta.js';
import { slotCount } from '@kvorum/protocol';
import { ALL_SLOTS, type Slots, areSameSlots } from '../storage/slot-ranges.js';
import { isEnded, isPlaced, REPLICAS_MAX } from '../registry/placement.js';
import { furthestOf } from './advice.js';
import type { DirectorySurvey, PlacementSurvey, ShardSurvey } from './survey.js';

/** One shard of a keyspace after the recovery. */
export interface KeyspacePlan {
  readonly name: string;
  readonly replicas: number;
  readonly isSharded?: true | undefined;
  readonly quota?: Quota;
  readonly slots: Slots;
  /** The best copy; undefined if none can be used. */
  readonly copy: (ShardSurvey & { readonly path: string }) | undefined;
  /** Why there is no copy, in words; else empty. */
  readonly problem: string;
  /** There is a copy, but it is marked as corrupt. */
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
  const copies = directories
    .flatMap(({ shards }) => shards)
    .filter(({ shard, keyspace }) => isPlaced(shard) && keyspace !== '' && !isEnded({ ended }, shard))
    .sort((a, b) => Number(a.isUnrecorded === true) - Number(b.isUnrecorded === true) || b.shard - a.shard);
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
    const ranges = coverSlots([...own, ...ownRows].map(({ slots = ALL_SLOTS }) => slots));
    const shards = ranges.map((range) => {
      const has = ({ slots = ALL_SLOTS }: { readonly slots?: Slots }): boolean => areSameSlots(slots, range);
      const holders = ownRows.filter(has).flatMap((one) => one.holders);
      return { slots: range, ...chooseCopy(directories, own.find(has)?.shard, holders, acceptCorrupt) };
    });
    const replicas = row?.replicas ?? Math.min(Math.max(1, ...own.map(({ voters }) => voters.length)), REPLICAS_MAX);
    const isSharded = ranges.length > 1 || (isSame ? row : latest)?.isSharded;
    const ofShards = latest?.quota && { ...latest.quota, maxBytes: latest.quota.maxBytes * ranges.length };
    const quota = isSame && row !== undefined ? row.quota : ofShards;
    return shards.map((shard) => ({
      name,
      replicas,
      isSharded,
      ...(quota && { quota }),
      ...shard,
      isUnlisted: row === undefined,
    }));
  });
}

/** The known ranges, and between them others of the same width, since the shards of a keyspace are equally wide. */
function coverSlots(known: readonly Slots[]): readonly Slots[] {
  const [first, end] = known[0] ?? ALL_SLOTS;
  const width = end - first;
  return Array.from({ length: slotCount / width }, (_, at) => [at * width, (at + 1) * width]);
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
