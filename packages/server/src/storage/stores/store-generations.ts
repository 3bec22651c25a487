/**
 * Stores on disk. A shard's store is in `shard-N/store-<generation>`. The checksummed file CURRENT has the valid
 * generation and the last one ever used, so that no path is used twice: an open LMDB environment is known by its path,
 * and a removed path may reappear after a power failure.
 *
 * A store counts only if CURRENT names it, and CURRENT names it only after its directory, files and content are synced.
 * So other stores are leftovers, and are removed. A missing store that CURRENT names is damage, never an empty store.
 */
import { assert } from '@kvorum/core/base/assert.js';
import type { Disk } from '../../env/disk.js';
import type { Log } from '../../env/env.js';
import { type ClockReading, readClockReading, writeClockReading } from '../directory/clock-reading.js';
import { mustKeep } from '../directory/kept-data.js';
import { readTimeMarks, type StoredMarks, writeTimeMarks } from '../directory/time-marks-file.js';
import { type KeptLog, writeKeptLog } from './kept-log.js';
import { type Current, readCurrent, writeCurrent } from './current-file.js';
import { type Corruption, readCorruption, writeCorruption } from './corruption-mark.js';
import type { Failpoints } from '../../env/failpoints.js';
import type { RunSubprocess } from '../../env/subprocess.js';
import type { FlushMutex } from './flush-mutex.js';
import { MovableStore } from './movable-store.js';
import { clearOpening, markOpening } from './opening-mark.js';
import { type RevisionStore, StoreError, type StoreKind } from '../revision-store.js';
import { SavedIndex } from './saved-index.js';
import { type ShardIdentity, writeShardIdentity } from '../directory/shard-identity.js';
import type { ShardStore, ShardStores, StoreInstall } from './shard-stores.js';
import { StagingStore } from './staging-store.js';

/** What stores on disk need. */
export interface StoreGenerationsDeps {
  readonly disk: Disk;
  readonly kind: StoreKind;
  /** The node's gate: stores are opened between flushes. */
  readonly gate: FlushMutex;
  readonly log: Log;
  readonly failpoints?: Failpoints | undefined;
  readonly runSubprocess?: RunSubprocess | undefined;
  /** Moves the directory of an outvoted replica away, durably. Only a running node removes stores, and needs it. */
  readonly keepReplica?: (shard: number) => Promise<void>;
}

/** All shards' stores below the directory `root`, which is created if necessary. */
export class StoreGenerations implements ShardStores {
  readonly #deps: StoreGenerationsDeps;
  readonly #root: string;
  readonly #open = new Map<number, GenerationStore>();

  constructor(deps: StoreGenerationsDeps, root: string) {
    this.#deps = deps;
    this.#root = root;
  }

