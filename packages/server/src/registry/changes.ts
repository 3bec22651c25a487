/**
 * Changes of the registry as steps: each looks at the present registry, and returns the one row to write next, or
 * nothing if all is done. So several nodes can start, interrupt and repeat a change at any time. Pure.
 */
import { type KeyspaceRow, type PlacementChange, shardsHeldBy } from './placement.js';
import { type BuiltRegistry, CLUSTER_KEY, nodeKey } from './build-registry.js';
import { encodePlacementChange, isPlacementKey, keyspaceWrite } from './placement-rows.js';
import type { ClusterRow, NodeRow, Registry, RemovedRow } from './registry.js';
import { notManaged, RegistryError } from './registry-error.js';
import type { RowWrite } from './registry-shard.js';
import { BadRowError, parseCluster, parseNode, type RawRow } from './row-codec.js';

export type Step<T> =
  { readonly kind: 'done'; readonly value: T } | { readonly kind: 'put'; readonly write: RowWrite | Uint8Array };

/** What can change in a node's row. `pin: undefined` removes the pin. */
export type NodeChange = Partial<
  Pick<
    NodeRow,
    | 'peerAddress'
    | 'clientAddress'
    | 'zone'
    | 'version'
    | 'state'
    | 'leaveOnStop'
    | 'pin'
    | 'isShortOfSpace'
    | 'noRoomFor'
    | 'room'
    | 'isInMemory'
    | 'isNew'
    | 'replicasMax'
    | 'roundTripsMs'
  >
>;

/** A change, or a function that derives it from the present row. */
export type WantedNodeChange = NodeChange | ((row: NodeRow) => NodeChange);

/** What can change for the whole cluster. */
export type ClusterChange = Partial<
  Pick<
    ClusterRow,
    'wantedVoters' | 'hasAutoVoters' | 'minimumVoters' | 'historyMs' | 'historyBytes' | 'defaultMaxBytes'
  >
>;

/** A change, or a function that derives it from the present registry. */
export type WantedClusterChange = ClusterChange | ((registry: Registry) => ClusterChange);

/** Creates the registry. The cluster's own row comes last: while it is missing, the others do not count. */
export function createStep(
  built: BuiltRegistry,
  cluster: ClusterRow,
  nodes: readonly NodeRow[],
  keyspaces: readonly KeyspaceRow[] = [],
): Step<ClusterRow> {
  if (built.bad.some(({ key }) => key === CLUSTER_KEY)) throw unreadableRow(CLUSTER_KEY);
  const { registry } = built;
  if (registry.cluster !== undefined) return { kind: 'done', value: registry.cluster };
  const missing = nodes.find(({ nodeId }) => !isUsed(built, nodeId));
  if (missing !== undefined) return putNode(built, missing.nodeId, missing);
  const unwritten = keyspaces.find(({ name }) => !registry.placement.keyspaces.has(name));
  if (unwritten !== undefined) return { kind: 'put', write: keyspaceWrite(unwritten, 0) };
  return putCluster(built, cluster);
}

/** @throws RegistryError */
export function clusterStep(built: BuiltRegistry, wanted: WantedClusterChange): Step<ClusterRow> {
  const cluster = clusterOf(built);
  const change = typeof wanted === 'function' ? wanted(built.registry) : wanted;
  if (!differs(cluster, change)) return { kind: 'done', value: cluster };
  return putCluster(built, change);
}

/** @throws RegistryError */
export function nodeStep(built: BuiltRegistry, nodeId: number, wanted: WantedNodeChange): Step<NodeRow> {
  const row = nodeOf(built, nodeId);
  const change = typeof wanted === 'function' ? wanted(row) : wanted;
  if (row.state === 'lost' && change.state !== undefined && change.state !== 'lost') {
    throw new RegistryError(
      'NODE_LOST',
      `node ${nodeId} has lost its data and cannot return; remove the node: kvorum remove ${nodeId}`,
    );
  }
  return differs(row, change) ? putNode(built, nodeId, change) : { kind: 'done', value: row };
}

/** @throws RegistryError */
export function retireStep(built: BuiltRegistry, nodeId: number, why: RemovedRow['why']): Step<RemovedRow> {
  const { removed } = built.registry;
  const before = removed.get(nodeId);
  if (before !== undefined) return { kind: 'done', value: before };
  const { incarnation, state } = nodeOf(built, nodeId);
  if (state === 'active')
    throw new RegistryError(
      'NODE_ACTIVE',
      `node ${nodeId} is still a member; remove it first, with kvorum leave or kvorum remove`,
    );
  // Only an active node becomes a holder, so this stays true as long as the node's row is unchanged.
  requireReadablePlacement(built);
  const [held] = shardsHeldBy(built.registry.placement, nodeId);
  if (held !== undefined)
    throw new RegistryError(
      'NODE_ACTIVE',
      `node ${nodeId} still holds a replica of the keyspace ${held.keyspace}; to see its moves: kvorum rebalance`,
    );
  const { modRevision } = rowOf(built, nodeKey(nodeId));
  return {
    kind: 'put',
    write: { key: nodeKey(nodeId), row: { nodeId, incarnation, state: 'removed', why }, modRevision },
  };
}

