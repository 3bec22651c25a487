/**
 * Holds a list until this client's earlier writes of its keys are over.
 *
 * Under overload, thousands of lists can each wait for thousands of writes. So only the first list with a prefix looks
 * at the open keys. A later list waits for the list before it, and for the writes that were made since.
 */
import type { KeySpan } from './key-span.js';
import { type OpenKey, OpenKeys } from './open-keys.js';
import type { WriteOperation } from './operation.js';

interface Wait {
  /** Resolves when the last list may begin. Undefined if that list has begun. */
  over: Promise<void> | undefined;
  /** The writes that the next list must also wait for. */
  writes: WriteOperation[];
}

type UntilOver = (writes: WriteOperation[]) => Promise<void>;

export class WaitingLists {
  readonly #keys: OpenKeys;
  readonly #untilOver: UntilOver;
  #prefixes = new OpenKeys();
  readonly #waits = new Map<OpenKey, Wait>();
  /** The number of prefixes and writes that were added since `#waits` was empty. */
  #added = 0;

  /** @param keys the keys of the client's open calls */
  constructor(keys: OpenKeys, untilOver: UntilOver) {
    this.#keys = keys;
    this.#untilOver = untilOver;
  }

  /** Call this when a write is made. */
  noteWrite(write: WriteOperation): void {
    if (this.#added === 0) return;
    const { spans = [{ bytes: write.request.key, isPrefix: false }] } = write;
    for (const prefix of spans.flatMap((span) => this.#prefixes.overlapping(span))) {
      this.#waits.get(prefix)?.writes.push(write);
      this.#added += 1;
    }
    this.trim();
  }

  /** Resolves when the writes that are pending now are over. May be undefined if there are none. */
  wait(span: KeySpan): Promise<void> | undefined {
    if (this.#keys.size === 0) return undefined;
    this.trim();
    const prefix = this.#prefixes.open(span.bytes, span.isPrefix);
    const wait = this.#waits.get(prefix) ?? this.#add(prefix);
    if (wait.writes.length === 0) return wait.over;
    const over = Promise.all([wait.over, this.#untilOver(wait.writes.splice(0))]).then(() => {
      if (wait.over === over) wait.over = undefined;
    });
    wait.over = over;
    return over;
  }

  /** Forgets all prefixes and writes if they far outnumber the open keys. Call this when a call has ended. */
  trim(): void {
    if (this.#added <= 2 * this.#keys.size) return;
    for (const wait of this.#waits.values()) wait.writes = [];
    this.#waits.clear();
    this.#prefixes = new OpenKeys();
    this.#added = 0;
  }

  #add(prefix: OpenKey): Wait {
    const wait = {
      over: undefined,
      writes: this.#keys.overlapping(prefix).flatMap(({ lastWrite }) => lastWrite ?? []),
    };
    this.#waits.set(prefix, wait);
    this.#added += 1;
    return wait;
  }
}
