/**
 * How a joining node gets its id. The incarnation of its data directory identifies it: a known one gets the row that it
 * already has.
 *
 * An id is assigned by one put, which succeeds only if the id's key never existed; the key stays for ever. If two nodes
 * assign two ids to the same newcomer, the first row counts (build-registry.ts). Pure.
 */
import { nodeIdMax } from '../options/option-table.js';
import type { BuiltRegistry } from './build-registry.js';
import { differs, isUsed, clusterOf, putNode, type Step } from './changes.js';
import type { NodeRow, Registry } from './registry.js';
import { RegistryError } from './registry-error.js';

/** Limit of nodes in one cluster; the leader of each shard sends every entry to all of them. */
export const NODES_MAX = 256;

/** The node that wants to join. */
export interface AdmissionRequest
  extends Pick<
    NodeRow,
    'incarnation' | 'peerAddress' | 'clientAddress' | 'zone' | 'version' | 'pin' | 'isInMemory' | 'isNew'
  > {
  /** The id it wants; default: the next free one. */
  readonly nodeId?: number | undefined;
  /** The node whose data this machine has lost. Its incarnation proves that this is the same machine. */
  readonly replaces?: { readonly nodeId: number; readonly incarnation: string } | undefined;
}

/** @throws RegistryError */
export function admissionStep(built: BuiltRegistry, request: AdmissionRequest): Step<NodeRow> {
  const { registry } = built;
  clusterOf(built);
  const { incarnation, peerAddress, clientAddress, zone, version, pin, replaces } = request;
  const introduction = { peerAddress, clientAddress, zone, version };
  const known = findByIncarnation(registry, incarnation);
  if (known !== undefined) {
    return differs(known, introduction) ? putNode(built, known.nodeId, introduction) : { kind: 'done', value: known };
  }
  const nodeId = freeId(built, request);
  if (replaces !== undefined) {
    const old = replacedRow(registry, replaces, incarnation);
    // First the old node is marked as lost. That is true even if the new one never arrives.
    if (old !== undefined && old.state !== 'lost') return putNode(built, old.nodeId, { state: 'lost' });
  }
  // The same address is no proof, because the old node may have moved. So that node only loses its grace time.
  const predecessor = replaces ?? [...registry.nodes.values()].find((other) => other.peerAddress === peerAddress);
  const row: NodeRow = { nodeId, incarnation, ...introduction, state: 'active', pin, replaces: predecessor?.nodeId };
  return putNode(built, nodeId, { ...row, isInMemory: request.isInMemory, isNew: request.isNew });
}

function findByIncarnation({ nodes, removed }: Registry, incarnation: string): NodeRow | undefined {
  for (const row of nodes.values()) if (row.incarnation === incarnation) return row;
  for (const row of removed.values()) {
    if (row.incarnation !== incarnation) continue;
    const message = `node ${row.nodeId}, which used this data directory, was removed for good: start the node with an empty directory`;
    throw new RegistryError('REMOVED', message);
  }
  return undefined;
}

function freeId(built: BuiltRegistry, { nodeId }: AdmissionRequest): number {
  const { nodes, removed, unreadable } = built.registry;
  if (nodes.size >= NODES_MAX) {
    throw new RegistryError(
      'TOO_MANY_NODES',
      `the cluster already has ${nodes.size} nodes, which is the limit: remove unused nodes with kvorum remove`,
    );
  }
  if (nodeId !== undefined && isUsed(built, nodeId)) {
    const message = `the node id ${nodeId} is taken, or was used before; the joining node gets a different id, so there is nothing to do`;
    throw new RegistryError('NODE_ID_TAKEN', message);
  }
  const next = nodeId ?? 1 + Math.max(0, ...nodes.keys(), ...removed.keys(), ...unreadable);
  if (next <= nodeIdMax) return next;
  // Somebody has used the highest id, so gaps are used.
  for (let gap = 1; nodeId === undefined && gap <= nodeIdMax; gap += 1) if (!isUsed(built, gap)) return gap;
  throw new RegistryError(
    'TOO_MANY_NODES',
    `no free node id: all from 1 to ${nodeIdMax} have been used. To add nodes, restore a backup into a new cluster`,
  );
}

/** The row of the replaced node; undefined if it is gone already. */
function replacedRow(
  { nodes, removed }: Registry,
  replaces: { readonly nodeId: number; readonly incarnation: string },
  newcomer: string,
): NodeRow | undefined {
  const { nodeId, incarnation } = replaces;
  const old = nodes.get(nodeId);
  const known = old ?? removed.get(nodeId);
  if (known === undefined) throw new RegistryError('UNKNOWN_NODE', `no node ${nodeId} to replace`);
  if (known.incarnation === incarnation && incarnation !== newcomer) return old;
  const message = `the joining node has old data of node ${nodeId}, but in this cluster, node ${nodeId} has a different data directory: start the joining node with an empty data directory`;
  throw new RegistryError('OTHER_INCARNATION', message);
}
