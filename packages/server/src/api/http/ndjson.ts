/**
 * Keys and values as JSON, for lists, watches and transactions. Valid UTF-8 becomes a JSON string, other bytes become
 * base64 under `keyBase64` / `valueBase64`.
 *
 * With its escapes, the JSON of a value can take twelve times the memory that its answer has waited for. So a large value
 * is only marked in the JSON of its row, and converted piece by piece while the client reads.
 */
import { Buffer, isUtf8 } from 'node:buffer';
import { StringDecoder } from 'node:string_decoder';
import type { KeyValue } from '../../service/kv-service.js';

const PREVIEW_BYTES = 200;
const PIECE_BYTES = 16 * 1024;
/** Stands for the field of a large value. JSON never has this character. */
const LARGE_VALUE = '\0';
const NOT_ASCII = /[\x80-\xff]/;
/** ASCII that JSON has as it is. */
const PLAIN = /^[ !#-[\]-~]*$/;

/** Send it through {@link withValues}. */
export function rowJson(kv: KeyValue, isKeysOnly: boolean, field = byteField): string {
  const key = field('key', kv.key);
  const value = isKeysOnly ? '' : `${isLarge(kv.value) ? LARGE_VALUE : field('value', kv.value)},`;
  return `{${key},${value}${revisionFields(kv)}${lifetimeField(kv)}}`;
}

/** Send its JSON through {@link withValues}. */
export function valueField(value: Uint8Array): string {
  return isLarge(value) ? LARGE_VALUE : byteField('value', value);
}

/** The pieces of a text from {@link valueField}. @param values in the order in which it has them */
export function withValues(json: string, ...values: readonly (Uint8Array | undefined)[]): Iterable<string> {
  return values.some(isLarge) ? piecesOf(json.split(LARGE_VALUE), values.filter(isLarge)) : [json];
}

function* piecesOf([first = '', ...rest]: readonly string[], values: readonly Uint8Array[]): Generator<string> {
  yield first;
  for (const [at, value] of values.slice(0, rest.length).entries()) {
    const isText = isUtf8(value);
    yield isText ? '"value":"' : '"valueBase64":"';
    for (const piece of textPieces(value, isText ? 'utf8' : 'base64')) yield escaped(piece);
    yield `"${rest[at]}`;
  }
}

/** No piece ends within a character. */
export function* textPieces(bytes: Uint8Array, encoding: 'utf8' | 'base64'): Generator<string> {
  const decoder = new StringDecoder(encoding);
  for (let at = 0; at < bytes.length; at += PIECE_BYTES) yield decoder.write(bytes.subarray(at, at + PIECE_BYTES));
  yield decoder.end();
}

/** As within a JSON string. */
export function escaped(text: string): string {
  return JSON.stringify(text).slice(1, -1);
}

function isLarge(value: Uint8Array | undefined): value is Uint8Array {
  return value !== undefined && value.length > PIECE_BYTES;
}

/** A row with the size of its value and, if that is text, its beginning. It has no `value`, so nothing imports a part. */
export function previewJson(kv: KeyValue): string {
  const { value } = kv;
  // As a stream, the decoder leaves out a character that is cut off.
  const text = isUtf8(value)
    ? new TextDecoder('utf-8', { ignoreBOM: true }).decode(value.subarray(0, PREVIEW_BYTES), { stream: true })
    : undefined;
  const preview = text === undefined ? '' : `"preview":${JSON.stringify(text)},`;
  return `{${byteField('key', kv.key)},${preview}"size":${value.length},${revisionFields(kv)}${lifetimeField(kv)}}`;
}

function lifetimeField({ expiresAtMs = 0, hasLease }: KeyValue): string {
  if (expiresAtMs > 0) return `,"expiresAt":"${new Date(expiresAtMs).toISOString()}"`;
  return hasLease === true ? ',"hasLease":true' : '';
}

/** The revisions of a version of a key. */
export function revisionFields({
  modRevision,
  createRevision,
  version,
}: Pick<KeyValue, 'modRevision' | 'createRevision' | 'version'>): string {
  return `"modRevision":${modRevision},"createRevision":${createRevision},"version":${version}`;
}

/** A field of a JSON object. */
export function byteField(name: 'key' | 'value', bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (isUtf8(buffer)) return `"${name}":${JSON.stringify(buffer.toString('utf8'))}`;
  return `"${name}Base64":"${buffer.toString('base64')}"`;
}

/**
 * {@link byteField} for the rows of one page, in their order. Checking and decoding each field by itself would take most
 * of a list's time. So this decodes a piece of the page at once, and cuts fields out of it if they are ASCII.
 */
export function pageFields(): typeof byteField {
  let piece = { buffer: undefined as ArrayBufferLike | undefined, start: 0, text: '' };
  return (name, bytes) => {
    const { buffer, byteOffset, length } = bytes;
    if (length === 0 || length > PIECE_BYTES) return byteField(name, bytes);
    if (buffer !== piece.buffer || byteOffset < piece.start || byteOffset + length > piece.start + piece.text.length) {
      const text = Buffer.from(buffer, byteOffset, Math.min(PIECE_BYTES, buffer.byteLength - byteOffset)).toString(
        'latin1',
      );
      piece = { buffer, start: byteOffset, text };
    }
    const text = piece.text.slice(byteOffset - piece.start, byteOffset - piece.start + length);
    if (PLAIN.test(text)) return `"${name}":"${text}"`;
    return NOT_ASCII.test(text) ? byteField(name, bytes) : `"${name}":${JSON.stringify(text)}`;
  };
}