  async open(shard: number): Promise<ShardStore> {
    assert(!this.#open.has(shard), 'the shard is open');
    const opened = new GenerationStore(this.#deps, `${this.#root}/shard-${shard}`, shard, () =>
      this.#open.delete(shard),
    );
    this.#open.set(shard, opened);
    try {
      await opened.start();
    } catch (error) {
      this.#open.delete(shard);
      throw error;
    }
    return opened;
  }

  /** Unused bytes of all open stores, which their next commits use before the files grow. */
  get unusedBytes(): number {
    let bytes = 0;
    for (const shard of this.#open.values()) bytes += shard.unusedBytes;
    return bytes;
  }

  /** Stores that are open and were read. */
  get inUse(): readonly GenerationStore[] {
    return [...this.#open.values()].filter(({ isInUse }) => isInUse);
  }

  async list(): Promise<readonly number[]> {
    const { disk } = this.#deps;
    if (!(await disk.exists(this.#root))) return [];
    const shards = (await disk.list(this.#root)).flatMap((name) => numberAfter('shard-', name) ?? []);
    return shards.sort((a, b) => a - b);
  }

  async keepLog(shard: number, read: () => Promise<KeptLog>): Promise<void> {
    if (await mustKeep(this.#deps.disk, this.#root, shard))
      await writeKeptLog(this.#deps, `${this.#root}/shard-${shard}`, await read());
  }

  async remove(shard: number): Promise<void> {
    assert(!this.#open.has(shard), 'remove of an open shard');
    const { disk, failpoints, keepReplica } = this.#deps;
    const path = `${this.#root}/shard-${shard}`;
    if (!(await disk.exists(path))) return;
    if (await mustKeep(disk, this.#root, shard)) {
      assert(keepReplica !== undefined, 'an outvoted replica is never removed');
      return keepReplica(shard);
    }
    // CURRENT is removed first: without it, the remains of an interrupted removal are no store.
    await disk.remove(`${path}/CURRENT`);
    await disk.syncDir(path);
    failpoints?.hit('replicaAfterUnlink');
    await disk.remove(path);
    failpoints?.hit('replicaAfterRemove');
    await disk.syncDir(this.#root);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#open.values()].map((store) => store.close()));
  }
}

/** One shard's store on disk. */
export class GenerationStore implements ShardStore {
  readonly shard: number;
  readonly savedIndex: SavedIndex;
  clockReading: ClockReading | undefined;
  timeMarks: StoredMarks | undefined;
  readonly #deps: StoreGenerationsDeps;
  readonly #path: string;
  readonly #onClosed: () => void;
  #corruption: Corruption | undefined;
  #current: Current = { generation: 0, lastGeneration: 0 };
  #store: MovableStore | undefined;
  #install: StagingStore | undefined;
  /** The running install is a rewrite. */
  #isRewrite = false;
  #wasRead = false;
  /** Closing and removal of replaced stores. Never rejects. */
  #retiring: Promise<void> = Promise.resolve();
  /** Replaced stores that are not removed yet. */
  #replaced = 0;
  /** Size of a rewritten store whose old file is about to be removed. */
  #leavingBytes = 0;
  #closed: Promise<void> | undefined;

  constructor(deps: StoreGenerationsDeps, path: string, shard: number, onClosed: () => void) {
    this.#deps = deps;
    this.#path = path;
    this.shard = shard;
    this.savedIndex = new SavedIndex(deps.disk, path, shard);
    this.#onClosed = onClosed;
  }

  get store(): MovableStore {
    assert(this.#store !== undefined, 'the store is not open');
    return this.#store;
  }

  get isInUse(): boolean {
    return this.#wasRead && this.#closed === undefined;
  }

  get generation(): number {
    return this.#current.generation;
  }

  /**
   * See {@link RevisionStore.unusedBytes}; 0 before the store is open. A file that is being removed counts as unused.
   */
  get unusedBytes(): number {
    return (this.#store?.unusedBytes() ?? 0) + this.#leavingBytes;
  }

  get corruption(): Corruption | undefined {
    return this.#corruption;
  }

  async wasRead(): Promise<void> {
    this.#wasRead = true;
    await clearOpening(this.#deps, this.#openingPath);
  }

  async markCorrupt(corruption: Corruption): Promise<void> {
    this.#corruption = corruption;
    await writeCorruption(this.#deps, this.#corruptionPath, this.shard, corruption);
  }

  saveClockReading(reading: ClockReading): Promise<void> {
    this.clockReading = reading;
    return writeClockReading(this.#deps, this.#path, reading);
  }

  readonly saveTimeMarks = (marks: StoredMarks) => writeTimeMarks(this.#deps.disk, this.#path, marks);

  readonly saveIdentity = (identity: ShardIdentity) => writeShardIdentity(this.#deps, this.#path, identity);

  /** Opens the current generation, creates the first one if there is none, and removes everything else. */
  async start(): Promise<void> {
    const { disk } = this.#deps;
    await disk.makeDir(this.#path);
    const current = await readCurrent(disk, this.#path, this.shard);
    this.#corruption = await readCorruption(disk, this.#corruptionPath, this.shard);
    this.clockReading = await readClockReading(this.#deps, this.#path);
    const names = await disk.list(this.#path);
    if (current !== undefined && names.includes('TIMES')) this.timeMarks = await readTimeMarks(this.#deps, this.#path);
    // A new store may get the generation of a removed one.
    await this.savedIndex.removeLeftovers(names, current === undefined);
    const generations = names.flatMap((name) => numberAfter('store-', name) ?? []);
    if (current === undefined) {
      const first = Math.max(0, ...generations) + 1;
      this.#store = new MovableStore(await this.#createStore(first));
      await this.#writeCurrent({ generation: first, lastGeneration: first });
    } else {
      this.#current = current;
      this.#store = new MovableStore(await this.#openExisting(current.generation));
    }
    // A killed process may have left the new CURRENT unsynced: the replaced store is removed only after this sync.
    await disk.syncDir(this.#path);
    for (const generation of generations) {
      if (generation !== this.#current.generation) await disk.remove(this.#pathOf(generation));
    }
    await disk.syncDir(this.#path);
  }

  async beginInstall(): Promise<StoreInstall> {
    // An install replaces the content anyway.
    if (this.#isRewrite) await this.#abortInstall();
    return this.#beginStaging((store) => {
      const before = this.store;
      this.#store = new MovableStore(store);
      return before;
    });
  }

  /**
   * Starts an empty staging store for the same content: {@link store} stays the same object and uses the new file after
   * the activation. An install or a close ends the rewrite at any time. Undefined during an install, or if a snapshot
   * of the store or of a replaced one is open.
   */
  async beginRewrite(): Promise<StagingStore | undefined> {
    const isBusy = this.#install !== undefined || this.#replaced > 0 || this.store.hasReaders;
    if (!this.isInUse || isBusy) return undefined;
    this.#isRewrite = true;
    try {
      return await this.#beginStaging((store) => {
        if (!this.store.hasReaders) this.#leavingBytes = this.store.sizeBytes();
        return this.store.moveTo(store);
      });
    } catch (error) {
      // A failed rewrite is harmless: the current store stays in use.
      await this.#abortInstall();
      throw error;
    }
  }

  /** @param replace puts the new store in place of the current one, which it returns */
  async #beginStaging(replace: (store: RevisionStore) => RevisionStore): Promise<StagingStore> {
    assert(this.#closed === undefined && this.#install === undefined, 'one install at a time, into an open store');
    const generation = this.#current.lastGeneration + 1;
    const staging = new StagingStore(
      () => this.#createStaging(generation),
      (store) => this.#activate(generation, store, replace),
      (store) => this.#drop(generation, store),
    );
    this.#install = staging;
    await staging.start();
    return staging;
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    await this.#abortInstall();
    await this.savedIndex.close();
    await this.#store?.close();
    await this.#retiring;
    this.#onClosed();
  }

  async #abortInstall(): Promise<void> {
    await this.#install?.abort();
  }

  /** The path is reserved durably before it is used. */
  async #createStaging(generation: number): Promise<RevisionStore> {
    await this.#writeCurrent({ ...this.#current, lastGeneration: generation });
    return this.#createStore(generation);
  }

  async #activate(
    generation: number,
    store: RevisionStore,
    replace: (store: RevisionStore) => RevisionStore,
  ): Promise<void> {
    const oldGeneration = this.#current.generation;
    const { disk, failpoints } = this.#deps;
    failpoints?.hit('generationBeforeSwitch');
    await disk.syncDir(this.#pathOf(generation));
    failpoints?.hit('generationAfterSync');
    await this.#writeCurrent({ ...this.#current, generation });
    failpoints?.hit('generationAfterSwitch');
    const old = replace(store);
    this.#endStaging();
    this.#replaced += 1;
    this.#retiring = this.#retiring.then(() => this.#retire(oldGeneration, old));
  }

  async #drop(generation: number, store: RevisionStore | undefined): Promise<void> {
    await store?.close();
    await this.#deps.disk.remove(this.#pathOf(generation));
    this.#endStaging();
  }

  #endStaging(): void {
    this.#install = undefined;
    this.#isRewrite = false;
  }

  /** A store that cannot be removed takes disk space until the next start; nothing else depends on it. */
  async #retire(generation: number, store: RevisionStore): Promise<void> {
    const { disk, failpoints } = this.#deps;
    try {
      await store.close();
      failpoints?.hit('generationBeforeRemove');
      await disk.remove(this.#pathOf(generation));
      failpoints?.hit('generationAfterRemove');
      await disk.syncDir(this.#path);
    } catch (error) {
      this.#deps.log.warn('cannot delete the old copy of a store; the node deletes it at its next start', {
        path: this.#pathOf(generation),
        error: String(error),
      });
    }
    this.#replaced -= 1;
    this.#leavingBytes = 0;
  }

  async #createStore(generation: number): Promise<RevisionStore> {
    const { disk, kind, gate, failpoints } = this.#deps;
    const path = this.#pathOf(generation);
    failpoints?.hit('generationBeforeCreate');
    await disk.makeDir(path);
    const store = await gate.run(() => kind.open(path));
    await disk.syncDir(path);
    failpoints?.hit('generationAfterCreate');
    return store;
  }

  async #openExisting(generation: number): Promise<RevisionStore> {
    const { disk, kind, gate } = this.#deps;
    const path = this.#pathOf(generation);
    await requireStore(disk, kind, path);
    await markOpening(this.#deps, this.#openingPath, path);
    try {
      return await gate.run(() => kind.open(path));
    } catch (error) {
      // The mark is for crashes, not for errors. If it cannot be removed, the next start tests the store once.
      await clearOpening(this.#deps, this.#openingPath).catch(() => undefined);
      throw error;
    }
  }

  async #writeCurrent(current: Current): Promise<void> {
    await writeCurrent(this.#deps, this.#path, this.shard, current);
    this.#current = current;
  }

  get #openingPath(): string {
    return `${this.#path}/OPENING`;
  }

  get #corruptionPath(): string {
    return `${this.#path}/CORRUPT`;
  }

  #pathOf(generation: number): string {
    return `${this.#path}/store-${generation}`;
  }
}

/** A store that CURRENT names must exist and be complete: it is never opened as a new one. */
export async function requireStore(disk: Disk, kind: StoreKind, path: string): Promise<void> {
  if (!(await disk.exists(path))) throw new StoreError('STORE_DAMAGED', `the store ${path} is missing`);
  await kind.checkExisting(disk, path);
}

function numberAfter(prefix: string, name: string): number | undefined {
  const digits = name.startsWith(prefix) ? name.slice(prefix.length) : '';
  return /^(0|[1-9][0-9]{0,14})$/.test(digits) ? Number(digits) : undefined;
}
