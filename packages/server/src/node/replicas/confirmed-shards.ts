/**
 * A node with a corrupt system shard uses the rows of a sound node.
 *
 * It may know keyspaces that the cluster has lost, and whose shard ids it has given to others. Such replicas must not
 * run: they would outvote those of another keyspace. And it must go on managing the shards that it leads: if all their
 * working voters are such nodes, none of those can leave until a sound node has got a vote.
 */
import type { RowsAtPeers } from '../../autopilot/placed-autopilot.js';
import type { PeersPart } from '../../cluster/cluster-parts.js';
import { readShardCall, replaceShardCall, shardsCall } from '../../membership/calls/call-table.js';
import { type AnswerCall, answerCall, badBody, type CallDefinition } from '../../membership/calls/peer-calls.js';
import { EMPTY_PLACEMENT, type Placement } from '../../registry/placement.js';
import type { Registry } from '../../registry/registry.js';
import { RegistryError } from '../../registry/registry-error.js';
import type { RegistryStore } from '../../registry/registry-store.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';

/** Time limit of one node's answer, in milliseconds. */
const ANSWER_MS_MAX = 2_000;

/** The rows of `own` that the cluster has, too. Undefined if nobody answers. */
export async function confirmedShards(
  peers: PeersPart,
  clusterId: string,
  own: Registry,
): Promise<Placement['shards'] | undefined> {
  const { placement } = own;
  if (placement.shards.size === 0) return placement.shards;
  const answer = await askAny(peers, own, shardsCall, { clusterId });
  if (answer === undefined) return undefined;
  const current = new Set(answer.shards);
  return new Map([...placement.shards].filter(([shard]) => current.has(identityOf(placement, shard))));
}

export function rowsAtPeers(peers: PeersPart, clusterId: string, own: Registry): RowsAtPeers {
  return {
    async read(shard) {
      const identity = identityOf(own.placement, shard);
      const answer = await askAny(peers, own, readShardCall, { clusterId, shard, identity });
      if (answer?.found === undefined) return EMPTY_PLACEMENT;
      const { keyspace, row, revision } = answer.found;
      const shards = new Map([[shard, { ...row, revision }]]);
      return { ...EMPTY_PLACEMENT, keyspaces: new Map([[keyspace.name, keyspace]]), shards };
    },
    async replaceShard({ revision }, row) {
      const answer = await askAny(peers, own, replaceShardCall, { clusterId, row, revision });
      return answer?.isReplaced === true;
    },
  };
}

/** Answers these calls. */
export function answerShards(
  registry: Pick<RegistryStore, 'read' | 'replaceShard'>,
  ownClusterId: string,
): readonly [string, AnswerCall][] {
  const unavailable = (error: unknown): never => {
    throw error instanceof RegistryError ? new PeerCallError('UNAVAILABLE', error.message, true) : error;
  };
  const read = async (clusterId: string): Promise<Placement> => {
    if (clusterId !== ownClusterId) throw new PeerCallError('UNREACHABLE', 'this node is in another cluster', true);
    return (await registry.read(true).catch(unavailable)).placement;
  };
  return [
    answerCall(shardsCall, async ({ clusterId }) => {
      const placement = await read(clusterId);
      return { shards: [...placement.shards.keys()].map((shard) => identityOf(placement, shard)) };
    }),
    answerCall(readShardCall, async ({ clusterId, shard, identity }) => {
      const placement = await read(clusterId);
      const row = placement.shards.get(shard);
      const keyspace = row && placement.keyspaces.get(row.keyspace);
      // Only a node with the row can stop its replica for a recovery. Until then, it must at least change nothing.
      const isCurrent = identity === identityOf(placement, shard) && row?.isStopped !== true;
      return { found: row && keyspace && isCurrent ? { keyspace, row, revision: row.revision } : undefined };
    }),
    answerCall(replaceShardCall, async ({ clusterId, row, revision }) => {
      const before = (await read(clusterId)).shards.get(row.id);
      if (before?.revision !== revision) return { isReplaced: false };
      if (!row.holders.every((nodeId) => before.holders.includes(nodeId))) throw badBody('body.row.holders');
      return { isReplaced: await registry.replaceShard(before, { ...row, revision }).catch(unavailable) };
    }),
  ];
}

/** The first answer, if there is one. */
async function askAny<Request, Answer>(
  peers: PeersPart,
  { nodes }: Registry,
  call: CallDefinition<Request, Answer>,
  request: Request,
): Promise<Answer | undefined> {
  for (const nodeId of nodes.keys()) {
    if (!peers.isConnected(nodeId)) continue;
    try {
      return await peers.call(nodeId, call, request, ANSWER_MS_MAX);
    } catch (error) {
      if (!(error instanceof PeerCallError)) throw error;
    }
  }
  return undefined;
}

/** The id of a keyspace is random. The slots tell the children of different splits apart. */
function identityOf({ shards, keyspaces }: Placement, shard: number): string {
  const { keyspace = '', slots } = shards.get(shard) ?? {};
  return `${shard} ${keyspaces.get(keyspace)?.id} ${slots?.join('-')}`;
}
