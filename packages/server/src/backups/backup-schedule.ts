/**
 * Writes a backup into `backupDir` whenever this node's newest one there is `backupEvery` old. The files are the only
 * record of that, so a restart neither skips nor repeats a backup. No failure here stops the node.
 */
import { type Warning, warn } from '../env/warnings.js';
import { BucketError } from '../env/bucket.js';
import { DiskError } from '../env/disk.js';
import type { Timer } from '../env/env.js';
import type { BackupMetrics } from '../env/node-metrics.js';
import { parseBucketAddress } from '../options/bucket-address.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import type { Registry } from '../registry/registry.js';
import type { RegistryStore } from '../registry/registry-store.js';
import type { Backup } from '../service/kv-service.js';
import { BackupBucket, type BackupBucketDeps } from './backup-bucket.js';
import { BackupFolder } from './backup-folder.js';
import { type BackupPlace, nameOf, type SavedBackup } from './backup-place.js';
import { isBusy, withoutFlags } from './open-backup.js';
import { OwnBackups, type OwnBackupsDeps } from './own-backups.js';

/** The pause after a failure doubles from the first to the second value. */
const RETRY_MS_MIN = 1_000;
const RETRY_MS_MAX = 15 * 60_000;
/** Unless it has failed, a backup may be late by `backupEvery`, within these bounds. */
const LATE_MS_MIN = 60_000;
const LATE_MS_MAX = 60 * 60_000;
/** A bucket that deletes nothing has ever more files, and each takes a request and a line of the log. */
const REFUSED_DELETES_MAX = 10;
const DAYS_KEPT = 7;
const DAY_MS = 86_400_000;
/** Nobody has planned disk space for the daily files, so they stay only while so many more would fit. */
const SPARE_FILES = 20;

export interface BackupScheduleDeps extends BackupBucketDeps, OwnBackupsDeps {
  readonly options: BackupBucketDeps['options'] & Pick<ResolvedNodeOptions, 'backupEvery' | 'backupKeep'>;
  readonly registry: Pick<RegistryStore, 'local' | 'onChange'>;
  readonly isReady: () => boolean;
  readonly open: () => Promise<Backup>;
}

export class BackupSchedule {
  readonly #deps: BackupScheduleDeps;
  readonly #place: BackupPlace;
  readonly #own: OwnBackups;
  readonly #closing = new AbortController();
  #newest: SavedBackup | undefined;
  /** On the monotonic clock. For one newest file it never rises, so a clock that is set back delays nothing. */
  #dueMs = Number.POSITIVE_INFINITY;
  /** When the place was last scanned. Undefined: never, so its files are unknown. */
  #scannedMs: number | undefined;
  /** Why the last attempt failed. */
  #problem: string | undefined;
  /** Why old files are left. */
  #deleteProblem: string | undefined;
  #doubt: string | undefined;
  #retryMs = RETRY_MS_MIN;
  /** Undefined during a step. */
  #timer: Timer | undefined;
  #stopListening: (() => void) | undefined;
  #backup: Backup | undefined;
  #running = Promise.resolve();

  constructor(deps: BackupScheduleDeps, backupDir: string) {
    this.#deps = deps;
    this.#own = new OwnBackups(deps);
    const address = parseBucketAddress(backupDir);
    this.#place = address === undefined ? new BackupFolder(deps, backupDir) : new BackupBucket(deps, address);
  }

