/**
 * The canonical encoding of mvccpb.KeyValue: fields in order of their numbers, without zero and empty ones. The same
 * bytes are used in responses, watch events and hashes, so each KeyValue has exactly one encoding, and the decoder
 * accepts no other.
 *
 * Fields: 1 key, 2 create_revision, 3 mod_revision, 4 version, 5 value, 6 lease. A tombstone has only key and
 * mod_revision.
 */
import { byteAt, copyBytes, EMPTY_BYTES } from '../base/bytes.js';
import { VarintReader, varintBytes, varintBytes64, writeVarint, writeVarint64 } from '../base/varint.js';

const TAG_KEY = 0x0a;
const TAG_CREATE_REVISION = 0x10;
const TAG_MOD_REVISION = 0x18;
const TAG_VERSION = 0x20;
const TAG_VALUE = 0x2a;
const TAG_LEASE = 0x30;

/** A KeyValue to encode. Key and value are parts of other byte arrays; the object is reused. */
export class KeyValueSource {
  keyBytes: Uint8Array = EMPTY_BYTES;
  keyStart = 0;
  keyEnd = 0;
  createRevision = 0;
  modRevision = 0;
  version = 0;
  valueBytes: Uint8Array = EMPTY_BYTES;
  valueStart = 0;
  valueEnd = 0;
  leaseLow = 0;
  leaseHigh = 0;

  setKey(bytes: Uint8Array, start: number, end: number): void {
    this.keyBytes = bytes;
    this.keyStart = start;
    this.keyEnd = end;
  }

  setValue(bytes: Uint8Array, start: number, end: number): void {
    this.valueBytes = bytes;
    this.valueStart = start;
    this.valueEnd = end;
  }

  setLease(low: number, high: number): void {
    this.leaseLow = low;
    this.leaseHigh = high;
  }
}

/** Length of the encoding of `source`. */
export function keyValueBytes(source: KeyValueSource): number {
  const key = source.keyEnd - source.keyStart;
  const value = source.valueEnd - source.valueStart;
  let length = 1 + varintBytes(key) + key + 1 + varintBytes(source.modRevision);
  if (source.createRevision !== 0) length += 1 + varintBytes(source.createRevision);
  if (source.version !== 0) length += 1 + varintBytes(source.version);
  if (value !== 0) length += 1 + varintBytes(value) + value;
  return length + bytesAfterValue(source);
}

/** Length of the end of the encoding, which is the lease. */
export function bytesAfterValue({ leaseLow, leaseHigh }: KeyValueSource | KeyValueReader): number {
  return (leaseLow | leaseHigh) === 0 ? 0 : 1 + varintBytes64(leaseLow, leaseHigh);
}

/** Writes the encoding of `source` at `at`; returns the offset after it. */
export function writeKeyValue(target: Uint8Array, at: number, source: KeyValueSource): number {
  const { keyStart, keyEnd, valueStart, valueEnd } = source;
  target[at] = TAG_KEY;
  let to = writeVarint(target, at + 1, keyEnd - keyStart);
  copyBytes(target, to, source.keyBytes, keyStart, keyEnd);
  to += keyEnd - keyStart;
  if (source.createRevision !== 0) {
    target[to] = TAG_CREATE_REVISION;
    to = writeVarint(target, to + 1, source.createRevision);
  }
  target[to] = TAG_MOD_REVISION;
  to = writeVarint(target, to + 1, source.modRevision);
  if (source.version !== 0) {
    target[to] = TAG_VERSION;
    to = writeVarint(target, to + 1, source.version);
  }
  if (valueEnd !== valueStart) {
    target[to] = TAG_VALUE;
    to = writeVarint(target, to + 1, valueEnd - valueStart);
    copyBytes(target, to, source.valueBytes, valueStart, valueEnd);
    to += valueEnd - valueStart;
  }
  if ((source.leaseLow | source.leaseHigh) === 0) return to;
  target[to] = TAG_LEASE;
  return writeVarint64(target, to + 1, source.leaseLow, source.leaseHigh);
}

/** Decodes one KeyValue at a time, and gives the location of key and value. */
export class KeyValueReader {
  /** The KeyValue that was read last. */
  keyBytes: Uint8Array = EMPTY_BYTES;
  keyStart = 0;
  keyEnd = 0;
  createRevision = 0;
  modRevision = 0;
  version = 0;
  valueStart = 0;
  valueEnd = 0;
  leaseLow = 0;
  leaseHigh = 0;
  readonly #varint = new VarintReader();
  /** What `#number` read last. */
  #value = 0;

  /**
   * Decodes `bytes[start, end)`. False unless this is the canonical encoding of a KeyValue with a key and a
   * mod_revision.
   */
  read(bytes: Uint8Array, start: number, end: number): boolean {
    this.keyBytes = bytes;
    this.createRevision = 0;
    this.version = 0;
    this.leaseLow = 0;
    this.leaseHigh = 0;
    let at = this.#length(bytes, start, end, TAG_KEY);
    if (at < 0) return false;
    this.keyStart = at;
    at += this.#value;
    this.keyEnd = at;
    if (byteAt(bytes, at) === TAG_CREATE_REVISION) {
      at = this.#number(bytes, at, end, TAG_CREATE_REVISION);
      if (at < 0) return false;
      this.createRevision = this.#value;
    }
    at = this.#number(bytes, at, end, TAG_MOD_REVISION);
    if (at < 0) return false;
    this.modRevision = this.#value;
    if (at < end && byteAt(bytes, at) === TAG_VERSION) {
      at = this.#number(bytes, at, end, TAG_VERSION);
      if (at < 0) return false;
      this.version = this.#value;
    }
    return this.#readRest(bytes, at, end);
  }

  /** Reads the optional fields at the end: value and lease. */
  #readRest(bytes: Uint8Array, start: number, end: number): boolean {
    let at = start;
    this.valueStart = at;
    this.valueEnd = at;
    if (at < end && byteAt(bytes, at) === TAG_VALUE) {
      at = this.#length(bytes, at, end, TAG_VALUE);
      if (at < 0) return false;
      this.valueStart = at;
      at += this.#value;
      this.valueEnd = at;
    }
    if (at === end) return true;
    if (byteAt(bytes, at) !== TAG_LEASE) return false;
    at = this.#varint.read(bytes, at + 1, end);
    this.leaseLow = this.#varint.low;
    this.leaseHigh = this.#varint.high;
    return at === end && (this.leaseLow | this.leaseHigh) !== 0;
  }

  #number(bytes: Uint8Array, at: number, end: number, tag: number): number {
    if (at >= end || byteAt(bytes, at) !== tag) return -1;
    // Nearly all numbers have at most four bytes. A last byte of 0 is the number 0, or not canonical.
    let value = 0;
    for (let next = at + 1, shift = 0; shift < 28 && next < end; next += 1, shift += 7) {
      const byte = bytes[next] ?? 0;
      value |= (byte & 0x7f) << shift;
      if (byte >= 0x80) continue;
      this.#value = value;
      return byte === 0 ? -1 : next + 1;
    }
    return this.#largeNumber(bytes, at + 1, end);
  }

  #largeNumber(bytes: Uint8Array, at: number, end: number): number {
    const after = this.#varint.read(bytes, at, end);
    if (after < 0 || !this.#varint.isSafe) return -1;
    this.#value = this.#varint.value;
    return after;
  }

  #length(bytes: Uint8Array, at: number, end: number, tag: number): number {
    const after = this.#number(bytes, at, end, tag);
    return after > 0 && this.#value <= end - after ? after : -1;
  }
}
