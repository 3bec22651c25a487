/**
 * Pins keep revisions readable while a read runs in slices. They delay physical compaction only; `compactRevision` is
 * replicated state and does not wait for them.
 */
import type { Pin } from './read-types.js';

/** The pins of one shard; there are only a few at a time. */
export class Pins {
  readonly #holders = new Map<number, number>();

  add(revision: number): Pin {
    this.#holders.set(revision, (this.#holders.get(revision) ?? 0) + 1);
    let isHeld = true;
    return {
      revision,
      release: () => {
        if (!isHeld) return;
        isHeld = false;
        const left = (this.#holders.get(revision) ?? 1) - 1;
        if (left === 0) this.#holders.delete(revision);
        else this.#holders.set(revision, left);
      },
    };
  }

  /** Whether exactly this revision is pinned. */
  has(revision: number): boolean {
    return this.#holders.has(revision);
  }

  hasBelow(revision: number): boolean {
    return this.lowest(revision) < revision;
  }

  /** The lowest pinned revision, or `revision` if that is lower. */
  lowest(revision: number): number {
    let lowest = revision;
    for (const held of this.#holders.keys()) lowest = Math.min(lowest, held);
    return lowest;
  }
}
