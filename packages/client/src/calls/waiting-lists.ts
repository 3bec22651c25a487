/**
 * Holds a list until this client's earlier writes of its keys are over.
 *
 * Under overload, thousands of lists can each wait for thousands of writes. So a list waits for the last one with its
 * prefix, and for the writes that were made since.
 */
import type { KeySpan } from './key-span.js';
import { type OpenKey, OpenKeys } from './open-keys.js';
import type { WriteOperation } from './operation.js';

interface Wait {
  readonly over: Promise<void>;
  readonly writesSince: WriteOperation[];
}

type WhenOver = (writes: WriteOperation[], then: () => void) => void;

export class WaitingLists {
  readonly #keys: OpenKeys;
  readonly #whenOver: WhenOver;
  readonly #prefixes = new OpenKeys();
  /** That of the last list with each prefix. */
  readonly #waits = new Map<OpenKey, Wait>();

  /** @param keys those of the client's open calls */
  constructor(keys: OpenKeys, whenOver: WhenOver) {
    this.#keys = keys;
    this.#whenOver = whenOver;
  }

  /** Call it when a write is made. */
  noteWrite(write: WriteOperation): void {
    if (this.#waits.size === 0) return;
    const { spans = [{ bytes: write.request.key, isPrefix: false }] } = write;
    for (const prefix of spans.flatMap((span) => this.#prefixes.overlapping(span))) {
      const count = this.#waits.get(prefix)?.writesSince.push(write) ?? 0;
      // Most of them have ended, and would stay in memory. The next list can look at the open keys instead.
      if (count > 2 * this.#keys.size) this.#forget(prefix);
    }
  }

  /** Resolves when the writes that are pending now are over. Undefined if there are none. */
  wait(span: KeySpan): Promise<void> | undefined {
    if (this.#keys.size === 0) return undefined;
    const prefix = this.#prefixes.open(span.bytes, span.isPrefix);
    const last = this.#waits.get(prefix);
    const writes = last?.writesSince ?? this.#keys.overlapping(span).flatMap(({ lastWrite }) => lastWrite ?? []);
    if (writes.length === 0) {
      if (last === undefined) this.#forget(prefix);
      return last?.over;
    }
    const over = new Promise<void>((resolve) => this.#whenOver(writes, () => resolve(last?.over)));
    this.#waits.set(prefix, { over, writesSince: [] });
    void over.then(() => this.#waits.get(prefix)?.over === over && this.#forget(prefix));
    return over;
  }

  #forget(prefix: OpenKey): void {
    this.#waits.delete(prefix);
    this.#prefixes.closeIfIdle(prefix);
  }
}
