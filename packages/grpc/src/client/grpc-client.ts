/**
 * Calls to one endpoint over one connection, which the first call opens. The layers above choose endpoints and repeat
 * calls; each error says whether the server may have processed the request.
 *
 * A NAT or a load balancer can forget a connection and drop its packets, while new connections work. So a connection
 * that may be dead is *checked*: it gets a PING, and new calls wait. Without a quick answer a second connection is
 * opened, and the calls take the one that answers first.
 *
 * A connection has stream ids for 2^30 calls. Later calls take a new one, while open calls end on the old one.
 */
import { WheelTimer } from '../base/timer-wheel.js';
import type { Messages } from '../grpc/message-pump.js';
import { MessageQueue, type WaitingMessages } from '../grpc/message-queue.js';
import { Status, type StatusCode } from '../grpc/status.js';
import { CallError } from './call-error.js';
import { ClientCall, type ClientCallDeps, type ResponseSink } from './client-call.js';
import type { ClientSession, SessionDeps } from './client-session.js';
import { ConnectAttempt } from './connect-attempt.js';
import {
  type CallOptions,
  type ClientState,
  type CompleteClientOptions,
  completeClientOptions,
  type GrpcClientDeps,
  type GrpcClientOptions,
  type RemoteMethod,
} from './options.js';
import { SingleResponse, StreamedResponses } from './responses.js';

const NO_OPTIONS: CallOptions = {};
/** A connection that received something this recently is alive. A check waits as long, plus two round trips. */
const SILENT_MS = 100;
/** A connection that was silent for this many keepalive intervals is checked before it is used. */
const SILENT_INTERVALS = 2;
/** The open streams that a server should allow at least (RFC 9113, section 6.5.2). */
const LIKELY_STREAMS_MIN = 100;

/** A call that waits for a session. */
interface WaitingCall {
  readonly isOver: boolean;
  open(session: ClientSession, isWaited: boolean): void;
  fail(error: Error): void;
}

/**
 * A client of one endpoint. Failed calls reject with {@link CallError}; a codec's own error when a request can't be
 * encoded.
 * @example
 * const say = { path: '/echo.Echo/Say', request: bytesCodec, response: bytesCodec };
 * const answer = await client.unary(say, Buffer.from('hello'), { timeoutMs: 1_000 });
 */
export class GrpcClient {
  readonly #deps: GrpcClientDeps;
  readonly #options: CompleteClientOptions;
  readonly #callDeps: ClientCallDeps;
  readonly #sessionDeps: SessionDeps;
  #state: ClientState = 'idle';
  #attempt: ConnectAttempt | undefined;
  /** Of the last attempt, until there is a connection. */
  #lastError: Error | undefined;
  /** The session for new calls. */
  #session: ClientSession | undefined;
  /** The session for new calls has not answered the PING of a check yet. */
  #isChecking = false;
  readonly #checkTimer = new WheelTimer({ onExpired: () => this.#onCheckLate() });
  /** All open sessions: the current one, and older ones that are finishing their calls. */
  readonly #sessions = new Set<ClientSession>();
  #waiting: WaitingCall[] = [];
  #closing: Promise<void> | undefined;
  #onLastClosed: (() => void) | undefined;

  /** Throws a RangeError with the option's name if one is out of range. */
  constructor(deps: GrpcClientDeps, options: GrpcClientOptions = {}) {
    this.#deps = deps;
    this.#options = completeClientOptions(options);
    this.#callDeps = { runtime: deps.runtime, options: this.#options };
    this.#sessionDeps = {
      runtime: deps.runtime,
      connector: deps.connector,
      options: this.#options,
      firstStreamId: deps.firstStreamId,
      onOpened: (session) => this.#sessions.add(session),
      onStreamsAvailable: (session) => this.#onStreamsAvailable(session),
      onDraining: (session) => this.#onDraining(session),
      onUnanswered: (session) => {
        if (session === this.#session && this.check()) deps.onSilent?.();
      },
      onClosed: (session, error) => this.#onClosed(session, error),
    };
  }

  get state(): ClientState {
    return this.#state;
  }

