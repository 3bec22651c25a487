/** Cleanup of the registry itself: rows of nodes that are gone, and nodes that have been dead for too long. Pure. */
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import { memberKind } from '../shard/configuration/membership.js';
import { shardsHeldBy } from '../registry/placement.js';
import type { NodeRow, Registry, RemovedRow } from '../registry/registry.js';

/** `retire`: no shard has the node any more. `dismiss`: it is dead and not needed, so it should leave. */
export type CleanupTask =
  | { readonly kind: 'retire'; readonly nodeId: number; readonly why: RemovedRow['why'] }
  | { readonly kind: 'dismiss'; readonly nodeId: number };

/**
 * The first task to do. A node that holds a placed replica stays, even if it is dead: it may have the only copy.
 *
 * @param confStates of shards 0 and 1
 * @param isLongDead whether a node has been dead for so long that it is given up if it is a learner
 */
export function cleanupTask(
  { nodes, placement }: Registry,
  confStates: readonly ConfState[],
  isLongDead: (row: NodeRow) => boolean,
): CleanupTask | undefined {
  const isAnywhere = (nodeId: number, kinds: readonly string[]): boolean =>
    confStates.some((confState) => kinds.includes(memberKind(confState, nodeId)));
  const isHolder = (nodeId: number): boolean => shardsHeldBy(placement, nodeId).length > 0;
  for (const row of nodes.values()) {
    const { nodeId, state } = row;
    if (state !== 'active' && !isAnywhere(nodeId, ['voter', 'learner'])) {
      if (isHolder(nodeId)) continue;
      // A node that has moved to another address, and leaves later, must not join again.
      const isReplaced =
        state === 'leaving'
          ? successorsOf({ nodes }, nodeId).length > 0
          : [...nodes.values()].some(({ replaces }) => replaces === nodeId);
      return { kind: 'retire', nodeId, why: isReplaced ? 'replaced' : state === 'leaving' ? 'left' : 'operator' };
    }
    if (state === 'active' && isAnywhere(nodeId, ['learner']) && !isAnywhere(nodeId, ['voter']) && isLongDead(row)) {
      if (!isHolder(nodeId)) return { kind: 'dismiss', nodeId };
    }
  }
  return undefined;
}

/**
 * The later nodes that have joined at the peer address of this one: a machine that lost its data, or keeps none on disk,
 * is a new node at each start. Members that only exchange their addresses are no successors of each other.
 */
export function successorsOf({ nodes }: Pick<Registry, 'nodes'>, nodeId: number): readonly number[] {
  const address = nodes.get(nodeId)?.peerAddress;
  return [...nodes.values()].flatMap((other) =>
    other.nodeId > nodeId && other.replaces !== undefined && other.peerAddress === address ? other.nodeId : [],
  );
}
