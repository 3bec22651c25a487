/**
 * The three frames of the handshake. Their layout never changes: later versions may only append fields, and readers
 * skip unknown ones, so that nodes of any two versions can tell each other why they are incompatible.
 */
import { writeU32, writeU64 } from '@kvorum/core/base/bytes.js';
import type { Identity } from './transport.js';
import {
  ByteReader,
  encodeText,
  encodeTextUpTo,
  printable,
  ProtocolError,
  writeHex,
  writeText,
  writeU16,
} from './wire.js';

/** 'KVRM', read as a little-endian u32. */
export const MAGIC = 0x4d52564b;

/** The protocol of 0.7.0, with feature level 8 (feature-protocols.ts). Older nodes are refused. */
export const PROTOCOL_MIN = 9;
/** 10: feature level 9, and flow control (flow-control.ts). */
export const PROTOCOL_MAX = 10;

/** From this version on, the other end echoes marks and joins parts. */
export const MARKS_PROTOCOL = 10;

/** The version used by both ends: the highest that both support. */
export function protocolOf(own: Pick<Hello, 'protocolMax'>, peer: Pick<Hello, 'protocolMax'>): number {
  return Math.min(own.protocolMax, peer.protocolMax);
}

/** Longest client or peer address, in UTF-8 bytes. */
export const ADDRESS_BYTES_MAX = 512;

/** Longest run id, in UTF-8 bytes. */
const RUN_ID_BYTES_MAX = 64;

/** Longest name of a zone, in UTF-8 bytes. */
export const ZONE_BYTES_MAX = 64;

/** Longest version of a program, in UTF-8 bytes. */
export const VERSION_BYTES_MAX = 64;

/** Length limit of a refusal's message, in UTF-8 bytes. */
const REFUSAL_BYTES_MAX = 2048;

/** The purpose of a connection. */
export type Purpose = 'peer' | 'snapshot' | 'forwarding';

/** What a node sends first. Zone, version, run id and peer address are empty if its version is too old to send them. */
export interface Hello extends Identity {
  readonly purpose: Purpose;
}

/**
 * Why a node was refused. `busy` and `notReady` are temporary. `removed`: the node is no longer a member; confirm that
 * by a linearizable read before acting on it. The others need a person.
 */
export type RefusalReason =
  | 'protocolVersion'
  | 'otherCluster'
  | 'otherEpoch'
  | 'unknownNode'
  | 'sameNodeId'
  | 'wrongNode'
  | 'incarnation'
  | 'wrongDirection'
  | 'busy'
  | 'notReady'
  | 'removed'
  | 'secondProcess'
  | 'other';

/** Temporary reasons: the peer was just admitted, or is starting. */
export const PASSING_REASONS: ReadonlySet<RefusalReason> = new Set(['notReady', 'busy']);

/** A refusal: a reason code for programs, and a human-readable message. */
export interface Refusal {
  readonly reason: RefusalReason;
  readonly message: string;
  /** The refused node needs an upgrade. Not sent, so only the node that refuses knows it. */
  readonly isTooOld?: true;
}

/** Numbers are part of the format. */
const PURPOSES: readonly (Purpose | undefined)[] = [undefined, 'peer', 'snapshot', 'forwarding'];
const REASONS: readonly RefusalReason[] = [
  'other',
  'protocolVersion',
  'otherCluster',
  'otherEpoch',
  'unknownNode',
  'sameNodeId',
  'wrongNode',
  'incarnation',
  'wrongDirection',
  'busy',
  'notReady',
  'removed',
  'secondProcess',
];

const HELLO_FIXED_BYTES = 4 + 2 + 2 + 1 + 8 + 8 + 8 + 8 + 2;

export function encodeHello(hello: Hello): Uint8Array {
  const address = encodeText(hello.clientAddress);
  const texts = [hello.zone, hello.version, hello.runId, hello.peerAddress].map((text) => encodeText(text));
  let end = HELLO_FIXED_BYTES + address.length;
  const bytes = new Uint8Array(texts.reduce((sum, text) => sum + 2 + text.length, end));
  writeU32(bytes, 0, MAGIC);
  writeU16(bytes, 4, hello.protocolMin);
  writeU16(bytes, 6, hello.protocolMax);
  bytes[8] = PURPOSES.indexOf(hello.purpose);
  writeHex(bytes, 9, hello.clusterId);
  writeU64(bytes, 17, hello.epoch);
  writeU64(bytes, 25, hello.nodeId);
  writeHex(bytes, 33, hello.incarnation);
  writeU16(bytes, 41, address.length);
  bytes.set(address, HELLO_FIXED_BYTES);
  for (const text of texts) end = writeText(bytes, end, text);
  return bytes;
}

export function decodeHello(body: Uint8Array): Hello {
  const reader = new ByteReader(body);
  if (reader.u32() !== MAGIC) throw new ProtocolError('wrong magic number');
  const protocolMin = reader.u16();
  const protocolMax = reader.u16();
  const purpose = PURPOSES[reader.u8()];
  if (purpose === undefined) throw new ProtocolError('unknown purpose of a connection');
  const clusterId = reader.hex(8);
  const epoch = reader.u64();
  const nodeId = reader.u64();
  const incarnation = reader.hex(8);
  const addressBytes = reader.u16();
  if (addressBytes > ADDRESS_BYTES_MAX) throw new ProtocolError('the client address is too long');
  const clientAddress = reader.text(addressBytes);
  // The following fields were added later, so the hello of a node that is too old may end before any of them.
  const zone = reader.left === 0 ? '' : readName(reader, ZONE_BYTES_MAX);
  const version = reader.left === 0 ? '' : readName(reader, VERSION_BYTES_MAX);
  const runId = reader.left === 0 ? '' : readName(reader, RUN_ID_BYTES_MAX);
  const peerAddress = reader.left === 0 ? '' : readName(reader, ADDRESS_BYTES_MAX);
  const later = { zone, version, runId, peerAddress };
  return { protocolMin, protocolMax, purpose, clusterId, epoch, nodeId, incarnation, clientAddress, ...later };
}

/** "I have synced your incarnation; we use this protocol version." */
export function encodeWelcome(protocol: number): Uint8Array {
  const bytes = new Uint8Array(2);
  writeU16(bytes, 0, protocol);
  return bytes;
}

export function decodeWelcome(body: Uint8Array): number {
  return new ByteReader(body).u16();
}

export function encodeRefusal(refusal: Refusal): Uint8Array {
  const text = encodeTextUpTo(refusal.message, REFUSAL_BYTES_MAX);
  const bytes = new Uint8Array(4 + text.length);
  writeU16(bytes, 0, Math.max(0, REASONS.indexOf(refusal.reason)));
  writeText(bytes, 2, text);
  return bytes;
}

export function decodeRefusal(body: Uint8Array): Refusal {
  const reader = new ByteReader(body);
  const reason = REASONS[reader.u16()] ?? 'other';
  return { reason, message: printable(reader.text(reader.u16())) };
}

function readName(reader: ByteReader, bytesMax: number): string {
  const bytes = reader.u16();
  if (bytes > bytesMax) throw new ProtocolError('a name in the handshake is too long');
  return printable(reader.text(bytes));
}