  start(): void {
    const { clock, registry } = this.#deps;
    let restoring = restoringIn(registry.local());
    this.#stopListening = registry.onChange((changed) => {
      const before = restoring;
      restoring = restoringIn(changed);
      if ([...before].some((name) => !restoring.has(name))) this.#retryNow();
    });
    this.#dueMs = clock.nowMs();
    this.#running = this.#run();
  }

  /** Resolves when an unfinished backup is deleted. */
  close(): Promise<void> {
    this.#closing.abort();
    this.#stopListening?.();
    this.#timer?.cancel();
    this.#backup?.close();
    return this.#running;
  }

  metrics(): BackupMetrics {
    return { newestWallMs: this.#newest?.wallMs ?? 0, isOverdue: this.#isOverdue() };
  }

  /** Without paths, because the ops port shows it to everybody. */
  warnings(): readonly Warning[] {
    const isOverdue = this.#isOverdue();
    const bucketProblem = this.#place instanceof BackupBucket && !isOverdue ? this.#problem : undefined;
    const deleteProblem = isOverdue ? undefined : this.#deleteProblem;
    return [
      ...warn('BACKUP_OVERDUE', isOverdue ? this.#overdueText() : undefined),
      ...warn('BACKUP_BUCKET_FAILS', bucketProblem && `the bucket for backups cannot be listed: ${bucketProblem}`),
      ...warn('BACKUP_NOT_DELETED', deleteProblem && `old backups cannot be deleted: ${deleteProblem}`),
    ];
  }

  /** What may be a mistake, or intended. Without paths, too. */
  suggestions(): readonly string[] {
    return this.#doubt === undefined ? [] : [this.#doubt];
  }

  #overdueText(): string {
    const time = this.#newest && new Date(this.#newest.wallMs).toISOString().replace(/\.\d+/, '');
    const without = this.#scannedMs === undefined ? 'this node knows of none' : 'this node has none';
    const last = time === undefined ? without : `the last one is from ${time}`;
    const waiting = this.#deps.isReady()
      ? `it has not ended yet; if this lasts, check ${this.#place.slowPart}, and whether another backup hangs`
      : 'it begins when this node is ready';
    return `the scheduled backup is overdue (${last}): ${this.#problem ?? waiting}`;
  }

  #isOverdue(): boolean {
    const { clock, options } = this.#deps;
    const lateMsMax = Math.min(Math.max(options.backupEvery, LATE_MS_MIN), LATE_MS_MAX);
    return clock.nowMs() >= this.#dueMs + (this.#problem === undefined ? lateMsMax : 0);
  }

  async #run(): Promise<void> {
    const pauseMs = await this.#step().catch((error: unknown) => this.#failed(error));
    if (!this.#closing.signal.aborted) this.#runAfter(pauseMs);
  }

  #runAfter(pauseMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#deps.clock.setTimer(pauseMs, () => {
      this.#timer = undefined;
      this.#running = this.#run();
    });
  }

  /** A keyspace no longer waits for its restore, so the last failure may ask for what is done. */
  #retryNow(): void {
    if (this.#problem === undefined) return;
    this.#problem = undefined;
    this.#retryMs = RETRY_MS_MIN;
    if (this.#timer !== undefined) this.#runAfter(0);
  }

  /** Resolves with the time until the next step. */
  async #step(): Promise<number> {
    const { clock, isReady } = this.#deps;
    const { pollMs } = this.#place;
    const isScanFresh = this.#scannedMs !== undefined && clock.nowMs() < this.#scannedMs + pollMs;
    if (isScanFresh && clock.nowMs() >= this.#dueMs && !isReady()) return RETRY_MS_MIN;
    const { signal } = this.#closing;
    const found = (await this.#place.scan(signal)).toSorted((a, b) => b.number - a.number);
    // After a stop, the data directory may be closed.
    signal.throwIfAborted();
    const own = await this.#own.among(found);
    for (const file of own) if (file.isUnfinished && !file.isArchived) await this.#place.remove(file.path, signal);
    const complete = own.filter(({ isUnfinished }) => !isUnfinished);
    const saved = complete.filter(({ isArchived }) => !isArchived);
    this.#scannedMs = clock.nowMs();
    this.#follow(complete[0]);
    this.#doubt = await this.#place.doubt?.();
    if (clock.nowMs() >= this.#dueMs) {
      if (!isReady()) return RETRY_MS_MIN;
      // Above archived files, which must not seem newer, and above those of a copy, which must keep their names.
      await this.#save((found.find((file) => !file.isUnfinished)?.number ?? 0) + 1, saved);
    }
    this.#problem = undefined;
    this.#retryMs = RETRY_MS_MIN;
    return Math.min(Math.max(this.#dueMs - clock.nowMs(), 0), pollMs);
  }

  /** A file from the future has an unknown age, so the next one is due at once. */
  #follow(newest: SavedBackup | undefined): void {
    const { clock, options } = this.#deps;
    const isKnown = newest?.path === this.#newest?.path;
    if (!isKnown) this.#newest = newest;
    const ageMs = clock.wallMs() - (this.#newest?.wallMs ?? Number.POSITIVE_INFINITY);
    const dueMs = clock.nowMs() + options.backupEvery - ageMs;
    if (isKnown) this.#dueMs = Math.min(this.#dueMs, dueMs);
    else this.#dueMs = ageMs < 0 ? clock.nowMs() : dueMs;
  }

  async #save(number: number, saved: readonly SavedBackup[]): Promise<void> {
    const { clock, log, open, options } = this.#deps;
    // After `backupKeep` was lowered, the new file may need their space.
    const left = await this.#prune(saved);
    const beganMs = clock.nowMs();
    const wallMs = clock.wallMs();
    const next = { number, wallMs, name: nameOf(this.#deps, { number, wallMs }) };
    this.#closing.signal.throwIfAborted();
    await this.#own.add(next.name);
    const backup = await open();
    this.#backup = backup;
    this.#newest = await this.#place.add(next, backup.chunks, this.#closing.signal).finally(backup.close);
    this.#dueMs = beganMs + options.backupEvery;
    log.info('backup written and verified', { file: this.#newest.path, ms: Math.round(clock.nowMs() - beganMs) });
    await this.#prune([this.#newest, ...left]);
  }

  /** Deletes what is not kept, and resolves with the files that are still there. Both lists begin with the newest. */
  async #prune(saved: readonly SavedBackup[]): Promise<readonly SavedBackup[]> {
    const { log, options } = this.#deps;
    const left = new Set(saved);
    const older = saved.slice(options.backupKeep);
    const daily = options.isBackupKeepSet ? [] : firstOfLastDays(saved).filter((file) => older.includes(file));
    this.#deleteProblem = undefined;
    await this.#delete(
      older.filter((file) => !daily.includes(file)),
      left,
    );
    for (const file of daily.toReversed()) {
      if (!(await this.#lacksRoom(saved[0] ?? file))) break;
      log.warn(
        `deleting a daily backup early, because backupDir has no room for ${SPARE_FILES} more; add room, or set backupKeep`,
        { file: file.path },
      );
      await this.#delete([file], left);
    }
    return [...left];
  }

  /** False if that is unknown, which must cost neither an old backup nor the next. */
  async #lacksRoom(newest: SavedBackup): Promise<boolean> {
    try {
      return (await this.#place.hasRoomFor?.(SPARE_FILES, newest)) === false;
    } catch (error) {
      this.#deleteProblem = problemOf(error);
      return false;
    }
  }

  /** The oldest first, because a bucket may protect files up to some age. */
  async #delete(files: readonly SavedBackup[], left: Set<SavedBackup>): Promise<void> {
    const { signal } = this.#closing;
    let refused = 0;
    for (const file of files.toReversed()) {
      try {
        await this.#place.remove(file.path, signal);
        left.delete(file);
        this.#own.forget(file.name);
      } catch (error) {
        if (signal.aborted) return;
        this.#deleteProblem = problemOf(error);
        const detail = error instanceof BucketError ? error.detail : undefined;
        this.#deps.log.warn('cannot delete an old backup', { file: file.path, cause: this.#deleteProblem, detail });
        if (!(error instanceof BucketError)) continue;
        refused += 1;
        // While the storage is unavailable, each further file would wait as long.
        if (error.code === 'BUCKET_UNAVAILABLE' || refused === REFUSED_DELETES_MAX) return;
      }
    }
  }

  #failed(error: unknown): number {
    const { log, options } = this.#deps;
    const retryMs = Math.min(this.#retryMs, options.backupEvery, RETRY_MS_MAX);
    this.#retryMs = 2 * retryMs;
    if (this.#closing.signal.aborted || isBusy(error)) return retryMs;
    this.#problem = problemOf(error);
    const detail = error instanceof BucketError ? error.detail : undefined;
    log.warn('the scheduled backup failed, and will be tried again', { cause: this.#problem, detail, retryMs });
    return retryMs;
  }
}

/** By UTC. Only days with a backup count, so that neither an outage nor a jump of the clock deletes the week. */
function firstOfLastDays(newestFirst: readonly SavedBackup[]): readonly SavedBackup[] {
  const byDay = new Map(newestFirst.map((file) => [Math.floor(file.wallMs / DAY_MS), file]));
  return [...byDay.values()].slice(0, DAYS_KEPT);
}

function restoringIn({ placement }: Registry): ReadonlySet<string> {
  return new Set(
    [...placement.keyspaces.values()].filter(({ state }) => state === 'restoring').map(({ name }) => name),
  );
}

function problemOf(error: unknown): string {
  if (error instanceof BucketError) return `${error.message}; ${error.advice}`;
  if (!(error instanceof DiskError)) return withoutFlags(error instanceof Error ? error.message : String(error));
  return `${error.operation} failed with ${error.code}; check that backupDir is a folder with free space that the node's user may change`;
}
