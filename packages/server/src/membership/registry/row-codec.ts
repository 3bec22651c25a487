/**
 * Rows of the registry as JSON. A row with an invalid required field is rejected as a whole. Unknown fields are from
 * newer versions, and are kept when a row is rewritten.
 */
import { Buffer } from 'node:buffer';
import { parseAddress } from '../../options/address.js';
import { nodeIdMax } from '../../options/option-table.js';
import { wantedVotersAllowed } from '../../options/voters.js';
import { isCount, isHexId, isObject } from '../../storage/sealed-file.js';
import { CLIENT_ADDRESS_BYTES_MAX, VERSION_BYTES_MAX, ZONE_BYTES_MAX } from '../../transport/handshake-codec.js';
import type { ClusterRow, NodeRow, RemovedRow } from './registry.js';

/** A row as it is stored, with all its fields. */
export type RawRow = Readonly<Record<string, unknown>>;

/** The content of a node's row. */
export type ParsedNode =
  | { readonly kind: 'node'; readonly row: NodeRow }
  | { readonly kind: 'removed'; readonly row: RemovedRow };

/** A required field is missing or invalid. */
export class BadRowError extends Error {
  override readonly name = 'BadRowError';
  readonly code = 'BAD_ROW';
  readonly retryable = false;
}

const CLUSTER_NAME_BYTES_MAX = 64;
const states = ['active', 'leaving', 'lost'] as const;
const pins = ['voter', 'learner'] as const;
const reasons = ['left', 'replaced', 'operator'] as const;

/** Leaves out undefined fields. */
export function encodeRow(row: object): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(row));
}

/** @throws BadRowError */
export function decodeRow(bytes: Uint8Array): RawRow {
  let content: unknown;
  try {
    content = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes));
  } catch (error) {
    throw new BadRowError('invalid JSON', { cause: error });
  }
  if (!isObject(content)) throw new BadRowError('not an object');
  return content;
}

/** @throws BadRowError */
export function parseCluster(raw: RawRow): ClusterRow {
  const { format, name, wantedVoters, firstVoters, minimumVoters, historyMs, historyBytes } = raw;
  if (format !== 1) throw new BadRowError(`its format is ${String(format)}; this version reads format 1`);
  return {
    format,
    name: text('name', name, 1, CLUSTER_NAME_BYTES_MAX),
    wantedVoters: oneOf('wantedVoters', wantedVoters, wantedVotersAllowed),
    firstVoters: nodeIds('firstVoters', firstVoters),
    minimumVoters: isCount(minimumVoters, 0) ? minimumVoters : bad('minimumVoters'),
    ...(historyMs === undefined ? {} : { historyMs: isCount(historyMs, 0) ? historyMs : bad('historyMs') }),
    ...(historyBytes === undefined
      ? {}
      : { historyBytes: isCount(historyBytes, 0) ? historyBytes : bad('historyBytes') }),
  };
}

/** @param nodeId from the row's key @throws BadRowError */
export function parseNode(raw: RawRow, nodeId: number): ParsedNode {
  if (raw['nodeId'] !== nodeId) bad('nodeId');
  const incarnation = isHexId(raw['incarnation']) ? raw['incarnation'] : bad('incarnation');
  if (raw['state'] === 'removed') {
    return { kind: 'removed', row: { nodeId, incarnation, why: oneOf('why', raw['why'], reasons) } };
  }
  const { leaveOnStop, pin, replaces } = raw;
  const row = {
    nodeId,
    incarnation,
    // A single node has port 0, because no other node connects to it.
    peerAddress: address('peerAddress', raw['peerAddress'], 0),
    clientAddress: raw['clientAddress'] === '' ? '' : address('clientAddress', raw['clientAddress'], 1),
    zone: text('zone', raw['zone'], 0, ZONE_BYTES_MAX),
    version: text('version', raw['version'], 0, VERSION_BYTES_MAX),
    state: oneOf('state', raw['state'], states),
    ...(leaveOnStop === undefined ? {} : { leaveOnStop: oneOf('leaveOnStop', leaveOnStop, [true]) }),
    ...(pin === undefined ? {} : { pin: oneOf('pin', pin, pins) }),
    ...(replaces === undefined ? {} : { replaces: isNodeId(replaces) ? replaces : bad('replaces') }),
  };
  return { kind: 'node', row };
}

/** Whether `value` can be the id of a node. */
export function isNodeId(value: unknown): value is number {
  return isCount(value, 1) && value <= nodeIdMax;
}

function nodeIds(field: string, value: unknown): readonly number[] {
  if (!Array.isArray(value) || value.length === 0) return bad(field);
  const ids: readonly unknown[] = value;
  const valid = ids.filter(isNodeId);
  return valid.length === ids.length && new Set(valid).size === valid.length ? valid : bad(field);
}

function address(field: string, value: unknown, portMin: number): string {
  const found = text(field, value, 1, CLIENT_ADDRESS_BYTES_MAX);
  return parseAddress(found, portMin) === undefined ? bad(field) : found;
}

function text(field: string, value: unknown, bytesMin: number, bytesMax: number): string {
  if (typeof value !== 'string') return bad(field);
  const bytes = Buffer.byteLength(value);
  return bytes >= bytesMin && bytes <= bytesMax ? value : bad(field);
}

function oneOf<const T>(field: string, value: unknown, allowed: readonly T[]): T {
  return allowed.find((one) => one === value) ?? bad(field);
}

function bad(field: string): never {
  throw new BadRowError(`missing or invalid field ${field}`);
}
