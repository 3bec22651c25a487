/**
 * Shared by all decoders of data from peers: their only error, and a reader that checks all bounds. Any input results
 * in a value or a {@link ProtocolError}, which closes the connection.
 */
import { isSafeU64, readU32, readU64 } from '@kvorum/core/base/bytes.js';

/** A peer broke the protocol, or its bytes were damaged. Closes the connection, never stops the node. */
export class ProtocolError extends Error {
  override readonly name = 'ProtocolError';
  readonly code = 'PEER_PROTOCOL';
  readonly retryable = true;
}

/** A kind of message that this version does not know. */
export class UnknownKindError extends ProtocolError {}

/** The bytes changed on the way. */
export class DamagedFrameError extends ProtocolError {}

/** A plain byte array with arbitrary content. Not a Buffer, whose `slice` does not copy. */
export function allocateBytes(length: number): Uint8Array {
  return new Uint8Array(Buffer.allocUnsafeSlow(length).buffer);
}

const textDecoder = new TextDecoder('utf-8', { fatal: true });
const textEncoder = new TextEncoder();

/** UTF-8 bytes of a text. */
export function encodeText(text: string): Uint8Array {
  return textEncoder.encode(text);
}

/** UTF-8 bytes of as much of a text as fits, without an incomplete character at the end. */
export function encodeTextUpTo(text: string, bytesMax: number): Uint8Array {
  const bytes = new Uint8Array(bytesMax);
  return bytes.subarray(0, textEncoder.encodeInto(text, bytes).written);
}

/** Removes control characters from a peer's text, because it goes to logs and terminals. */
export function printable(text: string): string {
  return text.replace(/\p{Cc}/gu, ' ');
}

export function writeU16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
}

/** Writes text after its u16 length, and returns the next position. */
export function writeText(bytes: Uint8Array, at: number, text: Uint8Array): number {
  writeU16(bytes, at, text.length);
  bytes.set(text, at + 2);
  return at + 2 + text.length;
}

/** Reads fields one after another. Byte fields are views. Every method throws {@link ProtocolError} beyond the end. */
export class ByteReader {
  #bytes: Uint8Array;
  #at: number;
  #end: number;

  /** Reads `bytes[start, end)`. */
  constructor(bytes: Uint8Array, start = 0, end = bytes.length) {
    this.#bytes = bytes;
    this.#at = start;
    this.#end = end;
  }

  /** Unread bytes. */
  get left(): number {
    return this.#end - this.#at;
  }

  u8(): number {
    const at = this.#take(1);
    return this.#bytes[at] ?? 0;
  }

  u16(): number {
    const at = this.#take(2);
    return (this.#bytes[at] ?? 0) | ((this.#bytes[at + 1] ?? 0) << 8);
  }

  u32(): number {
    return readU32(this.#bytes, this.#take(4));
  }

  /** A u64, which must be below 2^53. */
  u64(): number {
    const at = this.#take(8);
    if (!isSafeU64(this.#bytes, at)) throw new ProtocolError('a number above 2^53 - 1');
    return readU64(this.#bytes, at);
  }

  /** A view of the next `length` bytes. */
  bytes(length: number): Uint8Array {
    const at = this.#take(length);
    return this.#bytes.subarray(at, at + length);
  }

  /** A view of a byte string after its u32 length. */
  sizedBytes(): Uint8Array {
    return this.bytes(this.u32());
  }

  /** UTF-8 text of `length` bytes. */
  text(length: number): string {
    const bytes = this.bytes(length);
    try {
      return textDecoder.decode(bytes);
    } catch (cause) {
      throw new ProtocolError('invalid UTF-8', { cause });
    }
  }

  /** `length` bytes as hex digits. */
  hex(length: number): string {
    return this.bytes(length).toHex();
  }

  /** A reader of the next `length` bytes, which this one skips. */
  part(length: number): ByteReader {
    const at = this.#take(length);
    return new ByteReader(this.#bytes, at, at + length);
  }

  /** Throws if something is left. */
  expectEnd(): void {
    if (this.#at !== this.#end) throw new ProtocolError(`${this.#end - this.#at} unexpected bytes at the end`);
  }

  #take(length: number): number {
    const at = this.#at;
    if (length > this.#end - at) throw new ProtocolError(`truncated: needs ${length} bytes, has ${this.#end - at}`);
    this.#at = at + length;
    return at;
  }
}

/** Writes hex digits (an even number of them) as bytes, and returns the next position. */
export function writeHex(bytes: Uint8Array, at: number, digits: string): number {
  for (let digit = 0; digit < digits.length; digit += 2) {
    bytes[at + digit / 2] = Number.parseInt(digits.slice(digit, digit + 2), 16);
  }
  return at + digits.length / 2;
}
