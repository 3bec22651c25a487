/**
 * Backups for the `kvorum backup` of versions that know only format 1: it verifies what it receives, and refuses newer
 * formats and feature levels. Nothing is lost: the header of format 2 travels in the ConfState of the meta row, which
 * those versions never read, and this version restores from that header.
 */
import { readU32, writeU32 } from '@kvorum/core/base/bytes.js';
import { decodeMeta, encodeMeta, type ShardMeta } from '@kvorum/core/kv/meta.js';
import { decodeBackupDetails } from './backup-details.js';
import {
  BACKUP_FORMAT,
  SECTION_HEADER_BYTES,
  sealSection,
  SNAPSHOT_FORMAT,
  SNAPSHOT_MAGIC,
} from './snapshot-format.js';

/** The highest level that all of those versions accept. */
const LEVEL_OF_ALL = 2;
const HEADER_AT = SNAPSHOT_MAGIC.length + SECTION_HEADER_BYTES;

/**
 * Converts the chunks of `encodeSnapshot`, in place. Anything else stays as it is, above all a backup with a manifest
 * (shard 0) or with users: format 1 cannot hold it, and those versions refuse it, instead of restoring an open cluster.
 */
export async function* asFormat1(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let isConverted: boolean | undefined;
  let sequence = 0;
  let crc = 0;
  for await (const given of chunks) {
    isConverted ??=
      given.length >= HEADER_AT + 8 &&
      readU32(given, HEADER_AT) === BACKUP_FORMAT &&
      readU32(given, HEADER_AT + 4) !== 0 &&
      !hasRights(given.subarray(HEADER_AT));
    const chunk = isConverted && sequence === 0 ? wrapHeader(given) : given;
    if (isConverted) {
      // Each checksum depends on the one before.
      const section = chunk.subarray(sequence === 0 ? SNAPSHOT_MAGIC.length : 0);
      crc = sealSection(section, readU32(section, 0), sequence, crc);
      sequence += 1;
    }
    yield chunk;
  }
}

/** The header of format 2 in a meta row of {@link asFormat1}; undefined in other rows. */
export function wrappedHeader({ confState }: ShardMeta): Uint8Array | undefined {
  const isWrapped = SNAPSHOT_MAGIC.every((byte, at) => confState[at] === byte);
  return isWrapped ? confState.subarray(SNAPSHOT_MAGIC.length) : undefined;
}

function hasRights(header: Uint8Array): boolean {
  return decodeBackupDetails(header.subarray(12, 12 + readU32(header, 8))).rightsBytes !== undefined;
}

function wrapHeader(chunk: Uint8Array): Uint8Array {
  const header = chunk.subarray(HEADER_AT);
  const meta = decodeMeta(header.subarray(12 + readU32(header, 8)));
  const featureLevel = Math.min(meta.featureLevel, LEVEL_OF_ALL);
  const row = encodeMeta({ ...meta, featureLevel, confState: Buffer.concat([SNAPSHOT_MAGIC, header]) });
  const wrapped = Buffer.concat([chunk.subarray(0, HEADER_AT + 8), row]);
  writeU32(wrapped, HEADER_AT, SNAPSHOT_FORMAT);
  return wrapped;
}
