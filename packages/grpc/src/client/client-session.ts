/**
 * One connection of a client, from its start to its end. It opens streams, reuses the header lists of calls, and sends
 * keepalive pings.
 */
import type { ByteConnection } from '../base/byte-connection.js';
import type { HeaderList } from '../base/header-list.js';
import type { Runtime } from '../base/runtime.js';
import { acceptedEncodings } from '../grpc/encoding.js';
import { WheelTimer } from '../base/timer-wheel.js';
import { Keepalive } from '../grpc/keepalive.js';
import { encodeTimeout, TIMEOUT_AFTER_REQUEST } from '../grpc/timeout.js';
import { ErrorCode } from '../http2/error-code.js';
import { Http2Connection } from '../http2/http2-connection.js';
import type { Http2Handler } from '../http2/http2-handler.js';
import { defaultLimits } from '../http2/http2-options.js';
import type { Http2Stream, StreamHandler } from '../http2/http2-stream.js';
import { RateGuard } from '../http2/rate-guard.js';
import type { CallOptions, CompleteClientOptions, Connector } from './options.js';
import { readResponseHead, type ResponseHead } from './response-head.js';

export interface SessionDeps {
  readonly runtime: Runtime;
  readonly connector: Connector;
  readonly options: CompleteClientOptions;
  readonly firstStreamId: number | undefined;
  /** Called once, as the first event. */
  onOpened(session: ClientSession): void;
  /** The server's SETTINGS have arrived, or a stream has become free. */
  onStreamsAvailable(session: ClientSession): void;
  /** The connection takes no new calls; current ones continue. */
  onDraining(session: ClientSession): void;
  /** A call has timed out or was cancelled before any answer. */
  onUnanswered(session: ClientSession): void;
  /** Called once, as the last event. */
  onClosed(session: ClientSession, error: Error | undefined): void;
}

/**
 * Servers end a connection on which too many unanswered calls are cancelled. A session uses only this part of what they
 * allow by default, which leaves room for the calls that are still open then.
 */
const RESETS_PART = 0.5;
const NO_PING_ANSWER = 'the server did not answer a keepalive ping in time';

/** The last header list for a path. */
interface KnownHeaders {
  readonly timeoutMs: number | undefined;
  /** Names and values. */
  readonly metadata: readonly string[];
  readonly headers: HeaderList;
}

export class ClientSession implements Http2Handler {
  readonly #deps: SessionDeps;
  readonly #http2: Http2Connection;
  readonly #keepalive: Keepalive;
  readonly #resets: RateGuard;
  readonly #replacedTimer = new WheelTimer({ onExpired: () => this.#destroyIfSilent() });
  /** Those who wait for the next PING, while one is on its way. */
  #nextRoundTrip: (() => void)[] | undefined;
  readonly #known = new Map<string, KnownHeaders>();
  #lastHead: ResponseHead | undefined;
  #lastHeaders: HeaderList | undefined;
  #lastTrailerHead: ResponseHead | undefined;
  #lastTrailers: HeaderList | undefined;

  constructor(deps: SessionDeps, connection: ByteConnection) {
    const { runtime, options } = deps;
    this.#deps = deps;
    this.#http2 = new Http2Connection(
      { connection, runtime, handler: this },
      { role: 'client', limits: options.http2, firstStreamId: deps.firstStreamId },
    );
    const kept = { ping: () => (this.#http2.openStreams > 0 ? this.#http2.ping() : Promise.resolve(0)) };
    const onDead = () => this.destroy(NO_PING_ANSWER);
    this.#keepalive = new Keepalive({ runtime, connection: kept, onDead }, { intervalMs: options.keepaliveMs });
    this.#keepalive.start();
    const { resetBurstMax, resetsPerSecond } = defaultLimits;
    this.#resets = new RateGuard(runtime.clock, resetBurstMax * RESETS_PART, resetsPerSecond * RESETS_PART);
    deps.onOpened(this);
  }

  get canOpen(): boolean {
    return this.#http2.canOpenStream();
  }

  /** It has no stream id left. Its calls continue. */
  get isUsedUp(): boolean {
    return this.#http2.isUsedUp;
  }

  get hasCalls(): boolean {
    return this.#http2.openStreams > 0;
  }

  /** Time since the server last sent anything. */
  get silentMs(): number {
    return this.#http2.silentMs;
  }

  get roundTripMs(): number {
    return this.#http2.roundTripMs;
  }

  flush(): void {
    this.#http2.flushEarly();
  }

  /** Calls `onAnswer` when the server has answered a PING. Closes the connection if it does not. */
  ping(onAnswer: () => void): void {
    this.#http2.ping().then(
      () => {
        this.#deps.runtime.timers.cancel(this.#replacedTimer);
        onAnswer();
      },
      () => this.destroy(NO_PING_ANSWER),
    );
  }

