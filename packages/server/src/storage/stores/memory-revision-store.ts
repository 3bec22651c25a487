/**
 * The revision store in memory: for nodes without a disk, and in place of LMDB in simulation. It has the same stages as
 * LMDB: a commit is first queued, then visible to reads, then flushed; {@link MemoryRevisionStore.crash} returns any
 * visible prefix that has at least all flushed commits.
 *
 * Like LMDB, it reads a batch's records late (when they become visible) and returns a view that the next `get`
 * overwrites, so that wrong use fails in simulation, too.
 */
import { revisionKeyMain, revisionKeySub, REVISION_KEY_BYTES } from '@kvorum/core/kv/revision.js';
import { assert } from '@kvorum/core/base/assert.js';
import type { Random } from '../../env/env.js';
import { gatherBatch } from '../gathered-batch.js';
import { MemoryRows } from './memory-rows.js';
import {
  StoreError,
  type GatheredBatch,
  type RevisionStore,
  type RowVisitor,
  type StoreBatch,
  type StoreSnapshot,
} from '../revision-store.js';
import { StoreLifecycle } from './store-lifecycle.js';

/**
 * Steps that a test or the simulator can delay or fail; a rejection is a failed commit. Reject with a {@link
 * StoreError} to choose its code.
 */
export interface MemoryStoreSteps {
  /** Before a commit becomes visible. */
  readonly commit?: () => Promise<void>;
  /** Before a visible commit counts as flushed. */
  readonly flush?: () => Promise<void>;
}

/** The content of a store after a crash, to start another one. */
export interface MemoryStoreImage {
  readonly rows: MemoryRows;
  readonly meta: Uint8Array | undefined;
}

/** Undoes one visible commit. */
interface Undo {
  readonly rows: readonly { main: number; sub: number; before: Uint8Array | undefined }[];
  readonly meta: Uint8Array | undefined;
}

const nothing = (): Promise<void> => Promise.resolve();

/** A store in memory. */
export class MemoryRevisionStore implements RevisionStore {
  readonly #life: StoreLifecycle;
  readonly #steps: MemoryStoreSteps;
  readonly #rows: MemoryRows;
  #meta: Uint8Array | undefined;
  /** Visible commits that are not flushed, oldest first. */
  #unflushed: Undo[] = [];
  #lastVisible: Promise<void> = Promise.resolve();
  #lastFlushed: Promise<void> = Promise.resolve();
  #scratch = new Uint8Array(1024);
  /** Never shrinks, like an LMDB file. */
  #sizeBytes: number;
  #closed: Promise<void> | undefined;

  constructor(name: string, steps: MemoryStoreSteps = {}, image?: MemoryStoreImage) {
    this.#life = new StoreLifecycle(name);
    this.#steps = steps;
    this.#rows = image === undefined ? new MemoryRows() : image.rows.copy();
    this.#meta = image?.meta;
    this.#sizeBytes = this.#rows.bytes;
  }

  protected get isOpen(): boolean {
    return this.#life.isOpen;
  }

  get(main: number, sub: number): Uint8Array | undefined {
    this.#life.check();
    const record = this.#rows.get(main, sub);
    if (record === undefined) return undefined;
    if (record.length > this.#scratch.length) this.#scratch = new Uint8Array(record.length * 2);
    this.#scratch.set(record);
    return this.#scratch.subarray(0, record.length);
  }

  scan(main: number, sub: number, visit: RowVisitor): void {
    this.#life.check();
    this.#rows.scan(main, sub, visit);
  }

  readMeta(): Uint8Array | undefined {
    this.#life.check();
    return this.#meta?.slice();
  }

  async commit(batch: StoreBatch | GatheredBatch): Promise<void> {
    const rows = gatherBatch(batch);
    const leave = this.#life.enter();
    const visible = this.#lastVisible.then(() => this.#makeVisible(rows));
    const flushed = Promise.all([visible, this.#lastFlushed]).then(() => this.#flush());
    this.#lastVisible = visible.catch(() => undefined);
    this.#lastFlushed = flushed.catch(() => undefined);
    try {
      await flushed;
    } catch (error) {
      const failure =
        error instanceof StoreError
          ? error
          : new StoreError(
              'STORE_IO',
              `a write to the store in memory failed (${String(error)}); start the node again`,
              error,
            );
      this.#life.fail(failure);
      throw failure;
    } finally {
      leave();
    }
  }

  openSnapshot(): StoreSnapshot {
    const leave = this.#life.enter();
    const rows = this.#rows.copy();
    let isOpen = true;
    return {
      meta: this.#meta?.slice(),
      scan: (main, sub, visit) => {
        assert(isOpen, 'scan of a closed snapshot');
        rows.scan(main, sub, visit);
      },
      close: () => {
        isOpen = false;
        leave();
      },
    };
  }

  sizeBytes(): number {
    return this.#sizeBytes;
  }

  unusedBytes(): number {
    return this.#life.isOpen ? this.#sizeBytes - this.#rows.bytes : 0;
  }

  keptBytes(): number {
    return 0;
  }

  close(): Promise<void> {
    this.#closed ??= this.#life.drain();
    return this.#closed;
  }

  /**
   * The content after a power failure now: everything flushed and, by chance, some of the later visible commits. The
   * store itself continues.
   */
  crash(random: Pick<Random, 'float'>): MemoryStoreImage {
    const kept = Math.floor(random.float() * (this.#unflushed.length + 1));
    const rows = this.#rows.copy();
    let meta = this.#meta;
    for (const undo of this.#unflushed.slice(kept).reverse()) {
      for (const { main, sub, before } of undo.rows.toReversed()) rows.set(main, sub, before);
      meta = undo.meta;
    }
    return { rows, meta };
  }

  async #makeVisible(batch: GatheredBatch): Promise<void> {
    await (this.#steps.commit ?? nothing)();
    this.#life.checkFailure();
    const undone: { main: number; sub: number; before: Uint8Array | undefined }[] = [];
    for (let at = 0; at < batch.keys.length; at += REVISION_KEY_BYTES) {
      const main = revisionKeyMain(batch.keys, at);
      const sub = revisionKeySub(batch.keys, at);
      const record = batch.records[at / REVISION_KEY_BYTES]?.slice();
      undone.push({ main, sub, before: this.#rows.set(main, sub, record) });
    }
    this.#sizeBytes = Math.max(this.#sizeBytes, this.#rows.bytes);
    this.#unflushed.push({ rows: undone, meta: this.#meta });
    this.#meta = batch.meta.slice();
  }

  async #flush(): Promise<void> {
    await (this.#steps.flush ?? nothing)();
    this.#life.checkFailure();
    this.#unflushed.shift();
  }
}
