/**
 * Encodes protobuf messages from the last byte to the first. So the length of a nested message is known when it has to
 * be written, without measuring or moving anything. Fields must be written in descending order of their numbers.
 *
 * Messages share large blocks of memory. A message keeps its block in memory, so copy it to keep it for long.
 */
import { ProtoError } from './proto-error.js';

/** This package has no types of a runtime. */
declare const TextEncoder: new () => { encode(text: string): Uint8Array };
const encoder = new TextEncoder();

const BLOCK_BYTES = 1 << 16;
/** For the fields that come before a large value, such as its key. */
const SPARE_BYTES = 4096;
/** Two varints: the tag of a field, and its value or length. */
const HEAD_BYTES_MAX = 15;
const TWO_28 = 0x1000_0000;
const TWO_32 = 0x1_0000_0000;
const UINT64_MAX = 0xffff_ffff_ffff_ffffn;
/** Splits a bigint without allocating others. */
const halves = new DataView(new ArrayBuffer(8));

/** Encodes one message at a time. */
export class ProtoWriter {
  #block = new Uint8Array(BLOCK_BYTES);
  /** The beginning of the used part of the block. */
  #used = BLOCK_BYTES;
  #buffer = this.#block;
  /** The current beginning of the message. */
  #at = BLOCK_BYTES;
  /** The end of the message. */
  #end = BLOCK_BYTES;

