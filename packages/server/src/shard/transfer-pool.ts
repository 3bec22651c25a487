/**
 * Memory for large bodies on their way from or to clients. A user gets more only while they have less than is free, so
 * one user takes about half of what the others leave. A body counts at most a quarter of the limit, so that one huge
 * answer does not end the watches and reads of its user, who is everybody while rights are off.
 */

/** A smaller body is not counted: it takes no more than its connection. */
export const SMALL_BODY_BYTES = 16 * 1024;
/** What a connection has read ahead while its upload waits. */
const WAITING_BYTES = 128 * 1024;

/** Gives the memory back, or ends the wait for it. Idempotent. */
export type Release = () => void;

export class TransferPool {
  readonly limitBytes: number;
  readonly #byUser = new Map<number, number>();
  /** At most half of the limit for each user, whose last body can exceed their share. */
  #countedBytes = 0;
  #usedBytes = 0;
  /** Oldest first. Each tries to take its bytes. */
  readonly #waiting = new Set<() => void>();

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Undefined if the user has no room. */
  take(user: number, bytes: number): Release | undefined {
    if ((this.#byUser.get(user) ?? 0) >= this.limitBytes - this.#countedBytes) return undefined;
    const counted = Math.min(bytes, Math.floor(this.limitBytes / 4));
    this.#add(user, counted);
    this.#usedBytes += bytes;
    let isHeld = true;
    return () => {
      if (!isHeld) return;
      isHeld = false;
      this.#add(user, -counted);
      this.#usedBytes -= bytes;
      for (const retry of this.#waiting) retry();
    };
  }

  /** After `take` has failed: takes the bytes when there is room. Undefined if too many wait. */
  wait(user: number, bytes: number, onTaken: () => void): Release | undefined {
    if (this.#waiting.size * WAITING_BYTES >= this.limitBytes) return undefined;
    let release: Release | undefined;
    const retry = (): void => {
      release = this.take(user, bytes);
      if (release === undefined) return;
      this.#waiting.delete(retry);
      onTaken();
    };
    this.#waiting.add(retry);
    return () => {
      this.#waiting.delete(retry);
      release?.();
    };
  }

  #add(user: number, bytes: number): void {
    const before = this.#byUser.get(user) ?? 0;
    const half = Math.ceil(this.limitBytes / 2);
    this.#countedBytes += Math.min(half, before + bytes) - Math.min(half, before);
    if (before + bytes === 0) this.#byUser.delete(user);
    else this.#byUser.set(user, before + bytes);
  }
}
