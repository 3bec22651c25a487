/**
 * The file KEYSPACE in the directory of a placed shard: whose data it is. A recovery needs it for a store whose row the
 * registry has lost.
 */
import { isKeyspaceName } from '@kvorum/protocol';
import type { Disk } from '../env/disk.js';
import { replaceFile, type ReplaceFileDeps } from '../env/replace-file.js';
import { ChecksummedFileError, encodeChecksummed, readChecksummed } from './checksummed-file.js';

const FORMAT = 1;

export interface ShardIdentity {
  readonly keyspace: string;
  readonly slots: readonly [number, number];
}

/** Durable when it resolves. */
export function writeShardIdentity(
  deps: ReplaceFileDeps,
  shardPath: string,
  { keyspace, slots }: ShardIdentity,
): Promise<void> {
  return replaceFile(deps, `${shardPath}/KEYSPACE`, encodeChecksummed({ format: FORMAT, keyspace, slots }), 'identity');
}

/** Undefined if the file is missing or damaged: the data is complete without it. */
export async function readKeyspaceName(disk: Disk, shardPath: string): Promise<string | undefined> {
  try {
    const { keyspace } = (await readChecksummed(disk, `${shardPath}/KEYSPACE`)) ?? {};
    return isKeyspaceName(keyspace) ? keyspace : undefined;
  } catch (error) {
    if (error instanceof ChecksummedFileError) return undefined;
    throw error;
  }
}
