/**
 * Plain data as bytes: the requests and results of all operations. Each value begins with its tag. Lengths, counts and
 * integers are little-endian u32, and other numbers f64. Text is UTF-8, and a bigint is its decimal digits. An object is
 * a count, then each field's name (a u8 length, and ASCII) and value.
 *
 * Part of peer protocol 5. A decoder allocates only for bytes that it has.
 */
import { writeU32, writeU64 } from '@kvorum/core/base/bytes.js';
import { allocateBytes, type ByteReader, encodeText, ProtocolError } from '../transport/wire.js';

/** Numbers are part of the format: never reuse one. */
const Tag = {
  undefined: 0,
  false: 1,
  true: 2,
  integer: 3,
  float: 4,
  bigint: 5,
  text: 6,
  bytes: 7,
  array: 8,
  object: 9,
} as const;

/** The deepest transaction has 27 levels. */
export const VALUE_DEPTH_MAX = 32;

const NAME_BYTES_MAX = 255;
const BIGINT_DIGITS = /^-?\d{1,20}$/;

/** A larger buffer is handed out instead of being kept. */
const KEPT_BYTES_MAX = 64 * 1024;

const float = new DataView(new ArrayBuffer(8));
const floatBytes = new Uint8Array(float.buffer);

/** The value has a function, a cycle or something else without a tag. */
export class NotPlainError extends Error {
  override readonly name = 'NotPlainError';
}

/** Collects values in a buffer that grows. */
export class ValueWriter {
  /** Bytes written so far. */
  length = 0;
  #bytes = allocateBytes(1024);
  readonly #keepsUndefined: boolean;

  /** Requests leave out fields that are undefined, so that a node does not see a newer option that nobody has set. */
  constructor(undefinedFields: 'keep' | 'omit') {
    this.#keepsUndefined = undefinedFields === 'keep';
  }

  /** Throws {@link NotPlainError}; then set `length` back. */
  value(value: unknown, depth = 0): void {
    if (typeof value === 'number') this.#number(value);
    else if (value === undefined) this.u8(Tag.undefined);
    else if (value instanceof Uint8Array) this.#sized(Tag.bytes, value);
    else if (typeof value === 'boolean') this.u8(value ? Tag.true : Tag.false);
    else if (typeof value === 'string') this.#sized(Tag.text, encodeText(value));
    else if (typeof value === 'bigint') this.#bigint(value);
    else if (typeof value !== 'object' || value === null) throw new NotPlainError('it has a value that is not data');
    else if (depth >= VALUE_DEPTH_MAX) throw new NotPlainError('it is nested too deeply');
    else if (Array.isArray(value)) this.#array(value, depth);
    else this.#object(value as Record<string, unknown>, depth);
  }

  u8(value: number): void {
    const at = this.skip(1);
    this.#bytes[at] = value;
  }

