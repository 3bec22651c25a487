/**
 * Reads and writes fixed-width integers and byte strings in place, without creating a view or an object. A u64 is a
 * `number` below 2^53; terms, indexes, revisions and shard times are checked when they are read from outside.
 */
import { assert } from './assert.js';

export const TWO_POW_32 = 0x1_0000_0000;

/** Above this length, copying with `set` is faster than byte by byte (measured on Node 20). */
const COPY_LOOP_BYTES_MAX = 24;

/** V8 keeps an array up to this length in its heap. The first view of it moves it out, which costs ten copies. */
const HEAP_ARRAY_BYTES_MAX = 64;

/** An empty byte string, shared. */
export const EMPTY_BYTES: Uint8Array = new Uint8Array(0);

export function readU16(bytes: Uint8Array, at: number): number {
  return byteAt(bytes, at) | (byteAt(bytes, at + 1) << 8);
}

export function writeU16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
}

/** Reads a little-endian u32. */
export function readU32(bytes: Uint8Array, at: number): number {
  return (
    (byteAt(bytes, at) |
      (byteAt(bytes, at + 1) << 8) |
      (byteAt(bytes, at + 2) << 16) |
      (byteAt(bytes, at + 3) << 24)) >>>
    0
  );
}

/** Writes a little-endian u32. */
export function writeU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}

/**
 * The number with these 32-bit halves. For V8, a product with 2^32 is a float even if it is 0. Each field that such a
 * number reaches then needs an allocation, and all code that uses the field is compiled again.
 */
export function joinHalves(low: number, high: number): number {
  return high === 0 ? low : low + high * TWO_POW_32;
}

/** Reads a little-endian u64; the result is exact only below 2^53, see {@link isSafeU64}. */
export function readU64(bytes: Uint8Array, at: number): number {
  return joinHalves(readU32(bytes, at), readU32(bytes, at + 4));
}

/** Whether the little-endian u64 at `at` is below 2^53. */
export function isSafeU64(bytes: Uint8Array, at: number): boolean {
  return byteAt(bytes, at + 7) === 0 && byteAt(bytes, at + 6) < 0x20;
}

/** Writes a number in [0, 2^53) as a little-endian u64. */
export function writeU64(bytes: Uint8Array, at: number, value: number): void {
  assert(value >= 0 && value <= Number.MAX_SAFE_INTEGER, 'u64 out of [0, 2^53)');
  writeU32(bytes, at, value >>> 0);
  writeU32(bytes, at + 4, (value / TWO_POW_32) >>> 0);
}

/** Reads a little-endian i64; exact if the result is a safe integer. */
export function readI64(bytes: Uint8Array, at: number): number {
  return readU32(bytes, at) + (readU32(bytes, at + 4) | 0) * TWO_POW_32;
}

/** Writes a safe integer as a little-endian i64. */
export function writeI64(bytes: Uint8Array, at: number, value: number): void {
  assert(Number.isSafeInteger(value), 'i64 is no safe integer');
  writeU32(bytes, at, value >>> 0);
  writeU32(bytes, at + 4, Math.floor(value / TWO_POW_32) >>> 0);
}

/** The byte at `at`, 0 outside of `bytes`: callers check lengths first. */
export function byteAt(bytes: Uint8Array, at: number): number {
  return bytes[at] ?? 0;
}

/** Like `subarray`, but returns a whole array itself: creating a view costs as much as copying a few hundred bytes. */
export function viewOf(bytes: Uint8Array, start: number, end: number): Uint8Array {
  return start === 0 && end === bytes.length ? bytes : bytes.subarray(start, end);
}

export function copyBytes(target: Uint8Array, at: number, source: Uint8Array, start: number, end: number): void {
  if (end - start > COPY_LOOP_BYTES_MAX && (source.length > HEAP_ARRAY_BYTES_MAX || end - start === source.length)) {
    target.set(viewOf(source, start, end), at);
    return;
  }
  for (let from = start, to = at; from < end; from += 1, to += 1) target[to] = byteAt(source, from);
}

/** A copy of `bytes[start, end)`. Avoids `bytes.slice`, which returns a view for a Node Buffer. */
export function cloneBytes(bytes: Uint8Array, start = 0, end = bytes.length): Uint8Array {
  const copy = new Uint8Array(end - start);
  copyBytes(copy, 0, bytes, start, end);
  return copy;
}

/** Compares as unsigned bytes: negative, 0 or positive. A prefix comes before longer strings. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shared = Math.min(a.length, b.length);
  for (let at = 0; at < shared; at += 1) {
    const difference = byteAt(a, at) - byteAt(b, at);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** Length of the longest common prefix. */
export function commonPrefixBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  let shared = 0;
  while (shared < length && byteAt(a, shared) === byteAt(b, shared)) shared += 1;
  return shared;
}
