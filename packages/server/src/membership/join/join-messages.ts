/** Messages between a node that wants to join and a node of the cluster, as bodies of calls. */
import { isCount, isHexId, isNodeIds, isObject, type SealedContent } from '../../storage/sealed-file.js';
import { parseAddress } from '../../options/address.js';
import { badBody, decodeBody, encodeBody } from '../calls/peer-calls.js';
import type { VouchedNode } from '../known-nodes.js';
import type { NodeRow, RemovedRow } from '../registry/registry.js';
import { BadRowError, parseNode } from '../registry/row-codec.js';

export const JOIN_CALL = 'join';
export const MEMBERSHIP_CALL = 'standing';
export const NODES_CALL = 'nodes';

/** A node asks to join. A repeated request with the same incarnation gets the same answer. */
export interface JoinRequest
  extends Pick<NodeRow, 'incarnation' | 'peerAddress' | 'clientAddress' | 'zone' | 'version'> {
  readonly clusterName: string;
  /** The cluster whose data the machine has: others may have the same name. */
  readonly clusterId?: string | undefined;
  readonly protocolMin: number;
  readonly protocolMax: number;
  /** The id that it would like to have. */
  readonly nodeId?: number | undefined;
  /** Set on a node that should never vote. Voters are chosen by the cluster. */
  readonly pin?: 'learner' | undefined;
  /** The node whose data this machine has lost. */
  readonly replaces?: { readonly nodeId: number; readonly incarnation: string } | undefined;
}

export interface JoinAnswer {
  readonly clusterId: string;
  readonly epoch: number;
  readonly nodeId: number;
  readonly firstVoters: readonly number[];
  /** All nodes, including this one. */
  readonly nodes: readonly NodeRow[];
}

/** A cluster, and how often it was recovered. */
export interface ClusterEpoch {
  readonly clusterId: string;
  readonly epoch: number;
}

/** A node that its peers refuse asks whether that is final. */
export interface MembershipRequest extends ClusterEpoch {
  readonly nodeId: number;
  readonly incarnation: string;
}

/** `unknown`: as far as the answering node knows, the cluster never had this node. */
export type MembershipAnswer = 'member' | 'unknown' | RemovedRow['why'];

export function encodeJoinRequest(request: JoinRequest): Uint8Array {
  return encodeBody(request);
}

/** @throws PeerCallError */
export function decodeJoinRequest(body: Uint8Array): JoinRequest {
  const content = decodeBody(body);
  const { clusterName, clusterId, protocolMin, protocolMax, nodeId, pin, replaces } = content;
  const { peerAddress, clientAddress, zone, version } = content;
  // The registry checks its rows; here it only has to be text.
  const text = (value: unknown, name: string): string => (typeof value === 'string' ? value : bad(name));
  return {
    clusterName: text(clusterName, 'clusterName'),
    clusterId: clusterId === undefined || isHexId(clusterId) ? clusterId : bad('clusterId'),
    incarnation: isHexId(content['incarnation']) ? content['incarnation'] : bad('incarnation'),
    peerAddress: text(peerAddress, 'peerAddress'),
    clientAddress: text(clientAddress, 'clientAddress'),
    zone: text(zone, 'zone'),
    version: text(version, 'version'),
    protocolMin: isCount(protocolMin, 1) ? protocolMin : bad('protocolMin'),
    protocolMax: isCount(protocolMax, 1) ? protocolMax : bad('protocolMax'),
    nodeId: nodeId === undefined || isCount(nodeId, 1) ? nodeId : bad('nodeId'),
    pin: pin === undefined || pin === 'learner' ? pin : bad('pin'),
    replaces: replaces === undefined ? undefined : readNode(replaces),
  };
}

/** @throws PeerCallError */
export function decodeJoinAnswer(bytes: Uint8Array): JoinAnswer {
  const content = decodeBody(bytes);
  const { nodeId, firstVoters, nodes } = content;
  return {
    ...readEpoch(content),
    nodeId: isCount(nodeId, 1) ? nodeId : bad('nodeId'),
    firstVoters: isNodeIds(firstVoters) ? firstVoters : bad('firstVoters'),
    nodes: Array.isArray(nodes) ? nodes.map(readRow) : bad('nodes'),
  };
}

export function encodeMembershipRequest({ clusterId, epoch, nodeId, incarnation }: MembershipRequest): Uint8Array {
  return encodeBody({ clusterId, epoch, nodeId, incarnation });
}

/** @throws PeerCallError */
export function decodeMembershipRequest(body: Uint8Array): MembershipRequest {
  const content = decodeBody(body);
  return { ...readEpoch(content), ...readNode(content) };
}

/** A node asks another one of its cluster for the list of nodes. */
export function encodeNodesRequest({ clusterId, epoch }: ClusterEpoch): Uint8Array {
  return encodeBody({ clusterId, epoch });
}

/** @throws PeerCallError */
export function decodeNodesRequest(body: Uint8Array): ClusterEpoch {
  return readEpoch(decodeBody(body));
}

/** @throws PeerCallError */
export function decodeNodesAnswer(bytes: Uint8Array): readonly VouchedNode[] {
  const { nodes } = decodeBody(bytes);
  const lines: readonly unknown[] = Array.isArray(nodes) ? nodes : bad('nodes');
  return lines.map((line) => {
    const { peerAddress } = isObject(line) ? line : {};
    const isAddress = typeof peerAddress === 'string' && parseAddress(peerAddress, 1) !== undefined;
    return { ...readNode(line), peerAddress: isAddress ? peerAddress : bad('peerAddress') };
  });
}

const memberships: readonly MembershipAnswer[] = ['member', 'unknown', 'left', 'replaced', 'operator'];

/** @throws PeerCallError */
export function decodeMembershipAnswer(bytes: Uint8Array): MembershipAnswer {
  const { standing } = decodeBody(bytes);
  return memberships.find((known) => known === standing) ?? bad('standing');
}

function readEpoch({ clusterId, epoch }: SealedContent): ClusterEpoch {
  return {
    clusterId: isHexId(clusterId) ? clusterId : bad('clusterId'),
    epoch: isCount(epoch, 1) ? epoch : bad('epoch'),
  };
}

function readNode(value: unknown): { readonly nodeId: number; readonly incarnation: string } {
  const { nodeId, incarnation } = isObject(value) ? value : {};
  return {
    nodeId: isCount(nodeId, 1) ? nodeId : bad('nodeId'),
    incarnation: isHexId(incarnation) ? incarnation : bad('incarnation'),
  };
}

function readRow(value: unknown): NodeRow {
  const raw: SealedContent = isObject(value) ? value : {};
  const { nodeId } = raw;
  try {
    const parsed = parseNode(raw, isCount(nodeId, 1) ? nodeId : 0);
    if (parsed.kind === 'node') return parsed.row;
  } catch (error) {
    if (!(error instanceof BadRowError)) throw error;
  }
  return bad('nodes');
}

function bad(field: string): never {
  throw badBody(field);
}
