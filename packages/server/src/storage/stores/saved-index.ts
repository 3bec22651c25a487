/**
 * The file INDEX in a shard's directory: a cache of its key index that shortens a start (docs/adr/saved-index.md). Numbers
 * have this machine's byte order.
 *
 * ```
 * head   f64 each: format, shard, the fields of SavedIndexHead, file size; u32 each: CRC32 of the last part, own CRC32
 * parts  u32 length, u32 CRC32 of the items of this and all earlier parts, items (core/kv/index-items.ts)
 * ```
 */
import { crc32 } from 'node:zlib';
import { type Disk, DiskError, type DiskFile } from '../../env/disk.js';

const FORMAT = 1;
const HEAD_BYTES = 72;
const PART_HEAD_BYTES = 8;
/** Far above the size of a part and its last key. */
const PART_BYTES_MAX = 16 * 1024 * 1024;
/** Small syncs don't delay those of the log for long. */
const SYNC_BYTES = 4 * 1024 * 1024;

/** Which state an index is of. */
export interface SavedIndexHead {
  /** Of the shard's store. */
  readonly generation: number;
  readonly historyId: number;
  /** It has the live keys at this revision, except some that changed up to `endRevision`. */
  readonly revision: number;
  readonly endRevision: number;
  /** The number of keys at `revision`. */
  readonly keys: number;
}

/** The file cannot be read, is damaged, or is of another shard. */
export class SavedIndexError extends Error {
  override readonly name = 'SavedIndexError';
}

/** Parts, and then their head; or undefined to give up. */
export type IndexSource = AsyncGenerator<Uint8Array, SavedIndexHead | undefined>;

