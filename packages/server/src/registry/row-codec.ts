/**
 * Rows of the registry as JSON. A row with an invalid required field is rejected as a whole. Unknown fields are from
 * newer versions, and are kept when a row is rewritten.
 */
import { Buffer } from 'node:buffer';
import { parseAddress } from '../options/address.js';
import { nodeIdMax } from '../options/option-table.js';
import { wantedVotersAllowed } from '../options/voters.js';
import { isCount, isObject } from '../storage/checksummed-file.js';
import { ADDRESS_BYTES_MAX, VERSION_BYTES_MAX, ZONE_BYTES_MAX } from '../transport/handshake-codec.js';
import {
  checked,
  count,
  type Field,
  hexId,
  Invalid,
  list,
  number,
  object,
  oneOf,
  optional,
  record,
  text,
  where,
} from './json-fields.js';
import type { ClusterRow, NodeRow, RemovedRow } from './registry.js';

/** A row as it is stored, with all its fields. */
export type RawRow = Readonly<Record<string, unknown>>;

/** The content of a node's row. */
export type ParsedNode =
  { readonly kind: 'node'; readonly row: NodeRow } | { readonly kind: 'removed'; readonly row: RemovedRow };

/** A required field is missing or invalid. */
export class BadRowError extends Error {
  override readonly name = 'BadRowError';
  readonly code = 'BAD_ROW';
  readonly retryable = false;
}

const CLUSTER_NAME_BYTES_MAX = 64;

/** Without repeats. */
export const nodeIds = where(list(checked(isNodeId)), (ids) => new Set(ids).size === ids.length);

const clusterRow: Field<ClusterRow> = object({
  format: oneOf([1]),
  name: textOfBytes(1, CLUSTER_NAME_BYTES_MAX),
  wantedVoters: oneOf(wantedVotersAllowed),
  hasAutoVoters: optional(oneOf([true])),
  firstVoters: where(nodeIds, (ids) => ids.length > 0),
  minimumVoters: count(0),
  historyMs: optional(count(0)),
  historyBytes: optional(count(0)),
  defaultMaxBytes: optional(count(1)),
});

const roomPart = optional(object({ limitBytes: count(1), otherBytes: number, keptBytes: optional(number) }));

/** The row of a node that is not removed. */
export const nodeRow: Field<NodeRow> = object({
  nodeId: count(1),
  incarnation: hexId,
  // A single node has port 0, because no other node connects to it.
  peerAddress: where(textOfBytes(1, ADDRESS_BYTES_MAX), (at) => parseAddress(at, 0) !== undefined),
  clientAddress: where(textOfBytes(0, ADDRESS_BYTES_MAX), (at) => at === '' || parseAddress(at, 1) !== undefined),
  zone: textOfBytes(0, ZONE_BYTES_MAX),
  version: textOfBytes(0, VERSION_BYTES_MAX),
  state: oneOf(['active', 'leaving', 'lost']),
  leaveOnStop: optional(oneOf([true])),
  pin: optional(oneOf(['voter', 'learner'])),
  replaces: optional(checked(isNodeId)),
  replicasMax: optional(count(0)),
  isShortOfSpace: optional(oneOf([true])),
  noRoomFor: optional(list(text)),
  room: optional(object({ memory: roomPart, disk: roomPart })),
  isInMemory: optional(oneOf([true])),
  isNew: optional(oneOf([true])),
  roundTripsMs: optional(record((value) => typeof value === 'number')),
});

const removedRow = object({ nodeId: count(1), incarnation: hexId, why: oneOf(['left', 'replaced', 'operator']) });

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
  const { format } = raw;
  if (format !== 1) throw new BadRowError(`its format is ${String(format)}; this version reads format 1`);
  return parse(clusterRow, raw);
}

/** @param nodeId from the row's key @throws BadRowError */
export function parseNode(raw: RawRow, nodeId: number): ParsedNode {
  if (raw['nodeId'] !== nodeId) throw badField('nodeId');
  if (raw['state'] === 'removed') return { kind: 'removed', row: parse(removedRow, raw) };
  return { kind: 'node', row: parse(nodeRow, raw) };
}

/** Whether `value` can be the id of a node. */
export function isNodeId(value: unknown): value is number {
  return isCount(value, 1) && value <= nodeIdMax;
}

function textOfBytes(min: number, max: number): Field<string> {
  return where(text, (value) => Buffer.byteLength(value) >= min && Buffer.byteLength(value) <= max);
}

/** @throws BadRowError */
export function parse<Row>(read: Field<Row>, raw: RawRow): Row {
  const row = read(raw, 'row');
  if (row instanceof Invalid) throw badField(row.field);
  return row;
}

function badField(field: string): BadRowError {
  return new BadRowError(`missing or invalid field ${field}`);
}
