/**
 * Builds the registry from the rows of one revision of the system shard. Pure.
 *
 * The key of a node is written once and never deleted: a removed node keeps its row, which says so. So an id is never
 * reused, even if a delayed write arrives later.
 */
import { readPlacement } from './placement-rows.js';
import type { ClusterRow, NodeRow, Registry, RemovedRow } from './registry.js';
import { BadRowError, decodeRow, isNodeId, parseCluster, parseNode, type RawRow } from './row-codec.js';

export const CLUSTER_KEY = 'cluster';
export const NODES_PREFIX = 'nodes/';

/** One key in the shard. */
export interface StoredRow {
  readonly key: string;
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
}

/** What a write of a row is based on. */
export interface KnownRow {
  readonly raw: RawRow;
  readonly modRevision: number;
}

/** An unreadable row, with the reason. */
export interface BadRow {
  readonly key: string;
  readonly modRevision: number;
  readonly reason: string;
}

export interface BuiltRegistry {
  readonly registry: Registry;
  /** Readable rows, by key. */
  readonly rows: ReadonlyMap<string, KnownRow>;
  readonly bad: readonly BadRow[];
}

/** The key of a node's row. */
export function nodeKey(nodeId: number): string {
  return `${NODES_PREFIX}${nodeId}`;
}

function nodeIdOf(key: string): number | undefined {
  const nodeId = Number(key.slice(NODES_PREFIX.length));
  return isNodeId(nodeId) && nodeKey(nodeId) === key ? nodeId : undefined;
}

/**
 * @param stored the rows of the registry; others are ignored
 * @param earlier the registry at an earlier revision, whose unchanged shards are not parsed again
 */
export function buildRegistry(stored: readonly StoredRow[], revision: number, earlier?: Registry): BuiltRegistry {
  const rows = new Map<string, KnownRow>();
  const bad: BadRow[] = [];
  const unreadable = new Set<number>();
  const nodes: (NodeRow & { readonly since: number })[] = [];
  const removed = new Map<number, RemovedRow>();
  let cluster: ClusterRow | undefined;
  for (const { key, value, createRevision, modRevision } of stored) {
    if (key !== CLUSTER_KEY && !key.startsWith(NODES_PREFIX)) continue;
    const nodeId = nodeIdOf(key);
    try {
      const raw = decodeRow(value);
      if (key === CLUSTER_KEY) {
        cluster = parseCluster(raw);
      } else {
        if (nodeId === undefined) throw new BadRowError('an entry in the list of members has no node id');
        const parsed = parseNode(raw, nodeId);
        if (parsed.kind === 'removed') removed.set(nodeId, parsed.row);
        else nodes.push({ ...parsed.row, since: createRevision });
      }
      rows.set(key, { raw, modRevision });
    } catch (error) {
      if (!(error instanceof BadRowError)) throw error;
      bad.push({ key, modRevision, reason: error.message });
      if (nodeId !== undefined) unreadable.add(nodeId);
    }
  }
  const { placement, bad: badPlacement } = readPlacement(stored, earlier?.placement);
  const registry = { revision, cluster, ...withoutDoubles(nodes, removed), unreadable, placement };
  return { registry, rows, bad: [...bad, ...badPlacement] };
}

/**
 * Two nodes that admit the same newcomer at once may give it two ids. The first one written counts, for ever; the other
 * one stays unused.
 */
function withoutDoubles(
  found: readonly (NodeRow & { readonly since: number })[],
  removed: Map<number, RemovedRow>,
): Pick<Registry, 'nodes' | 'removed'> {
  const nodes = new Map<number, NodeRow>();
  const owners = new Set([...removed.values()].map(({ incarnation }) => incarnation));
  for (const { since: _, ...row } of [...found].sort((a, b) => a.since - b.since)) {
    const { nodeId, incarnation } = row;
    if (owners.has(incarnation)) removed.set(nodeId, { nodeId, incarnation, why: 'replaced' });
    else nodes.set(nodeId, row);
    owners.add(incarnation);
  }
  return { nodes: new Map([...nodes].sort(([a], [b]) => a - b)), removed };
}
