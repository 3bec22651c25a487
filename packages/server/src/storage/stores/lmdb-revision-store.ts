/**
 * The revision store in LMDB: one environment per open shard, two named databases (`records`, `meta`), nothing in the
 * root database.
 *
 * A commit is one durable transaction: all its rows are queued as one block in one synchronous loop, and lmdb's writer
 * thread never commits within a block. With `overlappingSync` off, it is LMDB's classic commit: write the pages,
 * fdatasync, then write the meta page through an O_DSYNC descriptor; only then does the block's promise resolve (a test
 * checks this with strace). The overlapping mode has a third meta page and a `flushed` promise that never settles after
 * a failed commit; with one flush at a time per node it has no advantage.
 *
 * That loop takes about 1 µs for each row, and cannot be sliced: while a write transaction is open on this thread,
 * lmdb's `get` reads from it, even with an explicit read transaction. Backups and splits would see uncommitted rows.
 *
 * Turn batching is off because it creates promises that nobody can catch: a failed commit would end an embedding
 * process by an unhandled rejection.
 *
 * After `openLmdbStore` has returned, this class never runs a synchronous transaction nor opens a database. It never
 * retries, and never uses `append`, which costs a promise per record.
 */
import { ABORT, open, type Database, type RootDatabase, type Transaction } from 'lmdb';
import { assert } from '@kvorum/core/base/assert.js';
import { despiteFakeTimers } from '../../env/real-clock.js';
import { gatherBatch } from '../gathered-batch.js';
import { REVISION_KEY_BYTES, revisionKeyMain, revisionKeySub, writeRevisionKey } from '@kvorum/core/kv/revision.js';
import type {
  GatheredBatch,
  RevisionStore,
  RowVisitor,
  StoreBatch,
  StoreKind,
  StoreSnapshot,
} from '../revision-store.js';
import { prepareStoreFiles } from '../../env/native-store-files.js';
import { withDescriptors } from '../../env/spare-descriptors.js';
import { checkLmdbStore } from './lmdb-file.js';
import { countPages, type PageCounts, pagesBesideReader } from './lmdb-pages.js';
import { StoreLifecycle } from './store-lifecycle.js';
import { commitFailure, openFailure, readFailure } from './lmdb-failure.js';

/** Initial address space of an environment; LMDB doubles it when needed. Small, because a node can have hundreds. */
const MAP_BYTES_INITIAL = 16 * 1024 * 1024;

/** The only key of the `meta` database. */
const META_KEY = Uint8Array.of(0x6d);

/**
 * Opens the store in the directory `path`, and creates missing files. Blocks the loop for a few milliseconds: never
 * call it during a flush. Fails with StoreError, or with DiskError if LMDB cannot open its files.
 */
export async function openLmdbStore(path: string): Promise<RevisionStore> {
  try {
    // In one turn, so that little can happen in between.
    return await withDescriptors(async () => {
      prepareStoreFiles(path);
      return new LmdbRevisionStore(path);
    });
  } catch (error) {
    throw openFailure(path, error);
  }
}

/** Stores in LMDB files. */
export const lmdbStoreKind: StoreKind = {
  open: openLmdbStore,
  checkExisting: checkLmdbStore,
  readProgram: new URL('./read-store-process.js', import.meta.url),
};

class LmdbRevisionStore implements RevisionStore {
  readonly #path: string;
  readonly #life: StoreLifecycle;
  readonly #root: RootDatabase<Uint8Array, Uint8Array>;
  readonly #records: Database<Uint8Array, Uint8Array>;
  readonly #meta: Database<Uint8Array, Uint8Array>;
  readonly #codec = new RowCodec();
  /** lmdb copies keys during each call, so one buffer is enough. */
  readonly #key = new Uint8Array(REVISION_KEY_BYTES);
  /** For each open snapshot, oldest first: the pages before the last commit that it sees. */
  readonly #snapshots = new Set<PageCounts>();
  #beforeLastCommit: PageCounts | undefined;
  #closed: Promise<void> | undefined;

