/**
 * The files of scheduled backups, such as `kvorum-20270131T020000Z-node1-5f3a9c1e07b2-42.backup`: cluster name, time,
 * node, incarnation and number. A file gets this name only after it was synced, read back and verified.
 *
 * Nodes and clusters can share a folder. The incarnation says whose a file is, because two clusters can have the same
 * name and ids. The number says which is older, because a clock can jump.
 */
import { KvorumError } from '@kvorum/protocol';
import { inMiB } from '../cluster/health/words.js';
import type { Disk, DiskFile } from '../env/disk.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import type { FreeSpace } from '../storage/free-space.js';
import { SNAPSHOT_CHUNK_BYTES_MAX } from '../storage/snapshots/snapshot-format.js';
import { verifyBackup } from '../storage/snapshots/verify-backup.js';

const UNFINISHED = '.part';
/** One letter would be a drive of Windows. */
const URL_START = /^[a-z][a-z\d+.-]+:\/\//i;
/** One sync of a whole large file would keep the disk from the log for too long. */
const SYNC_BYTES = 16 * 1024 * 1024;

export interface BackupFolderDeps {
  readonly disk: Disk;
  readonly space: FreeSpace;
  readonly nodeId: number;
  readonly incarnation: string;
  readonly options: Pick<ResolvedNodeOptions, 'clusterName' | 'dataDir' | 'storage'>;
}

export interface SavedBackup {
  readonly path: string;
  readonly number: number;
  /** When it began. */
  readonly wallMs: number;
}

/** One call at a time. It never touches the files of others. */
export class BackupFolder {
  readonly #deps: BackupFolderDeps;
  readonly #path: string;
  readonly #owner: string;
  readonly #ownName: RegExp;

  constructor(deps: BackupFolderDeps, path: string) {
    this.#deps = deps;
    this.#path = path;
    this.#owner = `node${deps.nodeId}-${deps.incarnation.replaceAll(/\W/g, '').slice(0, 12)}`;
    const cluster = deps.options.clusterName.replaceAll('.', '\\.');
    this.#ownName = new RegExp(`^${cluster}-(\\d{8}T\\d{6}Z)-${this.#owner}-(\\d{1,15})\\.backup(\\${UNFINISHED})?$`);
  }

  /** The backups of this node, newest first. Creates the folder, and deletes what a crash has left unfinished. */
  async scan(): Promise<readonly SavedBackup[]> {
    const { disk } = this.#deps;
    await disk.makeDir(this.#path);
    const saved: SavedBackup[] = [];
    for (const name of await disk.list(this.#path)) {
      const [, time = '', number, unfinished] = this.#ownName.exec(name) ?? [];
      const wallMs = Date.parse(time.replace(/(....)(..)(..T..)(..)/, '$1-$2-$3:$4:'));
      if (Number.isNaN(wallMs)) continue;
      const path = `${this.#path}/${name}`;
      if (unfinished === undefined) saved.push({ path, number: Number(number), wallMs });
      else await disk.remove(path);
    }
    return saved.sort((a, b) => b.number - a.number);
  }

  /** Why the backups here would not help as much as they seem to. Call it after {@link BackupFolder.scan}. */
  async doubt(): Promise<string | undefined> {
    const { disk, options } = this.#deps;
    if (URL_START.test(this.#path))
      return 'backupDir looks like a URL, but is used as the name of a local folder; give the path of another disk or a mounted share';
    if (options.storage === 'memory' || disk.deviceOf === undefined) return undefined;
    return (await disk.deviceOf(this.#path)) === (await disk.deviceOf(options.dataDir))
      ? 'the backups are on the same disk as the data, and would be lost with it; mount another disk or a share at backupDir, or copy them elsewhere'
      : undefined;
  }

  /** Durable when it resolves. */
  async add(
    { number, wallMs }: Omit<SavedBackup, 'path'>,
    chunks: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<SavedBackup> {
    const { disk, options } = this.#deps;
    const time = new Date(wallMs).toISOString().replaceAll(/[-:]|\.\d+/g, '');
    const path = `${this.#path}/${options.clusterName}-${time}-${this.#owner}-${number}.backup`;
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
    return { path, number, wallMs };
  }

  async #fill(file: DiskFile, chunks: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<void> {
    let bytes = 0;
    for await (const chunk of chunks) {
      signal.throwIfAborted();
      await this.#requireRoom(chunk.length, bytes + chunk.length);
      await file.write(bytes, chunk);
      bytes += chunk.length;
      if (bytes % SYNC_BYTES < chunk.length) await file.sync();
    }
    await file.sync();
    await verifyBackup(chunksOfFile(file, bytes, signal));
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
    const problem = `it would leave the data less than ${inMiB(space.bytesAt('backup') + fileBytes)} of free disk space`;
    throw new KvorumError('NO_SPACE', `${problem}; free some space, or move backupDir to another disk`);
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
