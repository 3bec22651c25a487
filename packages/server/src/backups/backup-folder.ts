/** Scheduled backups in a folder. A file gets its name only after it was synced, read back and checked. */
import { createHash } from 'node:crypto';
import { KvorumError } from '@kvorum/protocol';
import { inMiB } from '../cluster/health/words.js';
import type { Disk, DiskFile } from '../env/disk.js';
import { makeIgnoredDir } from '../env/make-ignored-dir.js';
import { isBucketAddress } from '../options/bucket-address.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import type { FreeSpace } from '../storage/free-space.js';
import { SNAPSHOT_CHUNK_BYTES_MAX } from '../storage/snapshots/snapshot-format.js';
import {
  type BackupPlace,
  contentOf,
  type NextBackup,
  type OwnerDeps,
  ownBackup,
  type SavedBackup,
} from './backup-place.js';

const UNFINISHED = '.part';
/** One letter would be a drive of Windows. */
const URL_START = /^[a-z][a-z\d+.-]+:\/\//i;
/** One sync of a whole large file would keep the disk from the log for too long. */
const SYNC_BYTES = 16 * 1024 * 1024;

export interface BackupFolderDeps extends OwnerDeps {
  readonly disk: Disk;
  readonly space: FreeSpace;
  readonly options: OwnerDeps['options'] & Pick<ResolvedNodeOptions, 'dataDir' | 'storage'>;
}

export class BackupFolder implements BackupPlace {
  readonly pollMs = 60_000;
  readonly slowPart = 'the disk of backupDir';
  readonly #deps: BackupFolderDeps;
  readonly #path: string;

  constructor(deps: BackupFolderDeps, path: string) {
    this.#deps = deps;
    this.#path = path;
  }

  /** Creates the folder. */
  async scan(): Promise<readonly SavedBackup[]> {
    const { disk } = this.#deps;
    await makeIgnoredDir(disk, this.#path);
    const saved: SavedBackup[] = [];
    for (const name of await disk.list(this.#path)) {
      const isUnfinished = name.endsWith(UNFINISHED);
      const own = ownBackup(
        this.#deps,
        isUnfinished ? name.slice(0, -UNFINISHED.length) : name,
        `${this.#path}/${name}`,
      );
      if (own !== undefined) saved.push({ ...own, isUnfinished });
    }
    return saved;
  }

  async doubt(): Promise<string | undefined> {
    // That is a warning of the schedule.
    if (isBucketAddress(this.#path)) return undefined;
    if (URL_START.test(this.#path))
      return 'backupDir looks like a URL, but is used as the name of a local folder; give s3://BUCKET/PREFIX, or the path of another disk or a mounted share';
    return (await this.#isOnDataDisk())
      ? 'the backups are on the same disk as the data, and would be lost with it; mount another disk or a share at backupDir, or copy them elsewhere'
      : undefined;
  }

  /** What the data's disk keeps free is no room. */
  async hasRoomFor(count: number, { path }: SavedBackup): Promise<boolean> {
    const { disk, space } = this.#deps;
    const file = await disk.open(path, 'read');
    try {
      const bytes = count * (await file.size());
      if (await this.#isOnDataDisk()) return (await space.roomAbove('backup', this.#path)) >= bytes;
      return (await disk.space(this.#path)).freeBytes >= bytes;
    } finally {
      await file.close();
    }
  }

  async add(next: NextBackup, chunks: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<SavedBackup> {
    const { disk } = this.#deps;
    const path = `${this.#path}/${next.name}`;
    const file = await disk.open(path + UNFINISHED, 'create');
    try {
      try {
        await this.#fill(file, chunks, signal);
      } finally {
        await file.close();
      }
      await disk.rename(file.path, path);
    } finally {
      await disk.remove(file.path);
    }
    await disk.syncDir(this.#path);
    return { ...next, path };
  }

  remove(path: string): Promise<void> {
    return this.#deps.disk.remove(path);
  }

  async #isOnDataDisk(): Promise<boolean> {
    const { disk, options } = this.#deps;
    if (options.storage === 'memory' || disk.deviceOf === undefined) return false;
    return (await disk.deviceOf(this.#path)) === (await disk.deviceOf(options.dataDir));
  }

  /** The node cannot decrypt, so the file is compared with what was verified on its way there. */
  async #fill(file: DiskFile, chunks: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<void> {
    const [written, read] = [createHash('sha256'), createHash('sha256')];
    let bytes = 0;
    for await (const chunk of contentOf(this.#deps, chunks)) {
      signal.throwIfAborted();
      await this.#requireRoom(chunk.length, bytes + chunk.length);
      await file.write(bytes, chunk);
      written.update(chunk);
      bytes += chunk.length;
      if (bytes % SYNC_BYTES < chunk.length) await file.sync();
    }
    await file.sync();
    for await (const chunk of chunksOfFile(file, bytes, signal)) read.update(chunk);
    if (!read.digest().equals(written.digest()))
      throw new Error('the file differs from what was written; check the disk of backupDir');
  }

  /**
   * The data must be able to grow by the size of the backup. Two file systems can share their space; but while either
   * has room, they don't, or there is enough.
   */
  async #requireRoom(bytes: number, fileBytes: number): Promise<void> {
    const { options, space } = this.#deps;
    if (options.storage === 'memory') return;
    for (const path of [options.dataDir, this.#path])
      if ((await space.roomAbove('backup', path)) >= bytes + fileBytes) return;
    const reserve = space.bytesAt('backup');
    const problem = `it would leave the data less than ${inMiB(reserve + fileBytes)} of free disk space`;
    const advice = `the disk of dataDir or backupDir needs ${inMiB(reserve)} and twice a backup's size`;
    throw new KvorumError('NO_SPACE', `${problem}; free some space, or move backupDir: ${advice}`);
  }
}

/** The first `bytes` of a file, or all of a shorter one. */
async function* chunksOfFile(file: DiskFile, bytes: number, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes; at += SNAPSHOT_CHUNK_BYTES_MAX) {
    signal.throwIfAborted();
    const chunk = new Uint8Array(Math.min(SNAPSHOT_CHUNK_BYTES_MAX, bytes - at));
    yield chunk.subarray(0, await file.read(at, chunk));
  }
}
