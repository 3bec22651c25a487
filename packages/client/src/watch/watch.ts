/**
 * A watch that survives the loss of servers. `resume-state` decides what to do; this file does it. There is one stream
 * at a time. A message is read only when the reader wants more, so a slow reader takes no memory here or on the server.
 */
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { backoffMs } from '../base/backoff.js';
import type { Channel, ClientClock, ClientRandom, Scheduled } from '../base/deps.js';
import { toCaller } from '../base/caller-line.js';
import { Deferred } from '../base/deferred.js';
import { ClientError } from '../base/errors.js';
import type { KeyPrefix } from '../base/key-prefix.js';
import type { KeyValue } from '../base/key-value.js';
import { type Branch, branchOption, type WithBranch } from '../servers/history.js';
import type { KeyChoice } from '../servers/shard-map.js';
import { WATCH_HELD_BYTES_MAX, WATCH_OPEN_TIMEOUT_MS, WATCH_IDLE_TIMEOUT_MS } from './limits.js';
import type { ResumePace } from './resume-pace.js';
import {
  type ResumeOptions,
  type ResumeOutput,
  type ResumeState,
  seenRevision,
  startWatch,
  stepWatch,
  type Trouble,
} from './resume-state.js';
import { readResponse, type WatchRequest, watchRequest } from './watch-messages.js';
import { type WatchNews, WatchStream } from './watch-stream.js';
import type { WatchBatch, WatchEvent, WatchOptions } from './watch-types.js';

/** The server of the current stream. */
export interface WatchServer {
  readonly channel: Pick<Channel, 'stream'>;
  /** The history id to send; 0 for none. */
  readonly historyId?: number;
  /** How many shards the watch may follow there. */
  readonly shards?: number;
  /** Call after each response, with the history id in it. */
  succeeded(historyId: number): void;
  /** Call when the stream failed. Returns the error, and makes the client prefer other servers. */
  failed(cause: unknown): ClientError;
  /** Call when the server was silent for too long, or ended the stream without an error. */
  fellSilent(): void;
  /** Whether the watch should move to a nearer server. */
  isFar?(): boolean;
}

/**
 * `caughtUp`: the reader has every write that was acknowledged before the stream began.
 * `lost`: the stream has ended.
 */
export type Contact = 'caughtUp' | 'lost';

export interface WatchDeps<Value> {
  readonly clock: ClientClock;
  readonly random: ClientRandom;
  readonly pace: ResumePace;
  readonly prefix: KeyPrefix;
  readonly strictJson?: boolean;
  /** Chooses the server for the next stream. */
  readonly pick: (keys: KeyChoice) => WatchServer | Promise<WatchServer>;
  /** Called when the watch has ended. This may happen more than once, and before the constructor returns. */
  readonly onEnded: (watch: Watch<Value>) => void;
  /** If set, each stream asks its server to tell when it has caught up. */
  readonly onContact?: ((contact: Contact) => void) | undefined;
  /** Converts a batch for the reader. An error from it ends the watch. */
  readonly show: (batch: WatchBatch) => Iterable<WatchBatch<Value>>;
}

type Output = ResumeOutput<WatchEvent, ClientError>;

/**
 * Delivers each change exactly once, in revision order, to one reader. It connects without waiting for that reader, and
 * has begun when {@link Watch.started} resolves. It reads at most one batch ahead. If a server fails, the watch resumes
 * on another. Reading fails with COMPACTED and `compactRevision` if the next changes were compacted, with HISTORY_CHANGED
 * if the cluster was restored, recovered, emptied or put back to an older copy, and with CANCELLED if the signal aborts or the client closes.
 * Breaking out of the loop ends the watch.
 * @example
 * for await (const { revision, events } of kv.watch({ prefix: 'jobs/' })) {
 *   for (const { type, key } of events) console.log(revision, type, key);
 * }
 */
