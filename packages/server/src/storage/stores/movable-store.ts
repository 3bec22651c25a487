/** A store that can move to another file while it is in use, invisibly for its users. */
import { gatherBatch } from '../gathered-batch.js';
import type {
  GatheredBatch,
  RevisionStore,
  RowVisitor,
  StoreBatch,
  StoreError,
  StoreSnapshot,
} from '../revision-store.js';
import { StoreCopy } from './store-copy.js';

/** Forwards everything to the present store. */
export class MovableStore implements RevisionStore {
  #store: RevisionStore;
  readonly #snapshots = new Set<StoreSnapshot>();
  #copy: StoreCopy | undefined;
  #failure: StoreError | undefined;

  constructor(store: RevisionStore) {
    this.#store = store;
  }

  get(main: number, sub: number): Uint8Array | undefined {
    return this.#store.get(main, sub);
  }

  scan(main: number, sub: number, visit: RowVisitor): void {
    this.#store.scan(main, sub, visit);
  }

  readMeta(): Uint8Array | undefined {
    return this.#store.readMeta();
  }

  async commit(batch: StoreBatch | GatheredBatch): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    const copy = this.#copy;
    if (copy === undefined) return this.#store.commit(batch);
    const rows = gatherBatch(batch);
    await this.#store.commit(rows);
    copy.noteChanged(rows.keys);
  }

  openSnapshot(): StoreSnapshot {
    const snapshot = this.#store.openSnapshot();
    this.#snapshots.add(snapshot);
    return {
      meta: snapshot.meta,
      scan: (main, sub, visit) => snapshot.scan(main, sub, visit),
      close: () => {
        this.#snapshots.delete(snapshot);
        snapshot.close();
      },
    };
  }

  /** Whether a snapshot is open: a replaced file stays on the disk until it is closed. */
  get hasReaders(): boolean {
    return this.#snapshots.size > 0;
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

  /** Starts a copy into `target`, an empty store. No commit may be running. */
  beginCopy(target: RevisionStore, sliceRows: number): StoreCopy {
    this.#copy = new StoreCopy(this.#store, target, sliceRows);
    return this.#copy;
  }

  endCopy(): void {
    this.#copy = undefined;
  }

  /**
   * From now on uses `store`, which has the same content. Returns the former one, to be closed when its snapshots have
   * ended.
   */
  moveTo(store: RevisionStore): RevisionStore {
    const before = this.#store;
    this.#store = store;
    return before;
  }

  /** It is unknown which store a restart would use: every further commit fails with `error`. */
  fail(error: StoreError): void {
    this.#failure ??= error;
  }
}
