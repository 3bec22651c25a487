/** How long the history of a keyspace will stay, for somebody who relies on it to undo a delete. Pure. */
import { isCache } from '@kvorum/core/kv/meta.js';
import { isFull } from '../placement/node-choice.js';
import type { Registry } from '../registry/registry.js';
import { historyLimits } from '../registry/settings.js';
import type { HistoryOutlook } from '../service/kv-service.js';

/** @param own this node, which knows of a shortage before its row says so. Of others, only the rows are known. */
export function historyOutlook(
  { cluster, nodes, placement }: Registry,
  keyspace: string,
  own: { readonly nodeId: number; readonly isShort: boolean },
): HistoryOutlook {
  const keepMs = historyLimits(cluster)?.keepMs;
  const row = placement.keyspaces.get(keyspace);
  if (isCache(row?.quota)) return { keepMs, risk: 'cache' };
  // `default` has no row, and is on every node.
  const holders = row?.shards.flatMap((id) => placement.shards.get(id)?.holders ?? []) ?? [own.nodeId, ...nodes.keys()];
  const isShort = holders.some((id) => isFull(nodes.get(id)) || (id === own.nodeId && own.isShort));
  return { keepMs, risk: isShort && keepMs !== undefined ? 'full' : undefined };
}