  /** Like `ping`, but callers share their PINGs, because servers limit them. */
  afterRoundTrip(onAnswer: () => void): void {
    if (this.#nextRoundTrip !== undefined) {
      this.#nextRoundTrip.push(onAnswer);
      return;
    }
    const next: (() => void)[] = [];
    this.#nextRoundTrip = next;
    this.ping(() => {
      this.#nextRoundTrip = undefined;
      if (next.length > 0) this.afterRoundTrip(() => next.map((each) => each()));
      onAnswer();
    });
  }

  /**
   * A new connection to the same server was ready before this one answered its PING. It is probably dead, so its calls
   * fail soon and can be repeated. If it was only slow, they continue.
   */
  replaced(): void {
    this.#http2.closeWhenIdle();
    this.#deps.runtime.timers.start(this.#replacedTimer, this.#deps.options.connectTimeoutMs);
  }

  /** This side has reset a stream that had no response yet. */
  noteUnanswered(): void {
    this.#deps.onUnanswered(this);
    if (this.#resets.spend()) return;
    this.#http2.closeWhenIdle();
    this.#deps.onDraining(this);
  }

  /** Opens a stream for a call. Throws StreamClosed if {@link ClientSession.canOpen} is false. */
  open(path: string, timeoutMs: number | undefined, options: CallOptions, handler: StreamHandler): Http2Stream {
    return this.#http2.openStream(this.#headersOf(path, timeoutMs, options), false, handler);
  }

  readHead(headers: HeaderList): ResponseHead {
    if (headers !== this.#lastHeaders || this.#lastHead === undefined) {
      this.#lastHead = readResponseHead(headers, false);
      this.#lastHeaders = headers;
    }
    return this.#lastHead;
  }

  readTrailers(headers: HeaderList): ResponseHead {
    if (headers !== this.#lastTrailers || this.#lastTrailerHead === undefined) {
      this.#lastTrailerHead = readResponseHead(headers, true);
      this.#lastTrailers = headers;
    }
    return this.#lastTrailerHead;
  }

  /** Closes the connection once the current calls have ended. */
  drain(): void {
    this.#http2.drain();
  }

  /** Closes the connection at once; its calls fail. */
  destroy(reason: string): void {
    this.#http2.abort(ErrorCode.noError, reason);
  }

  onStream(): StreamHandler {
    throw new Error('a client received a request');
  }

  onGoAway(): void {
    this.#deps.onDraining(this);
  }

  onStreamsAvailable(): void {
    this.#deps.onStreamsAvailable(this);
  }

  onClose(error: Error | undefined): void {
    this.#keepalive.stop();
    this.#deps.runtime.timers.cancel(this.#replacedTimer);
    this.#deps.onClosed(this, error);
  }

  /** On a slow line, the PING waits behind the data of calls. */
  #destroyIfSilent(): void {
    if (this.silentMs >= this.#deps.options.connectTimeoutMs) this.destroy(NO_PING_ANSWER);
  }

  #headersOf(path: string, timeoutMs: number | undefined, options: CallOptions): HeaderList {
    if (options.compression !== undefined) return this.#makeHeaders(path, timeoutMs, options);
    const metadata: string[] = [];
    appendMetadata(metadata, options);
    const known = this.#known.get(path);
    if (known !== undefined && known.timeoutMs === timeoutMs && areEqual(known.metadata, metadata))
      return known.headers;
    const headers = this.#makeHeaders(path, timeoutMs, options);
    this.#known.set(path, { timeoutMs, metadata, headers });
    return headers;
  }

  #makeHeaders(path: string, timeoutMs: number | undefined, call: CallOptions): HeaderList {
    const { compression } = call;
    const { connector, options } = this.#deps;
    const headers = [':method', 'POST', ':scheme', connector.scheme, ':path', path, ':authority', connector.authority];
    headers.push('te', 'trailers', 'content-type', 'application/grpc', 'user-agent', options.userAgent);
    if (timeoutMs !== undefined) headers.push('grpc-timeout', encodeTimeout(timeoutMs));
    if (compression !== undefined) headers.push('grpc-encoding', compression.name);
    if (options.compressions.length > 0) headers.push('grpc-accept-encoding', acceptedEncodings(options.compressions));
    appendMetadata(headers, call);
    return headers;
  }
}

function appendMetadata(headers: string[], { metadata, extraMs = 0 }: CallOptions): void {
  metadata?.appendTo(headers);
  if (extraMs > 0) headers.push(TIMEOUT_AFTER_REQUEST, 'true');
}

function areEqual(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((text, at) => text === b[at]);
}
