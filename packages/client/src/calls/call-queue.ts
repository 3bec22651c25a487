/** Calls of one lane that wait to be sent. Retries come before new calls. */
import { Fifo } from '../base/fifo.js';
import type { LaneIndex } from '../servers/endpoint.js';
import type { Session } from '../session/session.js';
import { type KeyOrder, wake } from './key-order.js';
import type { Operation } from './operation.js';

/** The limit for keys and values in one message. A larger call gets a message of its own. */
const BATCH_BYTES_MAX = 1 << 20;
/** Approximate size of a call besides key and value. */
const CALL_BYTES = 64;
/** Fewer calls than this go into one message, even if several servers could take them. */
const SHARE_MIN = 32;
/** A transaction with up to this many keys counts as one call, as it does in a node's admission control. */
const KEYS_OF_ONE_CALL = 8;

/** While batches wait, single writes may take this many sequence numbers more than the batched writes. */
const SINGLES_AHEAD_MAX = 64;

function bytesOf(operation: Operation): number {
  if (operation.kind === 'list') {
    const { prefix, start, end, keys } = operation.list.request;
    return keys.reduce((sum, key) => sum + CALL_BYTES + key.length, prefix.length + start.length + end.length);
  }
  if (operation.kind !== 'write') return operation.kind === 'single' ? 0 : operation.key.length;
  const { key, value, bytes } = operation.request;
  return bytes ?? key.length + (value?.length ?? 0);
}

/** How many calls the operation counts as. A node starts all keys of a batch in one turn. */
function weightOf(operation: Operation): number {
  const keys = operation.kind === 'write' ? (operation.spans?.length ?? 1) : 1;
  return 1 + Math.max(0, keys - KEYS_OF_ONE_CALL);
}

/** Where new writes get their session from. `current` returns undefined if no session is open yet. */
export interface SessionSource {
  current(): Session | undefined;
}

/** The calls for one message. */
export class Batch {
  readonly operations: Operation[] = [];
  bytes = 0;
  weight = 0;
  /** Whether a further call did not fit, or no call may follow. */
  isFull = false;
}

export type LaneQueues = Readonly<Record<LaneIndex, CallQueue>>;

export function laneQueues(operationsMax: number, sessions: SessionSource | undefined, order: KeyOrder): LaneQueues {
  const queue = (): CallQueue => new CallQueue(operationsMax, sessions);
  // Single writes are sent first. Under overload, they would take every number that the session's window frees.
  let singlesAhead = 0;
  const writes: CallQueue = new CallQueue(
    operationsMax,
    sessions,
    {
      mayNumber: () => true,
      onNumbered: () => (singlesAhead = Math.max(0, singlesAhead - 1)),
    },
    order,
  );
  const singles = new CallQueue(1, sessions, {
    mayNumber: () => singlesAhead < SINGLES_AHEAD_MAX || writes.length === 0,
    onNumbered: () => (singlesAhead = writes.length === 0 ? 0 : singlesAhead + 1),
  });
  const plain = (max = operationsMax): CallQueue => new CallQueue(max, undefined);
  return [writes, queue(), queue(), queue(), singles, plain(), plain(), plain(), plain(), plain(1)];
}

/** How a queue shares the sequence numbers of a session with another queue. */
interface Sharing {
  mayNumber(): boolean;
  onNumbered(): void;
}

export class CallQueue {
  /** Like {@link length}, but a large transaction counts as several calls. */
  weight = 0;
  readonly #operationsMax: number;
  readonly #sessions: SessionSource | undefined;
  readonly #sharing: Sharing | undefined;
  readonly #order: KeyOrder | undefined;
  readonly #fresh = new Fifo<Operation>();
  readonly #unnumbered = new Fifo<Operation>();
  readonly #again = new Fifo<Operation>();
  /** The average response size of recent calls. */
  #answerBytes = 0;

  /** @param sessions the source of sequence numbers. Without it, writes have no numbers. */
  constructor(operationsMax: number, sessions: SessionSource | undefined, sharing?: Sharing, order?: KeyOrder) {
    this.#order = order;
    this.#sharing = sharing;
    this.#operationsMax = operationsMax;
    this.#sessions = sessions;
  }

