/**
 * The two checksums that new records have from feature level 5 on, and restored ones. Others pass every check here.
 *
 * - The content checksum is what the record adds to the content hash, so it covers all that a read returns.
 * - The outline checksum covers everything but the value, also the links and the content checksum.
 *
 * If only the first fails, only the value is damaged. Such a record can still be indexed, expired and compacted, and
 * the content hash stays right. So the only copy of a shard can go on with it.
 */
import { byteAt, readU32, writeU32 } from '../base/bytes.js';
import { CorruptError, DamagedValueError } from './errors.js';
import { bytesAfterValue, KeyValueReader, type KeyValueSource } from './key-value.js';
import type { Hash64 } from './meta.js';
import {
  CONTENT_CHECKSUM_AT,
  isRecordHeader,
  OUTLINE_CHECKSUM_AT,
  RECORD_FORMAT,
  RECORD_HEADER_BYTES,
} from './record.js';
import { type ContentHash, Mixer } from './state-hash.js';

const mixer = new Mixer();
const fields = new KeyValueReader();

/** Hears of a damaged value that is kept. */
export type OnDamagedValue = (error: DamagedValueError) => void;

/** A record at `bytes[start, end)`. */
interface RecordPlace {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

/** Completes a record with the fields of `source`, which has added `hash` to the content hash. */
export function writeChecksums(
  sub: number,
  hash: Hash64,
  record: RecordPlace,
  source: KeyValueSource | KeyValueReader,
): void {
  const { bytes, start, end } = record;
  writeU32(bytes, start + CONTENT_CHECKSUM_AT, hash.low);
  writeU32(bytes, start + CONTENT_CHECKSUM_AT + 4, hash.high);
  const outline = outlineOf(sub, bytes, start, end, source);
  bytes[start + OUTLINE_CHECKSUM_AT] = outline;
  bytes[start + OUTLINE_CHECKSUM_AT + 1] = outline >>> 8;
}

/** Completes a record from a backup. Its hash stays the same. Rows of side tables and malformed ones stay as they are. */
export function addChecksums(main: number, sub: number, row: Uint8Array): void {
  if (!isRecordHeader(row) || hasChecksums(row)) return;
  if (!fields.read(row, RECORD_HEADER_BYTES, row.length) || fields.modRevision !== main) return;
  mixer.record(main, sub, row, 0, row.length);
  writeChecksums(sub, { low: mixer.low, high: mixer.high }, { bytes: row, start: 0, end: row.length }, fields);
}

/** False also for rows of side tables. */
export function hasChecksums(record: Uint8Array): boolean {
  if (record.length < RECORD_HEADER_BYTES || record[0] !== RECORD_FORMAT) return false;
  return storedOutline(record) !== 0 || readU32(record, CONTENT_CHECKSUM_AT) !== 0;
}

export function isContentIntact(main: number, sub: number, record: Uint8Array): boolean {
  if (!hasChecksums(record)) return record[0] === RECORD_FORMAT;
  mixer.record(main, sub, record, 0, record.length);
  return isStoredHash(record, mixer);
}

/** Call it before the value is used. @throws DamagedValueError */
export function verifyContent(main: number, sub: number, record: Uint8Array): void {
  if (!isContentIntact(main, sub, record)) throw new DamagedValueError(main, sub);
}

/** Call it before the links are used, or the key without the value. @throws CorruptError */
export function verifyOutline(main: number, sub: number, record: Uint8Array): void {
  if (!hasChecksums(record)) return;
  const isReadable = fields.read(record, RECORD_HEADER_BYTES, record.length) && fields.modRevision === main;
  if (!isReadable || outlineOf(sub, record, 0, record.length, fields) !== storedOutline(record))
    throw new CorruptError(`record ${main}.${sub} does not match its checksum`);
}

/**
 * Adds a stored row to `sum`. With `onDamaged`, a damaged value counts as it was written; without, the sum gets wrong.
 * @throws CorruptError
 */
export function addStored(
  sum: ContentHash,
  main: number,
  sub: number,
  row: Uint8Array,
  onDamaged?: OnDamagedValue,
): void {
  const hash = sum.add(main, sub, row, 0, row.length);
  if (onDamaged === undefined || !hasChecksums(row) || isStoredHash(row, hash)) return;
  verifyOutline(main, sub, row);
  sum.removeHash(hash);
  sum.addHash(storedHash(row));
  onDamaged(new DamagedValueError(main, sub));
}

/** Removes a record from `sum` as it was written. Its outline must be verified. */
export function removeStored(sum: ContentHash, main: number, sub: number, record: Uint8Array): void {
  if (hasChecksums(record)) sum.removeHash(storedHash(record));
  else sum.remove(main, sub, record);
}

/** From 1 to 65535. */
function outlineOf(
  sub: number,
  bytes: Uint8Array,
  start: number,
  end: number,
  source: KeyValueSource | KeyValueReader,
): number {
  const valueEnd = end - bytesAfterValue(source);
  mixer.start(sub, byteAt(bytes, start + 1));
  mixer.bytes(bytes, start + OUTLINE_CHECKSUM_AT + 2, valueEnd - (source.valueEnd - source.valueStart));
  mixer.bytes(bytes, valueEnd, end);
  mixer.finish();
  return mixer.low >>> 16 || 1;
}

function storedOutline(record: Uint8Array): number {
  return byteAt(record, OUTLINE_CHECKSUM_AT) | (byteAt(record, OUTLINE_CHECKSUM_AT + 1) << 8);
}

function storedHash(record: Uint8Array): Hash64 {
  return { low: readU32(record, CONTENT_CHECKSUM_AT), high: readU32(record, CONTENT_CHECKSUM_AT + 4) };
}

function isStoredHash(record: Uint8Array, { low, high }: Hash64): boolean {
  return readU32(record, CONTENT_CHECKSUM_AT) === low && readU32(record, CONTENT_CHECKSUM_AT + 4) === high;
}