export class Watch<Value = KeyValue> implements AsyncIterableIterator<WatchBatch<Value>, undefined, undefined> {
  readonly #deps: WatchDeps<Value>;
  readonly #options: ResumeOptions;
  readonly #request: WatchRequest;
  readonly #branch: Branch;
  readonly #signal: AbortSignal | undefined;
  readonly #batches: AsyncGenerator<WatchBatch<Value>, undefined, undefined>;
  /** The reader gets its error in any case. */
  readonly #started = new Deferred<number>();
  /** The first batch, which is read at once. */
  #first: Promise<IteratorResult<WatchBatch<Value>, undefined>> | undefined;
  #server: WatchServer | undefined = undefined;
  #stream: WatchStream | undefined = undefined;
  #cancelled: ClientError | undefined = undefined;
  #isClosed = false;
  #hasEnded = false;
  /** Wakes the reader when the watch is cancelled. */
  #wake: (() => void) | undefined = undefined;

  /** Throws INVALID_ARGUMENT or KEY_TOO_LARGE that names the option. */
  constructor(deps: WatchDeps<Value>, options: WatchOptions, keyspace: string) {
    this.#deps = deps;
    this.#request = watchRequest(options, keyspace, deps.prefix, deps.onContact !== undefined);
    this.#options = {
      mayFragment: options.fragment ?? false,
      wantsProgress: options.progress ?? false,
      heldBytesMax: WATCH_HELD_BYTES_MAX,
    };
    this.#branch = (options as WithBranch)[branchOption] ?? { id: 0 };
    this.#signal = options.signal;
    if (this.#signal?.aborted === true) this.#onAbort();
    else this.#signal?.addEventListener('abort', this.#onAbort);
    this.#batches = this.#run(options.fromRevision ?? 0, options.cursor);
    this.#first = this.#batches.next();
    this.#first.catch(() => undefined);
  }

  /** The stored keys. @internal */
  get keys(): KeyChoice {
    return this.#request.keys;
  }

