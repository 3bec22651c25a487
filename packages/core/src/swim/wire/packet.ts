/**
 * Datagrams after decryption and without their label: messages in layers of checksum, compression and compounds. This
 * file writes checksums and compounds, and reads all layers. If a part of a compound is bad, the others are still read,
 * since members pass on what others have sent.
 */
import { assert } from '../../base/assert.js';
import { byteAt } from '../../base/bytes.js';
import type { PacketMessage } from '../message.js';
import { readFields } from './fields.js';
import {
  INFLATED_BYTES_FREE,
  INFLATION_MAX,
  PACKET_INFLATED_BYTES_MAX,
  PACKET_LAYERS_MAX,
  PACKET_MESSAGES_MAX,
  PACKET_REFUSED_MAX,
} from './limits.js';
import { decompressLzw } from './lzw.js';
import { MessageType } from './message-type.js';
import { MsgpackReader } from './msgpack-reader.js';
import { decodePacketMessage } from './packet-message.js';
import { GossipWireError } from './wire-error.js';

/**
 * The checksum of IEEE 802.3 as an unsigned number: Node's `zlib.crc32`. For a full packet it is eight times as fast as
 * a table in JavaScript.
 */
export type Crc32 = (bytes: Uint8Array) => number;

/** The content of a datagram. */
export interface DecodedPacket {
  /** In the order in which they were sent. */
  readonly messages: readonly PacketMessage[];
  /** Why some parts, or all of them, could not be read. */
  readonly refused: readonly GossipWireError[];
}

/** Most parts in one compound; the count is a single byte. */
export const COMPOUND_PARTS_MAX = 255;

const CHECKSUM_HEADER_BYTES = 5;

/**
 * Combines up to {@link COMPOUND_PARTS_MAX} encoded messages of at most 65,535 bytes each. Adds 2 bytes, and 2 for each
 * part.
 */
export function encodeCompound(parts: readonly Uint8Array[]): Uint8Array {
  assert(parts.length <= COMPOUND_PARTS_MAX, 'a compound has at most 255 parts');
  let at = 2 + 2 * parts.length;
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + part.length, at));
  bytes[0] = MessageType.compound;
  bytes[1] = parts.length;
  for (const [n, part] of parts.entries()) {
    assert(part.length <= 0xffff, 'a part of a compound has at most 65,535 bytes');
    bytes[2 + 2 * n] = part.length >>> 8;
    bytes[3 + 2 * n] = part.length;
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

/** Adds a checksum, for members with protocol version 5. */
export function encodeChecked(bytes: Uint8Array, crc32: Crc32): Uint8Array {
  const checked = new Uint8Array(CHECKSUM_HEADER_BYTES + bytes.length);
  const crc = crc32(bytes);
  checked[0] = MessageType.checksum;
  for (let at = 1; at < CHECKSUM_HEADER_BYTES; at += 1) checked[at] = crc >>> (32 - 8 * at);
  checked.set(bytes, CHECKSUM_HEADER_BYTES);
  return checked;
}

/** Decodes a datagram. Never throws. The messages don't keep the packet in memory. */
export function decodePacket(bytes: Uint8Array, crc32: Crc32): DecodedPacket {
  const decoder = new PacketDecoder(crc32);
  decoder.read(bytes, PACKET_LAYERS_MAX);
  return decoder;
}

class PacketDecoder implements DecodedPacket {
  readonly messages: PacketMessage[] = [];
  readonly refused: GossipWireError[] = [];
  readonly #crc32: Crc32;
  #inflatedBytesLeft = PACKET_INFLATED_BYTES_MAX;

  constructor(crc32: Crc32) {
    this.#crc32 = crc32;
  }

  read(bytes: Uint8Array, layersLeft: number): void {
    const seen = this.messages.length + this.refused.length;
    if (seen > PACKET_MESSAGES_MAX || this.refused.length === PACKET_REFUSED_MAX) return;
    try {
      if (seen === PACKET_MESSAGES_MAX)
        throw new GossipWireError('tooLarge', `more than ${seen} messages in a datagram`);
      this.#readLayer(bytes, layersLeft);
    } catch (error) {
      if (!(error instanceof GossipWireError)) throw error;
      this.refused.push(error);
    }
  }

  #readLayer(bytes: Uint8Array, layersLeft: number): void {
    const type = bytes[0];
    if (type !== MessageType.checksum && type !== MessageType.compress && type !== MessageType.compound) {
      this.messages.push(decodePacketMessage(bytes));
      return;
    }
    if (layersLeft === 0) throw new GossipWireError('tooLarge', 'too many layers around a message');
    if (type === MessageType.compound) this.#readCompound(bytes, layersLeft - 1);
    else this.#readLayer(type === MessageType.checksum ? this.#check(bytes) : this.#inflate(bytes), layersLeft - 1);
  }

  #check(bytes: Uint8Array): Uint8Array {
    if (bytes.length < CHECKSUM_HEADER_BYTES) throw new GossipWireError('truncated', 'ends within a checksum');
    const rest = bytes.subarray(CHECKSUM_HEADER_BYTES);
    const expected =
      ((byteAt(bytes, 1) << 24) | (byteAt(bytes, 2) << 16) | (byteAt(bytes, 3) << 8) | byteAt(bytes, 4)) >>> 0;
    if (this.#crc32(rest) !== expected) throw new GossipWireError('checksum', 'wrong checksum');
    return rest;
  }

  #inflate(bytes: Uint8Array): Uint8Array {
    const bytesMax = this.#inflatedBytesLeft;
    // Aborted decompression has used up the limit, too, so the next part gets nothing.
    this.#inflatedBytesLeft = 0;
    const inflated = inflate(bytes, bytesMax);
    this.#inflatedBytesLeft = bytesMax - inflated.length;
    return inflated;
  }

  #readCompound(bytes: Uint8Array, layersLeft: number): void {
    const count = byteAt(bytes, 1);
    let at = 2 + 2 * count;
    for (let n = 0; n < count; n += 1) {
      const end = at + ((byteAt(bytes, 2 + 2 * n) << 8) | byteAt(bytes, 3 + 2 * n));
      if (end > bytes.length) throw new GossipWireError('truncated', `a compound lacks ${count - n} of its parts`);
      this.read(bytes.subarray(at, end), layersLeft);
      at = end;
    }
  }
}

/** Decompresses a message of type `compress`. Throws {@link GossipWireError}. */
export function inflate(bytes: Uint8Array, bytesMax: number): Uint8Array {
  const { Algo, Buf } = readFields(bytes, new MsgpackReader(bytes, 1));
  if (Algo !== 0) throw new GossipWireError('unknownType', `compression ${Algo}`);
  const [start, end] = Buf;
  const allowed = Math.max(INFLATED_BYTES_FREE, INFLATION_MAX * (end - start));
  return decompressLzw(bytes, start, end, Math.min(bytesMax, allowed));
}