  u32(value: number): void {
    const at = this.skip(4);
    writeU32(this.#bytes, at, value);
  }

  u64(value: number): void {
    const at = this.skip(8);
    writeU64(this.#bytes, at, value);
  }

  name(name: string): void {
    const at = this.skip(1 + name.length);
    let allBits = 0;
    this.#bytes[at] = name.length;
    for (let index = 0; index < name.length; index += 1) {
      allBits |= name.charCodeAt(index);
      this.#bytes[at + 1 + index] = name.charCodeAt(index);
    }
    if (allBits > 127 || name.length > NAME_BYTES_MAX || name === '__proto__')
      throw new NotPlainError('it has an unknown field');
  }

  raw(bytes: Uint8Array): void {
    const at = this.skip(bytes.length);
    this.#bytes.set(bytes, at);
  }

  /** Leaves room for `count` bytes, and returns their position. */
  skip(count: number): number {
    const at = this.length;
    this.length += count;
    if (this.length > this.#bytes.length) {
      const grown = allocateBytes(Math.max(this.length + 1024, this.#bytes.length * 2));
      grown.set(this.#bytes.subarray(0, at));
      this.#bytes = grown;
    }
    return at;
  }

  /** Everything written; the writer starts again. */
  take(allocate: (length: number) => Uint8Array = allocateBytes): Uint8Array {
    const written = this.#bytes.subarray(0, this.length);
    this.length = 0;
    if (this.#bytes.length > KEPT_BYTES_MAX) {
      this.#bytes = allocateBytes(KEPT_BYTES_MAX);
      return written;
    }
    const copy = allocate(written.length);
    copy.set(written);
    return copy;
  }

  #number(value: number): void {
    if (value >>> 0 === value) {
      this.u8(Tag.integer);
      this.u32(value);
      return;
    }
    this.u8(Tag.float);
    float.setFloat64(0, value, true);
    this.raw(floatBytes);
  }

  #bigint(value: bigint): void {
    const digits = String(value);
    if (!BIGINT_DIGITS.test(digits)) throw new NotPlainError('it has a number with too many digits');
    this.u8(Tag.bigint);
    this.name(digits);
  }

  #sized(tag: number, bytes: Uint8Array): void {
    this.u8(tag);
    this.u32(bytes.length);
    this.raw(bytes);
  }

  #array(items: readonly unknown[], depth: number): void {
    this.u8(Tag.array);
    this.u32(items.length);
    for (const item of items) this.value(item, depth + 1);
  }

  #object(fields: Readonly<Record<string, unknown>>, depth: number): void {
    this.u8(Tag.object);
    const countAt = this.skip(4);
    let count = 0;
    for (const name in fields) {
      const value = fields[name];
      if (value === undefined && !this.#keepsUndefined) continue;
      this.name(name);
      this.value(value, depth + 1);
      count += 1;
    }
    writeU32(this.#bytes, countAt, count);
  }
}

/** The bytes in the result are copies. Throws {@link ProtocolError}. */
export function readValue(reader: ByteReader, depth = 0): unknown {
  const tag = reader.u8();
  switch (tag) {
    case Tag.undefined:
      return undefined;
    case Tag.false:
    case Tag.true:
      return tag === Tag.true;
    case Tag.integer:
      return reader.u32();
    case Tag.float:
      for (let at = 0; at < floatBytes.length; at += 1) floatBytes[at] = reader.u8();
      return float.getFloat64(0, true);
    case Tag.bigint:
      return readBigint(reader);
    case Tag.text:
      return reader.text(reader.u32());
    case Tag.bytes:
      return reader.sizedBytes().slice();
    case Tag.array:
    case Tag.object:
      if (depth >= VALUE_DEPTH_MAX) throw new ProtocolError('a value is nested too deeply');
      return tag === Tag.array ? readArray(reader, depth + 1) : readObject(reader, depth + 1);
    default:
      throw new ProtocolError(`unknown tag ${tag} of a value`);
  }
}

/** Recent names by their hash: making a string for each field would take most of the time. */
const recentNames = new Array<string>(1024).fill('');
const nameCodes = new Uint8Array(NAME_BYTES_MAX);

export function readName(reader: ByteReader): string {
  const length = reader.u8();
  let hash = length;
  for (let at = 0; at < length; at += 1) {
    const code = reader.u8();
    nameCodes[at] = code;
    hash = (hash * 31 + code) % recentNames.length;
  }
  const recent = recentNames[hash] ?? '';
  let isSame = recent.length === length;
  for (let at = 0; isSame && at < length; at += 1) isSame = recent.charCodeAt(at) === nameCodes[at];
  if (isSame) return recent;
  const codes = nameCodes.subarray(0, length);
  const name = String.fromCharCode(...codes);
  if (name === '__proto__' || codes.some((code) => code > 127)) throw new ProtocolError('an invalid name of a field');
  recentNames[hash] = name;
  return name;
}

function readBigint(reader: ByteReader): bigint {
  const digits = reader.text(reader.u8());
  if (!BIGINT_DIGITS.test(digits)) throw new ProtocolError('an invalid integer');
  return BigInt(digits);
}

function readArray(reader: ByteReader, depth: number): unknown[] {
  const items: unknown[] = [];
  for (let left = reader.u32(); left > 0; left -= 1) items.push(readValue(reader, depth));
  return items;
}

function readObject(reader: ByteReader, depth: number): Record<string, unknown> {
  const fields: Record<string, unknown> = {};
  for (let left = reader.u32(); left > 0; left -= 1) fields[readName(reader)] = readValue(reader, depth);
  return fields;
}