  /** The number of waiting calls, including some that may have ended. */
  get length(): number {
    return this.#fresh.length + this.#unnumbered.length + this.#again.length;
  }

  push(operation: Operation): void {
    this.weight += weightOf(operation);
    this.#fresh.push(operation);
  }

  /**
   * Queues a retry, or a call that has waited for other calls. A call that needs a sequence number goes behind the
   * calls that have a number. Otherwise it could block those calls, while it also waits for them to finish.
   */
  pushAgain(operation: Operation): void {
    const hasNumber = this.#sessions === undefined || operation.kind === 'get' || operation.session !== undefined;
    this.weight += weightOf(operation);
    (hasNumber ? this.#again : this.#unnumbered).push(operation);
  }

  /** Records the size of an answer. Later batches are made small enough for their answers to stay below the limit. */
  answerSeen(operations: number, bytes: number): void {
    this.#answerBytes += (bytes / operations - this.#answerBytes) / 8;
  }

  /** How many calls each server gets if the waiting calls are split among `servers` servers. */
  share(servers: number): number {
    return servers > 1 ? Math.max(SHARE_MIN, Math.ceil(this.length / servers)) : this.#operationsMax;
  }

  /**
   * The calls for the next message, in order. Writes get their sequence numbers. Empty if all calls have ended, or if
   * the first write must wait for a session or for room in its window.
   * @param share the result of {@link share} at the start of this turn
   */
  take(share: number): Operation[] {
    const batch = new Batch();
    this.fill(batch, share);
    return batch.operations;
  }

  /** Like {@link take}, for a message that may already have calls from other queues. */
  fill(batch: Batch, share: number): void {
    const { operations } = batch;
    const byAnswer = this.#answerBytes === 0 ? share : Math.max(1, Math.floor(BATCH_BYTES_MAX / this.#answerBytes));
    const countMax = Math.min(this.#operationsMax, share, byAnswer);
    while (operations.length < countMax) {
      const queue = this.#again.length > 0 ? this.#again : this.#unnumbered.length > 0 ? this.#unnumbered : this.#fresh;
      const operation = queue.peek();
      if (operation === undefined) return;
      const weight = weightOf(operation);
      if (operation.isSettled || this.#isHeld(operation)) {
        queue.shift();
        this.weight -= weight;
        continue;
      }
      const bytes = batch.bytes + CALL_BYTES + bytesOf(operation);
      const isTooLarge = bytes > BATCH_BYTES_MAX || batch.weight + weight > this.#operationsMax;
      if (operations.length > 0 && (operation.isAlone || isTooLarge)) break;
      // The time limit of the first keep-alive decides when the message leaves a silent server.
      if (operation.kind === 'single' && operation.timeoutMs !== (operations[0] ?? operation).timeoutMs) break;
      if (operation.kind !== 'get' && !this.#stamp(operation)) return;
      queue.shift();
      this.weight -= weight;
      operations.push(operation);
      batch.bytes = bytes;
      batch.weight += weight;
      operation.isInFlight = true;
      wake(operation);
      if (operation.isAlone) break;
    }
    batch.isFull = true;
  }

  /** Whether the write has to wait for other calls. Such a write is queued again when its wait is over. */
  #isHeld(operation: Operation): boolean {
    if (operation.kind !== 'write' || operation.openKeys === undefined) return false;
    const session = operation.session ?? this.#sessions?.current();
    return session !== undefined && this.#order?.maySend(operation, session) === false;
  }

  /** Returns false if the write can't be sent yet. A retry keeps the number of its first attempt. */
  #stamp(operation: Operation): boolean {
    if (this.#sessions === undefined) return true;
    if (operation.session !== undefined) return true;
    if (this.#sharing?.mayNumber() === false) return false;
    const session = this.#sessions.current();
    const sequence = session?.window.take();
    if (sequence === undefined) return false;
    operation.session = session;
    operation.sequence = sequence;
    this.#sharing?.onNumbered();
    return true;
  }
}
