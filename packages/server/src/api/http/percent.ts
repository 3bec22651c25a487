/**
 * Percent-decoding to bytes. A request target has one character per byte (latin1), so that a key can have any bytes.
 * Paths are never normalised: `+`, `//`, `.` and `..` are part of the key.
 */
import { Buffer } from 'node:buffer';
import type { KvorumError } from '@kvorum/protocol';
import { invalidWith } from './invalid.js';

const PERCENT = 0x25;

/** Decodes `text` (one character per byte). Fails with INVALID_ARGUMENT naming `field` on an invalid escape. */
export function decodePercent(text: string, field: string): Uint8Array {
  const first = text.indexOf('%');
  const bytes = Buffer.from(text, 'latin1');
  return first < 0 ? bytes : unescapeInPlace(bytes, first, field);
}

function unescapeInPlace(bytes: Buffer, first: number, field: string): Uint8Array {
  let to = first;
  for (let from = first; from < bytes.length; from += 1, to += 1) {
    let byte = bytes[from] ?? 0;
    if (byte === PERCENT) {
      const high = hexDigit(bytes[from + 1]);
      const low = hexDigit(bytes[from + 2]);
      if (high < 0 || low < 0) throw brokenEscape(bytes, from, field);
      byte = high * 16 + low;
      from += 2;
    }
    bytes[to] = byte;
  }
  return bytes.subarray(0, to);
}

function hexDigit(byte: number | undefined): number {
  if (byte === undefined) return -1;
  if (byte >= 0x30 && byte <= 0x39) return byte - 0x30;
  const lower = byte | 0x20;
  return lower >= 0x61 && lower <= 0x66 ? lower - 0x57 : -1;
}

/** `bytes` is decoded up to `at`; the rest is unchanged. */
function brokenEscape(bytes: Buffer, at: number, field: string): KvorumError {
  const shown = JSON.stringify(bytes.toString('latin1', at, at + 3));
  const allowed = '% followed by two hex digits; a literal % is written %25';
  return invalidWith(field, `invalid percent-encoding ${shown} at byte ${at} of ${field}`, allowed);
}
