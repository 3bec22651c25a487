/**
 * The checksummed file CORRUPT in a shard's directory: this replica was found corrupt and must not serve again,
 * whatever its store says. It stays until the replica is rebuilt.
 */
import type { Disk } from '../../env/disk.js';
import { replaceFile, type ReplaceFileDeps } from '../../env/replace-file.js';
import { isCount, readChecksummed, encodeChecksummed, ChecksummedFileError } from '../checksummed-file.js';

const CORRUPTION_FORMAT = 1;

/** Why a replica stopped serving. */
export interface Corruption {
  /**
   * `minority`, `noMajority`: results of a comparison with other replicas. `record`: a read or the background
   * check found a contradiction in the store.
   */
  readonly cause: 'minority' | 'noMajority' | 'record';
  /** Applied index of the comparison, or of the replica when the record was read. */
  readonly index: number;
  /** Human-readable. */
  readonly detail: string;
  /** With `record`: the leader lacks entries that this replica has committed. */
  readonly hasLostWrites?: true | undefined;
  /** Only in the mark of an outvoted replica: its node has yet to learn that its other shards can do without it. */
  readonly isWaiting?: true | undefined;
}

/** Whether the replica only disagrees with others. They may be the ones that are wrong, so its data must be kept. */
export function isOutvoted(corruption: Corruption | undefined): boolean {
  return corruption !== undefined && (corruption.cause !== 'record' || corruption.hasLostWrites === true);
}

/** Undefined without a mark. Fails with ChecksummedFileError or DiskError. */
export async function readCorruption(disk: Disk, path: string, shard: number): Promise<Corruption | undefined> {
  const content = await readChecksummed(disk, path);
  if (content === undefined) return undefined;
  const { format, shard: markedShard, cause, index, detail, hasLostWrites, isWaiting } = content;
  const isKnown = cause === 'minority' || cause === 'noMajority' || cause === 'record';
  if (format !== CORRUPTION_FORMAT || markedShard !== shard || !isKnown) {
    throw new ChecksummedFileError(path, 'has an invalid field');
  }
  if (!isCount(index, 0) || typeof detail !== 'string') throw new ChecksummedFileError(path, 'has an invalid field');
  return {
    cause,
    index,
    detail,
    ...(hasLostWrites === true && { hasLostWrites }),
    ...(isWaiting === true && { isWaiting }),
  };
}

/** Durable when it resolves. */
export function writeCorruption(
  deps: ReplaceFileDeps,
  path: string,
  shard: number,
  corruption: Corruption,
): Promise<void> {
  const { cause, index, detail, hasLostWrites, isWaiting } = corruption;
  const content = encodeChecksummed({
    format: CORRUPTION_FORMAT,
    shard,
    cause,
    index,
    detail,
    hasLostWrites,
    isWaiting,
  });
  return replaceFile(deps, path, content, 'corrupt');
}
