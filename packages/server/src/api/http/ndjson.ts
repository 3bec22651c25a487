/**
 * Keys and values as JSON, for lists, watches and transactions. Valid UTF-8 becomes a JSON string, other bytes become
 * base64 under `keyBase64` / `valueBase64`.
 */
import { Buffer, isUtf8 } from 'node:buffer';
import type { KeyValue } from '../../service/kv-service.js';

const PREVIEW_BYTES = 200;

export function rowJson(kv: KeyValue, isKeysOnly: boolean): string {
  const value = isKeysOnly ? '' : `${byteField('value', kv.value)},`;
  return `{${byteField('key', kv.key)},${value}${revisionFields(kv)}${lifetimeField(kv)}}`;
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

function lifetimeField({ expiresAtMs, hasLease }: KeyValue): string {
  if (expiresAtMs !== undefined) return `,"expiresAt":"${new Date(expiresAtMs).toISOString()}"`;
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
