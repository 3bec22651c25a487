/**
 * Admission control (`admission.ts`) must know when a call ends or its client gives up, and the call's handler must
 * know when it may start. A `Ticket` is the handle that both share, like the permit of a semaphore. It holds the call's
 * cost, its deadline and its state: waiting, then running or refused, then over.
 *
 * For example, a handler gets a ticket from `Admission.enter`, awaits `started()`, executes a put, and calls `end()`,
 * which lets the next call start. If the client disconnects while the call waits, `abandon()` takes it out of the
 * queue.
 *
 * `isGated` says which methods and routes need a ticket.
 */
import type { KvorumError } from '@kvorum/protocol';
import type { Clock } from '../../env/env.js';
import { definite } from '../../shard/outcome.js';
import type { Access } from '../access.js';
import { failureError, notWritten } from '../public-errors.js';

/** The unit of fair queuing: an HTTP/2 connection, or the address of HTTP/1 connections, which have one call each. */
export type Source = object | string;

/** Both are made once, because the stack of an error costs more than a call. */
export const refusal = failureError(definite('overloaded'), true);
const waitedTooLong = notWritten(
  'TIMEOUT',
  'the request timed out while it waited behind other requests, and was not executed; try again in a moment',
);

/** A row of a table of methods or routes. */
export interface GatedRow {
  readonly access: Access;
  /** Whether its calls pass admission control. Default: if they read or write keys. */
  readonly isGated?: boolean;
}

export function isGated({ access, isGated }: GatedRow): boolean {
  return isGated ?? (access === 'read' || access === 'write');
}

/** The callbacks of a waiting call. One of them is called, unless the call is abandoned first. */
export interface Waiter {
  start(): void;
  refuse(): void;
  /** Its deadline has passed. It must abandon its ticket. */
  onExpired(): void;
}

export interface TicketOwner {
  readonly clock: Clock;
  onLeft(place: Ticket, operations: number): void;
  onEnded(place: Ticket, isAnswered: boolean): void;
  onAbandoned(place: Ticket): void;
}

interface Arrival {
  readonly source: Source;
  readonly connection: Source;
  readonly requests: number;
  readonly operations: number;
  readonly bytes: number;
  readonly timeoutMs: number | undefined;
  readonly nowMs: number;
}

export class Ticket {
  readonly source: Source;
  readonly connection: Source;
  readonly bytes: number;
  readonly timeoutMs: number | undefined;
  readonly sinceMs: number;
  /** The items of a batch, else 1. `leave` lowers it. */
  requests: number;
  /** The estimated cost of those requests. */
  operations: number;
  /** Set when the wait is over. */
  waitedMs = 0;
  isAbandoned = false;
  /** Set by `execute`. */
  hasWrite = false;
  /** If the call waits, set this in the same turn of the event loop as `Admission.enter`. */
  waiter: Waiter | undefined = undefined;
  /** The neighbours in its queue, a linked list in `waiting-calls.ts`. */
  before: Ticket | undefined = undefined;
  after: Ticket | undefined = undefined;
  /** The period in which it started, for `running-calls.ts`. */
  period: { running: number; readonly isCounted: boolean } | undefined = undefined;
  readonly #owner: TicketOwner;
  #state: 'waiting' | 'running' | 'refused' | 'over' = 'waiting';
  #rejectWait: ((error: KvorumError) => void) | undefined = undefined;

  constructor(owner: TicketOwner, { source, connection, requests, operations, bytes, timeoutMs, nowMs }: Arrival) {
    this.#owner = owner;
    this.source = source;
    this.connection = connection;
    this.requests = requests;
    this.operations = operations;
    this.bytes = bytes;
    this.timeoutMs = timeoutMs;
    this.sinceMs = nowMs;
  }

  get isWaiting(): boolean {
    return this.#state === 'waiting';
  }

  get isRefused(): boolean {
    return this.#state === 'refused';
  }

  /** A promise instead of a `waiter`. Undefined if the call runs already. Rejects if it is refused or abandoned. */
  started(signal?: AbortSignal): Promise<void> | undefined {
    if (!this.isWaiting) return this.isRefused ? Promise.reject(refusal) : undefined;
    const { timeoutMs } = this;
    const onExpired = (): void => this.abandon();
    const timer = timeoutMs === undefined ? undefined : this.#owner.clock.setTimer(timeoutMs, onExpired);
    return new Promise<void>((start, reject) => {
      this.#rejectWait = reject;
      this.waiter = { start, refuse: () => reject(refusal), onExpired };
      if (signal?.aborted === true) onExpired();
      else signal?.addEventListener('abort', onExpired);
    }).finally(() => {
      timer?.cancel();
      signal?.removeEventListener('abort', onExpired);
    });
  }

  /** The call, or some requests of a batch, now wait for something else than CPU, and stop counting. */
  leave(requests = this.requests): void {
    if (this.#state !== 'running' || this.requests === 0) return;
    const operations = Math.floor((this.operations * requests) / this.requests);
    this.requests -= requests;
    this.operations -= operations;
    this.#owner.onLeft(this, operations);
  }

  /** Its work has ended. Idempotent. */
  end(isAnswered: boolean): void {
    if (this.#state !== 'running') return;
    this.#owner.onEnded(this, isAnswered);
    this.leave();
    this.#state = 'over';
  }

  /** Nobody waits for the answer any more. A waiting call is dropped; a running one counts until it ends. */
  abandon(): void {
    if (this.isAbandoned || this.#state === 'refused' || this.#state === 'over') return;
    this.isAbandoned = true;
    this.#owner.onAbandoned(this);
    if (this.#state !== 'waiting') return;
    this.#state = 'over';
    this.#rejectWait?.(waitedTooLong);
  }

  // Only for `Admission`.

  start(nowMs: number): void {
    this.#state = 'running';
    this.waitedMs = nowMs - this.sinceMs;
    this.waiter?.start();
  }

  refuse(): void {
    this.#state = 'refused';
    this.waiter?.refuse();
  }

  expire(): void {
    this.waiter?.onExpired();
    this.abandon();
  }
}
