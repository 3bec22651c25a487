/** The list of nodes that each node keeps in its data directory (file NODES), to find its cluster again. */
import {
  isHexId,
  isObject,
  requireFormat,
  encodeChecksummed,
  ChecksummedFileError,
  decodeChecksummed,
} from '../storage/checksummed-file.js';
import type { Address } from '../env/network.js';
import { formatAddress } from '../options/address.js';
import type { NodeRow } from '../registry/registry.js';
import { isNodeId } from '../registry/row-codec.js';

const FORMAT = 1;
const FILE_NAME = 'NODES';
const sources = ['registry', 'gossip', 'options'] as const;

/** Sources of addresses. */
export type NewsSource = (typeof sources)[number];

export interface KnownNode {
  readonly nodeId: number;
  /** Undefined until it is certain. */
  readonly incarnation?: string | undefined;
  /** The latest address from any source; empty for none. */
  readonly peerAddress: string;
  /** The last address from each source; only a different address counts as an update. */
  readonly addressFrom: Readonly<Partial<Record<NewsSource, string>>>;
}

/** A node, as reported by one that is certain of it. */
export type ReportedNode = Pick<NodeRow, 'nodeId' | 'incarnation' | 'peerAddress'>;

export interface KnownNodes {
  /** The cluster has a registry of its nodes, according to a node that can read it. */
  readonly hasRegistry: boolean;
  readonly nodes: readonly KnownNode[];
}

/**
 * Addresses to ask for decisions about this node, such as whether it was removed; the latest addresses first. Addresses
 * known only from gossip are left out, because anybody can claim them.
 */
export function witnessesOf(nodes: Iterable<KnownNode>, own: number | undefined): readonly string[] {
  const others = [...nodes].filter(({ nodeId }) => nodeId !== own);
  const certain = others.flatMap(({ peerAddress, addressFrom: { registry, options } }) =>
    [registry, options].flatMap((address) =>
      address === undefined ? [] : { address, isLatest: address === peerAddress },
    ),
  );
  // Callers may stop before the end of the list.
  const inTurn = [...certain.filter(({ isLatest }) => isLatest), ...certain];
  return [...new Set(inTurn.map(({ address }) => address))];
}

/** The address that the registry has for a node, or without one, the options. */
export function registeredAddressOf({ addressFrom }: KnownNode): string | undefined {
  return addressFrom.registry ?? addressFrom.options;
}

/** Nodes from the registry, a join answer or another member. */
export function nodesOfRows(rows: Iterable<ReportedNode>): KnownNodes {
  const nodes = [...rows].map(({ nodeId, incarnation, peerAddress }) => {
    return { nodeId, incarnation, peerAddress, addressFrom: { registry: peerAddress } };
  });
  return { hasRegistry: true, nodes };
}

/** Nodes from the options: their identity is known once they have connected. */
export function nodesOfPeers(peers: ReadonlyMap<number, Address>): KnownNodes {
  const nodes = [...peers].map(([nodeId, address]) => {
    const peerAddress = formatAddress(address);
    return { nodeId, peerAddress, addressFrom: { options: peerAddress } };
  });
  return { hasRegistry: false, nodes };
}

/** @param owner incarnation of the data directory */
export function encodeNodes(owner: string, { hasRegistry, nodes }: KnownNodes): Uint8Array {
  // `isManaged` and `told` are the names in stored files.
  const lines = nodes.map(({ addressFrom, ...node }) => ({ ...node, told: addressFrom }));
  return encodeChecksummed({
    format: FORMAT,
    owner,
    isManaged: hasRegistry,
    nodes: lines.sort((a, b) => a.nodeId - b.nodeId),
  });
}

/** @throws ChecksummedFileError */
export function decodeNodes(owner: string, bytes: Uint8Array): KnownNodes {
  const { format, owner: writtenBy, isManaged: hasRegistry, nodes } = decodeChecksummed(FILE_NAME, bytes);
  requireFormat(FILE_NAME, format, FORMAT);
  if (writtenBy !== owner) throw damaged('belongs to another data directory');
  if (typeof hasRegistry !== 'boolean' || !Array.isArray(nodes)) throw damaged('has no list of nodes');
  const lines: readonly unknown[] = nodes;
  return { hasRegistry, nodes: lines.map(parseNode) };
}

function parseNode(line: unknown): KnownNode {
  const { nodeId, incarnation, peerAddress, told: addressFrom } = isObject(line) ? line : {};
  const isWhole =
    isNodeId(nodeId) && (incarnation === undefined || isHexId(incarnation)) && typeof peerAddress === 'string';
  if (!isWhole || !isObject(addressFrom)) throw damaged('has an invalid line');
  const addresses = sources.flatMap((source) => {
    const address = addressFrom[source];
    return typeof address === 'string' ? [[source, address] as const] : [];
  });
  return { nodeId, incarnation, peerAddress, addressFrom: Object.fromEntries(addresses) };
}

function damaged(reason: string): ChecksummedFileError {
  return new ChecksummedFileError(FILE_NAME, reason);
}
