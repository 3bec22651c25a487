/**
 * Decodes header blocks (RFC 7541, sections 3 and 6). Its dynamic table must always equal the peer's. So a list that
 * exceeds the limit is still decoded to its end, and any other error ends the connection.
 */
import type { HeaderList } from '../base/header-list.js';
import { BlockMemo } from './block-memo.js';
import { BlockReader } from './block-reader.js';
import { DynamicTable, ENTRY_OVERHEAD_BYTES, TABLE_BYTES_INITIAL } from './dynamic-table.js';
import { HpackError } from './hpack-error.js';
import { staticEntries, staticNames, staticValues } from './static-table.js';

/** Default of {@link HpackDecoderOptions.stringBytesMax}. */
export const HPACK_STRING_BYTES_MAX = 65_536;

export interface HpackDecoderOptions {
  /**
   * The announced SETTINGS_HEADER_TABLE_SIZE: the peer's table may have at most this size. Until the peer has received
   * it, the initial 4,096 are valid, so a smaller size takes effect with `setTableBytesMax`.
   */
  readonly tableBytesMax: number;
  /** The maximum number of octets in a list; each field counts 32 more than its length (RFC 9113, 6.5.2). */
  readonly headerListBytesMax: number;
  /** The maximum number of octets in a name or value, after Huffman decoding. */
  readonly stringBytesMax?: number;
}

/** The decoder for one connection. */
export class HpackDecoder {
  readonly #headerListBytesMax: number;
  readonly #reader: BlockReader;
  readonly #table: DynamicTable;
  readonly #memo = new BlockMemo();
  #tableBytesMax: number;
  /** The limit is now below the table's size, so the next block must begin with an update (RFC 7541, 4.2). */
  #mustUpdate = false;
  /** Whether the current block has changed the table. */
  #hasChangedTable = false;
  #list: string[] = [];
  #listBytes = 0;

  constructor(options: HpackDecoderOptions) {
    this.#headerListBytesMax = options.headerListBytesMax;
    this.#tableBytesMax = Math.max(TABLE_BYTES_INITIAL, options.tableBytesMax);
    this.#reader = new BlockReader(options.stringBytesMax ?? HPACK_STRING_BYTES_MAX);
    this.#table = new DynamicTable(TABLE_BYTES_INITIAL);
  }

  /**
   * The peer has acknowledged a SETTINGS_HEADER_TABLE_SIZE. Call this for the first one if it is below 4,096, and for
   * every later one.
   */
  setTableBytesMax(bytesMax: number): void {
    this.#tableBytesMax = bytesMax;
    if (bytesMax >= this.#table.bytesMax) return;
    this.#mustUpdate = true;
    this.#memo.clear();
  }

  /**
   * Decodes a complete block: the bytes from `from` to `to`. Undefined if the list exceeds the limit; the connection
   * can continue. Equal blocks may return the same list. Throws {@link HpackError}; then the connection must end.
   */
  decode(bytes: Uint8Array, from = 0, to = bytes.length): HeaderList | undefined {
    const known = this.#memo.find(bytes, from, to);
    if (known !== undefined) return known;
    this.#list = [];
    this.#listBytes = 0;
    this.#hasChangedTable = false;
    this.#reader.start(bytes, from, to);
    this.#readUpdates();
    while (!this.#reader.isAtEnd) this.#readField();
    this.#reader.clear();
    const list = this.#list;
    this.#list = [];
    const isWithinLimit = this.#listBytes <= this.#headerListBytesMax;
    if (this.#hasChangedTable) this.#memo.clear();
    else if (isWithinLimit) this.#memo.keep(bytes, from, to, list);
    return isWithinLimit ? list : undefined;
  }

  /** Updates of the table size are only allowed at the start of a block (RFC 7541, 4.2). */
  #readUpdates(): void {
    while (!this.#reader.isAtEnd && (this.#reader.peek() & 0xe0) === 0x20) {
      const bytesMax = this.#reader.integer(5);
      if (bytesMax > this.#tableBytesMax) {
        throw new HpackError(
          'BAD_TABLE_SIZE_UPDATE',
          `table size ${bytesMax} is over the limit ${this.#tableBytesMax}`,
        );
      }
      this.#table.resize(bytesMax);
      this.#mustUpdate = false;
      this.#hasChangedTable = true;
    }
    if (this.#mustUpdate) {
      throw new HpackError('BAD_TABLE_SIZE_UPDATE', 'missing table size update at the start of a block');
    }
  }

  #readField(): void {
    const first = this.#reader.peek();
    if (first >= 0x80) this.#readIndexed();
    else if (first >= 0x40) this.#readLiteral(6, true);
    else if (first < 0x20) this.#readLiteral(4, false);
    else throw new HpackError('BAD_TABLE_SIZE_UPDATE', 'table size update after a field');
  }

  #readIndexed(): void {
    const index = this.#reader.integer(7);
    if (index <= staticEntries) {
      if (index === 0) throw new HpackError('INDEX_OUT_OF_RANGE', 'field with index 0');
      this.#emit(staticNames[index] ?? '', staticValues[index] ?? '');
      return;
    }
    const dynamicIndex = this.#dynamicIndex(index);
    this.#emit(this.#table.nameAt(dynamicIndex), this.#table.valueAt(dynamicIndex));
  }

  #readLiteral(prefixBits: number, isAdded: boolean): void {
    const name = this.#literalName(this.#reader.integer(prefixBits));
    const value = this.#reader.string();
    this.#emit(name, value);
    if (!isAdded) return;
    this.#table.add(name, value);
    this.#hasChangedTable = true;
  }

  #literalName(index: number): string {
    if (index === 0) return this.#reader.string();
    return index <= staticEntries ? (staticNames[index] ?? '') : this.#table.nameAt(this.#dynamicIndex(index));
  }

  #dynamicIndex(index: number): number {
    const dynamicIndex = index - staticEntries;
    if (dynamicIndex > this.#table.entries) {
      throw new HpackError('INDEX_OUT_OF_RANGE', `index ${index} of ${staticEntries + this.#table.entries} entries`);
    }
    return dynamicIndex;
  }

  #emit(name: string, value: string): void {
    this.#listBytes += name.length + value.length + ENTRY_OVERHEAD_BYTES;
    if (this.#listBytes <= this.#headerListBytesMax) this.#list.push(name, value);
    // The list will be refused anyway, so don't collect it.
    else if (this.#list.length > 0) this.#list = [];
  }
}
