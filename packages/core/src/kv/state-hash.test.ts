import assert from 'node:assert/strict';
import { test } from 'node:test';
import { writeU64 } from '../base/bytes.js';
import { ChainHash, ContentHash } from './state-hash.js';

const bytesOf = (length: number): Uint8Array => Uint8Array.from({ length }, (_, i) => i * 31 + 7);

/** These values are stored, and compared between versions, so they must not change. */
const hashes: readonly (readonly [number, string, string])[] = [
  [100, '1633340326 3678264734', '3313041981 2151485610'],
  [519, '737277204 2306489929', '2917993202 3618193589'],
  [600, '2221479075 952493940', '1433702612 600606423'],
  [4099, '1728102987 2190485208', '1166018958 3899119197'],
];

test('short and long records and entries have the same hashes as in earlier versions, at any alignment', () => {
  for (const [length, content, chain] of hashes) {
    for (const offset of [0, 1, 3]) {
      const bytes = new Uint8Array(length + offset).subarray(offset);
      bytes.set(bytesOf(length));
      const chainHash = new ChainHash({ low: 1, high: 2 });
      chainHash.add(3, 1, bytes);
      // Records of earlier versions have no deadline.
      bytes.fill(0, 40, 48);
      const contentHash = new ContentHash({ low: 1, high: 2 });
      contentHash.add(5, 1, bytes, 0, length);
      const reported = [contentHash, chainHash].map(({ value: { low, high } }) => `${low} ${high}`);
      assert.deepEqual(reported, [content, chain], `${length} bytes at ${offset}`);
    }
  }
});

test('a record has the same hash by itself and within a larger array', () => {
  for (const length of [48, 175, 176, 177, 300, 4095, 4096, 4097, 4144, 4145]) {
    const record = bytesOf(length).fill(0, 40, 48);
    const hashes = [0, 5, 5000].map((start) => {
      const bytes = new Uint8Array(2 * start + length + 1).fill(0xee).subarray(1);
      bytes.set(record, start);
      const hash = new ContentHash({ low: 1, high: 2 });
      hash.add(5, 1, bytes, start, start + length);
      return hash.value;
    });
    assert.deepEqual(hashes.slice(1), hashes.slice(0, 2), `${length} bytes`);
  }
});

test("the deadline changes a record's hash, and removing the record restores the sum", () => {
  const record = bytesOf(100);
  const hashes = new Set<string>();
  for (const deadline of [0, 1, 256, 2 ** 33]) {
    record.fill(0, 40, 48);
    writeU64(record, 40, deadline);
    const hash = new ContentHash({ low: 1, high: 2 });
    hash.add(5, 1, record, 0, record.length);
    hashes.add(`${hash.value.low} ${hash.value.high}`);
    hash.remove(5, 1, record);
    assert.deepEqual(hash.value, { low: 1, high: 2 });
  }
  assert.equal(hashes.size, 4);
});
