/**
 * Reads a stream to its end before any of it is passed on. A backup cannot continue from another source, whose bytes
 * differ, and cannot take back what it has sent. With a spool, it can start again when its source fails.
 *
 * The first bytes stay in memory. The others go into a file without a name, which the system frees even after a crash.
 * What finds no room is passed on as it comes.
 *
 * A node reads a shard again if its replica fails, and waits 30 seconds for a shard that stops answering. The command's
 * copy in `TMPDIR` is compressed, and encrypted with a key that is only in memory.
 */
import { type Disk, DiskError, type DiskFile } from '../env/disk.js';
import type { Random } from '../env/env.js';
import { ignore } from '../service/streams.js';

/** Spools of one process that hold data. */
export const SPOOLS_MAX = 4;
const MEMORY_BYTES = 4 * 1024 * 1024;
const MEMORY_BYTES_WITHOUT_FOLDER = 64 * 1024 * 1024;

export interface SpoolerDeps {
  readonly disk: Disk;
  readonly random: Random;
  /** Undefined: only memory. */
  readonly folder: string | undefined;
  /** How much may still be written there. A spool takes at most half of what it has found. */
  readonly roomIn: (folder: string) => Promise<number>;
  readonly onNoRoom: (reason: string) => void;
}

export interface Spool {
  /** The whole stream, in the same chunks. Can be read once, and ends early after `close`. */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Must be called. Idempotent. */
  readonly close: () => void;
}

export class Spooler {
  readonly #deps: SpoolerDeps;
  readonly #open = new Set<StoredChunks>();

  constructor(deps: SpoolerDeps) {
    this.#deps = deps;
  }

  /** Rejects only with the error of the stream, whose chunks must not be reused. */
  async read(chunks: AsyncIterable<Uint8Array>): Promise<Spool> {
    const { onNoRoom } = this.#deps;
    if (this.#open.size >= SPOOLS_MAX) {
      onNoRoom(`${SPOOLS_MAX} other backups are running`);
      return { chunks, close: ignore };
    }
    const source = chunks[Symbol.asyncIterator]();
    const stored = new StoredChunks(this.#deps);
    this.#open.add(stored);
    const close = (): void => {
      if (!this.#open.delete(stored)) return;
      stored.close();
      source.return?.().catch(ignore);
    };
    try {
      let next = await source.next();
      for (; next.done !== true; next = await source.next()) {
        const refusal = await stored.add(next.value);
        if (refusal === undefined) continue;
        onNoRoom(refusal);
        break;
      }
      const all = async function* (): AsyncGenerator<Uint8Array> {
        yield* stored.take();
        for (; next.done !== true && !stored.isClosed; next = await source.next()) yield next.value;
      };
      return { chunks: all(), close };
    } catch (error) {
      close();
      throw error;
    }
  }
}

class StoredChunks {
  isClosed = false;
  readonly #deps: SpoolerDeps;
  readonly #inMemory: Uint8Array[] = [];
  /** Of the chunks in the file. */
  readonly #lengths: number[] = [];
  #file: DiskFile | undefined;
  #fileBytes = 0;
  #bytes = 0;

  constructor(deps: SpoolerDeps) {
    this.#deps = deps;
  }

  /** Resolves with the reason if the chunk was not stored. */
  async add(chunk: Uint8Array): Promise<string | undefined> {
    const { disk, folder, roomIn, random } = this.#deps;
    this.#bytes += chunk.length;
    if (this.#bytes <= (folder === undefined ? MEMORY_BYTES_WITHOUT_FOLDER : MEMORY_BYTES)) {
      this.#inMemory.push(chunk);
      return undefined;
    }
    if (folder === undefined) return 'it is too large for memory';
    try {
      const roomBytes = (await roomIn(folder)) - chunk.length;
      if (this.#fileBytes + chunk.length > roomBytes) return `too little free space in ${folder}`;
      if (this.#file === undefined) {
        this.#file = await disk.open(`${folder}/.kvorum-${random.bytes(16).toHex()}`, 'create');
        await disk.remove(this.#file.path);
      }
      await this.#file.write(this.#fileBytes, chunk);
    } catch (error) {
      if (error instanceof DiskError) return `${error.code} in ${folder}`;
      throw error;
    }
    this.#fileBytes += chunk.length;
    this.#lengths.push(chunk.length);
    return undefined;
  }

  async *take(): AsyncGenerator<Uint8Array> {
    yield* this.#inMemory;
    let at = 0;
    for (const length of this.#lengths) {
      const chunk = new Uint8Array(length);
      yield chunk.subarray(0, await this.#file?.read(at, chunk));
      at += length;
    }
  }

  close(): void {
    this.isClosed = true;
    this.#inMemory.length = 0;
    this.#lengths.length = 0;
    this.#file?.close().catch(ignore);
  }
}