  constructor(path: string) {
    this.#path = path;
    this.#life = new StoreLifecycle(path);
    this.#root = open<Uint8Array, Uint8Array>({ ...ENVIRONMENT_OPTIONS, path });
    try {
      const options = { encoder: this.#codec, keyEncoder: this.#codec, compression: false };
      this.#records = this.#root.openDB<Uint8Array, Uint8Array>({ ...options, name: 'records' });
      this.#meta = this.#root.openDB<Uint8Array, Uint8Array>({ ...options, name: 'meta' });
      this.#tryWriting();
    } catch (error) {
      void this.#root.close();
      throw error;
    }
  }

  /**
   * Writes and undoes the write. So LMDB reads its list of free pages, and damage there shows now instead of at the
   * first flush.
   */
  #tryWriting(): void {
    this.#root.transactionSync(() => {
      this.#meta.putSync(META_KEY, META_KEY);
      return ABORT;
    });
  }

  get(main: number, sub: number): Uint8Array | undefined {
    this.#life.check();
    writeRevisionKey(this.#key, 0, main, sub);
    try {
      return this.#records.get(this.#key);
    } catch (error) {
      throw readFailure(this.#path, error);
    }
  }

  scan(main: number, sub: number, visit: RowVisitor): void {
    this.#life.check();
    this.#scan(main, sub, visit, undefined);
  }

  readMeta(): Uint8Array | undefined {
    this.#life.check();
    try {
      return this.#meta.get(META_KEY)?.slice();
    } catch (error) {
      throw readFailure(this.#path, error);
    }
  }

  async commit(batch: StoreBatch | GatheredBatch): Promise<void> {
    const rows = gatherBatch(batch);
    const leave = this.#life.enter();
    try {
      const pages = this.#pages();
      await despiteFakeTimers(() => this.#root.batch(() => this.#queue(rows)));
      // lmdb may leave this to `queueMicrotask`, which fake timers hold back. Reads would then miss the commit.
      this.#root.resetReadTxn();
      this.#beforeLastCommit = pages;
    } catch (error) {
      throw await this.#failed(error);
    } finally {
      leave();
    }
  }

  openSnapshot(): StoreSnapshot {
    const leave = this.#life.enter();
    const transaction = this.#root.useReadTransaction();
    // A copy, because each snapshot needs its own object in the set.
    const pages = { ...(this.#beforeLastCommit ?? this.#pages()) };
    this.#snapshots.add(pages);
    let isOpen = true;
    return {
      meta: this.#meta.get(META_KEY, { transaction })?.slice(),
      scan: (main, sub, visit) => {
        assert(isOpen, 'scan of a closed snapshot');
        this.#scan(main, sub, visit, transaction);
      },
      close: () => {
        if (!isOpen) return;
        isOpen = false;
        transaction.done();
        this.#snapshots.delete(pages);
        leave();
      },
    };
  }

  sizeBytes(): number {
    this.#life.check();
    const { total, pageBytes } = this.#pages();
    return total * pageBytes;
  }

  unusedBytes(): number {
    if (!this.#life.isOpen) return 0;
    const pages = this.#pages();
    const [oldest] = this.#snapshots;
    return (oldest === undefined ? pages.unused : pagesBesideReader(oldest, pages)) * pages.pageBytes;
  }

  keptBytes(): number {
    const [oldest] = this.#snapshots;
    if (oldest === undefined || !this.#life.isOpen) return 0;
    const pages = this.#pages();
    return (pages.unused - pagesBesideReader(oldest, pages)) * pages.pageBytes;
  }

  close(): Promise<void> {
    this.#closed ??= this.#life.drain().then(() => this.#root.close());
    return this.#closed;
  }

  /** Takes some 40 µs; reads only page headers, in the read transaction of this turn. */
  #pages(): PageCounts {
    return countPages([this.#records.getStats(), this.#meta.getStats()]);
  }

  /** Queues everything, within a batch: the promises of the single puts have no information and never reject. */
  #queue(rows: GatheredBatch): void {
    let at = 0;
    for (const record of rows.records) {
      void this.#records.put(this.#keyAt(rows.keys, at), record);
      at += REVISION_KEY_BYTES;
    }
    for (; at < rows.keys.length; at += REVISION_KEY_BYTES) {
      void this.#records.remove(this.#keyAt(rows.keys, at));
    }
    void this.#meta.put(META_KEY, rows.meta);
  }

  /** A copy costs less than a view. */
  #keyAt(keys: Uint8Array, start: number): Uint8Array {
    for (let at = 0; at < REVISION_KEY_BYTES; at += 1) this.#key[at] = keys[start + at] ?? 0;
    return this.#key;
  }

  #scan(main: number, sub: number, visit: RowVisitor, transaction: Transaction | undefined): void {
    const start = new Uint8Array(REVISION_KEY_BYTES);
    writeRevisionKey(start, 0, main, sub);
    const codec = this.#codec;
    const rows = this.#records.getRange(transaction === undefined ? { start } : { start, transaction });
    try {
      for (const row of rows) {
        // The codec has left the key's numbers in its fields; see RowCodec.
        if (!visit(codec.main, codec.sub, row.value)) return;
      }
    } catch (error) {
      throw readFailure(this.#path, error);
    }
  }

  /**
   * If anything fails once rows may have been queued, the state is unknown; before that, it is the caller's bug, and
   * nothing was written.
   */
  async #failed(error: unknown): Promise<unknown> {
    const failure = await commitFailure(this.#path, error);
    this.#life.fail(failure);
    return failure;
  }
}

const ENVIRONMENT_OPTIONS = {
  noSubdir: false,
  permissionsMode: 0o600,
  maxDbs: 2,
  mapSize: MAP_BYTES_INITIAL,
  overlappingSync: false,
  safeRestore: true,
  eventTurnBatching: false,
  encoding: 'binary',
  keyEncoding: 'binary',
  // Counts the pages written: see lmdb-pages.ts.
  trackMetrics: true,
} as const;

/** For a longer row, a new view costs little beside the rest. */
const KEPT_VIEW_BYTES_MAX = 2048;
/** lmdb's read buffer, which all stores share, and views of its start by their length. */
let viewed: Uint8Array | undefined;
const views = Array.from<Uint8Array | undefined>({ length: KEPT_VIEW_BYTES_MAX + 1 });

/**
 * Converts rows for lmdb, mostly without an allocation. lmdb calls it during its own read,
 * one row at a time: `main` and `sub` belong to the last row read.
 */
class RowCodec {
  main = 0;
  sub = 0;

  encode(value: Uint8Array): Uint8Array {
    return value;
  }

  /**
   * `bytes` is lmdb's one read buffer with an overridden `length`, which is the only correct one, so a view with that
   * length is used.
   */
  decode(bytes: Uint8Array): Uint8Array {
    const { length } = bytes;
    if (length > KEPT_VIEW_BYTES_MAX) return new Uint8Array(bytes.buffer, bytes.byteOffset, length);
    if (bytes !== viewed) {
      viewed = bytes;
      views.fill(undefined);
    }
    views[length] ??= new Uint8Array(bytes.buffer, bytes.byteOffset, length);
    return views[length];
  }

  writeKey(key: Uint8Array, target: Uint8Array, start: number): number {
    target.set(key, start);
    return start + key.length;
  }

  readonly readKey = (source: Uint8Array, start: number, _end: number): undefined => {
    this.main = revisionKeyMain(source, start);
    this.sub = revisionKeySub(source, start);
    return undefined;
  };
}
