/** What a node writes to the registry: its own row, and the first registry of a cluster. */
import { replicasWithin } from './descriptors.js';
import type { NodeData } from './node-data.js';
import type { NodeParts } from './node-parts.js';
import { DEFAULT_SHARD } from '../registry/placement.js';
import { type FirstRegistry, firstRegistry } from '../registry/first-registry.js';
import type { NodeChange } from '../registry/changes.js';
import { takeBackLeaveOnStop } from '../registry/leave-on-stop.js';
import type { NodeRow } from '../registry/registry.js';
import { newClusterSettings, type SettingFields } from '../registry/settings.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import { firstCountOf, wantedVotersFor } from '../options/voters.js';

/** How this node's pin and state should change, given its present row. */
export function ownChange({ role }: Pick<ResolvedNodeOptions, 'role'>, row: NodeRow, isLeaving: boolean): NodeChange {
  const pin = role === 'learner' && row.pin === undefined ? ({ pin: 'learner' } as const) : {};
  // An interrupted stop may have left the node marked as leaving.
  return { ...pin, ...(isLeaving ? {} : takeBackLeaveOnStop(row)) };
}

/** What the planners must know about this node. */
export function ownLimits({ env, options }: Pick<NodeParts, 'env' | 'options'>): NodeChange {
  return options.storage === 'memory'
    ? { isInMemory: true }
    : { isInMemory: undefined, replicasMax: replicasWithin(env, options) };
}

/** Undefined while a node has not connected yet, and if another node has to write it. */
export function registryToMake(
  { data, deps, loop, options }: Pick<NodeParts, 'data' | 'deps' | 'loop' | 'options'>,
  rows: readonly NodeRow[],
): FirstRegistry | undefined {
  const { firstVoters, nodeId } = data;
  if (deps.firstMembers !== undefined || !firstVoters.includes(nodeId)) return undefined;
  const nodes = firstVoters.flatMap((id) => rows.filter((row) => row.nodeId === id && row.incarnation !== ''));
  if (nodes.length < firstVoters.length) return undefined;
  const { clusterName: name } = options;
  const expectedNodes = expectedNodesOf({ data, options });
  // The others correct their rows soon. Until then, a cluster that is all in memory must not look mixed.
  const withStorage = (row: NodeRow): NodeRow => (options.storage === 'memory' ? { ...row, isInMemory: true } : row);
  const registry = firstRegistry({
    name,
    wantedVoters: firstWantedVoters(data, options),
    expectedNodes,
    nodes: nodes.map(withStorage),
  });
  const hasAutoVoters = (data.directory.expectsOthers && options.voters === 'auto') || undefined;
  // After a recovery that could not keep the registry, only the shard still knows its quota.
  const defaultMaxBytes = loop.shard(DEFAULT_SHARD)?.machine?.quota?.maxBytes;
  return { ...registry, cluster: { ...registry.cluster, hasAutoVoters, defaultMaxBytes, ...firstSettings(data) } };
}

/** The settings that a cluster begins with. */
export function firstSettings({ directory }: Pick<NodeData, 'directory'>): SettingFields {
  return directory.restored?.settings ?? (directory.limitsHistory ? newClusterSettings : {});
}

/** Nodes that a new cluster needs before it accepts writes. A restored node serves alone, as a recovered one does. */
export function expectedNodesOf({ data, options }: Pick<NodeParts, 'data' | 'options'>): number {
  return data.directory.restored === undefined ? (options.bootstrapExpect ?? 1) : 1;
}

/** Used until the registry has a value. In a cluster that no other node can join, all initial nodes should vote. */
export function firstWantedVoters(
  { directory, firstVoters }: Pick<NodeData, 'directory' | 'firstVoters'>,
  { voters }: Pick<ResolvedNodeOptions, 'voters'>,
): number {
  return directory.expectsOthers ? firstCountOf(voters) : wantedVotersFor(firstVoters.length);
}
