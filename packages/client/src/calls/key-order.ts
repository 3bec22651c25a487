/**
 * Makes the calls on a key take effect in the order in which they were made.
 *
 * Holding a write until the previous write is answered would cost a round trip for each write. So a write is sent right
 * behind the open writes of its keys, and names their sequences in `after`. The shard refuses the write until those
 * writes have ended, so no retry can reorder them. A refused write is sent again behind them.
 *
 * Gets are not in the log, so this client orders them. A write waits for the gets that are on their way. A get waits
 * for the last write of its key. If a further write comes meanwhile, a transaction between the two writes reads the key
 * for all gets that wait.
 *
 * A write is pending until it has happened or never will. A write with an unknown outcome is pending until
 * `firstUnacknowledged` passes it: from then on, each further write of the session makes the shard refuse that write.
 */
import { earlierWritesMax } from '@kvorum/protocol';
import type { ClientError } from '../base/errors.js';
import type { Session } from '../session/session.js';
import { type KeySpan, overlap } from './key-span.js';
import { type OpenKey, OpenKeys } from './open-keys.js';
import type { GetOperation, Operation, WriteOperation } from './operation.js';
import { WaitingLists } from './waiting-lists.js';

export interface KeyOrderDeps {
  /** Puts a call that has waited into its queue. */
  readonly resume: (operation: Operation) => void;
  /** Submits a transaction that reads the key for these gets. */
  readonly readFor: (key: Uint8Array, gets: readonly GetOperation[]) => void;
}

export class KeyOrder {
  readonly #deps: KeyOrderDeps;
  readonly #keys = new OpenKeys();
  readonly #lists = new WaitingLists(this.#keys, (writes) => new Promise((resolve) => whenOver(writes, resolve)));
  #inDoubt: WriteOperation[] = [];

  constructor(deps: KeyOrderDeps) {
    this.#deps = deps;
  }

