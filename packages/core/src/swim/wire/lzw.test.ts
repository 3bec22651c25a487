import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { decompressLzw } from './lzw.js';
import { GossipWireError } from './wire-error.js';

const decompress = (hex: string, bytesMax = 1000): string => {
  const bytes = Uint8Array.from(Buffer.from(hex, 'hex'));
  return Buffer.from(decompressLzw(bytes, 0, bytes.length, bytesMax)).toString();
};

/** `TOBEORNOTTOBEORTOBEORNOT`, compressed by Go's compress/lzw. */
const TO_BE = '00a93c1152e48914274fa80824687061c183090302';

/** Fills the code table, clears it and fills it again; written by Go's compress/lzw. */
const filled = Uint8Array.from(readFileSync(new URL('../../../testdata/swim/table-filled-twice.lzw', import.meta.url)));

/** The 12,000 letters in that file. */
function letters(): string {
  let seed = 1;
  return Array.from({ length: 12_000 }, () => {
    seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) >>> 0;
    return 'abcdefgh'[seed >>> 29];
  }).join('');
}

test('data that Go has compressed is decompressed correctly', () => {
  assert.equal(decompress(TO_BE), 'TOBEORNOTTOBEORTOBEORNOT');
  assert.equal(decompress('00c3081c48b0a0c18308132a5cc8b061c280'), 'a'.repeat(100));
  assert.equal(Buffer.from(decompressLzw(filled, 0, filled.length, 12_000)).toString(), letters());
});

test('output of the maximum size is accepted, one more byte is refused', () => {
  assert.equal(decompress(TO_BE, 24).length, 24);
  assert.throws(() => decompress(TO_BE, 23), { reason: 'tooLarge' });
});

test('changed, truncated and random bytes never give more than the limit, and fail only with a GossipWireError', async () => {
  const attempt = (bytes: Uint8Array): void => {
    try {
      const out = decompressLzw(bytes, 0, bytes.length, 20_000);
      assert.ok(out.length <= 20_000 && out.buffer.byteLength <= 20_000);
    } catch (error) {
      if (!(error instanceof GossipWireError)) throw error;
    }
  };
  await fc.assert(fc.property(fc.uint8Array({ maxLength: 200 }), attempt), { numRuns: 2000 });
  const place = fc.integer({ min: 0, max: filled.length - 1 });
  await fc.assert(
    fc.property(place, place, fc.integer({ min: 1, max: 255 }), (changed, end, by) => {
      const bytes = filled.slice();
      bytes[changed] = (bytes[changed] ?? 0) ^ by;
      attempt(bytes);
      attempt(filled.subarray(0, end));
    }),
  );
});
