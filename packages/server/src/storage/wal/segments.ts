/**
 * The files of an open log: the current ones, the prepared one, and the free disk space. Works in the background;
 * failures end the log.
 */
import { type Disk, DiskError, isDiskFull, type LogWriter } from '../../env/disk.js';
import type { Clock, Log, Timer } from '../../env/env.js';
import type { Failpoints } from '../../env/failpoints.js';
import { isDiskShort } from '../free-space.js';
import { createSegment, type NewSegment, removeTemporary, type Segment } from './segment-file.js';
import type { WalOptions } from './wal.js';

/** What the files of a log need. */
export interface SegmentsDeps {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
  readonly writer: LogWriter;
  /** The segment that {@link Segments.takeNext} had to wait for is ready. */
  readonly onReady: () => void;
  readonly onFailure: (error: unknown) => void;
  readonly onSpace: (isNoSpace: boolean) => void;
  /** A file is about to be removed. */
  readonly onFree: (segment: Segment) => Promise<void>;
  readonly unusedStoreBytes?: (() => number) | undefined;
  readonly failpoints?: Failpoints | undefined;
}

const SECTOR_BYTES = 512;
/** The next segment is prepared this much faster than the current one fills, which leaves time for its last syncs. */
const PREPARE_SPEED = 4;

/** One per open log. Segments are numbered without gaps; the last one is written. */
export class Segments {
  readonly #deps: SegmentsDeps;
  readonly #directory: string;
  readonly #options: WalOptions;
  readonly #used: Segment[];
  /** How much of the current segment was written since the start. */
  writtenBytes = 0;
  #prepared: Segment | undefined;
  /** Size that the log waits for; 0 if it does not wait. */
  #demandedBytes = 0;
  #preparing: Promise<void> | undefined;
  #freeing: Promise<void> = Promise.resolve();
  #hasFailedToFree = false;
  #checking: Promise<void> | undefined;
  #isNoSpace = false;
  #isClosed = false;
  #timer: Timer | undefined;

  constructor(deps: SegmentsDeps, directory: string, options: WalOptions, used: readonly Segment[]) {
    this.#deps = deps;
    this.#directory = directory;
    this.#options = options;
    this.#used = [...used];
  }

  get oldest(): Segment | undefined {
    return this.#used[0];
  }

  get count(): number {
    return this.#used.length;
  }

  get current(): Segment | undefined {
    return this.#used.at(-1);
  }

  get isNoSpace(): boolean {
    return this.#isNoSpace;
  }

  get bytes(): number {
    return this.#used.reduce((sum, { bytes }) => sum + bytes, this.#prepared?.bytes ?? 0);
  }

  find(number: number): Segment | undefined {
    return this.#used.find((segment) => segment.number === number);
  }

  /** @param prepared an empty segment that was found after the last one */
  async start(prepared: Segment | undefined): Promise<void> {
    if (this.current !== undefined) await this.#deps.writer.openFile(this.current.path);
    if (prepared !== undefined) {
      await this.#deps.writer.openFile(prepared.path);
      this.#prepared = prepared;
    }
    const { spaceCheckMs } = this.#options;
    this.#timer = this.#deps.clock.setInterval(spaceCheckMs, () => this.#check(), spaceCheckMs / 4);
    this.#check();
  }

  /** The next segment, with space for `bytesMin`; undefined if it does not exist yet: `onReady` follows. */
  takeNext(bytesMin: number): Segment | undefined {
    const next = this.#prepared;
    if (next === undefined || next.bytes < bytesMin) {
      this.#demandedBytes = bytesMin;
      this.#prepare();
      return undefined;
    }
    this.#prepared = undefined;
    this.#used.push(next);
    this.writtenBytes = 0;
    this.#prepare();
    return next;
  }

