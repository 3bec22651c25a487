/**
 * Limits the snapshots of placed shards that a node sends at a time. A shard waits for its slot without an open reader
 * and without a time limit. Shards 0 and 1 need no slot, so moves never delay them.
 */

/** Snapshots of placed shards that a node sends at a time, and that it receives at a time. */
export const PLACED_SNAPSHOTS_MAX = 2;

/** One per node. */
export class SnapshotSlots {
  readonly #bytesPerSecond: number;
  readonly #waiting = new Set<() => void>();
  #taken = 0;

  /** @param bytesPerSecond of all snapshots of the node together; 0 for no limit */
  constructor(bytesPerSecond: number) {
    this.#bytesPerSecond = bytesPerSecond;
  }

  /** False if none is free. Then `onFree` is called once, when it is worth asking again. */
  take(onFree: () => void): boolean {
    if (this.#taken >= PLACED_SNAPSHOTS_MAX) {
      this.#waiting.add(onFree);
      return false;
    }
    this.#taken += 1;
    return true;
  }

  /** Notifies all that wait, oldest first, because some may no longer need a snapshot. */
  release(): void {
    this.#taken -= 1;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const onFree of waiting) onFree();
  }

  /** How long the rate limit can hold up a snapshot of this size, when all slots share it. */
  pacedMs(bytes: number): number {
    return this.#bytesPerSecond === 0 ? 0 : Math.ceil((1000 * bytes * PLACED_SNAPSHOTS_MAX) / this.#bytesPerSecond);
  }
}
