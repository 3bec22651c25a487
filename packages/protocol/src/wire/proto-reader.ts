/**
 * Decodes protobuf fields from untrusted bytes, in one pass. Never allocates memory for a length that the bytes only
 * claim: byte fields are views, and text and list items are limited. Must never read past `end`.
 */
import { ProtoError } from './proto-error.js';

/** This package has no types of a runtime. */
declare const TextDecoder: new (label: string, options: object) => { decode(bytes: Uint8Array): string };
/** Strict, as proto3 requires. A byte order mark is part of the text. */
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** The maximum depth of nested messages, including the outermost. */
export const messageDepthMax = 64;
/**
 * The maximum number of items in all repeated fields of a message, because an item of two bytes becomes an object of a
 * hundred.
 */
export const messageItemsMax = 65_536;

/** The default of byte fields. */
export const EMPTY_BYTES = new Uint8Array(0);

const TWO_32 = 0x1_0000_0000;

/** Reads one message with all messages inside it. */
export class ProtoReader {
  /** The position of the next field. */
  at = 0;
  /** The end of the current message. */
  end: number;
  readonly #bytes: Uint8Array;
  #depth = 0;
  #items = 0;
  /** The halves of the last varint, unsigned. */
  #low = 0;
  #high = 0;

  constructor(bytes: Uint8Array) {
    // The views of a Buffer take twice as long to create, and slow down all code that also sees plain arrays.
    this.#bytes =
      bytes.constructor === Uint8Array ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
    this.end = bytes.length;
  }

  /** Field number and wire type of the next field. */
  tag(): number {
    this.#varint();
    if (this.#high !== 0 || this.#low < 8) throw new ProtoError('invalid field number');
    return this.#low;
  }

  /** Skips a field that is unknown, or has the wrong wire type. */
  skip(tag: number): void {
    switch (tag & 7) {
      case 0:
        this.#varint();
        return;
      case 1:
        this.#advance(8);
        return;
      case 2:
        this.#advance(this.#length());
        return;
      case 5:
        this.#advance(4);
        return;
      default:
        throw new ProtoError(`wire type ${tag & 7} is not supported`);
    }
  }

  /** A view of the input. */
  bytes(): Uint8Array {
    const length = this.#length();
    const start = this.at;
    this.at = start + length;
    return length === 0 ? EMPTY_BYTES : this.#bytes.subarray(start, start + length);
  }

  string(): string {
    const bytes = this.bytes();
    try {
      return bytes.length === 0 ? '' : decoder.decode(bytes);
    } catch {
      throw new ProtoError('text is not UTF-8');
    }
  }

  bool(): boolean {
    this.#varint();
    return this.#low !== 0 || this.#high !== 0;
  }

  uint32(): number {
    this.#varint();
    return this.#low;
  }

  /** Also for enums, whose unknown values are kept. */
  int32(): number {
    this.#varint();
    return this.#low | 0;
  }

  uint64(): bigint {
    this.#varint();
    return (BigInt(this.#high) << 32n) | BigInt(this.#low);
  }

  int64(): bigint {
    return BigInt.asIntN(64, this.uint64());
  }

  /** A counter below 2^53. */
  uint64Number(): number {
    this.#varint();
    if (this.#high > 0x1f_ffff) throw new ProtoError('number above 2^53 - 1');
    return this.#high * TWO_32 + this.#low;
  }

  /** A number between -2^53 and 2^53. */
  int64Number(): number {
    this.#varint();
    const value = (this.#high | 0) * TWO_32 + this.#low;
    if (!Number.isSafeInteger(value)) throw new ProtoError('number beyond 2^53 - 1');
    return value;
  }

  /** Any int64; one beyond the safe integers becomes the nearest of them. */
  int64Clamped(): number {
    this.#varint();
    const value = (this.#high | 0) * TWO_32 + this.#low;
    return Math.max(Math.min(value, Number.MAX_SAFE_INTEGER), Number.MIN_SAFE_INTEGER);
  }

  fixed64(): bigint {
    const start = this.at;
    this.#advance(8);
    return (BigInt(this.#fixed32At(start + 4)) << 32n) | BigInt(this.#fixed32At(start));
  }

  /** Reads a nested message. If the field occurs again, protobuf merges it into `base`. */
  message<T>(read: (reader: ProtoReader, base?: T) => T, base?: T): T {
    const outer = this.open();
    const value = read(this, base);
    this.close(outer);
    return value;
  }

  /** Enters a length-delimited field. Returns the argument for {@link close}. */
  open(): number {
    const length = this.#length();
    const outer = this.end;
    this.#depth += 1;
    if (this.#depth > messageDepthMax) throw new ProtoError(`more than ${messageDepthMax} nested messages`);
    this.end = this.at + length;
    return outer;
  }

  close(outer: number): void {
    this.end = outer;
    this.#depth -= 1;
  }

  /** Counts an item of a repeated field. Call it before reading the item. */
  item(): this {
    this.#items += 1;
    if (this.#items > messageItemsMax) throw new ProtoError(`more than ${messageItemsMax} items`);
    return this;
  }

  #length(): number {
    this.#varint();
    if (this.#high !== 0 || this.#low > this.end - this.at)
      throw new ProtoError('the length of a field goes past the end of the message');
    return this.#low;
  }

  #advance(byteCount: number): void {
    if (byteCount > this.end - this.at) throw new ProtoError('the length of a field goes past the end of the message');
    this.at += byteCount;
  }

  #byte(): number {
    if (this.at >= this.end) throw new ProtoError('incomplete number');
    return this.#bytes[this.at++] ?? 0;
  }

  #varint(): void {
    const first = this.#byte();
    this.#high = 0;
    this.#low = first;
    if (first >= 0x80) this.#longVarint(first & 0x7f);
  }

  /** Continues after the first byte. Drops bits beyond the 64th, as protobuf requires. */
  #longVarint(first: number): void {
    let low = first;
    for (let shift = 7; shift < 28; shift += 7) {
      const byte = this.#byte();
      low |= (byte & 0x7f) << shift;
      if (byte < 0x80) {
        this.#low = low;
        return;
      }
    }
    let byte = this.#byte();
    this.#low = (low | (byte << 28)) >>> 0;
    let high = (byte & 0x7f) >> 4;
    for (let shift = 3; byte >= 0x80; shift += 7) {
      if (shift > 31) throw new ProtoError('a varint is longer than 10 bytes');
      byte = this.#byte();
      high |= (byte & 0x7f) << shift;
    }
    this.#high = high >>> 0;
  }

  #fixed32At(at: number): number {
    const bytes = this.#bytes;
    const high = ((bytes[at + 3] ?? 0) << 8) | (bytes[at + 2] ?? 0);
    return ((high << 16) | ((bytes[at + 1] ?? 0) << 8) | (bytes[at] ?? 0)) >>> 0;
  }
}