  /** Whether the watch has ended. A batch that was read before may still follow. */
  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /**
   * Resolves with the first revision to be delivered, once a server has started the watch. Rejects with the same errors
   * as reading the watch. In a watch of several slots, the number means nothing.
   */
  started(): Promise<number> {
    return toCaller(this.#started.promise);
  }

  /** Waits for the next batch, as `for await` does. */
  next(): Promise<IteratorResult<WatchBatch<Value>, undefined>> {
    const first = this.#first;
    this.#first = undefined;
    return toCaller(first ?? this.#batches.next());
  }

  /** Ends the watch, and the reader's loop. Idempotent. */
  async return(): Promise<IteratorReturnResult<undefined>> {
    this.#isClosed = true;
    this.cancel('the watch was closed');
    this.#first = undefined;
    await this.#batches.return(undefined).catch(() => undefined);
    return { done: true, value: undefined };
  }

  /** The same as {@link Watch.return}. */
  async close(): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Yields single changes instead of batches. Iterate over either this or the watch itself, not both. */
  async *events(): AsyncGenerator<WatchEvent<Value>, undefined, undefined> {
    for await (const { events } of this) yield* events;
    return undefined;
  }

  /** Ends the watch with CANCELLED. Applications use {@link Watch.close}. @internal */
  cancel(reason: string, cause?: unknown): void {
    this.fail(new ClientError('CANCELLED', reason, {}, cause));
  }

  /** Ends the watch with `error`. @internal */
  fail(error: ClientError): void {
    if (this.#cancelled !== undefined) return;
    this.#cancelled = error;
    this.#wake?.();
    this.#release();
  }

  readonly #onAbort = (): void => this.cancel('the watch was cancelled', this.#signal?.reason);

  async *#run(
    fromRevision: number,
    cursor: string | undefined,
  ): AsyncGenerator<WatchBatch<Value>, undefined, undefined> {
    try {
      let { state, outputs } = startWatch<WatchEvent, ClientError>(fromRevision, cursor);
      let wasOpening = false;
      for (;;) {
        let failures = 0;
        for (const output of outputs) {
          if (output.kind === 'deliver') for (const shown of this.#deps.show(output.batch)) yield shown;
          else if (output.kind === 'pause') failures = output.failures;
          else if (output.kind === 'open') await this.#open(output.fromRevision, output.cursor, seenRevision(state));
          else this.#perform(output);
        }
        const isMoving = state.name === 'following' && state.at.held.length === 0 && this.#server?.isFar?.() === true;
        // A move is the end of a stream for which the server is not blamed.
        if (isMoving) this.#leave();
        const news: WatchNews = isMoving ? { kind: 'finished' } : await this.#news(state, failures, wasOpening);
        if (this.#isClosed) return undefined;
        if (news.kind === 'response') this.#server?.succeeded(news.historyId ?? 0);
        else if (news.kind === 'silent' || news.kind === 'finished') this.#server?.fellSilent();
        if (news.kind === 'response') this.#branch.id = news.branchId ?? 0;
        wasOpening = state.name === 'opening';
        this.#tellContact(news);
        ({ state, outputs } = stepWatch(state, news, this.#options));
      }
    } catch (error) {
      if (error instanceof ClientError) this.#started.reject(error);
      throw error;
    } finally {
      this.#release();
      this.#started.reject(new ClientError('CANCELLED', 'the watch was closed'));
    }
  }

  #tellContact(news: WatchNews): void {
    const { onContact } = this.#deps;
    if (news.kind !== 'response' || this.#cancelled !== undefined) onContact?.('lost');
    else if (news.isCaughtUp === true) onContact?.('caughtUp');
  }

  #pause(failures: number, wasOpening: boolean, onOver: () => void): Scheduled {
    const { pace, random } = this.#deps;
    return pace.schedule(backoffMs(failures, random), wasOpening, onOver);
  }

  #perform(output: Exclude<Output, { kind: 'deliver' | 'pause' | 'open' }>): void {
    switch (output.kind) {
      case 'started':
        this.#started.resolve(output.fromRevision);
        return;
      case 'leave':
        this.#leave();
        return;
      case 'end':
        throw output.failure;
      case 'endBy':
        throw troubleError(output.trouble);
    }
  }

  /** Waits for the event that the current state needs, or for the end. Never rejects. */
  async #news(state: ResumeState<WatchEvent>, failures: number, wasOpening: boolean): Promise<WatchNews> {
    let timer: Scheduled | undefined;
    const news = await new Promise<WatchNews>((resolve) => {
      this.#wake = () => resolve({ kind: 'finished' });
      if (this.#cancelled !== undefined) this.#wake();
      else if (state.name === 'pausing') timer = this.#pause(failures, wasOpening, () => resolve({ kind: 'paused' }));
      else
        void this.#stream?.next(state.name === 'opening' ? WATCH_OPEN_TIMEOUT_MS : WATCH_IDLE_TIMEOUT_MS).then(resolve);
    });
    timer?.cancel();
    this.#wake = undefined;
    return this.#cancelled === undefined ? news : { kind: 'cancelled', failure: this.#cancelled };
  }

  async #open(fromRevision: number, cursor: string | undefined, seen: number): Promise<void> {
    const server = await this.#deps.pick(this.#request.keys);
    if (this.#cancelled !== undefined) return;
    const request = this.#request.from({ fromRevision, cursor, branchId: this.#branch.id, seenRevision: seen });
    const failureOf = (cause: unknown): ClientError => (cause instanceof ClientError ? cause : server.failed(cause));
    this.#server = server;
    const read = (bytes: Uint8Array): WatchNews => readResponse(bytes, this.#deps.prefix, this.#deps.strictJson);
    this.#stream = new WatchStream({ clock: this.#deps.clock, read, failureOf }, (signal) =>
      server.channel.stream(kvMethods.watch.path, request, {
        signal,
        historyId: server.historyId,
        shards: server.shards,
      }),
    );
  }

  #leave(): void {
    this.#stream?.close();
    this.#stream = undefined;
    this.#server = undefined;
  }

  /** Releases all resources, even if nobody reads any further. */
  #release(): void {
    this.#hasEnded = true;
    this.#leave();
    this.#signal?.removeEventListener('abort', this.#onAbort);
    this.#deps.onEnded(this);
  }
}

function troubleError(trouble: Trouble): ClientError {
  if (trouble === 'outOfOrder')
    return new ClientError('INTERNAL', 'bug in kvorum, please report it: the servers sent the changes out of order');
  const message = `one revision has more than ${WATCH_HELD_BYTES_MAX} bytes of changes; set fragment: true to get them in parts`;
  return new ClientError('REQUEST_TOO_LARGE', message, { field: 'fragment' });
}
