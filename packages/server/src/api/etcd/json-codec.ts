/**
 * Converts between encoded messages and protobuf's JSON mapping, as etcd's gateway uses it: 64-bit numbers are strings,
 * bytes are base64, enums are names, and defaults are left out. Unknown fields and unknown names of enums are ignored.
 */
import { Buffer } from 'node:buffer';
import {
  KvorumError,
  messageDepthMax,
  messageItemsMax,
  ProtoReader,
  type ProtoWriter,
  sharedWriter,
} from '@kvorum/protocol';
import { isObject } from '../../storage/checksummed-file.js';
import type { Field, FieldType, MessageType } from './json-schema.js';

const integers = {
  int64: [-(2n ** 63n), 2n ** 63n - 1n],
  uint64: [0n, 2n ** 64n - 1n],
  uint32: [0n, 2n ** 32n - 1n],
  enum: [-(2n ** 31n), 2n ** 31n - 1n],
} as const;

/** The messages in a body, which has any number of JSON objects. @throws KvorumError INVALID_ARGUMENT */
export function fromJson(type: MessageType, body: string): readonly Uint8Array[] {
  return splitObjects(body).map((text) =>
    sharedWriter.encode(parse(text), (writer, value) => writeMessage(writer, type, value, 'the request')),
  );
}

/** The JSON of a message, in small pieces. The items of a repeated field must follow each other, as encoders write them. */
export function* toJson(type: MessageType, bytes: Uint8Array): Generator<string> {
  let text = '{';
  let last: Field | undefined;
  for (const reader = new ProtoReader(bytes); reader.at < reader.end;) {
    const tag = reader.tag();
    const field = type.fields.get(tag >>> 3);
    if (field === undefined) {
      reader.skip(tag);
      continue;
    }
    const value = field.type.kind === 'message' ? '' : readScalar(reader, field.type);
    if (!field.isRepeated && field.oneof === undefined && isDefault(value)) continue;
    if (field === last) text += ',';
    else
      text += `${last === undefined ? '' : last.isRepeated ? '],' : ','}"${field.name}":${field.isRepeated ? '[' : ''}`;
    last = field;
    text += value;
    if (field.type.kind !== 'message' && !field.isRepeated) continue;
    yield text;
    text = '';
    if (field.type.kind === 'message') yield* toJson(field.type, reader.bytes());
  }
  yield `${text}${last?.isRepeated === true ? ']' : ''}}`;
}

/** Stored keys are sent as they are, and their encoding may have zeros. */
function isDefault(json: string): boolean {
  return json === '"0"' || json === '""';
}

function readScalar(reader: ProtoReader, type: Exclude<FieldType, MessageType>): string {
  switch (type.kind) {
    case 'int64':
      return `"${reader.int64()}"`;
    case 'uint64':
      return `"${reader.uint64()}"`;
    case 'uint32':
      return String(reader.uint32());
    case 'bool':
      return String(reader.bool());
    case 'string':
      return JSON.stringify(reader.string());
    case 'bytes':
      return `"${reader.bytes().toBase64()}"`;
    case 'enum': {
      const number = reader.int32();
      return JSON.stringify(type.names.get(number) ?? number);
    }
  }
}

/**
 * Also limits depth and size before anything is parsed, and puts long integers in quotes: `JSON.parse` would round a
 * lease id.
 */
