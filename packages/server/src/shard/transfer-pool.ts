/**
 * Memory for large bodies on their way from or to clients. An account takes about half of what the others leave, or
 * three quarters while rights are off. A body counts at most half of that, so that one huge answer does not stop the
 * other reads of its user. What requests hold while they wait for room has the same limit again, with the same shares.
 */

/** A smaller body is not counted: it takes no more than its connection. */
export const SMALL_BODY_BYTES = 16 * 1024;
/** How long a request waits for room. */
export const ROOM_MS_MAX = 60_000;

/** An account is the id of a user, or this while rights are off. */
export const everybody = Number.POSITIVE_INFINITY;

/** For those bodies of a user that must not depend on the queue of their first account. */
export function secondAccount(user: number): number {
  return -1 - user;
}

/** Gives the memory back, or ends the wait for it. Idempotent. */
export type Release = () => void;

export class TransferPool {
  readonly limitBytes: number;
  readonly #bodies: Accounts;
  readonly #waiting: Accounts;
  #usedBytes = 0;
  /** By account, the oldest first. None is empty. */
  readonly #queues = new Map<number, Set<() => void>>();

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes;
    this.#bodies = new Accounts(limitBytes);
    this.#waiting = new Accounts(limitBytes);
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get hasWaiters(): boolean {
    return this.#queues.size > 0;
  }

  hasRoom(account: number): boolean {
    return this.#bodies.hasRoom(account);
  }

  /** The last limit, for the answer of a write that has happened and cannot wait. */
  mayExceed(account: number): boolean {
    return this.#bodies.bytesOf(account) < 2 * this.limitBytes;
  }

  mayWait(account: number): boolean {
    return this.#waiting.hasRoom(account);
  }

  /** Counts a body, whether or not there is room. */
  take(account: number, bytes: number): Release {
    const counted = Math.min(bytes, Math.ceil((this.limitBytes * shareOf(account)) / 2));
    this.#bodies.add(account, counted);
    this.#usedBytes += bytes;
    let isHeld = true;
    return () => {
      if (!isHeld) return;
      isHeld = false;
      this.#bodies.add(account, -counted);
      this.#usedBytes -= bytes;
      this.#wake();
    };
  }

  /**
   * For an account without room. `onRoom` must take its bytes before it returns.
   * @param heldBytes the memory of the request meanwhile
   */
  wait(account: number, heldBytes: number, onRoom: () => void): Release {
    const queue = this.#queues.get(account) ?? new Set();
    const leave = (): void => {
      if (!queue.delete(wake)) return;
      if (queue.size === 0) this.#queues.delete(account);
      this.#waiting.add(account, -heldBytes);
    };
    const wake = (): void => {
      leave();
      onRoom();
    };
    this.#queues.set(account, queue.add(wake));
    this.#waiting.add(account, heldBytes);
    return leave;
  }

  #wake(): void {
    for (const [account, queue] of this.#queues) {
      for (const wake of queue) {
        if (!this.hasRoom(account)) break;
        wake();
      }
    }
  }
}

function shareOf(account: number): number {
  return Number.isFinite(account) ? 1 / 2 : 3 / 4;
}

class Accounts {
  readonly #limitBytes: number;
  readonly #bytes = new Map<number, number>();
  /** At most its share of the limit for each account, whose last body can exceed that. */
  #countedBytes = 0;

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  bytesOf(account: number): number {
    return this.#bytes.get(account) ?? 0;
  }

  hasRoom(account: number): boolean {
    const share = shareOf(account);
    return this.bytesOf(account) * (1 - share) < (this.#limitBytes - this.#countedBytes) * share;
  }

  add(account: number, bytes: number): void {
    const before = this.bytesOf(account);
    const most = Math.ceil(this.#limitBytes * shareOf(account));
    this.#countedBytes += Math.min(most, before + bytes) - Math.min(most, before);
    if (before + bytes === 0) this.#bytes.delete(account);
    else this.#bytes.set(account, before + bytes);
  }
}
