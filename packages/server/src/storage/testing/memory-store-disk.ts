/** Memory stores by path, for a simulated machine: like files, they outlive the node that opened them. */
import type { Random } from '../../env/env.js';
import type { RevisionStore, StoreKind } from '../revision-store.js';
import { MemoryRevisionStore, type MemoryStoreImage, type MemoryStoreSteps } from '../stores/memory-revision-store.js';
import { FileLikeStore, type StoreFile } from './file-like-store.js';

export class MemoryStoreDisk implements StoreKind {
  /** The free space of the other disk. If it is set, stores take space, as those of LMDB do. */
  freeBytes: (() => number) | undefined;
  readonly #files = new Map<string, StoreFile>();
  readonly #steps: MemoryStoreSteps;
  readonly #images = new Map<string, MemoryStoreImage>();
  readonly #open = new Map<string, MemoryRevisionStore>();

  constructor(steps: MemoryStoreSteps = {}) {
    this.#steps = steps;
  }

  /** Opens the store at `path`; a new one is empty. */
  readonly open = (path: string): Promise<RevisionStore> => {
    const last = this.#open.get(path)?.crash({ float: () => 0.999_999 });
    const store = this.#newStore(path, last ?? this.#images.get(path));
    this.#open.set(path, store);
    return Promise.resolve(store);
  };

  /** The directories are on another disk, so there is nothing to check here. */
  readonly checkExisting = (): Promise<void> => Promise.resolve();

  /** The space that the stores take, without those whose directory is gone. */
  usedBytes(exists: (path: string) => boolean): number {
    return [...this.#files].reduce((sum, [path, { bytes }]) => sum + (exists(path) ? bytes : 0), 0);
  }

  /**
   * A directory was renamed on the other disk: its stores are found under the new path, and under the old one if a
   * power failure undoes the rename.
   */
  moved(from: string, to: string): void {
    const inside = (path: string): boolean => path.startsWith(`${from}/`);
    for (const [path, store] of this.#open)
      if (inside(path)) this.#images.set(path, store.crash({ float: () => 0.999_999 }));
    for (const [path, image] of this.#images) {
      if (!inside(path)) continue;
      this.#open.delete(path);
      const newPath = `${to}${path.slice(from.length)}`;
      this.#images.set(newPath, image);
      const file = this.#files.get(path);
      if (file !== undefined) this.#files.set(newPath, { ...file });
    }
  }

  /** A directory is new on the other disk: the former one at this path was moved or removed. */
  cleared(path: string): void {
    this.#open.delete(path);
    this.#images.delete(path);
    this.#files.delete(path);
  }

  /** The stores as a power failure now may leave them; the originals continue. */
  cut(random: Pick<Random, 'float'>, steps = this.#steps): MemoryStoreDisk {
    const after = new MemoryStoreDisk(steps);
    for (const [path, image] of this.#images) after.#images.set(path, image);
    for (const [path, store] of this.#open) after.#images.set(path, store.crash(random));
    return after;
  }

  /**
   * Power failure: every store returns to what {@link MemoryRevisionStore.crash} leaves. Stores opened before must not
   * be used any more.
   */
  crash(random: Pick<Random, 'float'>): void {
    for (const [path, store] of this.#open) this.#images.set(path, store.crash(random));
    this.#open.clear();
  }

  #newStore(path: string, image: MemoryStoreImage | undefined): MemoryRevisionStore {
    const { freeBytes } = this;
    if (freeBytes === undefined) return new MemoryRevisionStore(path, this.#steps, image);
    const file = { bytes: this.#files.get(path)?.bytes ?? 0, freeBytes };
    this.#files.set(path, file);
    return new FileLikeStore(file, path, this.#steps, image);
  }
}