function splitObjects(body: string): readonly string[] {
  const objects: string[] = [];
  let text = '';
  let copied = 0;
  let depth = 0;
  let items = 0;
  for (let at = 0; at < body.length; at += 1) {
    const letter = body.charAt(at);
    if (depth === 0 && letter !== '{' && letter.trim() !== '') throw malformed('the body must consist of JSON objects');
    if (letter === '"') {
      for (at += 1; at < body.length && body[at] !== '"'; at += 1) if (body[at] === '\\') at += 1;
    } else if (isInNumber(letter)) {
      const start = at;
      while (isInNumber(body.charAt(at + 1))) at += 1;
      if (at - start < 15) continue;
      text += `${body.slice(copied, start)}"${body.slice(start, at + 1)}"`;
      copied = at + 1;
    } else if (letter === '{' || letter === '[' || letter === ',') {
      if (letter !== ',') depth += 1;
      items += 1;
      if (depth > 2 * messageDepthMax) throw malformed(`more than ${2 * messageDepthMax} nested objects and lists`);
      if (items > messageItemsMax) throw malformed(`more than ${messageItemsMax} items`);
    } else if (letter === '}' || letter === ']') {
      depth -= 1;
      if (depth > 0) continue;
      objects.push(text + body.slice(copied, at + 1));
      [text, copied] = ['', at + 1];
    }
  }
  if (depth > 0) throw malformed('the JSON is incomplete');
  return objects;
}

function isInNumber(letter: string): boolean {
  return (letter >= '0' && letter <= '9') || letter === '-' || letter === '.';
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // The parser's message quotes the text, which may have a password.
    throw malformed('invalid JSON');
  }
}

/** ProtoWriter writes backwards. */
function writeMessage(writer: ProtoWriter, { fields }: MessageType, message: unknown, name: string): void {
  if (!isObject(message)) throw malformed(`${name} must be an object`);
  const oneofs = new Map<number, string>();
  for (const field of [...fields.values()].reverse()) {
    const value = message[field.name] ?? message[field.jsonName];
    if (value === undefined || value === null) continue;
    if (field.oneof !== undefined) {
      const other = oneofs.get(field.oneof);
      if (other !== undefined) throw malformed(`give only one of ${field.name} and ${other}`);
      oneofs.set(field.oneof, field.name);
    }
    if (!field.isRepeated) writeField(writer, field, value);
    else if (Array.isArray(value)) for (const item of value.toReversed()) writeField(writer, field, item);
    else throw malformed(`${field.name} must be a list`);
  }
}

function writeField(writer: ProtoWriter, { name, number, type }: Field, value: unknown): void {
  const [varint, delimited] = [number * 8, number * 8 + 2];
  if (type.kind === 'message') {
    writer.message(delimited, value, () => writeMessage(writer, type, value, name));
  } else if (type.kind === 'bool') {
    if (typeof value !== 'boolean') throw malformed(`${name} must be true or false`);
    writer.bool(varint, value);
  } else if (type.kind === 'string') {
    if (typeof value !== 'string') throw malformed(`${name} must be a string`);
    writer.string(delimited, value);
  } else if (type.kind === 'bytes') {
    if (typeof value !== 'string' || !isBase64(value)) throw malformed(`${name} must be a string in base64`);
    writer.bytes(delimited, Buffer.from(value, 'base64'));
  } else if (type.kind === 'enum' && typeof value === 'string') {
    for (const [known, text] of type.names) if (text === value) writer.int32(varint, known);
  } else {
    const [min, max] = integers[type.kind];
    const integer = integerOf(value);
    if (integer === undefined || integer < min || integer > max)
      throw malformed(`${name} must be an integer from ${min} to ${max}`);
    writer.uint64(varint, BigInt.asUintN(64, integer));
  }
}

function integerOf(value: unknown): bigint | undefined {
  if (typeof value === 'number') return Number.isInteger(value) ? BigInt(value) : undefined;
  return typeof value === 'string' && /^-?\d{1,20}$/.test(value) ? BigInt(value) : undefined;
}

/** In either alphabet, with or without padding. */
function isBase64(text: string): boolean {
  const digits = text.length - (text.endsWith('==') ? 2 : text.endsWith('=') ? 1 : 0);
  return digits % 4 !== 1 && !/[^\w+/-]/.test(text.slice(0, digits));
}

function malformed(problem: string): KvorumError {
  return new KvorumError('INVALID_ARGUMENT', `malformed request: ${problem}`, { mayHaveHappened: false });
}
