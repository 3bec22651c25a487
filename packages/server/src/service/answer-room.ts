/**
 * The memory for the large answer of one call. A read that finds none drops its rows, keeps its revision readable, and
 * reads them again when there is room. An answer that outgrows the whole pool waits once more, for its turn: a node has
 * one such answer at a time. The call that has the turn waits for nothing, so calls cannot deadlock.
 */
import { hasOperation, type Transaction } from '@kvorum/core/kv/transaction.js';
import { KvorumError } from '@kvorum/protocol';
import type { Clock } from '../env/env.js';
import {
  everybody,
  type Reader,
  type Release,
  ROOM_MS_MAX,
  SMALL_BODY_BYTES,
  type TransferPool,
} from '../shard/transfer-pool.js';
import { answerTooLarge } from './range-reader.js';

/** The wait of a write that has happened. It has a limit only because it delays compaction. */
export const WRITTEN_MS_MAX = 300_000;
/** What an answer counts until its size is known. */
const GROWING_BYTES = 64 * 1024 * 1024;
/** The largest answer, as a multiple of the pool, unless that can borrow more. It takes twice its size while it is built. */
const POOLS_PER_ANSWER_MAX = 3;
/** The memory of a waiting request, besides its keys and values. */
const REQUEST_BYTES = 4 * 1024;

/** The call that sends a result to a client. Its room is created at the first use, which small answers never make. */
export interface Receiver {
  readonly transfers: { readonly answers: TransferPool } | undefined;
  readonly room: AnswerRoom | undefined;
  /** The call was cancelled, or its deadline has passed. */
  readonly isGone?: boolean;
}

/** Ends a read whose answer nobody would get. */
export const callerHasLeft = new KvorumError('TIMEOUT', 'the read was stopped, because its caller has left', {
  mayHaveHappened: false,
});

/** For the parts of a merged read. They end with its caller, but only their sum is sent. */
export function forParts(receiver: Receiver): Receiver {
  return {
    transfers: undefined,
    room: undefined,
    get isGone(): boolean {
      return receiver.isGone === true;
    },
  };
}

export interface WaitingRequest {
  /** Its keys and values. Undefined if its memory is counted elsewhere. */
  readonly bytes: number | undefined;
  /** It has happened, so it may wait however many do. */
  readonly isWritten: boolean;
}

/** Undefined if an answer of this size needs none. */
export function roomFor(receiver: Receiver | undefined, bytes: number): AnswerRoom | undefined {
  return bytes > SMALL_BODY_BYTES ? receiver?.room : undefined;
}

/** Throws if too many answers of the user wait. Call it before the proposal: afterwards, a refusal is too late. */
export function checkMayWait(receiver: Receiver | undefined, txn: Transaction): void {
  if (receiver?.transfers?.answers.hasWaiters !== true || receiver.room?.mayWait !== false) return;
  if (
    hasOperation(
      txn,
      (each) => each.kind === 'get' || each.kind === 'claim' || ('prevKv' in each && each.prevKv === true),
    )
  )
    throw noRoomForAnswer({ mayHaveHappened: false });
}

function noRoomForAnswer(details: { readonly mayHaveHappened?: boolean } = {}): KvorumError {
  const message = 'too many large answers are unread for the memory of this node; read them, or ask for fewer at once';
  return new KvorumError('TOO_MANY_REQUESTS', message, details);
}

/** For whom an answer counts. */
interface Payer extends Reader {
  readonly account: number;
  /** Called when the answer has to wait. */
  readonly onWait?: (() => void) | undefined;
}

export class AnswerRoom {
  readonly #pool: TransferPool;
  readonly #turn: TransferPool;
  readonly #payer: Payer;
  readonly #clock: Clock;
  readonly #readMsMax: number;
  /** What the call has taken, or waits for. */
  #bytes = 0;
  #release: Release | undefined;
  #releaseTurn: Release | undefined;
  /** Ends the wait of each read; a batch has several. */
  readonly #waits = new Set<(hasRoom: boolean) => void>();
  #isClosed = false;

