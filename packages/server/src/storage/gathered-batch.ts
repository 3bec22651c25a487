/**
 * Reads a whole batch from its iterables before the first row reaches a store. So an iterable that throws, or an
 * invalid row, changes nothing: LMDB would commit the half that was already queued.
 */
import { assert } from '@kvorum/core/base/assert.js';
import { REVISION_KEY_BYTES } from '@kvorum/core/kv/revision.js';
import type { StoreBatch } from './revision-store.js';

/** Longest record of a store. Above 16 MiB, LMDB would return views of its mapped file. */
export const RECORD_BYTES_MAX = 11 * 1024 * 1024;

/** Validated rows: storing them cannot fail because of their content. */
export interface GatheredBatch {
  /** Keys of 12 bytes each: first those of the puts, then those of the deletes. */
  readonly keys: Uint8Array;
  /** Records of the puts, in order; not copied. */
  readonly records: readonly Uint8Array[];
  readonly deletes: number;
  readonly meta: Uint8Array;
}

/** Reads both iterables to their end and copies the keys. */
export function gatherBatch(batch: StoreBatch): GatheredBatch {
  assert(batch.meta.length > 0, 'a commit needs a meta row');
  const keys = new KeyList();
  const records: Uint8Array[] = [];
  for (const { key, record } of batch.puts) {
    assert(record.length > 0 && record.length <= RECORD_BYTES_MAX, 'record size out of range');
    keys.add(key);
    records.push(record);
  }
  let deletes = 0;
  for (const key of batch.deletes) {
    keys.add(key);
    deletes += 1;
  }
  return { keys: keys.bytes(), records, deletes, meta: batch.meta };
}

/** Store keys, 12 bytes each, appended to one growing buffer. */
export class KeyList {
  #buffer = new Uint8Array(1024 * REVISION_KEY_BYTES);
  #used = 0;

  add(key: Uint8Array): void {
    assert(key.length === REVISION_KEY_BYTES, 'store key must have 12 bytes');
    if (this.#used === this.#buffer.length) this.#grow();
    this.#buffer.set(key, this.#used);
    this.#used += REVISION_KEY_BYTES;
  }

  bytes(): Uint8Array {
    return this.#buffer.subarray(0, this.#used);
  }

  #grow(): void {
    const larger = new Uint8Array(this.#buffer.length * 2);
    larger.set(this.#buffer);
    this.#buffer = larger;
  }
}
