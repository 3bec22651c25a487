/**
 * What a node says about itself in gossip: who it is, its addresses, and which cluster it belongs to or looks for.
 * These are hints: everything is verified before anything changes.
 *
 * `KV`, the format's version, then fields as tag (1 byte), length (2 bytes, little-endian), content. Unknown tags are
 * skipped, so later versions may add some.
 */
import { GOSSIP_META_BYTES_MAX } from '@kvorum/core/swim/message.js';
import { ByteReader, encodeText, ProtocolError, writeHex } from '../transport/wire.js';

/** All fields except `incarnation`, `clusterName` and `peerAddress` may be missing. */
export interface GossipMeta {
  /** 0 if no cluster has assigned one yet. */
  readonly nodeId: number;
  /** Of the data directory: 16 hex digits. */
  readonly incarnation: string;
  /** 16 hex digits; undefined while the node looks for a cluster. */
  readonly clusterId: string | undefined;
  readonly clusterName: string;
  readonly peerAddress: string;
  /** Empty for none. */
  readonly clientAddress: string;
  readonly zone: string;
  /** Of the program. */
  readonly version: string;
  /** `bootstrapExpect` of a node that looks for a cluster; 0 for none. */
  readonly expectedNodes: number;
  /** Set on a node that should never vote. */
  readonly role?: 'learner' | undefined;
  /** Set on a node whose data came from a backup. */
  readonly isRestored?: true | undefined;
}

const MAGIC = 0x564b;
const FORMAT = 1;
const HEADER_BYTES = 3;
const FIELD_HEADER_BYTES = 3;

/** Numbers are part of the format. */
const tags = {
  nodeId: 1,
  incarnation: 2,
  clusterId: 3,
  clusterName: 4,
  peerAddress: 5,
  clientAddress: 6,
  zone: 7,
  version: 8,
  expectedNodes: 9,
  role: 10,
  isRestored: 11,
} as const;

/** The only role that is sent. */
const LEARNER = 1;

/** Left out in this order if the whole is too long: the registry has them, too. */
const spared: readonly (keyof GossipMeta)[] = ['version', 'zone', 'clientAddress'];

/** At most {@link GOSSIP_META_BYTES_MAX} bytes for names and addresses within the limits of their options. */
export function encodeGossipMeta(meta: GossipMeta): Uint8Array {
  let fields = fieldsOf(meta);
  for (const name of spared) {
    if (lengthOf(fields) <= GOSSIP_META_BYTES_MAX) break;
    fields = fields.filter(([tag]) => tag !== tags[name]);
  }
  const bytes = new Uint8Array(lengthOf(fields));
  bytes.set([MAGIC & 0xff, MAGIC >> 8, FORMAT]);
  let at = HEADER_BYTES;
  for (const [tag, content] of fields) {
    bytes.set([tag, content.length & 0xff, content.length >> 8], at);
    bytes.set(content, at + FIELD_HEADER_BYTES);
    at += FIELD_HEADER_BYTES + content.length;
  }
  return bytes;
}

/** Undefined if this is not the metadata of a node: other programs can use gossip, and anybody can send false data. */
export function decodeGossipMeta(bytes: Uint8Array): GossipMeta | undefined {
  if (bytes.length > GOSSIP_META_BYTES_MAX) return undefined;
  try {
    const reader = new ByteReader(bytes);
    if (reader.u16() !== MAGIC || reader.u8() !== FORMAT) return undefined;
    const found = new Map<number, ByteReader>();
    while (reader.left > 0) {
      const tag = reader.u8();
      if (found.has(tag)) return undefined;
      found.set(tag, reader.part(reader.u16()));
    }
    return readFields(found);
  } catch (error) {
    if (error instanceof ProtocolError) return undefined;
    throw error;
  }
}

type Field = readonly [tag: number, content: Uint8Array];

function fieldsOf(meta: GossipMeta): readonly Field[] {
  const hex = (digits: string): Uint8Array => {
    const bytes = new Uint8Array(digits.length / 2);
    writeHex(bytes, 0, digits);
    return bytes;
  };
  const fields: readonly Field[] = [
    [tags.nodeId, uint16(meta.nodeId)],
    [tags.incarnation, hex(meta.incarnation)],
    [tags.clusterId, hex(meta.clusterId ?? '')],
    [tags.clusterName, encodeText(meta.clusterName)],
    [tags.peerAddress, encodeText(meta.peerAddress)],
    [tags.clientAddress, encodeText(meta.clientAddress)],
    [tags.zone, encodeText(meta.zone)],
    [tags.version, encodeText(meta.version)],
    [tags.expectedNodes, uint16(meta.expectedNodes)],
    [tags.role, uint16(meta.role === 'learner' ? LEARNER : 0)],
    [tags.isRestored, uint16(meta.isRestored === true ? 1 : 0)],
  ];
  return fields.filter(([, content]) => content.length > 0);
}

/** Empty for 0. */
function uint16(value: number): Uint8Array {
  return value === 0 ? new Uint8Array(0) : Uint8Array.of(value & 0xff, value >> 8);
}

function lengthOf(fields: readonly Field[]): number {
  return fields.reduce((sum, [, content]) => sum + FIELD_HEADER_BYTES + content.length, HEADER_BYTES);
}

/** @throws ProtocolError */
function readFields(found: ReadonlyMap<number, ByteReader>): GossipMeta | undefined {
  const take = <T>(tag: number, none: T, read: (reader: ByteReader) => T): T => {
    const reader = found.get(tag);
    if (reader === undefined) return none;
    const value = read(reader);
    reader.expectEnd();
    return value;
  };
  const text = (reader: ByteReader): string => reader.text(reader.left);
  const id = (reader: ByteReader): string | undefined => reader.hex(8);
  const number = (reader: ByteReader): number => reader.u16();
  const incarnation = take(tags.incarnation, undefined, id);
  const meta = {
    nodeId: take(tags.nodeId, 0, number),
    clusterId: take(tags.clusterId, undefined, id),
    clusterName: take(tags.clusterName, '', text),
    peerAddress: take(tags.peerAddress, '', text),
    clientAddress: take(tags.clientAddress, '', text),
    zone: take(tags.zone, '', text),
    version: take(tags.version, '', text),
    expectedNodes: take(tags.expectedNodes, 0, number),
  };
  const role = take(tags.role, 0, number) === LEARNER ? { role: 'learner' as const } : {};
  const restored = take(tags.isRestored, 0, number) === 1 ? { isRestored: true as const } : {};
  const isWhole = incarnation !== undefined && meta.clusterName !== '' && meta.peerAddress !== '';
  return isWhole ? { ...meta, ...role, ...restored, incarnation } : undefined;
}