/** The next writes to keyspaces and shards, given the present registry; undefined when nothing is left. */
export type WantedPlacementChange = (registry: Registry) => PlacementChange | undefined;

/** @throws RegistryError */
export function placementStep(built: BuiltRegistry, wanted: WantedPlacementChange): Step<Registry> {
  const { registry } = built;
  clusterOf(built);
  requireReadablePlacement(built);
  const change = wanted(registry);
  if (change === undefined) return { kind: 'done', value: registry };
  for (const { id, holders, recovery, parent } of change.shards ?? []) {
    // A node that is leaving may have the best copy of a stopped shard, or may have sealed a parent.
    const { shards } = registry.placement;
    const before = (shards.get(id) ?? shards.get(recovery?.of ?? parent ?? 0))?.holders ?? [];
    const inactive = holders.find((node) => !before.includes(node) && registry.nodes.get(node)?.state !== 'active');
    if (inactive !== undefined)
      throw new RegistryError('INVALID', `node ${inactive} is leaving, and cannot get a replica; use another node`);
  }
  return { kind: 'put', write: check('placement', () => encodePlacementChange(registry, change)) };
}

/** An unreadable row may name any node as a holder. */
function requireReadablePlacement({ bad }: BuiltRegistry): void {
  const row = bad.find(({ key }) => isPlacementKey(key));
  if (row !== undefined) throw unreadableRow(row.key);
}

/** The cluster's own row. @throws RegistryError */
export function clusterOf({ registry, bad }: BuiltRegistry): ClusterRow {
  if (registry.cluster !== undefined) return registry.cluster;
  if (bad.some(({ key }) => key === CLUSTER_KEY)) throw unreadableRow(CLUSTER_KEY);
  throw notManaged();
}

/** Whether the id was ever assigned. */
export function isUsed({ registry }: BuiltRegistry, nodeId: number): boolean {
  const { nodes, removed, unreadable } = registry;
  return nodes.has(nodeId) || removed.has(nodeId) || unreadable.has(nodeId);
}

/** Writes `change` to the node's row, or creates the row. @throws RegistryError */
export function putNode(built: BuiltRegistry, nodeId: number, change: Partial<NodeRow>): Step<never> {
  const key = nodeKey(nodeId);
  const { raw, modRevision } = rowOf(built, key);
  const row = { ...raw, ...change };
  check(key, () => parseNode(row, nodeId));
  return { kind: 'put', write: { key, row, modRevision } };
}

export function differs<Row extends object>(row: Row, change: Partial<Row>): boolean {
  const fields: readonly (readonly [string, unknown])[] = Object.entries(row);
  const now = new Map(fields);
  return Object.entries(change).some(([field, value]) => JSON.stringify(now.get(field)) !== JSON.stringify(value));
}

function putCluster(built: BuiltRegistry, change: Partial<ClusterRow>): Step<never> {
  const { raw, modRevision } = rowOf(built, CLUSTER_KEY);
  const row = { ...raw, ...change };
  check(CLUSTER_KEY, () => parseCluster(row));
  return { kind: 'put', write: { key: CLUSTER_KEY, row, modRevision } };
}

function nodeOf({ registry }: BuiltRegistry, nodeId: number): NodeRow {
  const { nodes, removed, unreadable } = registry;
  const row = nodes.get(nodeId);
  if (row !== undefined) return row;
  if (unreadable.has(nodeId)) throw unreadableRow(nodeKey(nodeId));
  if (removed.has(nodeId))
    throw new RegistryError('REMOVED', `node ${nodeId} was permanently removed; its id cannot be used again`);
  throw new RegistryError('UNKNOWN_NODE', `no node ${nodeId} in this cluster`);
}

function rowOf({ rows }: BuiltRegistry, key: string): { readonly raw: RawRow; readonly modRevision: number } {
  return rows.get(key) ?? { raw: {}, modRevision: 0 };
}

/** Refuses rows that could not be read again. */
function check<T>(key: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    if (!(error instanceof BadRowError)) throw error;
    throw new RegistryError(
      'INVALID',
      `the change to the cluster's members is invalid, and was not saved (${key}): ${error.message}`,
      false,
      error,
    );
  }
}

function unreadableRow(key: string): RegistryError {
  const message = `members cannot be changed, because the entry "${key}" in the list of members cannot be read. If the nodes run different versions of kvorum, upgrade all to the newest. Otherwise the entry is damaged: run kvorum backup, and restore that backup into a new cluster`;
  return new RegistryError('UNREADABLE', message);
}