  /**
   * Gives a call its place. Call this when the call is made, and `end` when it ends. A get with `earlier` must wait.
   */
  enter(operation: GetOperation | WriteOperation): void {
    if (operation.kind === 'get') {
      const key = this.#keys.open(operation.key, false);
      operation.openKeys = [key];
      if (key.lastWrite === undefined) key.reads += 1;
      else {
        operation.earlier = [key.lastWrite];
        (key.gets ??= []).push(operation);
      }
      return;
    }
    const { spans, request } = operation;
    const keys = spans === undefined ? [this.#keys.open(request.key, false)] : this.#openAll(spans);
    operation.openKeys = keys;
    operation.isPending = true;
    this.#lists.noteWrite(operation);
    for (const key of keys) {
      if (key.gets !== undefined) this.#readNow(key);
      if (key.lastWrite !== undefined && key.lastWrite !== operation) (operation.earlier ??= []).push(key.lastWrite);
      key.lastWrite = operation;
    }
    // Otherwise each of many transactions with one prefix would have to take over the keys of all transactions before
    // it.
    for (const prefix of spans ?? []) {
      if (!prefix.isPrefix) continue;
      for (const key of keys) {
        const isBelow = overlap(key, prefix) && (!key.isPrefix || key.bytes.length > prefix.bytes.length);
        if (isBelow && key.reads === 0) this.#keys.closeIfIdle(Object.assign(key, { lastWrite: undefined }));
      }
    }
  }

  /**
   * Sets `after` and returns true, if the write can be sent in this session now. Otherwise the write is resumed later.
   */
  maySend(write: WriteOperation, session: Session): boolean {
    if (write.attempts === 0) {
      for (const key of write.openKeys ?? []) if (key.reads > 0) return this.#hold(write, key);
    }
    if (write.earlier === undefined) return true;
    const earlier = pendingOf(write.earlier);
    write.earlier = earlier;
    const isAhead = (other: WriteOperation): boolean =>
      other.session === session && (other.isInFlight || other.isSettled);
    const behind = earlier.length > earlierWritesMax ? earlier.at(-1) : earlier.find((other) => !isAhead(other));
    if (behind !== undefined) return this.#hold(write, behind);
    write.request.after = earlier.map(({ sequence }) => sequence);
    return true;
  }

  /** The shard has refused the write, because a write that it follows was missing. */
  refused(write: WriteOperation): void {
    const behind = pendingOf(write.earlier ?? []).at(-1);
    if (behind === undefined) this.#deps.resume(write);
    else this.#hold(write, behind);
  }

  /** @param error undefined if the call has succeeded */
  end(operation: Operation, error: ClientError | undefined): void {
    const key = operation.openKeys?.[0];
    if (key === undefined) return;
    if (operation.kind === 'write') {
      // Only a write that has succeeded proves that the writes before it have ended.
      if (error === undefined) operation.earlier = undefined;
      const isInDoubt = error?.mayHaveHappened === true && operation.session !== undefined;
      if (isInDoubt) this.#inDoubt.push(operation);
      else this.#leave(operation);
    } else if (operation.earlier === undefined) {
      key.reads -= 1;
      if (key.reads === 0) wake(key);
      this.#keys.closeIfIdle(key);
    }
    this.#lists.trim();
  }

  /** Call this before writes are sent. */
  dropAcknowledged(): void {
    if (this.#inDoubt.length === 0) return;
    const all = this.#inDoubt;
    this.#inDoubt = [];
    for (const write of all) {
      if (write.sequence < (write.session?.window.firstUnacknowledged ?? Infinity)) this.#leave(write);
      else this.#inDoubt.push(write);
    }
  }

  /** For a list: resolves when the writes that are pending now are over. May be undefined if there are none. */
  untilWritten(span: KeySpan): Promise<void> | undefined {
    return this.#lists.wait(span);
  }

  isBeingWritten(key: Uint8Array): boolean {
    return (
      this.#keys.size > 0 && this.#keys.overlapping({ bytes: key, isPrefix: false }).some(({ lastWrite }) => lastWrite)
    );
  }

  /** A transaction with a prefix is also a write of all open keys and prefixes that overlap it. */
  #openAll(spans: readonly KeySpan[]): OpenKey[] {
    const keys = spans.map(({ bytes, isPrefix }) => this.#keys.open(bytes, isPrefix));
    const prefixes = spans.filter(({ isPrefix }) => isPrefix);
    return prefixes.length === 0 ? keys : keys.concat(prefixes.flatMap((prefix) => this.#keys.overlapping(prefix)));
  }

  #readNow(key: OpenKey): void {
    const gets = (key.gets ?? []).filter(({ isSettled }) => !isSettled);
    key.gets = undefined;
    if (gets.length > 0) this.#deps.readFor(key.bytes, gets);
  }

  #hold(write: WriteOperation, behind: Waited): false {
    // The shard may split meanwhile.
    if (write.session === undefined) write.shardCalls = undefined;
    (behind.waiters ??= []).push(() => this.#deps.resume(write));
    return false;
  }

  #leave(write: WriteOperation): void {
    write.isPending = false;
    wake(write);
    if (write.earlier === undefined) this.#free(write);
    else {
      write.earlier = pendingOf(write.earlier);
      if (write.openKeys?.some(({ lastWrite }) => lastWrite === write)) whenOver([write], () => this.#free(write));
    }
  }

  /** Sends the gets that have waited for this write. */
  #free(write: WriteOperation): void {
    for (const key of write.openKeys ?? []) {
      if (key.lastWrite !== write) continue;
      const { gets = [] } = key;
      key.lastWrite = undefined;
      key.gets = undefined;
      for (const get of gets) {
        if (get.isSettled) continue;
        get.earlier = undefined;
        key.reads += 1;
        this.#deps.resume(get);
      }
      this.#keys.closeIfIdle(key);
    }
  }
}

type Waited = Pick<OpenKey, 'waiters'>;

/**
 * Wakes the waiters of a write or a key. A write's waiters are woken whenever the write is sent, and when it is over.
 */
export function wake(waited: Waited): void {
  const { waiters } = waited;
  if (waiters === undefined) return;
  waited.waiters = undefined;
  for (const waiter of waiters) waiter();
}

/** The pending writes among these, each once. A write that has failed stands for the writes that it followed. */
function pendingOf(writes: WriteOperation[]): WriteOperation[] {
  if (writes.length === 1 && writes[0]?.isPending === true) return writes;
  const all = new Set(writes);
  for (const write of all) if (!write.isPending) for (const other of write.earlier ?? []) all.add(other);
  return [...all].filter(({ isPending }) => isPending);
}

function whenOver(writes: WriteOperation[], then: () => void): void {
  const pending = pendingOf(writes);
  const last = pending.at(-1);
  if (last === undefined) then();
  else (last.waiters ??= []).push(() => whenOver(pending, then));
}
