/** The free space of a node's disk, and what the node may do with how much of it. */
import { DiskError } from '../../env/disk.js';
import type { Env } from '../../env/env.js';
import type { JoinedNode } from '../join-cluster.js';

interface FreeSpaceDeps extends Pick<JoinedNode, 'data' | 'options'> {
  readonly env: Pick<Env, 'disk'>;
}

/** As multiples of `diskReserveBytes`, below which a disk is full. */
const levels = {
  /** A new replica must leave this much, so that the node does not have to give it away again soon. */
  newReplica: 1.5,
  /** A full node counts as full up to here, so that votes and replicas do not move back and forth. */
  recovered: 1.25,
  /** The workers of queues write down to here. Shrinking a store needs half of the reserve. */
  workers: 0.625,
  /** Below this, replicas pause if their shard can do without them. Above, deletes still reach them. */
  pause: 0.5,
  /** Below this, they pause at once, and take no snapshot. */
  catchUp: 0.25,
  /** A paused replica that is needed again catches up down to here. The rest is for deletes and the system shard. */
  last: 0.125,
} as const;

export type SpaceLevel = keyof typeof levels;

/** One per node. */
export class FreeSpace {
  readonly #deps: FreeSpaceDeps;
  /** What each running copy of a shard has yet to write. */
  readonly #promised = new Set<() => number>();
  #freeBytes: number | undefined;
  #measuring: Promise<void> | undefined;

  constructor(deps: FreeSpaceDeps) {
    this.#deps = deps;
  }

  /** False without a disk, and with a reserve of 0. */
  get isLimited(): boolean {
    const { storage, diskReserveBytes } = this.#deps.options;
    return storage === 'disk' && diskReserveBytes > 0;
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

  /** How much is missing to write `bytes` and stay at the level, as last measured. Undefined if that is unknown. */
  missingBytes(level: SpaceLevel, bytes = 0): number | undefined {
    if (!this.isLimited) return 0;
    if (this.#freeBytes === undefined) return undefined;
    return Math.max(0, levels[level] * this.#deps.options.diskReserveBytes + bytes - this.#freeBytes);
  }

  isBelow(level: SpaceLevel, bytes = 0): boolean {
    return (this.missingBytes(level, bytes) ?? 0) > 0;
  }

  measure(): Promise<void> {
    this.#measuring ??= this.#read().finally(() => {
      this.#measuring = undefined;
    });
    return this.#measuring;
  }

  async #read(): Promise<void> {
    const { data, env } = this.#deps;
    const { paths } = data.directory;
    if (paths === undefined || !this.isLimited) return;
    try {
      this.#freeBytes = (await env.disk.space(paths.wal)).freeBytes;
    } catch (error) {
      // The log makes the same call every second, and reports its failure.
      if (!(error instanceof DiskError)) throw error;
    }
  }
}

/** Rounded up. */
export function inMiB(bytes: number): string {
  return `${Math.ceil(bytes / 2 ** 20).toLocaleString('en-US')} MiB`;
}
