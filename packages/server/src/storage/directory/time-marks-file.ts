/**
 * The file TIMES in a shard's directory: when its revisions were the newest (`shard/time/time-marks.ts`). The data is
 * complete without it, and other replicas have the same marks. So it is not synced, and may be missing or damaged.
 */
import type { Disk } from '../../env/disk.js';
import type { Log } from '../../env/env.js';
import {
  ChecksummedFileError,
  encodeChecksummed,
  isCount,
  readChecksummed,
  requireFormat,
} from '../checksummed-file.js';

const TIMES_FORMAT = 1;

/** The revision was the newest at least from one key time to the other. */
export type TimeMark = readonly [revision: number, fromMs: number, untilMs: number];

export interface StoredMarks {
  readonly historyId: number;
  readonly marks: readonly TimeMark[];
}

export function isTimeMark(value: unknown): value is TimeMark {
  return Array.isArray(value) && value.length === 3 && value.every((number) => isCount(number, 0));
}

/** Undefined without the file, or if it is damaged. */
export async function readTimeMarks(
  { disk, log }: { readonly disk: Disk; readonly log: Log },
  shardPath: string,
): Promise<StoredMarks | undefined> {
  const path = `${shardPath}/TIMES`;
  try {
    const content = await readChecksummed(disk, path);
    if (content === undefined) return undefined;
    const { format, historyId, marks } = content;
    requireFormat(path, format, TIMES_FORMAT);
    if (isCount(historyId, 0) && Array.isArray(marks) && marks.every(isTimeMark)) return { historyId, marks };
    throw new ChecksummedFileError(path, 'has an invalid field');
  } catch (error) {
    if (!(error instanceof ChecksummedFileError)) throw error;
    log.info('cannot read the times of old revisions; asking the other replicas for them', { error: error.message });
    return undefined;
  }
}

/** Calls must not overlap. Fails with a DiskError. */
export async function writeTimeMarks(disk: Disk, shardPath: string, marks: StoredMarks): Promise<void> {
  const temporary = `${shardPath}/TIMES.tmp`;
  const file = await disk.open(temporary, 'create');
  try {
    await file.truncate(0);
    await file.write(0, encodeChecksummed({ format: TIMES_FORMAT, ...marks }));
  } finally {
    await file.close();
  }
  await disk.rename(temporary, `${shardPath}/TIMES`);
}
