/** A new cluster serves keys before it has its registry, which needs an election in the system shard. */
import { KvorumError } from '@kvorum/protocol';
import { waitUntil } from '../../env/wait-until.js';
import type { ClusterParts } from '../cluster-parts.js';
import { viewOf } from '../cluster-view.js';
import { REGISTRY_WAIT_MS } from '../limits.js';
import { membersUnwritten } from '../member-errors.js';

/** How often the registry is checked, in milliseconds. */
const POLL_MS = 25;

/**
 * Resolves when this node can change the registry.
 * @param untilMs how long to wait if all nodes are there; with an absent one, the refusal comes sooner
 */
export async function requireRegistry(parts: ClusterParts, untilMs = 0): Promise<void> {
  const { clock, peers, registry, self, shards } = parts;
  const hasRegistry = (): boolean => registry.local().cluster !== undefined;
  const isOneAway = (): boolean =>
    viewOf(parts, registry.local()).members.some(({ nodeId }) => nodeId !== self.nodeId && !peers.isConnected(nodeId));
  const isOver = (): boolean => hasRegistry() || shards.haveStopped();
  await waitUntil(clock, clock.nowMs() + REGISTRY_WAIT_MS, isOver, POLL_MS);
  await waitUntil(clock, untilMs, () => isOver() || isOneAway(), POLL_MS);
  if (!hasRegistry()) throw membersUnwritten();
  // A node that is joining applies the registry before the change that adds it.
  const isIn = (): boolean => shards.isMember(shards.systemShard) || shards.haveStopped();
  const endMs = Math.min(untilMs || Number.POSITIVE_INFINITY, clock.nowMs() + REGISTRY_WAIT_MS);
  if (await waitUntil(clock, endMs, isIn, POLL_MS)) return;
  const message = 'this node is joining or leaving the cluster; try again in a moment, or ask another node';
  throw new KvorumError('UNAVAILABLE', message, { mayHaveHappened: false });
}
