/**
 * The open watches of an HTTP server. The next batch is read only after the client has received the previous one, so
 * the node keeps just one chunk of text and a cursor for a slow client.
 */
import type { CommandCaller } from '@kvorum/core/kv/owners.js';
import { Shares } from '@kvorum/core/kv/shares.js';
import { errorTable, keyAfter, KvorumError } from '@kvorum/protocol';
import type { Clock, Timer } from '../../env/env.js';
import type { HttpMetrics } from '../../env/node-metrics.js';
import type { Checks } from '../../service/authorizer.js';
import { historyChanged } from '../../service/history-id.js';
import type { WatchBatch, WatchOptions } from '../../service/kv-service.js';
import { createShortener } from '../../service/merged/cursor.js';
import { operations } from '../../service/operations/operations.js';
import { type PacedWatch, pacedWatch } from '../paced-streams.js';
import {
  branchSuffix,
  EventTexts,
  eventStreamHeaders,
  failureText,
  HEARTBEAT,
  isFinal,
  mergedTexts,
  progressText,
  type Resumption,
  RETRY_LINE,
} from './event-stream.js';
import type { Exchange } from './exchange.js';
import { WATCH_HEARTBEAT_MS, WATCH_STOP_MS } from './limits.js';
import { PacedWriter } from './paced-writer.js';
import { weightOf } from './request-headers.js';

export const EVENT_ID = 'Last-Event-ID';

/** The requested watch. */
interface Asked {
  readonly options: Omit<WatchOptions, 'timeoutMs'>;
  readonly timeoutMs: number | undefined;
  /** Undefined: starts now. */
  readonly resumption: Resumption | undefined;
  /** The parameter or header with the start revision, for errors. */
  readonly field: string;
  /** In a watch of several slots, an id may be only what to append to the last one. */
  readonly shortIds?: boolean | undefined;
}

export interface WatchStreamsDeps {
  readonly clock: Clock;
  readonly authorizer: Pick<Checks, 'ownerOf'>;
  readonly metrics: Pick<HttpMetrics, 'openWatches'>;
}

/** A request that counts as a watch: a stream, or one that waits for a job, a result or a lock. */
type Watcher = Pick<WatchStream, 'stop' | 'cut' | 'leave'> & Partial<Pick<WatchStream, 'beat'>>;

/** All watches of an HTTP server. */
export class HttpWatches {
  readonly shares: Shares;
  readonly #deps: WatchStreamsDeps;
  readonly #open = new Set<Watcher>();
  #isStopping = false;
  #heartbeats: Timer | undefined;
  #cut: Timer | undefined;

  constructor(deps: WatchStreamsDeps, { watchStreamsMax }: { readonly watchStreamsMax: number }) {
    this.#deps = deps;
    this.shares = new Shares(watchStreamsMax);
  }

  serve(exchange: Exchange, asked: Asked): void {
    const stream = new WatchStream(exchange, asked);
    const owner = this.#deps.authorizer.ownerOf(exchange.caller);
    const room = this.#refusal(owner);
    if (room !== undefined) {
      stream.fail(room);
      return;
    }
    this.#add(stream, exchange, owner?.id);
    void stream.run();
  }

  /** Counts a request that waits for one answer, or throws. The signal aborts when it is answered, or its client leaves. */
  admit(exchange: Exchange): AbortSignal {
    const owner = this.#deps.authorizer.ownerOf(exchange.caller);
    const refusal = this.#refusal(owner);
    if (refusal !== undefined) throw refusal;
    const over = new AbortController();
    const watcher: Watcher = {
      stop: (failure) => exchange.fail(failure),
      cut: () => exchange.response.destroy(),
      leave: () => over.abort(),
    };
    this.#add(watcher, exchange, owner?.id);
    return over.signal;
  }

  /** Ends all watches with STOPPED. A client that does not read that event is disconnected after `WATCH_STOP_MS`. */
  stop(): void {
    this.#isStopping = true;
    if (this.#open.size === 0) return;
    for (const stream of this.#open) stream.stop(stopped());
    this.#cut = this.#deps.clock.setTimer(WATCH_STOP_MS, () => {
      for (const stream of this.#open) stream.cut();
    });
  }

  #refusal(owner: CommandCaller | undefined): KvorumError | undefined {
    if (this.#isStopping) return stopped();
    if (this.shares.hasRoom(owner)) return undefined;
    const allowed = `${this.shares.limit} at a time`;
    return new KvorumError('TOO_MANY_REQUESTS', `too many HTTP watches on this node; allowed: ${allowed}`);
  }

  #add(stream: Watcher, { response }: Exchange, owner: number | undefined): void {
    this.shares.add(owner, 1);
    this.#open.add(stream);
    this.#deps.metrics.openWatches += 1;
    this.#heartbeats ??= this.#deps.clock.setInterval(WATCH_HEARTBEAT_MS, () => {
      for (const each of this.#open) each.beat?.();
    });
    response.on('close', () => {
      if (!this.#open.delete(stream)) return;
      this.shares.add(owner, -1);
      this.#deps.metrics.openWatches -= 1;
      stream.leave();
      if (this.#open.size > 0) return;
      this.#heartbeats?.cancel();
      this.#heartbeats = undefined;
      this.#cut?.cancel();
    });
  }
}

/** One watch of one client, from its request to the end of its response. */
class WatchStream {
  readonly #exchange: Exchange;
  readonly #asked: Asked;
  readonly #writer: PacedWriter;
  #watch: PacedWatch | undefined;
  #failure: KvorumError | undefined;
  /** Something was sent since the last heartbeat. */
  #hasSent = true;
  /** Only a part of a large event was sent, so nothing else may be. */
  #isInEvent = false;

