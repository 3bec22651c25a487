/**
 * A node that is outvoted in the system shard may know keyspaces that the cluster has lost, and whose shard ids it has
 * given to others. Such replicas must not run: they would outvote those of another keyspace. So the node compares its
 * rows with those of a sound node.
 */
import type { PeersPart } from '../../cluster/cluster-parts.js';
import { shardsCall } from '../../membership/calls/call-table.js';
import { type AnswerCall, answerCall } from '../../membership/calls/peer-calls.js';
import type { Placement } from '../../registry/placement.js';
import type { Registry } from '../../registry/registry.js';
import { RegistryError } from '../../registry/registry-error.js';
import type { RegistryStore } from '../../registry/registry-store.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';

/** Time limit of one node's answer, in milliseconds. */
const ANSWER_MS_MAX = 2_000;

/** The rows of `own` that the cluster has, too. None if only older versions answer; undefined if nobody does. */
export async function confirmedShards(
  peers: PeersPart,
  clusterId: string,
  { nodes, placement }: Registry,
): Promise<Placement['shards'] | undefined> {
  if (placement.shards.size === 0) return placement.shards;
  let hasOldPeer = false;
  for (const nodeId of nodes.keys()) {
    if (!peers.isConnected(nodeId)) continue;
    try {
      const current = new Set((await peers.call(nodeId, shardsCall, { clusterId }, ANSWER_MS_MAX)).shards);
      return new Map([...placement.shards].filter(([shard]) => current.has(identityOf(placement, shard))));
    } catch (error) {
      if (!(error instanceof PeerCallError)) throw error;
      hasOldPeer ||= error.code === 'UNKNOWN_CALL';
    }
  }
  return hasOldPeer ? new Map() : undefined;
}

/** Answers such calls. */
export function answerShards(registry: Pick<RegistryStore, 'read'>, ownClusterId: string): [string, AnswerCall] {
  return answerCall(shardsCall, async ({ clusterId }) => {
    if (clusterId !== ownClusterId) throw new PeerCallError('UNREACHABLE', 'this node is in another cluster', true);
    const { placement } = await registry.read(true).catch((error: unknown) => {
      throw error instanceof RegistryError ? new PeerCallError('UNAVAILABLE', error.message, true) : error;
    });
    return { shards: [...placement.shards.keys()].map((shard) => identityOf(placement, shard)) };
  });
}

/** The id of a keyspace is random. The slots tell the children of different splits apart. */
function identityOf({ shards, keyspaces }: Placement, shard: number): string {
  const { keyspace = '', slots } = shards.get(shard) ?? {};
  return `${shard} ${keyspaces.get(keyspace)?.id} ${slots?.join('-')}`;
}
