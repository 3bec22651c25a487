/**
 * The free space of a node's disk, and what the node may do with how much of it. Whatever writes a large file asks here,
 * so that no two count on the same bytes. Only the log looks for itself: it decides when the disk is full.
 */
import { type Disk, DiskError } from '../env/disk.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';

type SpaceOptions = Pick<ResolvedNodeOptions, 'diskReserveBytes' | 'walSegmentBytes'>;

/** As multiples of `diskReserveBytes`, below which a disk is full. */
const levels = {
  /** Backups leave this much, and at least two segments of the log above the reserve. */
  backup: 2,
  /** A new replica must leave this much, so that the node does not have to give it away again soon. */
  newReplica: 1.5,
  /** A full node counts as full up to here, so that votes and replicas do not move back and forth. */
  recovered: 1.25,
  full: 1,
  /** The workers of queues write down to here. */
  workers: 0.625,
  /** The copy that shrinks a store must leave this much for the log. */
  shrink: 0.5,
  /** Below this, replicas pause if their shard can do without them. Above, deletes still reach them. */
  pause: 0.5,
  /** Below this, they pause at once, and take no snapshot. */
  catchUp: 0.25,
  /** A paused replica that is needed again catches up down to here. The rest is for deletes and the system shard. */
  last: 0.125,
} as const;

export type SpaceLevel = keyof typeof levels;

/**
 * Whether a disk counts as full. Unused bytes of the stores count as free, because their files do not shrink after a
 * delete, or only later. But at least half of the reserve must really be free: the log cannot use those bytes, nor can
 * a store whose free pages are too scattered for a large record.
 */
export function isDiskShort(freeBytes: number, reserveBytes: number, unusedStoreBytes = (): number => 0): boolean {
  if (freeBytes >= reserveBytes) return false;
  return freeBytes < reserveBytes / 2 || freeBytes + unusedStoreBytes() < reserveBytes;
}

/** One per node. */
export class FreeSpace {
  /** The next writes could make the disk full. `node/space/reader-guard.ts` sets it. */
  isAlmostFull = false;
  readonly #disk: Pick<Disk, 'space'>;
  readonly #options: SpaceOptions;
  readonly #logPath: string | undefined;
  /** What each running copy of a shard has yet to write. */
  readonly #promised = new Set<() => number>();
  #freeBytes: number | undefined;
  #measuring: Promise<void> | undefined;

  /** @param logPath undefined without a disk */
  constructor(disk: Pick<Disk, 'space'>, options: SpaceOptions, logPath?: string) {
    this.#disk = disk;
    this.#options = options;
    this.#logPath = logPath;
  }

  /** False without a disk, and with a reserve of 0. */
  get isLimited(): boolean {
    return this.#logPath !== undefined && this.#options.diskReserveBytes > 0;
  }

  /** As last measured. */
  get bytes(): number | undefined {
    return this.#freeBytes;
  }

  /** Free bytes that a further copy cannot count on. */
  get promisedBytes(): number {
    return [...this.#promised].reduce((sum, bytesLeft) => sum + Math.max(0, bytesLeft()), 0);
  }

  /** Keeps room for a copy while it runs. */
  async keepFor<T>(bytesLeft: () => number, copy: () => Promise<T>): Promise<T> {
    this.#promised.add(bytesLeft);
    try {
      return await copy();
    } finally {
      this.#promised.delete(bytesLeft);
    }
  }

  bytesAt(level: SpaceLevel): number {
    const { diskReserveBytes, walSegmentBytes } = this.#options;
    return Math.max(levels[level] * diskReserveBytes, level === 'backup' ? diskReserveBytes + 2 * walSegmentBytes : 0);
  }

  /** Measures how much a further copy may write into the folder, also with a reserve of 0. @throws DiskError */
  async roomAbove(level: SpaceLevel, folder: string): Promise<number> {
    const { freeBytes } = await this.#disk.space(folder);
    return freeBytes - this.promisedBytes - this.bytesAt(level);
  }

  /** How much is missing to write `bytes` and stay at the level, as last measured. Undefined if that is unknown. */
  missingBytes(level: SpaceLevel, bytes = 0): number | undefined {
    if (!this.isLimited) return 0;
    if (this.#freeBytes === undefined) return undefined;
    return Math.max(0, this.bytesAt(level) + bytes - this.#freeBytes);
  }

  isBelow(level: SpaceLevel, bytes = 0): boolean {
    return (this.missingBytes(level, bytes) ?? 0) > 0;
  }

  /** Whether the log would call the disk full after `bytes` more, as last measured. */
  wouldBeFull(bytes: number, unusedStoreBytes: () => number): boolean {
    if (!this.isLimited || this.#freeBytes === undefined) return false;
    return isDiskShort(this.#freeBytes - bytes, this.#options.diskReserveBytes, unusedStoreBytes);
  }

  measure(): Promise<void> {
    this.#measuring ??= this.#read().finally(() => {
      this.#measuring = undefined;
    });
    return this.#measuring;
  }

  async #read(): Promise<void> {
    if (this.#logPath === undefined || !this.isLimited) return;
    try {
      this.#freeBytes = (await this.#disk.space(this.#logPath)).freeBytes;
    } catch (error) {
      // The log makes the same call every second, and reports its failure.
      if (!(error instanceof DiskError)) throw error;
    }
  }
}
