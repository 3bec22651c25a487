/**
 * A local copy of the keys with a prefix, which `liveKeys` keeps current.
 *
 * The copy is cut off at once if its connection breaks, within twice `keepaliveMs` if the connection goes silent, and
 * after about 6 s if its node has no leader. A slow node only makes the copy lag. After a restore or a missed
 * compaction, the old copy answers until a new copy is complete.
 */
import { type Bytes, exactText, toBytes, toText } from '../base/bytes.js';
import { checkOptions, shownOption } from '../base/call-options-check.js';
import { Deferred } from '../base/deferred.js';
import { ClientError, invalidArgument, isDenial } from '../base/errors.js';
import { JsonValue } from '../base/json-value.js';
import type { KeyValue } from '../base/key-value.js';
import { readQuantity } from '../base/quantity.js';
import { traceMethods } from '../base/spans.js';
import { type CallOptions, timeoutOf } from '../kv/call-options.js';
import type { Contact, Watch } from '../watch/watch.js';
import type { WatchBatch, WatchOptions } from '../watch/watch-types.js';
import { liveKeys, type Rows } from './live-keys.js';
import { pause, type RecipeDeps } from './recipe.js';

/** Options of `mirror`. `signal` cancels only the call, and `timeoutMs` limits each step of a copy. */
export interface MirrorOptions extends CallOptions {
  /**
   * The most that the copy may hold, in bytes or as text such as `'1GiB'`. Each key counts with its name, its value and
   * 600 bytes. Above this, the mirror ends with REQUEST_TOO_LARGE. Default: 256 MiB.
   */
  readonly maxBytes?: number | string | undefined;
}

export interface MirrorDeps extends RecipeDeps {
  readonly timeoutMs: number;
  readonly watch: (options: WatchOptions, onContact: (contact: Contact) => void) => Watch;
}

const MIRROR_BYTES_DEFAULT = 268_435_456;
/** About the memory that a row takes besides its key and value. */
const ROW_BYTES = 600;
/** The delay before the keys are listed or watched again after an error. */
const AGAIN_MS = 1_000;
const syncNames: ReadonlySet<string> = new Set(['signal', 'timeoutMs']);
const optionNames: ReadonlySet<string> = new Set([...syncNames, 'maxBytes']);

/**
 * A local copy of the keys with a prefix. The copy can be behind the store, but never shows a part of a transaction.
 * All readers get the same rows, so don't change their bytes. Once the mirror has ended, reads throw the reason.
 */
export class Mirror implements Iterable<KeyValue> {
  /** The same keys with JSON values. */
  readonly json = {
    /** Parses the value at each call. Throws INVALID_ARGUMENT if the value is not JSON. `T` is not checked. */
    get: <T = unknown>(key: Bytes): JsonValue<T> | undefined => {
      const row = this.get(key);
      return row && new JsonValue<T>(row);
    },
  };
  readonly #deps: MirrorDeps;
  readonly #prefix: string;
  readonly #ended = new AbortController();
  /** Undefined before the first list is complete, and after the end. */
  #rows: Rows['rows'] | undefined;
  /** The rows in key order, until the next change. */
  #sorted: readonly KeyValue[] | undefined;
  /**
   * Calls of `sync` are numbered, because a watch can only answer the calls that came before it. The opening of the
   * mirror has the number 0.
   */
  #syncs = 0;
  readonly #waiting = new Map<number, Deferred<void>>();
  /** Begins a watch for new calls of `sync`. Undefined while a watch is starting. */
  #refresh: (() => void) | undefined;
  #isOpen = false;
  #isCutOff = true;
  /** Why the last list or watch failed, until the mirror has caught up. */
  #problem: unknown;

  /** Use {@link Kv.mirror}. @internal */
  constructor(deps: MirrorDeps, prefix: string) {
    this.#deps = deps;
    this.#prefix = prefix;
  }

