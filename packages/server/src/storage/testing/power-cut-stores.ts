/**
 * LMDB stores for power-failure tests: saves each store's data file after each flush, so that a simulated power failure
 * can restore that, or by chance the file's present content. Paths need not exist: the files are in one real directory,
 * so that the rest of the node can run on a memory disk.
 */
import { closeSync, mkdirSync, openSync, readFileSync, readSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Random } from '../../env/env.js';
import { openLmdbStore } from '../stores/lmdb-revision-store.js';
import type { GatheredBatch, RevisionStore, StoreBatch, StoreKind } from '../revision-store.js';

/** One machine's stores, between two power failures. */
export class PowerCutStores implements StoreKind {
  readonly #root: string;
  /** The data file as of the last flush, by the caller's path. */
  readonly #flushed = new Map<string, Buffer>();

  /** `root` is an existing, empty, real directory. */
  constructor(root: string) {
    this.#root = root;
  }

  async open(path: string): Promise<RevisionStore> {
    const directory = this.#directoryOf(path);
    mkdirSync(directory, { recursive: true });
    const store = await openLmdbStore(directory);
    const remember = () => this.#flushed.set(path, readFileSync(join(directory, 'data.mdb')));
    remember();
    return new RememberingStore(store, remember);
  }

  /** The files are not on the caller's disk, so there is nothing to check there. */
  checkExisting(): Promise<void> {
    return Promise.resolve();
  }

  /**
   * The stores as a power failure now may leave them, in `root`, another real and empty directory. The original stores
   * continue; the caller must close them or kill their process.
   */
  cut(root: string, random: Pick<Random, 'float'>): PowerCutStores {
    const after = new PowerCutStores(root);
    for (const [path, flushed] of this.#flushed) {
      const directory = after.#directoryOf(path);
      mkdirSync(directory, { recursive: true });
      const file = join(directory, 'data.mdb');
      // Copied in one blocking call: a running commit writes only pages that the file's meta pages do not refer to yet.
      writeFileSync(file, random.float() < 0.5 ? readToEnd(join(this.#directoryOf(path), 'data.mdb')) : flushed);
      after.#flushed.set(path, readFileSync(file));
    }
    return after;
  }

  #directoryOf(path: string): string {
    return join(this.#root, path.replaceAll('/', '_'));
  }
}

/**
 * Reads a file that may grow meanwhile. Other ways to copy take its size first, so they can get the meta page of a
 * commit without the pages that this commit has appended.
 */
function readToEnd(path: string): Buffer {
  const descriptor = openSync(path, 'r');
  try {
    const chunks: Buffer[] = [];
    for (;;) {
      const chunk = Buffer.allocUnsafe(64 * 1024);
      const length = readSync(descriptor, chunk);
      if (length === 0) return Buffer.concat(chunks);
      chunks.push(chunk.subarray(0, length));
    }
  } finally {
    closeSync(descriptor);
  }
}

/** Forwards everything, and saves the file before a commit resolves: no other flush is running then. */
class RememberingStore implements RevisionStore {
  readonly #store: RevisionStore;
  readonly #remember: () => void;

  constructor(store: RevisionStore, remember: () => void) {
    this.#store = store;
    this.#remember = remember;
  }

  get(...args: Parameters<RevisionStore['get']>): ReturnType<RevisionStore['get']> {
    return this.#store.get(...args);
  }

  scan(...args: Parameters<RevisionStore['scan']>): void {
    this.#store.scan(...args);
  }

  readMeta(): Uint8Array | undefined {
    return this.#store.readMeta();
  }

  async commit(batch: StoreBatch | GatheredBatch): Promise<void> {
    await this.#store.commit(batch);
    this.#remember();
  }

  openSnapshot(): ReturnType<RevisionStore['openSnapshot']> {
    return this.#store.openSnapshot();
  }

  sizeBytes(): number {
    return this.#store.sizeBytes();
  }

  unusedBytes(): number {
    return this.#store.unusedBytes();
  }

  keptBytes(): number {
    return this.#store.keptBytes();
  }

  close(): Promise<void> {
    return this.#store.close();
  }
}
