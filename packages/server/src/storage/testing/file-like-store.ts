/**
 * A store in memory that takes space as LMDB's file does. It never shrinks. A commit reuses no page that it frees itself,
 * and none that was freed after the oldest open snapshot began.
 */
import { REVISION_KEY_BYTES } from '@kvorum/core/kv/revision.js';
import { gatherBatch } from '../gathered-batch.js';
import { type GatheredBatch, type StoreBatch, StoreError, type StoreSnapshot } from '../revision-store.js';
import { MemoryRevisionStore, type MemoryStoreImage, type MemoryStoreSteps } from '../stores/memory-revision-store.js';

/** Each commit also replaces the root of the tree, and a snapshot keeps the old one. */
export const PAGE_BYTES = 4096;

/** It outlives the store. */
export interface StoreFile {
  bytes: number;
  /** Of its disk. */
  readonly freeBytes: () => number;
}

export class FileLikeStore extends MemoryRevisionStore {
  readonly #file: StoreFile;
  /** By all commits so far. */
  #writtenBytes = 0;
  /** By the commits that have not ended. */
  #pendingBytes = 0;
  /** For each open snapshot, oldest first: what was in use at its start, and had been written by then. */
  readonly #readers = new Set<{ readonly usedBytes: number; readonly writtenBytes: number }>();

  constructor(file: StoreFile, name: string, steps?: MemoryStoreSteps, image?: MemoryStoreImage) {
    super(name, steps, image);
    this.#file = file;
    file.bytes = Math.max(file.bytes, super.sizeBytes());
  }

  override async commit(batch: StoreBatch | GatheredBatch): Promise<void> {
    const rows = gatherBatch(batch);
    const rootBytes = this.#readers.size === 0 ? 0 : PAGE_BYTES;
    const bytes = rows.records.reduce((sum, { length }) => sum + REVISION_KEY_BYTES + length, rootBytes);
    const file = this.#file;
    const neededBytes = Math.max(this.#takenBytes, this.#contentBytes + this.#pendingBytes) + bytes;
    if (neededBytes - file.bytes > file.freeBytes())
      throw new StoreError('STORE_FULL', 'cannot write to the store: no space left on device');
    file.bytes = Math.max(file.bytes, neededBytes);
    this.#writtenBytes += bytes;
    this.#pendingBytes += bytes;
    try {
      await super.commit(rows);
    } finally {
      this.#pendingBytes -= bytes;
    }
  }

  override openSnapshot(): StoreSnapshot {
    const snapshot = super.openSnapshot();
    const reader = { usedBytes: this.#contentBytes + this.#pendingBytes, writtenBytes: this.#writtenBytes };
    this.#readers.add(reader);
    const close = (): void => {
      this.#readers.delete(reader);
      snapshot.close();
    };
    return { ...snapshot, close };
  }

  override sizeBytes(): number {
    return this.#file.bytes;
  }

  override unusedBytes(): number {
    return this.isOpen ? Math.max(0, this.#file.bytes - this.#takenBytes) : 0;
  }

  override keptBytes(): number {
    return this.isOpen ? this.#takenBytes - this.#contentBytes : 0;
  }

  get #contentBytes(): number {
    return super.sizeBytes() - super.unusedBytes();
  }

  /** The content, and the pages that snapshots keep. */
  get #takenBytes(): number {
    const [oldest] = this.#readers;
    return oldest === undefined ? this.#contentBytes : oldest.usedBytes + this.#writtenBytes - oldest.writtenBytes;
  }
}
