/**
 * The cursor of a list: key and revision of the next page. Opaque to clients: base64url of (format, revision, key). A
 * list of several slots has revision 0, and adds a dot and the cursor of its shards.
 */
import { Buffer } from 'node:buffer';
import { keyBytesMax } from '@kvorum/protocol';
import { invalidWith } from './invalid.js';

export interface Cursor {
  readonly revision: number;
  /** The first key of the next page. */
  readonly key: Uint8Array;
  readonly shards?: string | undefined;
}

const FORMAT = 1;
const FORMAT_REVERSE = 2;
const HEAD_BYTES = 9;

export function encodeCursor(cursor: Cursor, reverse = false): string {
  const head = Buffer.alloc(HEAD_BYTES);
  head[0] = reverse ? FORMAT_REVERSE : FORMAT;
  head.writeBigUInt64BE(BigInt(cursor.revision), 1);
  const text = Buffer.concat([head, cursor.key]).toString('base64url');
  return cursor.shards === undefined ? text : `${text}.${cursor.shards}`;
}

/** Fails with INVALID_ARGUMENT if it is invalid, or from a list with another prefix or direction. */
export function decodeCursor(whole: string, prefix: Uint8Array, reverse = false): Cursor {
  const dot = whole.indexOf('.');
  const text = dot < 0 ? whole : whole.slice(0, dot);
  const bytes = Buffer.from(text, 'base64url');
  const revision = bytes.length > HEAD_BYTES ? Number(bytes.readBigUInt64BE(1)) : -1;
  const key = bytes.subarray(HEAD_BYTES);
  const isOurs =
    bytes[0] === (reverse ? FORMAT_REVERSE : FORMAT) &&
    bytes.toString('base64url') === text &&
    Number.isSafeInteger(revision) &&
    (dot < 0 ? revision >= 1 : revision === 0) &&
    key.length <= keyBytesMax &&
    key.subarray(0, prefix.length).equals(prefix);
  if (isOurs) return dot < 0 ? { revision, key } : { revision, key, shards: whole.slice(dot + 1) };
  const allowed = 'the cursor from the last line of the previous page, with the same prefix and direction';
  throw invalidWith('cursor', 'invalid cursor', allowed);
}