  /** While it waits for the DNS lookup of the host's name: the words for a caller whose time is over. */
  get lookupProblem(): string | undefined {
    if (this.#attempt?.isLookingUp !== true) return undefined;
    // Each attempt has a lookup, so a slow one may not be the only problem.
    const more = this.#lastError ? `the attempt before failed: ${this.#lastError.message}` : 'check the name servers';
    return `timed out during the DNS lookup for ${this.#deps.connector.authority}; ${more}`;
  }

  /** Whether a new call would probably have to wait until another one ends. */
  get isFull(): boolean {
    return this.#session?.canOpen === false || this.#waiting.length >= LIKELY_STREAMS_MIN;
  }

  /** One request, one response. */
  unary<Request, Response>(
    method: RemoteMethod<Request, Response>,
    request: Request,
    options: CallOptions = NO_OPTIONS,
  ): Promise<Response> {
    return this.#awaitOne(method, options, request, undefined);
  }

  /** One request, a stream of responses. Leaving the loop over them, or `options.signal`, ends the call. */
  serverStream<Request, Response>(
    method: RemoteMethod<Request, Response>,
    request: Request,
    options: CallOptions = NO_OPTIONS,
  ): WaitingMessages<Response> {
    return this.#readMany(method, options, method.request.encode(request), undefined);
  }

  /** A stream of requests, read as fast as the server accepts them, and one response. */
  clientStream<Request, Response>(
    method: RemoteMethod<Request, Response>,
    requests: Messages<Request>,
    options: CallOptions = NO_OPTIONS,
  ): Promise<Response> {
    return this.#awaitOne(method, options, undefined, requests);
  }

  /** A stream in each direction. */
  bidi<Request, Response>(
    method: RemoteMethod<Request, Response>,
    requests: Messages<Request>,
    options: CallOptions = NO_OPTIONS,
  ): WaitingMessages<Response> {
    return this.#readMany(method, options, undefined, requests);
  }

  /** Sends the requests of this turn now, instead of at its end. */
  flush(): void {
    this.#session?.flush();
  }

  /** Opens the connection now, instead of with the first call. */
  connect(): void {
    if (this.#state === 'idle') this.#startConnecting();
  }

  /**
   * Checks whether the connection still works, and replaces it if not. Returns false if there is no need, or if
   * `keepaliveMs` allows no PINGs.
   */
  check(): boolean {
    const session = this.#session;
    if (session === undefined || this.#isChecking) return false;
    if (this.#options.keepaliveMs === 0 || session.silentMs < SILENT_MS) return false;
    this.#isChecking = true;
    this.#deps.runtime.timers.start(this.#checkTimer, SILENT_MS + 2 * session.roundTripMs);
    session.ping(() => this.#onCheckPassed(session));
    return true;
  }

  /** Refuses new calls, fails waiting ones, lets current ones finish, then closes. Can be called more than once. */
  close(): Promise<void> {
    this.#closing ??= this.#drain();
    return this.#closing;
  }

  /** Closes at once; current calls fail. */
  async destroy(): Promise<void> {
    const closed = this.close();
    for (const session of this.#sessions) session.destroy('the client was closed');
    await closed;
  }

  #awaitOne<Request, Response>(
    method: RemoteMethod<Request, Response>,
    options: CallOptions,
    request: Request | undefined,
    requests: Messages<Request> | undefined,
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      const payload = requests === undefined ? method.request.encode(request as Request) : undefined;
      this.#submit(method, options, payload, requests, new SingleResponse<Response>(resolve, reject));
    });
  }

  #readMany<Request, Response>(
    method: RemoteMethod<Request, Response>,
    options: CallOptions,
    payload: Uint8Array | undefined,
    requests: Messages<Request> | undefined,
  ): WaitingMessages<Response> {
    const queue = new MessageQueue<Response>(
      (heldBytes) => call.onTaken(heldBytes),
      () => call.fail(new CallError(Status.CANCELLED, 'the caller stopped reading responses', 'unknown')),
    );
    const sink = new StreamedResponses(queue);
    const call: ClientCall<Request, Response> = this.#submit(method, options, payload, requests, sink);
    return queue;
  }

  /** Creates a call and sends it, now or when there is a session. */
  #submit<Request, Response>(
    method: RemoteMethod<Request, Response>,
    options: CallOptions,
    payload: Uint8Array | undefined,
    requests: Messages<Request> | undefined,
    sink: ResponseSink<Response>,
  ): ClientCall<Request, Response> {
    const { path, request, response } = method;
    const call = new ClientCall(this.#callDeps, { path, request, response, options, payload, requests, sink });
    if (options.signal?.aborted === true) call.abort();
    else if (this.#closing !== undefined) call.fail(notSent(Status.UNAVAILABLE, 'the client is closed'));
    else this.#send(call);
    return call;
  }

  #send(call: WaitingCall): void {
    const session = this.#session;
    if (session !== undefined && session.silentMs > SILENT_INTERVALS * this.#options.keepaliveMs) this.check();
    if (session?.canOpen === true && !this.#isChecking && this.#waiting.length === 0) call.open(session, false);
    else this.#wait(call);
    if (session?.isUsedUp === true) this.#onDraining(session);
  }

  #onCheckPassed(session: ClientSession): void {
    if (session !== this.#session) return;
    this.#attempt?.stop('the first connection has answered');
    this.#use(session);
    this.#openWaiting(session);
  }

  #onCheckLate(): void {
    this.#setState('idle', new Error('the server is silent'));
    if (this.#waiting.length > 0 || this.#session?.hasCalls === true) this.connect();
  }

  #use(session: ClientSession): void {
    this.#lastError = undefined;
    this.#attempt = undefined;
    this.#setSession(session);
    this.#setState('ready', undefined);
  }

  #setSession(session: ClientSession | undefined): void {
    this.#session = session;
    this.#isChecking = false;
    this.#deps.runtime.timers.cancel(this.#checkTimer);
  }

  /** The session for new calls takes no more. Calls that wait have not been sent, so another one can take them. */
  #dropSession(cause: Error | undefined): void {
    this.#setSession(undefined);
    if (this.#attempt !== undefined) return;
    this.#setState('idle', cause);
    if (this.#waiting.length > 0) this.connect();
  }

  #wait(call: WaitingCall): void {
    if (this.#waiting.length >= this.#options.waitingCallsMax) {
      this.#waiting = this.#waiting.filter(({ isOver }) => !isOver);
      if (this.#waiting.length >= this.#options.waitingCallsMax) {
        const message = `too many calls are waiting for a connection; allowed: ${this.#options.waitingCallsMax} (waitingCallsMax)`;
        call.fail(notSent(Status.RESOURCE_EXHAUSTED, message));
        return;
      }
    }
    this.#waiting.push(call);
    this.connect();
  }

  #startConnecting(): void {
    this.#attempt = new ConnectAttempt(
      this.#sessionDeps,
      (error) => this.#onAttemptFailed(error),
      () => this.#failWaiting(this.lookupProblem ?? ''),
    );
    this.#attempt.start();
    this.#setState('connecting', undefined);
  }

