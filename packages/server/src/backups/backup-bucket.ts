/**
 * Scheduled backups in a bucket of S3. A backup is verified on its way out, and the storage checks the hash of each part.
 * It is not read back, so the credentials need no right to read.
 */
import { KvorumError } from '@kvorum/protocol';
import type { Bucket } from '../env/bucket.js';
import type { Env } from '../env/env.js';
import type { BucketOptions } from '../options/backup-options.js';
import { type BucketAddress, bucketUrl, prefixOf } from '../options/bucket-address.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import { STALL_MS } from '../storage/snapshots/send-limit.js';
import type { FreeSpace } from '../storage/free-space.js';
import {
  type BackupPlace,
  contentOf,
  type NextBackup,
  type OwnerDeps,
  ownBackup,
  type SavedBackup,
} from './backup-place.js';
import { Spooler } from './spooler.js';

const NO_COPY =
  'this node had no room for a temporary copy, so it had to read the backup at the speed of the bucket; keep three times its size free on the disk of the data, or use faster storage';

export interface BackupBucketDeps extends OwnerDeps, Pick<Env, 'clock' | 'disk' | 'log' | 'openBucket' | 'random'> {
  readonly space: FreeSpace;
  readonly options: OwnerDeps['options'] & BucketOptions & Pick<ResolvedNodeOptions, 'dataDir' | 'storage'>;
}

export class BackupBucket implements BackupPlace {
  /** Requests cost money. */
  readonly pollMs = 60 * 60_000;
  readonly slowPart = 'the speed of the storage';
  readonly #deps: BackupBucketDeps;
  readonly #address: BucketAddress;
  /** What the path of a file has before its key. */
  readonly #root: string;
  #bucket: Bucket | undefined;
  /** The most that any attempt has read. */
  #bytesMax = 0;

  constructor(deps: BackupBucketDeps, address: BucketAddress) {
    this.#deps = deps;
    this.#address = address;
    this.#root = `s3://${address.bucket}/`;
  }

  async scan(signal: AbortSignal): Promise<readonly SavedBackup[]> {
    const prefix = prefixOf(this.#address);
    const files = await (await this.#open()).list(`${prefix}${this.#deps.options.clusterName}-`, signal);
    return files.flatMap(({ key }) => ownBackup(this.#deps, key.slice(prefix.length), this.#root + key) ?? []);
  }

  async add(next: NextBackup, chunks: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<SavedBackup> {
    const key = prefixOf(this.#address) + next.name;
    const content = contentOf(this.#deps, this.#spooled(chunks));
    await (await this.#open()).upload(key, content, { bytesExpected: () => 2 * this.#bytesMax, signal });
    return { ...next, path: this.#root + key };
  }

  async remove(path: string, signal: AbortSignal): Promise<void> {
    await (await this.#open()).remove(path.slice(this.#root.length), signal);
  }

  async #open(): Promise<Bucket> {
    const { log, openBucket, options } = this.#deps;
    const { backupEndpoint, backupRegion: region, backupCredentialsFile: credentialsFile, backupCa: caFile } = options;
    if (openBucket === undefined) throw new Error('this node cannot use a bucket');
    const url = bucketUrl(this.#address.bucket, backupEndpoint, region);
    this.#bucket ??= await openBucket({
      url,
      region,
      credentialsFile,
      caFile,
      usesInstanceRole: options.backupInstanceRole,
      warn: (message) => log.warn(message),
    });
    return this.#bucket;
  }

  /**
   * Reads the whole backup first, because an open reader makes the store grow, and has a time limit. That begins only
   * when the storage has accepted the upload. The copy gives way if the data needs its disk space.
   */
  async *#spooled(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const { clock, disk, log, options, random, space } = this.#deps;
    const folder = options.storage === 'disk' ? options.dataDir : undefined;
    const roomIn = (path: string) => space.roomAbove('backup', path);
    const hasRoom = async () => folder !== undefined && (await roomIn(folder)) > 0;
    let isWhole = true;
    const onNoRoom = (cause: string) => {
      isWhole = false;
      log.info('no room for a temporary copy of the whole backup, so it fails if the bucket is slow', { cause });
    };
    const hadRoom = await hasRoom();
    const beganMs = clock.nowMs();
    const spool = await new Spooler({ disk, random, folder, roomIn, onNoRoom }).read(this.#counted(chunks));
    try {
      for await (const chunk of spool.chunks) {
        if (hadRoom && !(await hasRoom()))
          throw new KvorumError('NO_SPACE', "the data needs the disk space of the backup's temporary copy");
        yield chunk;
      }
    } catch (error) {
      if (isWhole || clock.nowMs() - beganMs < STALL_MS) throw error;
      throw new Error(`${NO_COPY}. The error was: ${error instanceof Error ? error.message : error}`, { cause: error });
    } finally {
      spool.close();
    }
  }

  async *#counted(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    let bytes = 0;
    for await (const chunk of chunks) {
      bytes += chunk.length;
      this.#bytesMax = Math.max(this.#bytesMax, bytes);
      yield chunk;
    }
  }
}
