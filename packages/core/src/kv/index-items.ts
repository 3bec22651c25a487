/**
 * What the key index needs of some records, in one buffer: for `index-builder.ts`, and as a part of a saved index. An
 * item is 8-aligned, has this machine's byte order, and is named by its byte offset:
 *
 * | offset | field |
 * |---|---|
 * | 0 | f64 each: main, createRevision, version (0 for a tombstone), deadline |
 * | 32 | u32 each: sub, both halves of the lease, size of the record, length of the key |
 * | 52 | key |
 */
import { copyBytes, EMPTY_BYTES } from '../base/bytes.js';
import { KeyValueReader } from './key-value.js';
import type { ShardState } from './shard-state.js';

export const KEY_AT = 52;
/** The sort reads so far beyond a key. */
const SLACK_BYTES = 8;

export class IndexItems {
  bytes = EMPTY_BYTES;
  words: Uint32Array = new Uint32Array(0);
  numbers: Float64Array = new Float64Array(0);
  usedBytes = 0;

  /** @param roomBytes memory that is never written costs nothing, growing does */
  constructor(roomBytes: number) {
    this.#resize(roomBytes);
  }

  /** Replaces all items by a copy of the used bytes of others. */
  load(bytes: Uint8Array): void {
    if (bytes.length > this.bytes.length) this.#resize(bytes.length);
    this.bytes.set(bytes);
    this.usedBytes = bytes.length;
  }

  /** `fields` are those of the record's KeyValue. */
  add(fields: KeyValueReader, sub: number, deadlineMs: number, recordBytes: number): void {
    const keyBytes = fields.keyEnd - fields.keyStart;
    const item = this.usedBytes;
    const end = item + itemBytes(keyBytes);
    if (end + SLACK_BYTES > this.bytes.length) this.#resize(2 * end);
    const { numbers, words } = this;
    const number = item >>> 3;
    numbers[number] = fields.modRevision;
    numbers[number + 1] = fields.createRevision;
    numbers[number + 2] = fields.version;
    numbers[number + 3] = deadlineMs;
    const word = item >>> 2;
    words[word + 8] = sub;
    words[word + 9] = fields.leaseLow;
    words[word + 10] = fields.leaseHigh;
    words[word + 11] = recordBytes;
    words[word + 12] = keyBytes;
    copyBytes(this.bytes, item + KEY_AT, fields.keyBytes, fields.keyStart, fields.keyEnd);
    this.usedBytes = end;
  }

  mainOf(item: number): number {
    return this.numbers[item >>> 3] ?? 0;
  }

  subOf(item: number): number {
    return this.words[(item >>> 2) + 8] ?? 0;
  }

  after(item: number): number {
    return item + itemBytes(this.words[(item >>> 2) + 12] ?? 0);
  }

  /** Negative if the key of `item` is below that of `other`, which is one of `others`. */
  compareKeys(item: number, others: IndexItems, other: number): number {
    const word = (item + KEY_AT) >>> 2;
    const otherWord = (other + KEY_AT) >>> 2;
    const length = this.words[word - 1] ?? 0;
    const otherLength = others.words[otherWord - 1] ?? 0;
    const shared = Math.min(length, otherLength);
    let equalWords = 0;
    while (equalWords < shared >>> 2 && this.words[word + equalWords] === others.words[otherWord + equalWords])
      equalWords += 1;
    for (let at = KEY_AT + 4 * equalWords; at < KEY_AT + shared; at += 1) {
      const difference = (this.bytes[item + at] ?? 0) - (others.bytes[other + at] ?? 0);
      if (difference !== 0) return difference;
    }
    return length - otherLength;
  }

  #resize(bytes: number): void {
    const buffer = new ArrayBuffer(8 * Math.ceil(bytes / 8));
    const before = this.bytes.subarray(0, this.usedBytes);
    this.bytes = new Uint8Array(buffer);
    this.bytes.set(before);
    this.words = new Uint32Array(buffer);
    this.numbers = new Float64Array(buffer);
  }
}

/** A part of a saved index. */
export interface IndexPart {
  readonly items: Uint8Array;
  /** Where the next part begins; undefined after the last. */
  readonly nextKey: Uint8Array | undefined;
}

/**
 * The live keys from `start` on that have not changed after `revision`, in order. The state may change between two
 * parts: a rebuild takes all later changes from the store.
 *
 * @param bytesMax the part ends with the key that reaches this; changed keys count, too
 */
export function indexPart(state: ShardState, start: Uint8Array, revision: number, bytesMax: number): IndexPart {
  const { index, lifetimes } = state;
  const items = new IndexItems(bytesMax + 1024);
  const fields = new KeyValueReader();
  let isThere = index.seek(start);
  for (let bytes = 0; isThere && bytes < bytesMax; isThere = index.next()) {
    index.load();
    const { main, sub, createRevision, version, leaseLow, leaseHigh, deadlineSlot, recordBytes } = index.state;
    index.showKey(fields);
    bytes += itemBytes(fields.keyEnd - fields.keyStart);
    if (main > revision) continue;
    fields.modRevision = main;
    fields.createRevision = createRevision;
    fields.version = version;
    fields.leaseLow = leaseLow;
    fields.leaseHigh = leaseHigh;
    items.add(fields, sub, deadlineSlot === 0 ? 0 : lifetimes.deadlines.timeOf(deadlineSlot), recordBytes);
  }
  return { items: items.bytes.subarray(0, items.usedBytes), nextKey: isThere ? index.copyKey() : undefined };
}

function itemBytes(keyBytes: number): number {
  return (KEY_AT + keyBytes + 7) & ~7;
}
