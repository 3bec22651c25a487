/**
 * The file LOG in the directory of a replica that is set aside: the entries that its store may lack. The node's log
 * forgets them with the replica's tombstone.
 *
 * ```
 * u32 format, u64 index and u64 term of the entry before the first
 * for each entry: u64 term, u8 type, u32 length, data
 * u32 CRC32 of all that
 * ```
 * Little-endian.
 */
import { crc32 } from 'node:zlib';
import { readU32, readU64, writeU32, writeU64 } from '@kvorum/core/base/bytes.js';
import { type Entry, type EntryType, payloadBytes } from '@kvorum/core/raft/entry.js';
import type { Disk } from '../../env/disk.js';
import { replaceFile, type ReplaceFileDeps } from '../../env/replace-file.js';
import { ChecksummedFileError, requireFormat } from '../checksummed-file.js';
import type { LoadedShard } from '../wal/wal.js';

const FORMAT = 1;
const HEAD_BYTES = 4 + 8 + 8;
const ENTRY_HEAD_BYTES = 8 + 1 + 4;
const CRC_BYTES = 4;
/** Positions are part of the format. */
const types: readonly EntryType[] = ['normal', 'confChange', 'confChangeV2'];

export type KeptLog = Pick<LoadedShard, 'logStart' | 'entries'>;

/** Durable when it resolves. Can be repeated after a full disk. */
export function writeKeptLog(deps: ReplaceFileDeps, shardPath: string, { logStart, entries }: KeptLog): Promise<void> {
  const bytes = new Uint8Array(HEAD_BYTES + ENTRY_HEAD_BYTES * entries.length + payloadBytes(entries) + CRC_BYTES);
  writeU32(bytes, 0, FORMAT);
  writeU64(bytes, 4, logStart.index);
  writeU64(bytes, 12, logStart.term);
  let at = HEAD_BYTES;
  for (const { term, type, data } of entries) {
    writeU64(bytes, at, term);
    bytes[at + 8] = types.indexOf(type);
    writeU32(bytes, at + 9, data.length);
    bytes.set(data, at + ENTRY_HEAD_BYTES);
    at += ENTRY_HEAD_BYTES + data.length;
  }
  writeU32(bytes, at, crc32(bytes.subarray(0, at)));
  return replaceFile(deps, `${shardPath}/LOG`, bytes, 'corrupt');
}

/** Undefined without the file. Fails with ChecksummedFileError or DiskError. */
export async function readKeptLog(disk: Disk, shardPath: string): Promise<KeptLog | undefined> {
  const path = `${shardPath}/LOG`;
  if (!(await disk.exists(path))) return undefined;
  const bytes = await readLarge(disk, path);
  const end = bytes.length - CRC_BYTES;
  if (end < HEAD_BYTES || readU32(bytes, end) !== crc32(bytes.subarray(0, end)))
    throw new ChecksummedFileError(path, 'has a wrong checksum');
  requireFormat(path, readU32(bytes, 0), FORMAT);
  const logStart = { index: readU64(bytes, 4), term: readU64(bytes, 12) };
  const entries: Entry[] = [];
  for (let at = HEAD_BYTES; at < end;) {
    const type = types[bytes[at + 8] ?? -1];
    const next = at + ENTRY_HEAD_BYTES + readU32(bytes, at + 9);
    if (type === undefined || next > end) throw new ChecksummedFileError(path, 'has an invalid entry');
    const data = bytes.subarray(at + ENTRY_HEAD_BYTES, next);
    entries.push({ index: logStart.index + 1 + entries.length, term: readU64(bytes, at), type, data });
    at = next;
  }
  return { logStart, entries };
}

async function readLarge(disk: Disk, path: string): Promise<Uint8Array> {
  const file = await disk.open(path, 'read');
  try {
    const bytes = new Uint8Array(await file.size());
    return bytes.subarray(0, await file.read(0, bytes));
  } finally {
    await file.close();
  }
}
