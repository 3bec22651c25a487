/** The rows of an answer as bytes, so that a million of them are a few hundred objects for the garbage collector. */
import { Buffer } from 'node:buffer';
import { EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import { varintBytes, writeVarint } from '@kvorum/core/base/varint.js';
import { KeyValueSource, keyValueBytes, writeKeyValue } from '@kvorum/core/kv/key-value.js';
import type { Row } from '@kvorum/core/kv/read-types.js';

/** Each page has whole rows, encoded as a protobuf field `repeated mvccpb.KeyValue`. */
export type PackedRows = readonly Uint8Array[];

const PAGE_BYTES_MAX = 256 * 1024;
const source = new KeyValueSource();

export class RowPacker {
  count = 0;
  bytes = 0;
  readonly #pages: Uint8Array[] = [];
  #page = EMPTY_BYTES;
  #at = 0;
  readonly #tag: number;

  /** @param field the number of that field */
  constructor(field = 2) {
    this.#tag = (field << 3) | 2;
  }

  /**
   * Copies the row. Returns the bytes that it takes.
   * @param more further encoded fields of the row
   */
  add(row: Row, keysOnly: boolean, more: Uint8Array = EMPTY_BYTES): number {
    if (keysOnly) {
      source.setKey(row.key, 0, row.key.length);
      source.setLease(Number(row.lease & 0xffff_ffffn), Number(row.lease >> 32n));
      source.createRevision = row.createRevision;
      source.modRevision = row.modRevision;
      source.version = row.version;
    }
    const length = (keysOnly ? keyValueBytes(source) : row.keyValue.length) + more.length;
    const bytes = 1 + varintBytes(length) + length;
    if (this.#at + bytes > this.#page.length) this.#beginPage(bytes);
    this.#page[this.#at] = this.#tag;
    const start = writeVarint(this.#page, this.#at + 1, length);
    if (keysOnly) writeKeyValue(this.#page, start, source);
    else this.#page.set(row.keyValue, start);
    this.#at += bytes;
    if (more.length > 0) this.#page.set(more, this.#at - more.length);
    this.count += 1;
    this.bytes += bytes;
    return bytes;
  }

  /** Call it once, after the last row. */
  finish(): PackedRows {
    this.#endPage();
    return this.#pages;
  }

  /** The same in one piece. */
  finishAsOne(): Uint8Array {
    const pages = this.finish();
    return pages.length > 1 ? Buffer.concat(pages) : (pages[0] ?? EMPTY_BYTES);
  }

  /** Pages grow with the answer: most answers have one row. */
  #beginPage(bytes: number): void {
    this.#endPage();
    this.#page = Buffer.allocUnsafe(Math.max(bytes, Math.min(4 * this.bytes, PAGE_BYTES_MAX)));
    this.#at = 0;
  }

  #endPage(): void {
    if (this.#at > 0) this.#pages.push(this.#at === this.#page.length ? this.#page : this.#page.subarray(0, this.#at));
  }
}
