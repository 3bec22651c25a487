/**
 * Reads a whole batch from its iterables before the first row reaches a store. So an iterable that throws, or an
 * invalid row, changes nothing: LMDB would commit the half that was already queued.
 */
import { assert } from '@kvorum/core/base/assert.js';
import { REVISION_KEY_BYTES } from '@kvorum/core/kv/revision.js';
import type { GatheredBatch, StoreBatch } from './revision-store.js';

/** Longest record of a store. Above 16 MiB, LMDB would return views of its mapped file. */
export const RECORD_BYTES_MAX = 11 * 1024 * 1024;

/** They take less than 5 ms. A usual flush has fewer. */
export const GATHER_SLICE_ROWS = 5_000;

/** Reads both iterables to their end and copies the keys, unless that is done already. */
export function gatherBatch(batch: StoreBatch | GatheredBatch): GatheredBatch {
  if ('keys' in batch) return batch;
  const slices = gatherInSlices(batch);
  for (;;) {
    const slice = slices.next();
    if (slice.done === true) return slice.value;
  }
}

/** The same with pauses: one command can delete any number of keys, and its records must share a commit. */
export function* gatherInSlices(batch: StoreBatch): Generator<void, GatheredBatch> {
  assert(batch.meta.length > 0, 'a commit needs a meta row');
  const keys = new KeyList();
  const records: Uint8Array[] = [];
  for (const { key, record } of batch.puts) {
    assert(record.length > 0 && record.length <= RECORD_BYTES_MAX, 'record size out of range');
    keys.add(key);
    records.push(record);
    if (records.length % GATHER_SLICE_ROWS === 0) yield;
  }
  let deletes = 0;
  for (const key of batch.deletes) {
    keys.add(key);
    deletes += 1;
    if ((records.length + deletes) % GATHER_SLICE_ROWS === 0) yield;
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
