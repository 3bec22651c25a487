/**
 * Changes of the registry at the start of a new epoch: the recovered node is its only member; all others are removed,
 * and have to join again. Pure.
 */
import { encodeDelete } from '@kvorum/core/kv/command.js';
import { type BuiltRegistry, CLUSTER_KEY, nodeKey } from '../registry/build-registry.js';
import { encodeRowWrite } from '../registry/registry-shard.js';

/**
 * Nodes that join a new epoch become voters, even if the former cluster was a fixed one with a single voter, such as
 * `kvorum restore` creates. A new cluster begins with as many.
 */
const FEWEST_WANTED = 3;

/** Commands for the system shard; none if the cluster has no registry. */
export function registryCommands({ registry, rows }: BuiltRegistry, nodeId: number): readonly Uint8Array[] {
  const { cluster, nodes } = registry;
  if (cluster === undefined) return [];
  const others = [...nodes.values()].filter((node) => node.nodeId !== nodeId);
  const removals = others.map(({ nodeId: other, incarnation }) =>
    rewrite(rows, nodeKey(other), { nodeId: other, incarnation, state: 'removed', why: 'operator' }),
  );
  const own = rows.get(nodeKey(nodeId))?.raw;
  if (own === undefined || !nodes.has(nodeId)) {
    // The node's addresses are unknown here: it writes a new registry at its start, like the first node of a cluster.
    return [...removals, ...[CLUSTER_KEY, nodeKey(nodeId)].map((key) => encodeDelete(new TextEncoder().encode(key)))];
  }
  const { pin: _, replaces: __, ...kept } = own;
  const wantedVoters = Math.max(cluster.wantedVoters, FEWEST_WANTED);
  const alone = { ...rows.get(CLUSTER_KEY)?.raw, wantedVoters, firstVoters: [nodeId], minimumVoters: 1 };
  return [...removals, rewrite(rows, nodeKey(nodeId), { ...kept, state: 'active' }), rewrite(rows, CLUSTER_KEY, alone)];
}

function rewrite(rows: BuiltRegistry['rows'], key: string, row: object): Uint8Array {
  return encodeRowWrite({ key, row, modRevision: rows.get(key)?.modRevision ?? 0 });
}
