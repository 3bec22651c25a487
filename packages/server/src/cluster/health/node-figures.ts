/**
 * What a node reports about its health to other nodes, as JSON. It starts with the node's identity, because another
 * node may run at the address of a former one.
 */
import { isCount, isObject } from '../../storage/sealed-file.js';
import { type RingView, ringViewIn } from '../../membership/gossip-keys/shared-ring.js';
import { badBody, decodeBody, encodeBody } from '../../membership/calls/peer-calls.js';
import type { SyncFigures } from './recent-syncs.js';

/** The permanent identity of a node: its id, its data directory and its cluster. */
export interface NodeIdentity {
  readonly nodeId: number;
  readonly incarnation: string;
  readonly clusterId: string;
}

export interface AwaitedNode {
  readonly nodeId: number;
  /** Why it is not connected; empty if unknown. */
  readonly obstacle: string;
}

export interface NodeFigures extends NodeIdentity {
  /** Can serve linearizable requests now. */
  readonly isReady: boolean;
  /** For the default keyspace, like leader and indexes. */
  readonly role: string;
  readonly leader: number | undefined;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  readonly syncs: SyncFigures | undefined;
  readonly gossipHealthScore: number | undefined;
  /** Fingerprints of its gossip keys; undefined if gossip is not encrypted, or the node has an older version. */
  readonly gossipKeys?: RingView | undefined;
  /**
   * Nodes that it waits for before its new cluster starts; undefined after that, or if the node has an older version.
   */
  readonly awaited?: readonly AwaitedNode[] | undefined;
  /** Its disk is full (`diskReserveBytes`); undefined if the node has an older version. */
  readonly isNoSpace?: boolean | undefined;
  /** Absolute path; undefined if its data is in memory, or the node has an older version. */
  readonly dataDir?: string | undefined;
  /** Problems that only the node itself can know, each as a sentence with what to do. */
  readonly warnings: readonly string[];
}

export function encodeFigures(figures: NodeFigures): Uint8Array {
  return encodeBody(figures);
}

/** Ignores unknown fields of newer versions. @throws PeerCallError */
export function decodeFigures(bytes: Uint8Array): NodeFigures {
  const body = decodeBody(bytes);
  const { nodeId, incarnation, clusterId } = body;
  if (!isCount(nodeId, 1)) throw badBody('nodeId');
  if (typeof incarnation !== 'string') throw badBody('incarnation');
  if (typeof clusterId !== 'string') throw badBody('clusterId');
  const { isReady, role, leader, appliedIndex, lastIndex, syncs, gossipHealthScore, gossipKeys, awaited, warnings } =
    body;
  const { isNoSpace, dataDir } = body;
  if (typeof isReady !== 'boolean') throw badBody('isReady');
  if (typeof role !== 'string') throw badBody('role');
  if (!isCount(appliedIndex, 0)) throw badBody('appliedIndex');
  if (!isCount(lastIndex, 0)) throw badBody('lastIndex');
  if (!Array.isArray(warnings)) throw badBody('warnings');
  const sentences: readonly unknown[] = warnings;
  return {
    nodeId,
    incarnation,
    clusterId,
    isReady,
    role,
    leader: isCount(leader, 1) ? leader : undefined,
    appliedIndex,
    lastIndex,
    syncs: syncsIn(syncs),
    gossipHealthScore: isCount(gossipHealthScore, 0) ? gossipHealthScore : undefined,
    gossipKeys: isObject(gossipKeys) ? ringViewIn(gossipKeys) : undefined,
    awaited: Array.isArray(awaited) ? awaited.flatMap(awaitedIn) : undefined,
    isNoSpace: typeof isNoSpace === 'boolean' ? isNoSpace : undefined,
    dataDir: typeof dataDir === 'string' ? dataDir : undefined,
    warnings: sentences.filter((sentence) => typeof sentence === 'string'),
  };
}

function awaitedIn(value: unknown): readonly AwaitedNode[] {
  if (!isObject(value)) return [];
  const { nodeId, obstacle } = value;
  return isCount(nodeId, 1) && typeof obstacle === 'string' ? [{ nodeId, obstacle }] : [];
}

function syncsIn(value: unknown): SyncFigures | undefined {
  if (!isObject(value)) return undefined;
  const { count, p50, p99 } = value;
  const isWhole = isCount(count, 1) && typeof p50 === 'number' && typeof p99 === 'number';
  return isWhole ? { count, p50, p99 } : undefined;
}
