/**
 * Decides which copy of each keyspace other than `default` a recovery takes. Pure.
 *
 * The registry may be older than the stores, so a store counts also without a row. Shard ids only rise: of two shards
 * with the same name, the higher one belongs to the later keyspace.
 */
import { assert } from '@kvorum/core/base/assert.js';
import { isEnded, isPlaced, REPLICAS_MAX } from '../placement/placement.js';
import { furthestOf } from './advice.js';
import type { DirectorySurvey, PlacementSurvey, ShardSurvey } from './survey.js';

/** A keyspace after the recovery. */
export interface KeyspacePlan {
  readonly name: string;
  readonly replicas: number;
  readonly isSharded?: true | undefined;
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

/** By name. Keyspaces that were being dropped are left out. */
export function planKeyspaces(
  directories: readonly DirectorySurvey[],
  placement: PlacementSurvey | undefined,
  acceptCorrupt: boolean,
): readonly KeyspacePlan[] {
  const { keyspaces: rows = [], ended = [] } = placement ?? {};
  const copies = directories
    .flatMap(({ shards }) => shards)
    .filter(({ shard, keyspace }) => isPlaced(shard) && keyspace !== '' && !isEnded({ ended }, shard));
  const names = [...new Set([...rows.map(({ name }) => name), ...copies.map(({ keyspace }) => keyspace)])].sort();
  return names.flatMap((name) => {
    const own = copies.filter(({ keyspace }) => keyspace === name);
    const shard = Math.max(0, ...own.map((copy) => copy.shard));
    const row = rows.find((one) => one.name === name && (one.shards.length === 0 || Math.max(...one.shards) >= shard));
    assert((row?.shards.length ?? 0) <= 1, 'a keyspace has one shard');
    if (row?.state === 'dropping' || own.some((copy) => copy.shard === shard && copy.isSealed === true)) return [];
    const best = own.length === 0 ? undefined : furthestOf(directories, shard);
    const { voters = [], votersOutgoing = [], isCorrupt = false } = best?.survey ?? {};
    const holders = new Set([...voters, ...votersOutgoing, ...(row?.holders ?? [])]);
    const otherNodes = [...holders]
      .filter((id) => !directories.some(({ nodeId }) => nodeId === id))
      .sort((a, b) => a - b);
    const copy =
      best !== undefined && (acceptCorrupt || !isCorrupt) ? { ...best.survey, path: best.directory.path } : undefined;
    const replicas = row?.replicas ?? Math.min(Math.max(1, voters.length), REPLICAS_MAX);
    const problem = copy === undefined ? missingReason(isCorrupt, otherNodes) : '';
    return {
      name,
      replicas,
      isSharded: row?.isSharded,
      copy,
      problem,
      isCorrupt,
      otherNodes,
      isUnlisted: row === undefined,
    };
  });
}

function missingReason(isCorrupt: boolean, otherNodes: readonly number[]): string {
  const found = isCorrupt
    ? 'its only copy here is marked as corrupt (--accept-corrupt takes it)'
    : 'no given directory has a usable copy';
  if (otherNodes.length === 0) return found;
  return `${found}; it was on ${otherNodes.length === 1 ? 'node' : 'nodes'} ${otherNodes.join(', ')}`;
}
