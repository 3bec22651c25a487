/**
 * Segment files: their names, and their header, which is written and synced before the file gets its name. So a file
 * with a segment's name is complete: an invalid header or a wrong size is damage, never a crash during its creation.
 *
 * Header: 0 magic (8 bytes), 8 u32 format, 12 u32 segment number modulo 2^32, 16 u32 bytes of the file, 20 u32 CRC32 of
 * bytes 0–19; padded to 64 bytes. Magic, format and their places stay the same in every format.
 */
import { crc32 } from 'node:zlib';
import { readU32, writeU32 } from '@kvorum/core/base/bytes.js';
import type { Disk } from '../../env/disk.js';
import type { Failpoints } from '../../env/failpoints.js';
import { WalDamagedError, WalVersionError } from './wal-errors.js';

export const SEGMENT_FORMAT = 1;
export const SEGMENT_HEADER_BYTES = 64;
const MAGIC = new TextEncoder().encode('kvorumWL');
const FORMAT_AT = 8;
const CRC_AT = 20;

/** Zeros are synced in pieces of this size, so that they don't delay appends (docs/adr/wal.md has the measurement). */
const PIECE_BYTES = 256 * 1024;
/** The most zeros in one write. */
const LATE_PIECE_BYTES = 4 * 1024 * 1024;

/** Size of one read. */
const READ_PIECE_BYTES = 1024 * 1024;
const ZEROS = new Uint8Array(64 * 1024);

const NAME_DIGITS = 10;
const SEGMENT_NAME = /^(\d{10}|[1-9]\d{10,14})\.wal$/;
const TEMPORARY_NAME = 'next-segment.tmp';

/** A segment on disk. */
export interface Segment {
  readonly number: number;
  readonly path: string;
  readonly bytes: number;
}

/** The path of a segment. */
export function segmentPath(directory: string, number: number): string {
  return `${directory}/${String(number).padStart(NAME_DIGITS, '0')}.wal`;
}

/** The number in a segment's file name; undefined for other names. */
export function segmentNumber(name: string): number | undefined {
  const digits = SEGMENT_NAME.exec(name)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** A segment to create. */
export interface NewSegment {
  readonly number: number;
  readonly bytes: number;
  /** How much of it should be written by now. Zeros below that are written without syncs of their own. */
  readonly dueBytes: () => number;
}

/**
 * Creates a segment of zeros after a header, and replaces one with the same number. Durable, including its name, when
 * it resolves.
 */
export async function createSegment(
  { disk, failpoints }: { readonly disk: Disk; readonly failpoints?: Failpoints | undefined },
  directory: string,
  { number, bytes, dueBytes }: NewSegment,
): Promise<Segment> {
  const temporary = `${directory}/${TEMPORARY_NAME}`;
  const path = segmentPath(directory, number);
  failpoints?.hit('segmentBeforeWrite');
  const file = await disk.open(temporary, 'create');
  try {
    const zeros = new Uint8Array(Math.min(LATE_PIECE_BYTES, bytes));
    for (let at = 0; at < bytes;) {
      const pieces = Math.max(1, Math.ceil((dueBytes() - at) / PIECE_BYTES));
      const piece = zeros.subarray(0, Math.min(pieces * PIECE_BYTES, bytes - at));
      await file.write(at, piece);
      at += piece.length;
      if (at > dueBytes()) await file.sync();
    }
    await file.truncate(bytes);
    await file.write(0, encodeHeader(number, bytes));
    failpoints?.hit('segmentBeforeSync');
    await file.sync();
  } finally {
    await file.close();
  }
  failpoints?.hit('segmentBeforeRename');
  await disk.rename(temporary, path);
  failpoints?.hit('segmentBeforeDirSync');
  await disk.syncDir(directory);
  failpoints?.hit('segmentAfterDirSync');
  return { number, path, bytes };
}

/** Whether all bytes are zero. */
export function isZero(bytes: Uint8Array): boolean {
  for (let at = 0; at < bytes.length; at += ZEROS.length) {
    const piece = bytes.subarray(at, at + ZEROS.length);
    if (Buffer.compare(piece, ZEROS.subarray(0, piece.length)) !== 0) return false;
  }
  return true;
}

/** Removes what a crash during the creation of a segment may have left. */
export async function removeTemporary(disk: Disk, directory: string): Promise<void> {
  await disk.remove(`${directory}/${TEMPORARY_NAME}`);
}

/**
 * Reads whole segments, one after the other, into the same memory. Most of a new log is zeros, and zero pieces over
 * zero memory are not written, so the system allocates no pages for them.
 */
export class SegmentReader {
  readonly #disk: Disk;
  #piece = new Uint8Array(0);
  #memory = new Uint8Array(0);
  /** The buffer is all zeros from this offset on. */
  #usedEnd = 0;

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** The content of a segment's file, valid until the next call. */
  async read({ path, bytes }: Segment): Promise<Uint8Array> {
    if (this.#memory.length < bytes) {
      this.#memory = new Uint8Array(bytes);
      this.#piece = new Uint8Array(Math.min(READ_PIECE_BYTES, bytes));
      this.#usedEnd = 0;
    }
    const file = await this.#disk.open(path, 'read');
    try {
      let end = 0;
      while (end < bytes) {
        const count = await file.read(end, this.#piece.subarray(0, Math.min(this.#piece.length, bytes - end)));
        if (count === 0) break;
        this.#place(end, this.#piece.subarray(0, count));
        end += count;
      }
      return this.#memory.subarray(0, end);
    } finally {
      await file.close();
    }
  }

  #place(at: number, piece: Uint8Array): void {
    if (at >= this.#usedEnd && isZero(piece)) return;
    this.#memory.set(piece, at);
    this.#usedEnd = Math.max(this.#usedEnd, at + piece.length);
  }
}

/** Checks header and size of a whole segment file. */
export function checkSegment(content: Uint8Array, path: string, number: number): void {
  const isWhole =
    content.length >= SEGMENT_HEADER_BYTES && readU32(content, CRC_AT) === crc32(content.subarray(0, CRC_AT));
  if (!isWhole || !MAGIC.every((byte, at) => content[at] === byte)) {
    throw new WalDamagedError(path, 0, 'invalid segment header');
  }
  const format = readU32(content, FORMAT_AT);
  if (format !== SEGMENT_FORMAT) throw new WalVersionError(path, format, SEGMENT_FORMAT);
  if (readU32(content, 12) !== number >>> 0)
    throw new WalDamagedError(
      path,
      12,
      `its header says that it is log file ${readU32(content, 12)}, so it was copied or renamed`,
    );
  const bytes = readU32(content, 16);
  if (bytes !== content.length) {
    throw new WalDamagedError(
      path,
      content.length,
      `the file has ${content.length} bytes, but its header says ${bytes}`,
    );
  }
}

function encodeHeader(number: number, bytes: number): Uint8Array {
  const header = new Uint8Array(SEGMENT_HEADER_BYTES);
  header.set(MAGIC);
  writeU32(header, FORMAT_AT, SEGMENT_FORMAT);
  writeU32(header, 12, number);
  writeU32(header, 16, bytes);
  writeU32(header, CRC_AT, crc32(header.subarray(0, CRC_AT)));
  return header;
}