  /** Encodes a message. The caller owns the bytes. */
  encode<M>(message: M, write: (writer: ProtoWriter, message: M) => void): Uint8Array {
    this.#buffer = this.#block;
    this.#at = this.#used;
    this.#end = this.#used;
    write(this, message);
    const bytes = this.#buffer.subarray(this.#at, this.#end);
    if (this.#buffer === this.#block) this.#used = this.#at;
    return bytes;
  }

  bytes(tag: number, value: Uint8Array): void {
    this.#reserve(value.length + HEAD_BYTES_MAX);
    this.#at -= value.length;
    this.#buffer.set(value, this.#at);
    this.#varint(value.length);
    this.#varint(tag);
  }

  string(tag: number, value: string): void {
    this.bytes(tag, encoder.encode(value));
  }

  bool(tag: number, value: boolean): void {
    this.#reserve(HEAD_BYTES_MAX);
    this.#varint(value ? 1 : 0);
    this.#varint(tag);
  }

  uint32(tag: number, value: number): void {
    if (value >>> 0 !== value) throw new ProtoError(`${value} is not an unsigned 32-bit integer`);
    this.#reserve(HEAD_BYTES_MAX);
    this.#varint(value);
    this.#varint(tag);
  }

  /** Also for enums. A negative number takes ten bytes. */
  int32(tag: number, value: number): void {
    if ((value | 0) !== value) throw new ProtoError(`${value} is not a 32-bit integer`);
    this.int64Number(tag, value);
  }

  uint64(tag: number, value: bigint): void {
    if (value < 0n || value > UINT64_MAX) throw new ProtoError(`${value} is not an unsigned 64-bit integer`);
    this.#reserve(HEAD_BYTES_MAX);
    halves.setBigUint64(0, value);
    this.#varint64(halves.getUint32(0), halves.getUint32(4));
    this.#varint(tag);
  }

  int64(tag: number, value: bigint): void {
    if (BigInt.asIntN(64, value) !== value) throw new ProtoError(`${value} is not a 64-bit integer`);
    this.uint64(tag, BigInt.asUintN(64, value));
  }

  uint64Number(tag: number, value: number): void {
    if (!Number.isSafeInteger(value) || value < 0)
      throw new ProtoError(`${value} is not an integer from 0 to 2^53 - 1`);
    this.#reserve(HEAD_BYTES_MAX);
    this.#varint(value);
    this.#varint(tag);
  }

  int64Number(tag: number, value: number): void {
    if (!Number.isSafeInteger(value)) throw new ProtoError(`${value} is not an integer below 2^53`);
    this.#reserve(HEAD_BYTES_MAX);
    if (value >= 0) this.#varint(value);
    else this.#varint64(Math.floor(value / TWO_32) >>> 0, value >>> 0);
    this.#varint(tag);
  }

  fixed64(tag: number, value: bigint): void {
    if (value < 0n || value >> 64n !== 0n) throw new ProtoError(`${value} is not an unsigned 64-bit integer`);
    this.#reserve(HEAD_BYTES_MAX);
    this.#fixed32(Number(value >> 32n));
    this.#fixed32(Number(value & 0xffff_ffffn));
    this.#varint(tag);
  }

  /** Writes a nested message, or any other length-delimited field. Copies one that is `encoded` already. */
  message<M>(tag: number, message: M, write: (writer: ProtoWriter, message: M) => void): void {
    if (message instanceof Uint8Array) {
      this.bytes(tag, message);
      return;
    }
    const before = this.#end - this.#at;
    write(this, message);
    this.#reserve(HEAD_BYTES_MAX);
    this.#varint(this.#end - this.#at - before);
    this.#varint(tag);
  }

  /** Writes a repeated field of messages. */
  messages<M>(tag: number, items: readonly M[], write: (writer: ProtoWriter, message: M) => void): void {
    for (let index = items.length - 1; index >= 0; index -= 1) {
      const item = items[index];
      if (item !== undefined) this.message(tag, item, write);
    }
  }

  /** Writes a repeated field of text or bytes. Empty items are written, too. */
  list(tag: number, items: readonly (string | Uint8Array)[]): void {
    for (let index = items.length - 1; index >= 0; index -= 1) {
      const item = items[index];
      if (typeof item === 'string') this.string(tag, item);
      else if (item !== undefined) this.bytes(tag, item);
    }
  }

  /** Writes a packed repeated field of booleans, or of numbers below 2^53. */
  packed(tag: number, items: readonly (number | boolean)[]): void {
    if (items.length === 0) return;
    const before = this.#end - this.#at;
    for (let index = items.length - 1; index >= 0; index -= 1) {
      this.#reserve(HEAD_BYTES_MAX);
      const value = Number(items[index] ?? 0);
      if (!Number.isSafeInteger(value) || value < 0)
        throw new ProtoError(`${value} is not an integer from 0 to 2^53 - 1`);
      this.#varint(value);
    }
    this.#reserve(HEAD_BYTES_MAX);
    this.#varint(this.#end - this.#at - before);
    this.#varint(tag);
  }

  /** Makes room for this many bytes. */
  #reserve(byteCount: number): void {
    if (byteCount <= this.#at) return;
    const written = this.#end - this.#at;
    const wanted = written + byteCount;
    const isSmall = wanted <= BLOCK_BYTES >>> 2;
    // One large value is rarely followed by another, so the spare room grows with what was written before it.
    const next = new Uint8Array(isSmall ? BLOCK_BYTES : wanted + (written >>> 1) + SPARE_BYTES);
    next.set(this.#buffer.subarray(this.#at, this.#end), next.length - written);
    // A large message gets its own buffer. The next one continues in the block.
    if (isSmall) this.#block = next;
    this.#buffer = next;
    this.#end = next.length;
    this.#at = next.length - written;
  }

  #varint(value: number): void {
    if (value < 0x80) {
      this.#at -= 1;
      this.#buffer[this.#at] = value;
      return;
    }
    if (value < TWO_28) this.#put(value, value < 0x4000 ? 2 : value < 0x20_0000 ? 3 : 4);
    else this.#varint64(Math.floor(value / TWO_32), value >>> 0);
  }

  #put(value: number, length: number): void {
    const buffer = this.#buffer;
    this.#at -= length;
    let at = this.#at;
    let rest = value;
    for (; rest >= 0x80; rest >>>= 7) buffer[at++] = (rest & 0x7f) | 0x80;
    buffer[at] = rest;
  }

  #varint64(high: number, low: number): void {
    const length = varintLength(high, low);
    this.#at -= length;
    let restLow = low;
    let restHigh = high;
    for (let index = 0; index < length; index += 1) {
      const more = index === length - 1 ? 0 : 0x80;
      this.#buffer[this.#at + index] = (restLow & 0x7f) | more;
      restLow = ((restLow >>> 7) | (restHigh << 25)) >>> 0;
      restHigh >>>= 7;
    }
  }

  #fixed32(value: number): void {
    this.#at -= 4;
    for (let index = 0; index < 4; index += 1) this.#buffer[this.#at + index] = (value >>> (8 * index)) & 0xff;
  }
}

/**
 * The length of a varint. The first four bytes have 28 bits of the low half. The fifth has the rest of it and three
 * bits of the high half.
 */
function varintLength(high: number, low: number): number {
  let length = high === 0 ? 1 : 5;
  for (let rest = high === 0 ? low >>> 7 : high >>> 3; rest !== 0; rest >>>= 7) length += 1;
  return length;
}

/** Shared by all encoders, because encoding is synchronous and never nested. */
export const sharedWriter = new ProtoWriter();