  constructor(exchange: Exchange, asked: Asked) {
    this.#exchange = exchange;
    this.#asked = asked;
    this.#writer = new PacedWriter(exchange);
  }

  /** Never rejects. */
  async run(): Promise<void> {
    const { resumption, options, timeoutMs, field, shortIds } = this.#asked;
    try {
      if (resumption !== undefined && field === EVENT_ID)
        await checkWasSent(this.#exchange, options, resumption, timeoutMs);
      const open = (rest: WatchOptions) => this.#exchange.execute(operations.watch, rest, timeoutMs);
      const watch = await pacedWatch(this.#exchange, options, open);
      this.#watch = watch;
      if (this.#exchange.isGone) return;
      const { fromRevision, cursor } = watch;
      const idOf = shortIds === true ? createShortener() : (whole: string) => whole;
      const texts = new EventTexts(resumption ?? { fromRevision, skipped: 0 });
      const suffix = (): string => branchSuffix(watch.branchId?.());
      const firstId = cursor === undefined ? `${resumption?.id ?? fromRevision - 1}${suffix()}` : idOf(cursor);
      this.#begin(progressText(fromRevision - 1, firstId));
      await this.#deliver(watch, (batch) =>
        cursor === undefined ? texts.of(batch, suffix()) : mergedTexts(batch, idOf),
      );
    } catch (cause) {
      this.fail(cause);
    } finally {
      this.#watch?.close();
    }
  }

  /**
   * Ends the stream with a failure. Before the stream has started, the response has the status of the failure. An
   * EventSource cannot read that and would never retry, so it gets an event instead if a retry can help, or if there is
   * nothing to resume from.
   */
  fail(cause: unknown): void {
    const { response, request, isGone } = this.#exchange;
    if (isGone) return;
    const error = this.#named(this.#exchange.publicError(cause));
    const isSentAsEvent = errorTable[error.code].retryable || isFinal(error);
    if (!response.headersSent && !(isSentAsEvent && isEventSource(request.headers.accept))) {
      this.#exchange.fail(error);
      return;
    }
    if (!response.headersSent) this.#begin('');
    response.end(this.#writer.takeRest() + failureText(error));
  }

  /** Ends the stream as soon as the client has read everything sent. */
  stop(failure: KvorumError): void {
    this.#failure = failure;
    if (this.#watch === undefined) this.fail(failure);
    else this.#watch.close();
  }

  cut(): void {
    this.#exchange.response.destroy();
  }

  /** The client has disconnected. */
  leave(): void {
    this.#watch?.close();
  }

  /** Sends a comment if nothing else was sent. A client that is behind needs none. */
  beat(): void {
    const { response, isGone } = this.#exchange;
    const isIdle = !this.#hasSent && !this.#isInEvent && response.headersSent && !response.writableNeedDrain;
    if (isIdle && !isGone) response.write(HEARTBEAT);
    this.#hasSent = false;
  }

  /** @param text the first event, in one block with the reconnect time */
  #begin(text: string): void {
    this.#exchange.begin(200, [...eventStreamHeaders]);
    this.#writer.add(RETRY_LINE + text);
  }

  async #deliver(watch: PacedWatch, textsOf: (batch: WatchBatch) => Iterable<string>): Promise<void> {
    await this.#writer.flush();
    for await (const batch of watch.batches) {
      await this.#write(textsOf(batch));
      if (this.#isOver) break;
      this.#hasSent = true;
      await this.#writer.flush();
    }
    // The watch ends only if this stream stopped it, or the client left.
    this.fail(this.#failure ?? stopped());
  }

  /** Apart from `#deliver`, which would keep the last text. */
  async #write(texts: Iterable<string>): Promise<void> {
    this.#writer.resume();
    for (const text of texts) {
      this.#isInEvent = !text.endsWith('\n');
      if (this.#writer.add(text) && !(await this.#writer.flush())) return;
      if (this.#isOver && !this.#isInEvent) return;
    }
  }

  get #isOver(): boolean {
    return this.#failure !== undefined || this.#exchange.isGone;
  }

  /** Uses the client's name of the field. */
  #named(error: KvorumError): KvorumError {
    const { details } = error;
    if (details.field !== 'fromRevision' && details.field !== 'cursor') return error;
    return new KvorumError(error.code, error.message, { ...details, field: this.#asked.field }, error.cause);
  }
}

/** An event id has no history id. But if its revision does not exist yet, it is from another history. */
async function checkWasSent(
  exchange: Exchange,
  { key, prefix }: WatchOptions,
  resumption: Resumption,
  timeoutMs: number | undefined,
): Promise<void> {
  const sent = resumption.fromRevision - (resumption.skipped === 0 ? 1 : 0);
  // In a sharded keyspace, the keys choose the shard. Several slots have revision 0, and the watch is refused later.
  const keys = key === undefined ? { prefix } : { from: key, end: keyAfter(key) };
  if ((await exchange.execute(operations.count, { ...keys, consistency: 'serializable' })).revision >= sent) return;
  const { revision } = await exchange.execute(operations.count, keys, timeoutMs);
  if (revision !== 0 && revision < sent)
    throw historyChanged(`${EVENT_ID} names revision ${sent}, but the newest one is ${revision}`);
}

function isEventSource(accept: string | undefined): boolean {
  return (weightOf(accept, ['text/event-stream']) ?? 0) > 0;
}

function stopped(): KvorumError {
  return new KvorumError('STOPPED', 'the node is stopping; continue on another node');
}
