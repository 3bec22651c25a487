/** Refuses a keyspace or a setting while a node is too old for it, and names that node. */
import { KEYSPACES_LEVEL, QUOTAS_LEVEL, SPLITS_LEVEL } from '@kvorum/core/kv/feature-level.js';
import { levelOfQuota } from '@kvorum/core/kv/meta.js';
import { KvorumError } from '@kvorum/protocol';
import { waitUntil } from '../../env/wait-until.js';
import type { QuotaOptions } from '../../placement/quotas.js';
import type { ClusterParts } from '../cluster-parts.js';
import { viewOf } from '../cluster-view.js';
import { listed, nameOf } from '../health/words.js';
import { REGISTRY_WAIT_MS } from '../limits.js';
import { membersUnwritten } from '../member-errors.js';

/** How often the level is checked, in milliseconds. */
const POLL_MS = 25;

export function requireQuotaLevel(parts: ClusterParts, quota: QuotaOptions, untilMs = 0): Promise<void> {
  const level = levelOfQuota(quota);
  return requireKeyspaceLevel(parts, untilMs, level > QUOTAS_LEVEL ? 'caches with evict-oldest' : 'quotas', level);
}

export function requireSplitLevel(parts: ClusterParts, untilMs = 0): Promise<void> {
  return requireKeyspaceLevel(parts, untilMs, 'splits', SPLITS_LEVEL);
}

/**
 * A new cluster serves keys before it has its registry and its feature level, which need an election in the system shard.
 * @param untilMs how long to wait for that if all nodes are there; the refusal for an old or absent node comes sooner
 */
export async function requireKeyspaceLevel(
  parts: ClusterParts,
  untilMs = 0,
  what = 'keyspaces',
  needed = KEYSPACES_LEVEL,
): Promise<void> {
  const { clock, peers, registry, shards } = parts;
  const isReady = (): boolean =>
    registry.local().cluster !== undefined && shards.featureLevel(shards.systemShard) >= needed;
  const nodesWith = (holds: (level: number | undefined) => boolean): readonly string[] =>
    viewOf(parts, registry.local())
      .members.filter(({ nodeId }) => holds(peers.featureLevelOf(nodeId)))
      .map(nameOf);
  const old = () => nodesWith((level = needed) => level < needed);
  const away = () => nodesWith((level) => level === undefined);
  const isOver = (): boolean => isReady() || old().length > 0 || shards.haveStopped();
  await waitUntil(clock, clock.nowMs() + REGISTRY_WAIT_MS, isOver, POLL_MS);
  await waitUntil(clock, untilMs, () => isOver() || away().length > 0, POLL_MS);
  if (isReady()) {
    // A node that is joining applies the registry before the change that adds it.
    const isIn = (): boolean => shards.isMember(shards.systemShard) || shards.haveStopped();
    const endMs = Math.min(untilMs || Number.POSITIVE_INFINITY, clock.nowMs() + REGISTRY_WAIT_MS);
    if (isIn() || (await waitUntil(clock, endMs, isIn, POLL_MS))) return;
    const message = 'this node is joining or leaving the cluster; try again in a moment, or ask another node';
    throw new KvorumError('UNAVAILABLE', message, { mayHaveHappened: false });
  }
  const steps = [
    ...(old().length === 0 ? [] : [`upgrade ${listed(old(), 'and')}`]),
    ...(away().length === 0 ? [] : [`start ${listed(away(), 'and')} with this version`]),
  ];
  if (steps.length === 0) throw membersUnwritten();
  const message = `${what} need this version of kvorum on all nodes: ${steps.join(', and ')}`;
  throw new KvorumError('UNAVAILABLE', message, { mayHaveHappened: false });
}
