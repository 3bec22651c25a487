/** Keeps compaction from removing what lists still read. */
import type { Pin } from '@kvorum/core/kv/read-types.js';
import type { Clock } from '../env/env.js';
import { HELD_MS_MAX } from '../compaction/limits.js';

/** Lists that started within this many milliseconds share one record, so that memory stays bounded. */
const SLOT_MS = 10_000;
/** How long a full node waits for a stopped list to continue. */
const IDLE_MS = 10_000;

/**
 * Revisions that lists of this node still need: running lists, and those that were stopped early, because their reader
 * may continue at that revision, here or on another node. Each is held for {@link HELD_MS_MAX} at most, from the start
 * of the list. One per service.
 */
export class HeldRevisions {
  readonly #clock: Clock;
  /** The release function of each pin, with its revision. */
  readonly #pins = new Map<() => void, number>();
  /** Lists that were stopped early: the lowest revision and the latest stop, by start time in slots. */
  readonly #left = new Map<number, { readonly revision: number; readonly stoppedMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The same pin, which is released after a while, so that an abandoned reader cannot block compaction. */
  hold(pin: Pin): Pin {
    const release = (): void => {
      timer.cancel();
      this.#pins.delete(release);
      pin.release();
    };
    const timer = this.#clock.setTimer(HELD_MS_MAX, release);
    this.#pins.set(release, pin.revision);
    return { revision: pin.revision, release };
  }

  /** A list at `revision` that started at `sinceMs` was stopped early. */
  leave(revision: number, sinceMs: number): void {
    this.#forgetOld();
    const slot = Math.floor(sinceMs / SLOT_MS);
    const lowest = Math.min(revision, this.#left.get(slot)?.revision ?? revision);
    this.#left.set(slot, { revision: lowest, stoppedMs: this.#clock.nowMs() });
  }

  /** The lowest held revision, or `revision` if that is lower. */
  neededFrom(revision: number): number {
    this.#forgetOld();
    const left = [...this.#left.values()].map((slot) => slot.revision);
    return [...this.#pins.values(), ...left].reduce((lowest, held) => Math.min(lowest, held), revision);
  }

  /** Lists at older revisions fail once those are compacted. */
  releaseBelow(revision: number): void {
    for (const [release, held] of this.#pins) if (held < revision) release();
  }

  /**
   * For a full node. Most lists with a limit never continue, and would keep deletes from freeing room.
   * @param hasReserve without one it waits for none, because workers stand still meanwhile, and make such lists
   */
  forgetIdle(hasReserve = true): void {
    const oldestMs = hasReserve ? this.#clock.nowMs() - IDLE_MS : Number.POSITIVE_INFINITY;
    for (const [slot, { stoppedMs }] of this.#left) if (stoppedMs < oldestMs) this.#left.delete(slot);
  }

  /** Releases all pins. */
  close(): void {
    this.releaseBelow(Number.POSITIVE_INFINITY);
  }

  #forgetOld(): void {
    const oldest = Math.floor((this.#clock.nowMs() - HELD_MS_MAX) / SLOT_MS);
    for (const slot of this.#left.keys()) if (slot < oldest) this.#left.delete(slot);
  }
}