  static {
    traceMethods(Mirror.prototype, 'mirror.', (mirror) => mirror.#deps, ['sync']);
  }

  /** @internal */
  static async open(deps: MirrorDeps, prefix: string, options: MirrorOptions): Promise<Mirror> {
    checkOptions(options, optionNames);
    if (typeof prefix !== 'string')
      throw invalidArgument('prefix', `prefix is of type ${typeof prefix}; allowed: text, or '' for all keys`);
    const [bytesMax, timeoutMs] = [bytesMaxOf(options), timeoutOf(options, deps.timeoutMs)];
    const { signal } = options;
    const mirror = new Mirror(deps, prefix);
    const stopListening = signal && deps.aborts.listen(signal, () => mirror.#end(cancelled(signal)));
    try {
      await new Promise<void>((onListed) => void mirror.#follow(bytesMax, timeoutMs, onListed).then(onListed));
      await mirror.#wait(0, timeoutMs, undefined);
      mirror.#isOpen = true;
      return mirror;
    } catch (error) {
      mirror.close();
      throw error;
    } finally {
      stopListening?.();
    }
  }

  /** Aborts when the mirror ends: it is closed, is too large, or has lost its right. `reason` is the error. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /** True from when the mirror notices that it gets no changes until it has caught up. Reads give the last values. */
  get isCutOff(): boolean {
    return this.#isCutOff || this.signal.aborted;
  }

  /** The number of keys. */
  get size(): number {
    return this.#read().size;
  }

  /** Takes the whole key, as {@link Kv.get} does. Throws INVALID_ARGUMENT if the key does not begin with the prefix. */
  get(key: Bytes): KeyValue | undefined {
    const name = typeof key === 'string' ? key : nameOf(toBytes('key', key));
    const row = this.#read().get(name);
    if (row !== undefined || name.startsWith(this.#prefix)) return row;
    throw invalidArgument('key', `the key is outside ${this.#name}; pass the whole key, with that prefix`);
  }

  /** The rows in key order, as they are now: later changes don't affect a loop that has begun. */
  [Symbol.iterator](): IterableIterator<KeyValue> {
    this.#sorted ??= [...this.#read().values()].sort(byKey);
    return this.#sorted.values();
  }

  /**
   * Resolves when the mirror has every write that was acknowledged before this call. Rejects with TIMEOUT if the mirror
   * stays cut off.
   */
  async sync(options: CallOptions = {}): Promise<void> {
    checkOptions(options, syncNames);
    this.#syncs += 1;
    const synced = this.#wait(this.#syncs, timeoutOf(options, this.#deps.timeoutMs), options.signal);
    this.#refreshIfWanted();
    await synced;
  }

  /** Ends the watch, and frees the copy. Idempotent. */
  close(): void {
    this.#end(new ClientError('CANCELLED', `${this.#name} is closed; open a new one`));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  get #name(): string {
    return `the mirror of ${JSON.stringify(this.#prefix)}`;
  }

  #read(): Rows['rows'] {
    if (this.#rows === undefined) throw this.signal.reason;
    return this.#rows;
  }

  /** Resolves when the mirror ends. Never rejects. */
  async #follow(bytesMax: number, timeoutMs: number, onListed: () => void): Promise<void> {
    const { closer } = this.#deps;
    const stopListening = closer.onClosing(() => this.#end(closer.error()));
    const beforeList = async (): Promise<string> => {
      this.#isCutOff = true;
      return this.#prefix;
    };
    const watch = (from: WatchOptions) => this.#unlessFull(this.#watch(from));
    const options = { timeoutMs, spansSlots: true, watch, newRows: () => this.#newRows(bytesMax) };
    while (!this.signal.aborted) {
      try {
        for await (const { rows } of liveKeys(this.#deps, beforeList, this.signal, options)) {
          this.signal.throwIfAborted();
          if (rows === this.#rows) continue;
          [this.#rows, this.#sorted] = [rows, undefined];
          onListed();
        }
      } catch (error) {
        [this.#problem, this.#isCutOff] = [error, true];
        if (!this.#isOpen || isDenial(error)) this.#end(error);
        await pause(this.#deps, AGAIN_MS, this.signal);
      }
    }
    stopListening();
  }

  #newRows(bytesMax: number): Rows {
    const rows = new Map<string, KeyValue>();
    let bytes = 0;
    const apply: Rows['apply'] = (changes) => {
      for (const { key, kv } of changes) {
        const name = nameOf(key);
        bytes += bytesOf(kv) - bytesOf(rows.get(name));
        if (kv === undefined) rows.delete(name);
        else rows.set(name, kv);
        if (rows === this.#rows) this.#sorted = undefined;
      }
      if (bytes <= bytesMax) return;
      const message = `${this.#name} needs more than its limit of ${bytesMax} bytes; raise maxBytes, or use a longer prefix`;
      this.#end(new ClientError('REQUEST_TOO_LARGE', message, { field: 'maxBytes' }));
      this.signal.throwIfAborted();
    };
    return { rows, apply };
  }

  /** A new watch tells when it has caught up. */
  #watch(from: WatchOptions): Watch {
    const watchedAfter = this.#syncs;
    const watchAgain = (): void => void watch.close();
    const watch = this.#deps.watch({ ...from, progress: true }, (contact) => {
      [this.#isCutOff, this.#refresh] = [contact === 'lost', undefined];
      if (contact === 'lost') return;
      for (const [number, call] of this.#waiting)
        if (number <= watchedAfter && this.#waiting.delete(number)) call.resolve();
      [this.#problem, this.#refresh] = [undefined, watchAgain];
      this.#refreshIfWanted();
    });
    return watch;
  }

  /**
   * A refused watch only ends, so the next watch begins at the same position: a new list would load a full node
   * further.
   */
  async *#unlessFull(watch: Watch): AsyncGenerator<WatchBatch> {
    try {
      yield* watch;
    } catch (error) {
      if (!this.#isOpen || !(error instanceof ClientError) || error.code !== 'TOO_MANY_REQUESTS') throw error;
      [this.#problem, this.#isCutOff] = [error, true];
      await pause(this.#deps, AGAIN_MS, this.signal);
    }
  }

  #refreshIfWanted(): void {
    if (this.#waiting.size === 0) return;
    this.#refresh?.();
    this.#refresh = undefined;
  }

  async #wait(number: number, timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    this.signal.throwIfAborted();
    const call = new Deferred<void>();
    const timer = this.#deps.clock.schedule(timeoutMs, () => {
      const why = this.#problem instanceof Error ? `. Last error: ${this.#problem.message}` : '';
      const message = `${this.#name} did not catch up within ${timeoutMs} ms; check the connection and kvorum health, then try again${why}`;
      call.reject(new ClientError('TIMEOUT', message, {}, this.#problem));
    });
    const stopListening = signal && this.#deps.aborts.listen(signal, () => call.reject(cancelled(signal)));
    this.#waiting.set(number, call);
    await call.promise.finally(() => {
      this.#waiting.delete(number);
      timer.cancel();
      stopListening?.();
    });
  }

  #end(reason: unknown): void {
    [this.#rows, this.#sorted] = [undefined, undefined];
    this.#ended.abort(reason);
    for (const call of this.#waiting.values()) call.reject(this.signal.reason);
  }
}

function bytesMaxOf({ maxBytes = MIRROR_BYTES_DEFAULT }: MirrorOptions): number {
  const bytes = typeof maxBytes === 'string' ? readQuantity(maxBytes, 'bytes') : maxBytes;
  if (typeof bytes === 'number' && bytes >= 1) return bytes;
  throw invalidArgument(
    'maxBytes',
    `maxBytes is ${shownOption(maxBytes)}; allowed: at least 1, in bytes or like '64MiB'`,
  );
}

function bytesOf(row: KeyValue | undefined): number {
  return row === undefined ? 0 : row.key.length + row.value.length + ROW_BYTES;
}

/** Keys that are not UTF-8 can have the same text. Their names get a lone surrogate, which no other name has. */
function nameOf(key: Uint8Array): string {
  const text = toText(key);
  return text.includes('\ufffd') && exactText(key) === undefined ? `${text}\ud800${key.join()}` : text;
}

function byKey({ key: a }: KeyValue, { key: b }: KeyValue): number {
  let at = 0;
  while (at < a.length && a[at] === b[at]) at += 1;
  return (a[at] ?? -1) - (b[at] ?? -1);
}

function cancelled({ reason }: AbortSignal): ClientError {
  return new ClientError('CANCELLED', 'the call was cancelled', {}, reason);
}
