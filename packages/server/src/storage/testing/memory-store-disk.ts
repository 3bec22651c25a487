/** Memory stores by path, for a simulated machine: like files, they outlive the node that opened them. */
import type { Random } from '../../env/env.js';
import type { RevisionStore, StoreKind } from '../revision-store.js';
import { MemoryRevisionStore, type MemoryStoreImage, type MemoryStoreSteps } from '../stores/memory-revision-store.js';

export class MemoryStoreDisk implements StoreKind {
  readonly #steps: MemoryStoreSteps;
  readonly #images = new Map<string, MemoryStoreImage>();
  readonly #open = new Map<string, MemoryRevisionStore>();

  constructor(steps: MemoryStoreSteps = {}) {
    this.#steps = steps;
  }

  /** Opens the store at `path`; a new one is empty. */
  readonly open = (path: string): Promise<RevisionStore> => {
    const last = this.#open.get(path)?.crash({ float: () => 0.999_999 });
    const store = new MemoryRevisionStore(path, this.#steps, last ?? this.#images.get(path));
    this.#open.set(path, store);
    return Promise.resolve(store);
  };

  /** The directories are on another disk, so there is nothing to check here. */
  readonly checkExisting = (): Promise<void> => Promise.resolve();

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
      this.#images.set(`${to}${path.slice(from.length)}`, image);
    }
  }

  /** A directory is new on the other disk: the former one at this path was moved or removed. */
  cleared(path: string): void {
    this.#open.delete(path);
    this.#images.delete(path);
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
}
