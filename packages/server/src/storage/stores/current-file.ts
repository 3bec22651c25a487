/** The file CURRENT of a shard: the present generation of its store. */
import type { Disk } from '../../env/disk.js';
import type { Failpoints } from '../../env/failpoints.js';
import { replaceFile } from '../../env/replace-file.js';
import { StoreError } from '../revision-store.js';
import { isCount, readChecksummed, encodeChecksummed } from '../checksummed-file.js';

const CURRENT_FORMAT = 1;

/** The checksummed content of CURRENT. */
export interface Current {
  readonly generation: number;
  /** Highest generation whose path was ever used, or is reserved. */
  readonly lastGeneration: number;
}

/** Undefined if there is none. Fails with a {@link StoreError}, ChecksummedFileError or DiskError. */
export async function readCurrent(disk: Disk, directory: string, ofShard: number): Promise<Current | undefined> {
  const path = `${directory}/CURRENT`;
  const content = await readChecksummed(disk, path);
  if (content === undefined) return undefined;
  const { format, shard, generation, lastGeneration } = content;
  const isWhole = format === CURRENT_FORMAT && shard === ofShard && isCount(generation, 1);
  if (!isWhole || !isCount(lastGeneration, generation))
    throw new StoreError('STORE_DAMAGED', `the file ${path} has an invalid field`);
  return { generation, lastGeneration };
}

/** Durable when it resolves. */
export function writeCurrent(
  deps: { readonly disk: Disk; readonly failpoints?: Failpoints | undefined },
  directory: string,
  shard: number,
  current: Current,
): Promise<void> {
  const content = encodeChecksummed({ format: CURRENT_FORMAT, shard, ...current });
  return replaceFile(deps, `${directory}/CURRENT`, content, 'current');
}
