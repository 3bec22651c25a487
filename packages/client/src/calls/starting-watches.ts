/** Holds a write until this client's watches of its keys have started, so that they report it. */
import type { ClientClock } from '../base/deps.js';
import { Deferred } from '../base/deferred.js';
import type { KeySpan } from './key-span.js';
import { type OpenKey, OpenKeys } from './open-keys.js';
import type { WriteOperation } from './operation.js';

/** A watch holds writes for at most this long after it was made. */
const HOLD_MS_MAX = 1_000;
/** A write waits for at most this fraction of its time limit. */
const TIMEOUT_PART = 1 / 4;

export class StartingWatches {
  readonly #clock: ClientClock;
  readonly #keys = new OpenKeys();
  /** Resolves when all watches that the key has so far have started. */
  readonly #started = new Map<OpenKey, Promise<void>>();

  constructor(clock: ClientClock) {
    this.#clock = clock;
  }

  add({ bytes, isPrefix }: KeySpan, started: Promise<unknown>): void {
    const key = this.#keys.open(bytes, isPrefix);
    const before = this.#started.get(key);
    const all = this.#atMost(HOLD_MS_MAX, started).then(async () => {
      await before;
      key.reads -= 1;
      if (key.reads === 0) this.#started.delete(key);
      this.#keys.closeIfIdle(key);
    });
    key.reads += 1;
    this.#started.set(key, all);
  }

  /** Returns false if the write need not wait. Otherwise `resume` is called later. */
  hold(write: WriteOperation, resume: (write: WriteOperation) => void): boolean {
    if (this.#started.size === 0) return false;
    const { spans = [{ bytes: write.request.key, isPrefix: false }], timeoutMs } = write;
    const watches = spans
      .flatMap((span) => this.#keys.overlapping(span))
      .flatMap((key) => this.#started.get(key) ?? []);
    if (watches.length > 0) void this.#atMost(timeoutMs * TIMEOUT_PART, Promise.all(watches)).then(() => resume(write));
    return watches.length > 0;
  }

  #atMost(ms: number, until: Promise<unknown>): Promise<void> {
    const over = new Deferred<void>();
    const end = (): void => over.resolve();
    const timer = this.#clock.schedule(ms, end);
    until.then(end, end);
    return over.promise.then(() => timer.cancel());
  }
}