/** One per shard on disk. */
export class SavedIndex {
  /** Of the file that was last loaded or saved. */
  head: SavedIndexHead | undefined;
  /** The size of the file, also of one that is of no use; undefined if there is none. */
  bytes: number | undefined;
  readonly directory: string;
  readonly path: string;
  readonly #disk: Disk;
  readonly #shard: number;
  #saving: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(disk: Disk, directory: string, shard: number) {
    this.#disk = disk;
    this.#shard = shard;
    this.directory = directory;
    this.path = `${directory}/INDEX`;
  }

  /**
   * Passes the file's content to `use`, which returns undefined if that is of no use. Undefined also without a file.
   *
   * @throws SavedIndexError, also from the parts
   */
  async load<T>(
    use: (head: SavedIndexHead, parts: AsyncIterable<Uint8Array>) => Promise<T> | undefined,
  ): Promise<T | undefined> {
    if (!(await this.#disk.exists(this.path).catch(unreadable))) return undefined;
    const file = await this.#disk.open(this.path, 'read').catch(unreadable);
    try {
      this.bytes = await file.size().catch(unreadable);
      const { head, bytes, crc } = decodeHead(await readAt(file, 0, HEAD_BYTES), this.#shard);
      if (bytes !== this.bytes) throw new SavedIndexError(`it has ${this.bytes} bytes, not ${bytes}`);
      const result = await use(head, readParts(file, bytes, crc));
      if (result !== undefined) this.head = head;
      return result;
    } finally {
      await file.close().catch(unreadable);
    }
  }

  /** Replaces the file, unless the source gives up. One call at a time. Fails with a DiskError. */
  save(source: IndexSource): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    const saving = this.#replace(source);
    // The caller gets the error.
    this.#saving = Promise.allSettled([saving]);
    return saving;
  }

  /** Not during a save. Fails with a DiskError. */
  async remove(): Promise<void> {
    this.head = undefined;
    await this.#disk.remove(this.path);
    await this.#disk.syncDir(this.directory);
    this.bytes = undefined;
  }

  /** Removes an unfinished file, and without a store also a finished one. `names` are those in the directory. */
  async removeLeftovers(names: readonly string[], isWithoutStore: boolean): Promise<void> {
    if (names.includes('INDEX.tmp')) await this.#disk.remove(`${this.path}.tmp`);
    if (!names.includes('INDEX')) return;
    this.bytes = 0;
    if (isWithoutStore) await this.remove();
  }

  /** Waits until the running save has ended or given up. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#saving;
  }

  async #replace(source: IndexSource): Promise<void> {
    try {
      await this.#write(source);
    } finally {
      await this.#disk.remove(`${this.path}.tmp`);
    }
  }

  async #write(source: IndexSource): Promise<void> {
    const file = await this.#disk.open(`${this.path}.tmp`, 'create');
    let head: SavedIndexHead | undefined;
    let bytes: number;
    try {
      head = await writeParts(file, this.#shard, source);
      bytes = await file.size();
    } finally {
      await file.close();
    }
    if (head === undefined) return;
    await this.#disk.rename(file.path, this.path);
    this.bytes = bytes;
    await this.#disk.syncDir(this.directory);
    this.head = head;
  }
}

async function writeParts(file: DiskFile, shard: number, source: IndexSource): Promise<SavedIndexHead | undefined> {
  let at = HEAD_BYTES;
  let syncedAt = 0;
  let crc = 0;
  let step = await source.next();
  for (; step.done !== true; step = await source.next()) {
    const items = step.value;
    if (items.length === 0) continue;
    crc = crc32(items, crc);
    await file.write(at, Buffer.concat([new Uint8Array(Uint32Array.of(items.length, crc).buffer), items]));
    at += PART_HEAD_BYTES + items.length;
    if (at - syncedAt < SYNC_BYTES) continue;
    await file.sync();
    syncedAt = at;
  }
  if (step.value === undefined) return undefined;
  await file.write(0, encodeHead(step.value, shard, at, crc));
  await file.sync();
  return step.value;
}

/** The next part is read while the caller works on one. */
async function* readParts(file: DiskFile, fileBytes: number, lastCrc: number): AsyncGenerator<Uint8Array> {
  let crc = 0;
  let items: Uint8Array | undefined;
  for (let at = HEAD_BYTES; at < fileBytes; at += PART_HEAD_BYTES + items.length) {
    const [length = 0, partCrc] = new Uint32Array((await readAt(file, at, PART_HEAD_BYTES)).buffer);
    if (length === 0 || length > PART_BYTES_MAX) throw new SavedIndexError(`wrong length at byte ${at}`);
    const reading = readAt(file, at + PART_HEAD_BYTES, length);
    const settled = Promise.allSettled([reading]);
    try {
      if (items !== undefined) yield items;
    } finally {
      // If the caller fails, the file is closed next.
      await settled;
    }
    items = await reading;
    crc = crc32(items, crc);
    if (crc !== partCrc) throw new SavedIndexError(`wrong checksum at byte ${at}`);
  }
  if (items !== undefined) yield items;
  if (crc !== lastCrc) throw new SavedIndexError('its head belongs to other parts');
}

function encodeHead(head: SavedIndexHead, shard: number, fileBytes: number, lastCrc: number): Uint8Array {
  const { generation, historyId, revision, endRevision, keys } = head;
  const { buffer } = Float64Array.of(FORMAT, shard, generation, historyId, revision, endRevision, keys, fileBytes, 0);
  const words = new Uint32Array(buffer, HEAD_BYTES - 8);
  words[0] = lastCrc;
  words[1] = crc32(new Uint8Array(buffer, 0, HEAD_BYTES - 4));
  return new Uint8Array(buffer);
}

function decodeHead({ buffer }: Uint8Array, ownShard: number): { head: SavedIndexHead; bytes: number; crc: number } {
  const [crc = 0, ownCrc] = new Uint32Array(buffer, HEAD_BYTES - 8);
  if (ownCrc !== crc32(new Uint8Array(buffer, 0, HEAD_BYTES - 4)))
    throw new SavedIndexError('wrong checksum at byte 0');
  const numbers = new Float64Array(buffer);
  const [format, shard, generation = 0, historyId = 0, revision = 0, endRevision = 0, keys = 0, bytes = 0] = numbers;
  if (format !== FORMAT) throw new SavedIndexError(`it has format ${format}, not ${FORMAT}`);
  // The shards of a keyspace have the same history id.
  if (shard !== ownShard) throw new SavedIndexError(`it belongs to shard ${shard}, not ${ownShard}`);
  return { head: { generation, historyId, revision, endRevision, keys }, bytes, crc };
}

async function readAt(file: DiskFile, position: number, length: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(length);
  if ((await file.read(position, bytes).catch(unreadable)) < length) throw new SavedIndexError('it ends too early');
  return bytes;
}

function unreadable(cause: unknown): never {
  throw cause instanceof DiskError ? new SavedIndexError(cause.message, { cause }) : cause;
}
