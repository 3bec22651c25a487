/**
 * A record of the revision store, format 1: a header and the canonical KeyValue bytes.
 *
 * | offset | field (little-endian) |
 * |---|---|
 * | 0 | format u8 = 1 |
 * | 1 | flags u8: 1 tombstone, 2 expired |
 * | 2 | outline checksum u16 (`record-checksums.ts`), 0 for none |
 * | 4 | chainDepth u32: position in the run of records that `jump` skips (`version-chain.ts`) |
 * | 8 | previous.main u64: the key's previous record, 0 for none |
 * | 16 | jump.main u64: an older record of the key, 0 for none |
 * | 24 | previous.sub u32 |
 * | 28 | jump.sub u32 |
 * | 32 | content checksum u64, 0 for none |
 * | 40 | deadline ms of shardTime u64, 0 for none |
 * | 48 | mvccpb.KeyValue (`key-value.ts`) |
 *
 * `previous` and `jump` may refer to compacted records, so they and chainDepth are not part of state hashes. The
 * deadline is, unless it is 0. The checksums are not.
 */
import { byteAt, isSafeU64, readU32, readU64, writeU32, writeU64 } from '../base/bytes.js';

export const RECORD_FORMAT = 1;

/** Format of the rows of side tables (`side-row.ts`), which are stored like records. */
export const SIDE_ROW_FORMAT = 2;

/** Bytes before the KeyValue. */
export const RECORD_HEADER_BYTES = 48;

export const OUTLINE_CHECKSUM_AT = 2;
export const CONTENT_CHECKSUM_AT = 32;

export const RECORD_TOMBSTONE = 1;
export const RECORD_EXPIRED = 2;

/** Links from a record to older records of its key; {0, 0} for none. The object is reused. */
export class RecordLinks {
  chainDepth = 0;
  previousMain = 0;
  previousSub = 0;
  jumpMain = 0;
  jumpSub = 0;

  /** No older record. */
  clear(): void {
    this.chainDepth = 0;
    this.previousMain = 0;
    this.previousSub = 0;
    this.jumpMain = 0;
    this.jumpSub = 0;
  }

  /** Reads the links of the record at `at`. */
  read(bytes: Uint8Array, at: number): void {
    this.chainDepth = readU32(bytes, at + 4);
    this.previousMain = readU64(bytes, at + 8);
    this.jumpMain = readU64(bytes, at + 16);
    this.previousSub = readU32(bytes, at + 24);
    this.jumpSub = readU32(bytes, at + 28);
  }
}

/** Writes a record header at `at`. `deadlineMs` is 0 for none. */
export function writeRecordHeader(
  target: Uint8Array,
  at: number,
  flags: number,
  links: RecordLinks,
  deadlineMs: number,
): void {
  target[at] = RECORD_FORMAT;
  target[at + 1] = flags;
  writeU32(target, at + 4, links.chainDepth);
  writeU64(target, at + 8, links.previousMain);
  writeU64(target, at + 16, links.jumpMain);
  writeU32(target, at + 24, links.previousSub);
  writeU32(target, at + 28, links.jumpSub);
  clearChecksums(target, at);
  writeU64(target, at + 40, deadlineMs);
}

/** Makes the record at `at` one without checksums. */
export function clearChecksums(target: Uint8Array, at: number): void {
  target[at + OUTLINE_CHECKSUM_AT] = 0;
  target[at + OUTLINE_CHECKSUM_AT + 1] = 0;
  writeU64(target, at + CONTENT_CHECKSUM_AT, 0);
}

/** Whether `record` has a valid header of this format. Does not check the KeyValue. */
export function isRecordHeader(record: Uint8Array): boolean {
  if (record.length < RECORD_HEADER_BYTES || record[0] !== RECORD_FORMAT) return false;
  if (byteAt(record, 1) > (RECORD_TOMBSTONE | RECORD_EXPIRED)) return false;
  const hasOutline = (byteAt(record, OUTLINE_CHECKSUM_AT) | byteAt(record, OUTLINE_CHECKSUM_AT + 1)) !== 0;
  // The checksums come together.
  if (hasOutline && readU64(record, CONTENT_CHECKSUM_AT) === 0) return false;
  return isSafeU64(record, 8) && isSafeU64(record, 16) && isSafeU64(record, 40);
}

/** The deadline of the record at `at`, 0 for none. */
export function recordDeadline(bytes: Uint8Array, at = 0): number {
  return readU64(bytes, at + 40);
}

/** Whether the record is a deletion because the key expired. */
export function isExpired(record: Uint8Array): boolean {
  return (byteAt(record, 1) & RECORD_EXPIRED) !== 0;
}

export function isTombstone(record: Uint8Array): boolean {
  return (byteAt(record, 1) & RECORD_TOMBSTONE) !== 0;
}
