/**
 * Memory for large bodies on their way from or to clients. An account takes about half of what the others leave, or
 * three quarters while rights are off. A body counts at most half of that, so that one huge answer does not stop the
 * other reads of its user. What requests hold while they wait for room has the pool's own size again.
 *
 * The pool of answers also borrows unused memory, and takes it back by closing connections.
 *
 * The events of etcd's `Observe`, and the reads of a transaction on another node, cannot wait for room.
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

/** The client that an answer is for. */
export interface Reader {
  /** Only for streams. One connection gets half of what the others leave, so a stopped reader does not stop them. */
  readonly connection?: object | undefined;
  /** Closes the client's connection. */
  readonly disconnect: () => void;
}

interface Body {
  readonly account: number;
  readonly reader: Reader | undefined;
  readonly release: Release;
}

export class TransferPool {
  /** Without what it borrows. */
  readonly limitBytes: number;
  readonly #counted: Accounts;
  readonly #waiting: Accounts;
  /** The oldest first. */
  readonly #bodies = new Set<Body>();
  readonly #byConnection = new WeakMap<object, number>();
  #usedBytes = 0;
  /** By account and connection, the oldest first. None is empty. */
  readonly #queues = new Map<number, Map<object | undefined, Set<() => void>>>();

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes;
    this.#counted = new Accounts(limitBytes);
    this.#waiting = new Accounts(limitBytes);
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** What it may use on top of its own size. */
  get borrowedBytes(): number {
    return this.#counted.limitBytes - this.limitBytes;
  }

  get hasWaiters(): boolean {
    return this.#queues.size > 0;
  }

  hasRoom(account: number, connection?: object): boolean {
    return this.#counted.hasRoom(account, connection && this.#byConnection.get(connection));
  }

  mayWait(account: number): boolean {
    return this.#waiting.hasRoom(account);
  }

  /** Lets it use half of the free memory, because an answer takes twice its size while it is built. */
  lend(freeBytes: number): void {
    this.#counted.resize(this.limitBytes + Math.floor(freeBytes / 2));
    this.takeBack();
    this.#wake();
  }

  /** Counts a body, whether or not there is room. */
  take(account: number, bytes: number, reader?: Reader): Release {
    const counted = Math.min(bytes, Math.ceil((this.#counted.limitBytes * shareOf(account)) / 2));
    const connection = reader?.connection;
    const count = (sign: number): void => {
      this.#counted.add(account, sign * counted);
      this.#usedBytes += sign * bytes;
      if (connection) this.#byConnection.set(connection, (this.#byConnection.get(connection) ?? 0) + sign * counted);
    };
    const release = (): void => {
      if (!this.#bodies.delete(body)) return;
      count(-1);
      this.#wake();
    };
    const body = { account, reader, release };
    this.#bodies.add(body);
    count(1);
    return release;
  }

  /** The last limit, far above what waiting allows. The largest account loses its oldest unread answers. */
  takeBack(): void {
    while (this.#counted.totalBytes > 3 * this.limitBytes + 2 * this.borrowedBytes) {
      const account = this.#counted.largest();
      const oldest = [...this.#bodies].find((body) => body.account === account);
      oldest?.reader?.disconnect();
      oldest?.release();
    }
  }

  /**
   * For an account without room. `onRoom` must take its bytes before it returns.
   * @param heldBytes the memory of the request meanwhile
   */
  wait(account: number, heldBytes: number, onRoom: () => void, connection?: object): Release {
    const queues = this.#queues.get(account) ?? new Map<object | undefined, Set<() => void>>();
    const queue = queues.get(connection) ?? new Set();
    const leave = (): void => {
      if (!queue.delete(wake)) return;
      if (queue.size === 0) queues.delete(connection);
      if (queues.size === 0) this.#queues.delete(account);
      this.#waiting.add(account, -heldBytes);
    };
    const wake = (): void => {
      leave();
      onRoom();
    };
    this.#queues.set(account, queues.set(connection, queue.add(wake)));
    this.#waiting.add(account, heldBytes);
    return leave;
  }

  #wake(): void {
    for (const [account, queues] of this.#queues) {
      for (const [connection, queue] of queues) {
        if (!this.hasRoom(account)) break;
        for (const wake of queue) {
          if (!this.hasRoom(account, connection)) break;
          wake();
        }
      }
    }
  }
}

function shareOf(account: number): number {
  return Number.isFinite(account) ? 1 / 2 : 3 / 4;
}

class Accounts {
  limitBytes: number;
  totalBytes = 0;
  readonly #bytes = new Map<number, number>();
  /** At most its share of the limit for each account, whose last body can exceed that. */
  #countedBytes = 0;

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes;
  }

  /** @param twiceBytes a part of the account's bytes that counts twice */
  hasRoom(account: number, twiceBytes = 0): boolean {
    const share = shareOf(account);
    const bytes = this.#bytes.get(account) ?? 0;
    return bytes * (1 - share) + twiceBytes < (this.limitBytes - this.#countedBytes) * share;
  }

  add(account: number, bytes: number): void {
    const before = this.#bytes.get(account) ?? 0;
    this.#countedBytes += this.#capped(account, before + bytes) - this.#capped(account, before);
    this.totalBytes += bytes;
    if (before + bytes === 0) this.#bytes.delete(account);
    else this.#bytes.set(account, before + bytes);
  }

  resize(limitBytes: number): void {
    this.limitBytes = limitBytes;
    this.#countedBytes = 0;
    for (const [account, bytes] of this.#bytes) this.#countedBytes += this.#capped(account, bytes);
  }

  /** Only while there is an account. */
  largest(): number {
    return [...this.#bytes].reduce((most, each) => (each[1] > most[1] ? each : most))[0];
  }

  #capped(account: number, bytes: number): number {
    return Math.min(bytes, Math.ceil(this.limitBytes * shareOf(account)));
  }
}
