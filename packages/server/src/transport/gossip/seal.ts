/**
 * The outer layers of gossip: a label that separates clusters, encryption, and checksums of datagrams. If there are
 * keys, only encrypted messages are accepted, unless `verifyIncoming` is off. That and `verifyOutgoing` are for the
 * time in which a cluster introduces encryption.
 */
import { crc32 } from 'node:zlib';
import { MessageType } from '@kvorum/core/swim/wire/message-type.js';
import { encodeChecked } from '@kvorum/core/swim/wire/packet.js';
import type { Random } from '../../env/env.js';
import { decrypt, ENCRYPTION_BYTES, encrypt } from './encryption.js';
import type { KeyRing } from './key-ring.js';
import { NO_LABEL, OTHER_LABEL, SealError } from './refusal.js';

/** Length limit of a label. */
export const GOSSIP_LABEL_BYTES_MAX = 255;
/** Before an encrypted message of a stream: the type and the length. */
export const STREAM_HEADER_BYTES = 5;
const CHECKSUM_BYTES = 5;
/** Before a label: the type and the length. */
export const LABEL_HEADER_BYTES = 2;
const NOTHING = new Uint8Array(0);

export interface SealOptions {
  /** Empty for none. */
  readonly label: string;
  /** Refuses unencrypted messages if there are keys. */
  readonly verifyIncoming: boolean;
  /** Encrypts if there are keys. */
  readonly verifyOutgoing: boolean;
}

export interface SealDeps {
  readonly random: Random;
  readonly keyRing: KeyRing;
}

/** Wraps and unwraps packets, and wraps messages of streams; `stream-opener.ts` unwraps those. */
export class Seal {
  readonly keyRing: KeyRing;
  readonly verifyIncoming: boolean;
  /** As bytes; empty for none. */
  readonly label: Uint8Array;
  readonly #labelHeader: Uint8Array;
  readonly #random: Random;
  readonly #verifyOutgoing: boolean;

  constructor({ random, keyRing }: SealDeps, { label, verifyIncoming, verifyOutgoing }: SealOptions) {
    this.keyRing = keyRing;
    this.verifyIncoming = verifyIncoming;
    this.label = new TextEncoder().encode(label);
    if (this.label.length > GOSSIP_LABEL_BYTES_MAX) throw new RangeError('a gossip label must not exceed 255 bytes');
    const { length } = this.label;
    this.#labelHeader = length === 0 ? NOTHING : Uint8Array.of(MessageType.label, length, ...this.label);
    this.#random = random;
    this.#verifyOutgoing = verifyOutgoing;
  }

  /** Maximum overhead of {@link Seal.closePacket}. */
  get packetOverheadBytes(): number {
    return CHECKSUM_BYTES + this.#labelHeader.length + (this.keyRing.isOn ? ENCRYPTION_BYTES : 0);
  }

  /** Wraps a datagram. */
  closePacket(bytes: Uint8Array, usesCrc: boolean): Uint8Array {
    const checked = usesCrc ? encodeChecked(bytes, crc32) : bytes;
    const key = this.#writingKey();
    if (key === undefined) return this.#labelHeader.length === 0 ? checked : concat([this.#labelHeader, checked]);
    return concat([this.#labelHeader, ...encrypt(checked, key, this.label, this.#random)]);
  }

  /** Returns the content of a datagram, as a view or as new bytes. Throws {@link SealError}. */
  openPacket(bytes: Uint8Array): Uint8Array {
    const inner = this.#withoutLabel(bytes);
    if (!this.keyRing.isOn) return inner;
    try {
      return decrypt(inner, this.keyRing.secrets, this.label);
    } catch (error) {
      if (this.verifyIncoming) throw error;
      return inner;
    }
  }

  /** Wraps one message of a stream. The dialer sends the label first. */
  closeStream(bytes: Uint8Array, isDialer: boolean): Uint8Array {
    const labelHeader = isDialer ? this.#labelHeader : NOTHING;
    const key = this.#writingKey();
    if (key === undefined) return concat([labelHeader, bytes]);
    const header = new Uint8Array(STREAM_HEADER_BYTES);
    header[0] = MessageType.encrypt;
    new DataView(header.buffer).setUint32(1, bytes.length + ENCRYPTION_BYTES);
    return concat([labelHeader, header, ...encrypt(bytes, key, this.streamContext(header), this.#random)]);
  }

  /** Additional data that an encrypted message of a stream is authenticated with. */
  streamContext(header: Uint8Array): Uint8Array {
    return concat([header, this.label]);
  }

  #writingKey(): KeyRing['primary'] {
    return this.#verifyOutgoing ? this.keyRing.primary : undefined;
  }

  #withoutLabel(bytes: Uint8Array): Uint8Array {
    const header = this.#labelHeader;
    if (bytes[0] !== MessageType.label) {
      if (header.length > 0) throw new SealError('label', NO_LABEL);
      return bytes;
    }
    const isOurs = header.length > 0 && Buffer.compare(header, bytes.subarray(0, header.length)) === 0;
    if (!isOurs) throw new SealError('label', OTHER_LABEL);
    return bytes.subarray(LABEL_HEADER_BYTES + this.label.length);
  }
}

function concat(parts: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}