  /** @param turn the node's pool of size 1 for answers that are larger than `pool` */
  constructor(pool: TransferPool, turn: TransferPool, payer: Payer, clock: Clock, readMsMax = ROOM_MS_MAX) {
    this.#pool = pool;
    this.#turn = turn;
    this.#payer = payer;
    this.#clock = clock;
    this.#readMsMax = readMsMax;
  }

  get mayWait(): boolean {
    return this.#pool.mayWait(this.#payer.account);
  }

  get isHolding(): boolean {
    return this.#release !== undefined;
  }

  /**
   * Takes room for more bytes of the answer. Returns a promise only if it has to wait, or fails.
   * @param bytes infinite if that is not known yet
   */
  take(bytes: number, request: WaitingRequest): Promise<void> | undefined {
    if (this.#isClosed) return Promise.reject(noRoomForAnswer());
    this.#bytes += Number.isFinite(bytes) ? bytes : Math.min(GROWING_BYTES, Math.ceil(this.#pool.limitBytes / 2));
    const { account, connection } = this.#payer;
    if (this.isHolding || this.#pool.hasRoom(account, connection)) {
      this.#hold();
      return undefined;
    }
    if (!request.isWritten && !this.mayWait) return Promise.reject(noRoomForAnswer());
    const heldBytes = request.bytes === undefined ? 0 : REQUEST_BYTES + request.bytes;
    const leave = this.#pool.wait(account, heldBytes, () => this.#hold(), connection);
    return this.#wait(request, leave);
  }

  /** Like {@link take}, but returns false in place of a wait. */
  tryToTake(bytes: number): boolean {
    if (this.#isClosed || !(this.isHolding || this.#pool.hasRoom(this.#payer.account, this.#payer.connection)))
      return false;
    this.#bytes += bytes;
    this.#hold();
    return true;
  }

  /** For a read that has room, after each slice. Returns a promise only if it has to wait, or fails. */
  growTo(bytes: number, request: () => WaitingRequest): Promise<void> | undefined {
    // Others have its room now.
    if (this.#isClosed) return Promise.reject(noRoomForAnswer());
    const bytesMax = Math.max(POOLS_PER_ANSWER_MAX * this.#pool.limitBytes, this.#pool.borrowedBytes);
    if (bytes > bytesMax) return Promise.reject(answerTooLarge(bytesMax));
    if (bytes <= this.#pool.limitBytes || this.#releaseTurn !== undefined) return undefined;
    const takeTurn = (): void => {
      this.#releaseTurn = this.#turn.take(everybody, 1);
      for (const end of this.#waits) end(true);
    };
    if (!this.#turn.hasRoom(everybody)) return this.#wait(request(), this.#turn.wait(everybody, 0, takeTurn));
    takeTurn();
    return undefined;
  }

  /** Exchanges the room for that of the encoded message, which the caller then releases. Undefined without room. */
  handOver(bytes: number): Release | undefined {
    if (this.#release === undefined) return undefined;
    const release = this.#pool.take(this.#payer.account, bytes, this.#payer);
    const releaseTurn = this.#releaseTurn;
    this.#releaseTurn = undefined;
    this.#free();
    return () => {
      releaseTurn?.();
      release();
    };
  }

  /** Call it when the call is over. Idempotent. */
  close(): void {
    this.#isClosed = true;
    for (const end of this.#waits) end(false);
    this.#free();
  }

  #wait({ isWritten }: WaitingRequest, leave: Release): Promise<void> {
    this.#payer.onWait?.();
    return new Promise((resolve, reject) => {
      const end = (hasRoom: boolean): void => {
        this.#waits.delete(end);
        leave();
        timer.cancel();
        if (hasRoom) resolve();
        else reject(noRoomForAnswer());
      };
      const timer = this.#clock.setTimer(isWritten ? WRITTEN_MS_MAX : this.#readMsMax, () => end(false));
      this.#waits.add(end);
    });
  }

  /** Takes before it releases, so that nobody else gets the room in between. */
  #hold(): void {
    const before = this.#release;
    this.#release = this.#pool.take(this.#payer.account, this.#bytes, this.#payer);
    for (const end of this.#waits) end(true);
    before?.();
  }

  #free(): void {
    this.#releaseTurn?.();
    this.#releaseTurn = undefined;
    this.#release?.();
    this.#release = undefined;
    this.#bytes = 0;
  }
}