  #onAttemptFailed(error: Error): void {
    this.#lastError = error;
    this.#attempt = undefined;
    this.#setState('idle', error);
    this.#failWaiting(`no connection to ${this.#deps.connector.authority} (${error.message})`, error);
  }

  #onStreamsAvailable(session: ClientSession): void {
    if (this.#attempt?.session === session) {
      this.#attempt.succeed();
      this.#session?.replaced();
      this.#use(session);
    }
    if (this.#session === session && !this.#isChecking) this.#openWaiting(session);
  }

  #openWaiting(session: ClientSession): void {
    let at = 0;
    while (at < this.#waiting.length && session.canOpen) {
      const call = this.#waiting[at];
      at += 1;
      if (call?.isOver === false) call.open(session, true);
    }
    if (at > 0) this.#waiting = this.#waiting.slice(at);
    if (session.isUsedUp) this.#onDraining(session);
  }

  #onDraining(session: ClientSession): void {
    if (this.#attempt?.session === session) this.#attempt.fail(new Error('the server is going away'));
    else if (this.#session === session) this.#dropSession(undefined);
  }

  #onClosed(session: ClientSession, error: Error | undefined): void {
    this.#sessions.delete(session);
    if (this.#attempt?.session === session) this.#attempt.fail(reasonOf(error));
    if (this.#session === session) this.#dropSession(error);
    if (this.#sessions.size === 0) this.#onLastClosed?.();
  }

  #failWaiting(message: string, cause?: Error): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const call of waiting) call.fail(notSent(Status.UNAVAILABLE, message, cause));
  }

  #drain(): Promise<void> {
    this.#attempt?.stop('the client was closed');
    this.#attempt = undefined;
    this.#setSession(undefined);
    this.#failWaiting('the client is closed');
    this.#setState('closed', undefined);
    if (this.#sessions.size === 0) return Promise.resolve();
    return new Promise((resolve) => {
      this.#onLastClosed = resolve;
      for (const session of this.#sessions) session.drain();
    });
  }

  #setState(state: ClientState, cause: Error | undefined): void {
    if (this.#state === 'closed' || this.#state === state) return;
    this.#state = state;
    this.#deps.onState?.(state, cause);
  }
}

/** Prefers the transport's own error, which is more informative than "connection lost". */
function reasonOf(error: Error | undefined): Error {
  if (error?.cause instanceof Error) return error.cause;
  return error ?? new Error('the server closed the connection');
}

function notSent(code: StatusCode, message: string, cause?: Error): CallError {
  return new CallError(code, message, 'not_sent', { cause });
}
