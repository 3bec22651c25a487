/** What the reports of shards mean for people. Pure. */
import { fullnessOf, fullnessText } from '@kvorum/server/internal/cluster/health/words.js';
import type { KeyspaceInfo, ShardInfo } from './cluster.js';
import { named } from './format.js';

/** From the worst to the best. They are also classes in the style sheet. */
export const levels = ['down', 'degraded', 'moving', 'ok'] as const;

export interface State {
  readonly level: (typeof levels)[number];
  readonly text: string;
}

export function stateOfKeyspace(keyspace: KeyspaceInfo): State {
  const { name, state, shards, wantedReplicas, movesLeft } = keyspace;
  if (state !== 'active') return { level: 'degraded', text: state };
  const stopped = shards.filter(({ hasMajority }) => !hasMajority).length;
  if (stopped > 0) {
    const part = shards.length === 1 ? '' : ` in ${stopped} of ${shards.length} shards`;
    return { level: 'down', text: `no majority${part}` };
  }
  const fullness = fullnessOf(keyspace);
  const hurt = hurtOf(shards);
  if (fullness === 'full') return { level: 'down', text: `${fullnessText(keyspace)}${hurt ? `; ${hurt.text}` : ''}` };
  if (hurt !== undefined) return hurt;
  if (name !== 'default' && shards.some(({ planned }) => planned.length < wantedReplicas))
    return { level: 'degraded', text: 'too few nodes' };
  if (fullness !== undefined) return { level: 'degraded', text: fullnessText(keyspace) };
  if (shards.some(({ split }) => split !== undefined)) return { level: 'moving', text: 'splitting' };
  return movesLeft > 0 ? { level: 'moving', text: 'moving' } : { level: 'ok', text: 'ok' };
}

export function stateOfShard(shard: ShardInfo, { quota }: KeyspaceInfo): State {
  const { replicas, planned, leader, hasMajority, split } = shard;
  if (!hasMajority) return { level: 'down', text: 'no majority' };
  const hurt = hurtOf([shard]);
  if (hurt !== undefined) return hurt;
  if (leader === null) return { level: 'degraded', text: 'no leader' };
  const arriving = planned.filter((nodeId) => !replicas.includes(nodeId));
  if (arriving.length > 0) return { level: 'moving', text: `moving to ${named('node', arriving)}` };
  const leaving = replicas.filter((nodeId) => !planned.includes(nodeId));
  if (leaving.length > 0) return { level: 'moving', text: `leaving ${named('node', leaving)}` };
  const fullness = fullnessOf({ quota, shards: [shard] });
  if (fullness === 'full') return { level: 'down', text: fullness };
  if (split === undefined) return { level: fullness ? 'degraded' : 'ok', text: fullness ?? 'ok' };
  if (split.state === 'blocked') return { level: 'degraded', text: `cannot split: ${split.reason}` };
  return { level: 'moving', text: split.state === 'running' ? 'splitting' : 'waits to split' };
}

export const roles = ['leader', 'follower', 'arriving', 'missing'] as const;

/** A corrupt replica counts as missing. Undefined if the node has no vote in the shard, and gets none. */
export function roleIn(shard: ShardInfo, nodeId: number): (typeof roles)[number] | undefined {
  if (shard.missing.includes(nodeId) || shard.corrupt.includes(nodeId)) return 'missing';
  if (shard.replicas.includes(nodeId)) return shard.leader === nodeId ? 'leader' : 'follower';
  return shard.planned.includes(nodeId) ? 'arriving' : undefined;
}

export function slotRange({ firstSlot, endSlot }: ShardInfo): string {
  return `${firstSlot}–${endSlot - 1}`;
}

function hurtOf(shards: readonly ShardInfo[]): State | undefined {
  const parts = (['missing', 'corrupt'] as const).flatMap((problem) => {
    const nodeIds = [...new Set(shards.flatMap((shard) => shard[problem]))].sort((a, b) => a - b);
    return nodeIds.length === 0 ? [] : [`${problem} on ${named('node', nodeIds)}`];
  });
  return parts.length === 0 ? undefined : { level: 'degraded', text: parts.join('; ') };
}
