/** Adds the splits that run or wait to the descriptions of keyspaces. Pure. */
import type { KeyspaceInfo, ShardInfo, SplitInfo } from '../../membership/keyspace-service.js';
import type { PlanInput } from '../../placement/replan.js';
import { type Split, splitsOf, waitText } from '../../placement/splits.js';
import type { Reports } from './keyspace-view.js';

export function withSplits(
  keyspaces: readonly KeyspaceInfo[],
  { nodes, placement }: PlanInput,
  reports: Reports,
): readonly KeyspaceInfo[] {
  // Right after `alter` or a split, the leader of a large shard has not marked its row yet.
  const rows = new Map(placement.shards);
  for (const { id } of keyspaces.flatMap(oversizedShards)) {
    const row = rows.get(id);
    if (row !== undefined) rows.set(id, { ...row, isOversized: true });
  }
  const all = splitsOf({ nodes, placement: { ...placement, shards: rows } }, (nodeId) => reports.has(nodeId));
  const splits = new Map(all.map((split) => [split.row.id, { split: infoOf(split) }]));
  return keyspaces.map((keyspace) => {
    const shards = keyspace.shards.map((shard) => ({ ...shard, ...splits.get(shard.id) }));
    const movesLeft = shards.reduce((sum, { split }) => sum + (split?.count ?? 0), keyspace.movesLeft);
    return { ...keyspace, movesLeft, shards };
  });
}

export function oversizedShards({ shards, splitAtBytes }: KeyspaceInfo): readonly ShardInfo[] {
  return splitAtBytes === undefined ? [] : shards.filter(({ bytes }) => bytes > splitAtBytes);
}

function infoOf(split: Split): SplitInfo {
  const { reason, count } = split;
  if (reason === undefined) return { state: 'running', count, reason: null };
  const endsByItself = reason === 'busy' || reason === 'moving' || reason === 'repair';
  const state = reason === 'paused' ? reason : endsByItself ? 'waiting' : 'blocked';
  return { state, count, reason: waitText(split) ?? null };
}