  /**
   * Removes segments below `number`, oldest first, each removal synced, so that the rest never has a gap. For the same
   * reason, a failed removal is the last one.
   */
  free(number: number): void {
    while (this.oldest !== undefined && this.#used.length > 1 && this.oldest.number < number) {
      const segment = this.oldest;
      this.#used.shift();
      this.#freeing = this.#freeing
        .then(() => (this.#hasFailedToFree ? undefined : this.#remove(segment)))
        .catch((error: unknown) => {
          this.#hasFailedToFree = true;
          this.#deps.onFailure(error);
        });
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#preparing;
    await this.#freeing;
    await this.#checking;
  }

  async #remove(segment: Segment): Promise<void> {
    const { disk, writer, failpoints } = this.#deps;
    await this.#deps.onFree(segment);
    await writer.closeFile(segment.path);
    failpoints?.hit('segmentBeforeRemove');
    await disk.remove(segment.path);
    failpoints?.hit('segmentAfterRemove');
    await disk.syncDir(this.#directory);
    failpoints?.hit('segmentAfterRemoveSync');
  }

  #prepare(): void {
    const isEnough = this.#prepared !== undefined && this.#prepared.bytes >= this.#demandedBytes;
    if (this.#preparing !== undefined || this.#isClosed || isEnough) return;
    this.#preparing = this.#makeNext()
      .catch((error: unknown) => this.#fail(error))
      .finally(() => {
        this.#preparing = undefined;
        // A request that had to wait for free space.
        if (this.#demandedBytes > 0) this.#prepare();
      });
  }

  async #makeNext(): Promise<void> {
    const demandedBytes = this.#demandedBytes;
    const rounded = Math.ceil(demandedBytes / SECTOR_BYTES) * SECTOR_BYTES;
    const bytes = Math.max(this.#options.segmentBytes, rounded);
    const { freeBytes } = await this.#deps.disk.space(this.#directory);
    const isShort = this.#isShort(freeBytes - bytes);
    if (isShort) this.#reportSpace(true);
    // With a full disk, only segments that the log needs to continue are created: the reserve is for them.
    if (isShort && demandedBytes === 0) return;
    const stale = this.#prepared;
    this.#prepared = undefined;
    if (stale !== undefined) await this.#deps.writer.closeFile(stale.path);
    const number = (this.current?.number ?? 0) + 1;
    const dueBytes = () => (this.#demandedBytes > 0 ? bytes : PREPARE_SPEED * this.writtenBytes);
    const made = await this.#create({ number, bytes, dueBytes }, demandedBytes === 0);
    this.#reportSpace(isShort || made === undefined);
    if (made === undefined) return;
    await this.#deps.writer.openFile(made.path);
    this.#prepared = made;
    // A new request may need more than was created: the owner asks again.
    if (this.#demandedBytes > 0) {
      this.#demandedBytes = 0;
      this.#deps.clock.defer(() => this.#deps.onReady());
    }
  }

  /**
   * Undefined if the disk has no space for a segment that nobody waits for, even if it reports free space: a quota may
   * be used up.
   */
  async #create(segment: NewSegment, isAhead: boolean): Promise<Segment | undefined> {
    try {
      return await createSegment(this.#deps, this.#directory, segment);
    } catch (error) {
      if (!isDiskFull(error) || !isAhead) throw error;
      await removeTemporary(this.#deps.disk, this.#directory);
      return undefined;
    }
  }

  #check(): void {
    if (this.#checking !== undefined || this.#isClosed) return;
    if (this.#prepared === undefined) return this.#prepare();
    this.#checking = this.#deps.disk
      .space(this.#directory)
      .then(({ freeBytes }) => this.#reportSpace(this.#isShort(freeBytes)))
      .catch((error: unknown) => {
        // Writes into a removed directory would succeed until the next segment, and be lost.
        if (error instanceof DiskError && error.code === 'ENOENT') this.#fail(error);
        else
          this.#deps.log.warn('cannot check how much disk space is free; trying again soon', { error: String(error) });
      })
      .finally(() => {
        this.#checking = undefined;
      });
  }

  #fail(error: unknown): void {
    this.#isClosed = true;
    this.#deps.onFailure(error);
  }

  #isShort(freeBytes: number): boolean {
    return isDiskShort(freeBytes, this.#options.reserveBytes, this.#deps.unusedStoreBytes);
  }

  #reportSpace(isNoSpace: boolean): void {
    if (isNoSpace === this.#isNoSpace || this.#isClosed) return;
    this.#isNoSpace = isNoSpace;
    const { reserveBytes } = this.#options;
    if (isNoSpace)
      this.#deps.log.warn(
        'the disk is almost full (free space is below diskReserveBytes), so writes are refused where this node leads. Free some space; deletes still work',
        {
          reserveBytes,
        },
      );
    else this.#deps.log.info('enough free disk space again; writes accepted', { reserveBytes });
    this.#deps.onSpace(isNoSpace);
  }
}
