/**
 * The file KEYSPACE in the directory of a placed shard: whose data it is. A recovery needs it for a store whose row the
 * registry has lost.
 */
import { isKeyspaceName } from '@kvorum/protocol';
import type { Disk } from '../../env/disk.js';
import { replaceFile, type ReplaceFileDeps } from '../../env/replace-file.js';
import { type Slots, slotsOf } from '../slot-ranges.js';
import { ChecksummedFileError, encodeChecksummed, readChecksummed } from '../checksummed-file.js';

const FORMAT = 1;

export interface ShardIdentity {
  readonly keyspace: string;
  readonly slots: Slots;
  readonly isSharded?: true | undefined;
}

/** Durable when it resolves. */
export function writeShardIdentity(
  deps: ReplaceFileDeps,
  shardPath: string,
  { keyspace, slots, isSharded }: ShardIdentity,
): Promise<void> {
  return replaceFile(
    deps,
    `${shardPath}/KEYSPACE`,
    encodeChecksummed({ format: FORMAT, keyspace, slots, isSharded }),
    'identity',
  );
}

/** Undefined if the file is missing or damaged: the data is complete without it. */
export async function readShardIdentity(disk: Disk, shardPath: string): Promise<ShardIdentity | undefined> {
  try {
    const { keyspace, slots: given, isSharded } = (await readChecksummed(disk, `${shardPath}/KEYSPACE`)) ?? {};
    const slots = slotsOf(given);
    return slots && isKeyspaceName(keyspace)
      ? { keyspace, slots, isSharded: isSharded === true || undefined }
      : undefined;
  } catch (error) {
    if (error instanceof ChecksummedFileError) return undefined;
    throw error;
  }
}
