/**
 * A call on a server: reads the request, runs the handler, writes the response. It ends once: with the handler's
 * response or error, at the deadline, by the client's reset, or when the connection is lost.
 *
 * If the handler of a unary call returns a value, it is answered during `onData`, without a promise or a copy of the
 * request. A call that waits at its method's gate keeps a copy, and decodes it when it starts.
 *
 * Longer than 400 lines because all ends of a call share its state.
 */
import { allocateLike } from '../base/allocate-like.js';
import type { HeaderList } from '../base/header-list.js';
import { type Expiring, WheelTimer } from '../base/timer-wheel.js';
import { IDENTITY_ENCODING } from '../grpc/encoding.js';
import { findCompression, MessageInput, type MessageInputOwner } from '../grpc/message-input.js';
import { MessageOutput, type MessageOutputOwner, sendMessage } from '../grpc/message-output.js';
import { MessagePump, type Messages, type PumpSink } from '../grpc/message-pump.js';
import { MessageQueue } from '../grpc/message-queue.js';
import { wholeMessage } from '../grpc/message-reader.js';
import { Metadata } from '../grpc/metadata.js';
import { GrpcError, Status, type StatusCode } from '../grpc/status.js';
import { ErrorCode, type StreamClosed } from '../http2/error-code.js';
import type { Http2Stream, StreamHandler } from '../http2/http2-stream.js';
import type { CallDeps } from './call-deps.js';
import type { GatePlace, MethodGate } from './method-gate.js';
import type { RequestHead } from './request-head.js';
import { refusalHeaders, responseHeaders, trailers } from './response-headers.js';
import type { ServerCall } from './server-call.js';

const NOTHING = new Uint8Array(0);
/** Up to this length, calls mostly share the strings of their headers. */
const USUAL_HEADER_BYTES = 1024;
const cancellations = new WeakMap<StreamClosed, GrpcError>();

/** Made once, because a stack costs more than a call. */
const deadlinePassed = new GrpcError(Status.DEADLINE_EXCEEDED, 'the deadline of the call has passed');

/** The calls of a lost connection share one error: there can be thousands, and a stack is slow to capture. */
function cancelledBy(cause: StreamClosed | undefined): GrpcError {
  const known = cause && cancellations.get(cause);
  if (known !== undefined) return known;
  const error = new GrpcError(Status.CANCELLED, 'the client cancelled the call or disconnected', { cause });
  // The frames of its stack would keep the first call in memory.
  error.stack = String(error);
  if (cause !== undefined) cancellations.set(cause, error);
  return error;
}

/** A handler returns this if it will call `respond` or `onError` itself. That saves a promise. */
export const RESPONDS_ITSELF = Symbol('responds itself');

/** The client of the call. */
export interface ClientEnd {
  /** The client's address. */
  readonly peer: string;
  /** The client's certificate as DER, if TLS has verified one. */
  readonly certificate?: Uint8Array | undefined;
  /** One of its calls has begun to wait at a gate. */
  onWaiting?(gate: MethodGate, timeoutMs: number | undefined): void;
}

type Owned = MessageInputOwner & MessageOutputOwner & PumpSink<unknown>;

export class ActiveCall implements ServerCall, StreamHandler, Expiring, Owned {
  readonly #client: ClientEnd;
  deadlineMs: number | undefined = undefined;
  /** Set once the call has entered the gate of its method. */
  place: GatePlace | undefined = undefined;
  readonly #deps: CallDeps;
  readonly #head: RequestHead;
  readonly #stream: Http2Stream;
  #isOver = false;
  #isStarted = false;
  /** The client has sent everything. */
  #isRequestEnded = false;
  /** The request of a unary or server-streaming call. */
  #request: unknown = undefined;
  #requestBytes: number | undefined = undefined;
  /** Instead of `#request`, until a gate lets the call start. */
  #payload: Uint8Array | undefined = undefined;
  #isPayloadOwned = false;
  #requests: MessageQueue<unknown> | undefined = undefined;
  #input: MessageInput | undefined = undefined;
  #output: MessageOutput | undefined = undefined;
  #pump: MessagePump<unknown> | undefined = undefined;
  #timer: WheelTimer | undefined = undefined;
  #abort: AbortController | undefined = undefined;
  #abortListeners: readonly (() => void)[] | undefined = undefined;
  /** Why the call has ended, if it was not answered. */
  #end: GrpcError | undefined = undefined;
  #metadata: Metadata | undefined = undefined;
  #trailer: Metadata | undefined = undefined;
  /** From `takeMemory`. */
  #releaseRequest: (() => void) | undefined = undefined;
  #releaseResponse: (() => void) | undefined = undefined;
  /** From `admit`. */
  #releaseTurn: (() => void) | undefined = undefined;

  constructor(deps: CallDeps, stream: Http2Stream, head: RequestHead, client: ClientEnd) {
    this.#deps = deps;
    this.#stream = stream;
    this.#head = head;
    this.#client = client;
  }

  get peer(): string {
    return this.#client.peer;
  }

  get authority(): string | undefined {
    const { headers } = this.#head;
    const at = headers.findIndex((text, n) => n % 2 === 0 && text === ':authority');
    return at < 0 ? undefined : headers[at + 1];
  }

  get connection(): object {
    return this.#client;
  }

  get stream(): Http2Stream {
    return this.#stream;
  }

  get path(): string {
    return this.#head.path;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  get isReaderBehind(): boolean {
    return this.#requests?.isEmpty === false;
  }

  get metadata(): Metadata {
    this.#head.metadata ??= Metadata.fromHeaders(this.#head.headers);
    this.#metadata ??= this.#head.metadata.copy();
    return this.#metadata;
  }

  get signal(): AbortSignal {
    if (this.#abort === undefined) {
      this.#abort = new AbortController();
      if (this.#end !== undefined) this.#abort.abort(this.#end);
    }
    return this.#abort.signal;
  }

  onAbort(listener: () => void): void {
    if (this.#end !== undefined) listener();
    else this.#abortListeners = this.#abortListeners?.concat(listener) ?? [listener];
  }

  sendMetadata(metadata: Metadata): void {
    if (this.#isOver) return;
    if (this.#isStarted) throw new Error('the response has already started');
    this.#start(metadata);
  }

  setTrailer(metadata: Metadata): void {
    this.#trailer = metadata;
  }

  /** Starts the call after its headers. `isEnd`: there are no messages. */
  begin(isEnd: boolean): void {
    this.#isRequestEnded = isEnd;
    const { kind } = this.#head.method;
    if (this.#head.isTimeoutAfterRequest !== true) this.#startDeadline();
    if (kind === 'clientStream' || kind === 'bidi') {
      this.#requests = new MessageQueue((heldBytes) => this.#onTaken(heldBytes));
      this.#run();
    }
    if (isEnd) this.onEnd();
  }

  /** gRPC does not use the trailers of requests. */
  onHeaders(_headers: HeaderList, isEnd: boolean): void {
    if (isEnd) this.onData(NOTHING, true);
  }

  onData(bytes: Uint8Array, isEnd: boolean): void {
    if (isEnd) this.#isRequestEnded = true;
    if (this.#isOver) {
      this.#stream.consumed(bytes.length);
      return;
    }
    if (isEnd && this.#input === undefined && this.#requests === undefined) {
      const payload = wholeMessage(bytes);
      if (payload !== undefined && payload.length <= this.#deps.options.messageBytesMax) {
        this.onMessage(payload, bytes.length, false);
        this.onEnd();
        return;
      }
    }
    try {
      this.#input ??= this.#createInput();
    } catch (error) {
      this.#stream.consumed(bytes.length);
      this.onError(error);
      return;
    }
    this.#input.push(bytes, isEnd);
    const { awaitedBytes } = this.#input;
    if (awaitedBytes > 0 && !this.#isOver)
      this.#releaseRequest ??= this.#deps.takeMemory?.('request', awaitedBytes, this);
  }

  onWritable(): void {
    this.#freeResponse();
    if (this.#output?.isBusy !== true) this.#pump?.onWritable();
  }

  onClose(error: StreamClosed | undefined): void {
    this.#freeResponse();
    if (this.#isOver) return;
    this.#isOver = true;
    this.place?.abandon();
    this.#release(cancelledBy(error));
  }

  onExpired(): void {
    this.place?.abandon();
    this.onError(deadlinePassed);
  }

  /** The gate lets the call run. */
  start(): void {
    const payload = this.#payload ?? NOTHING;
    this.#payload = undefined;
    this.#request = this.#decode(payload, this.#isPayloadOwned);
    if (this.#isOver) this.place?.leave();
    else this.#run();
  }

  /** The gate does not. */
  refuse(): void {
    const { gate } = this.#head;
    gate?.onRefused();
    this.#finish(gate?.refusal);
  }

  onConsumed(byteCount: number): void {
    this.#stream.consumed(byteCount);
  }

  onMessage(payload: Uint8Array, heldBytes: number, isOwned: boolean): void {
    const isGated = this.#head.gate !== undefined;
    const message = isGated ? undefined : this.#decode(payload, isOwned);
    if (this.#requests !== undefined && !this.#isOver) {
      this.#freeRequest();
      this.#requests.push(message, heldBytes);
      return;
    }
    this.#stream.consumed(heldBytes);
    if (this.#requestBytes !== undefined)
      this.onError(new GrpcError(Status.UNIMPLEMENTED, 'the client sent more than one message; this method takes one'));
    if (this.#isOver) return;
    this.#request = message;
    this.#requestBytes = payload.length;
    this.#payload = isGated ? payload : undefined;
    this.#isPayloadOwned = isOwned;
  }

  /** The client has sent everything. */
  onEnd(): void {
    if (this.#isOver) return;
    if (this.#head.isTimeoutAfterRequest === true) this.#startDeadline();
    if (this.#requests !== undefined) this.#requests.end();
    else if (this.#requestBytes !== undefined) this.#admit(this.#requestBytes);
    else this.onError(new GrpcError(Status.UNIMPLEMENTED, 'the client sent no message; this method takes one'));
  }

  /** An error of the handler, in the client's data, or because of the deadline. */
  onError(error: unknown): void {
    this.#fail(error, Status.UNKNOWN, 'the handler failed unexpectedly');
  }

  onSourceError(error: unknown): void {
    this.onError(error);
  }

  send(response: unknown): boolean {
    let payload: Uint8Array;
    try {
      payload = this.#head.method.response.encode(response);
    } catch (error) {
      this.#fail(error, Status.INTERNAL, 'bug in the server: it ran the call, but could not encode the response');
      return false;
    }
    this.#freeResponse();
    if (!this.#isOver) this.#releaseResponse = this.#deps.takeMemory?.('response', payload.length, this);
    if (this.#isOver) return false;
    if (this.#releaseResponse !== undefined) this.#stream.exemptFromLimit();
    if (!this.#isStarted) this.#start(undefined);
    const hasRoom = this.#output?.send(payload, false) ?? sendMessage(this.#stream, payload, false, false);
    if (hasRoom) this.#freeResponse();
    else this.place?.leave();
    return hasRoom;
  }

  /** Sends the only response, and ends the call. */
  respond(response: unknown): void {
    if (this.#isOver) return;
    this.send(response);
    this.#finish(undefined);
  }

  onAllSent(): void {
    this.#finish(undefined);
  }

  /**
   * Ends the call with an error. Anything but a GrpcError is a bug: the client gets `code` and `message`, the log gets
   * the error.
   */
  #fail(error: unknown, code: StatusCode, message: string): void {
    if (this.#isOver) return;
    const known = error instanceof GrpcError ? error : new GrpcError(code, message, { cause: error });
    this.#finish(known);
    if (known !== error) this.#deps.onError(error, this);
  }

  /** Ends the call if that fails. */
  #decode(payload: Uint8Array, isOwned: boolean): unknown {
    try {
      return this.#head.method.request.decode(payload, isOwned);
    } catch (error) {
      this.#fail(error, Status.INTERNAL, 'the request could not be decoded');
      return undefined;
    }
  }

  #startDeadline(): void {
    const { timeoutMs } = this.#head;
    if (timeoutMs === undefined) return;
    const { clock, timers } = this.#deps.runtime;
    this.deadlineMs = clock.now() + timeoutMs;
    this.#timer = new WheelTimer(this);
    timers.start(this.#timer, timeoutMs);
  }

  #freeRequest(): void {
    this.#releaseRequest?.();
    this.#releaseRequest = undefined;
  }

  #freeResponse(): void {
    this.#releaseResponse?.();
    this.#releaseResponse = undefined;
  }

  #onTaken(heldBytes: number): void {
    this.#stream.consumed(heldBytes);
    this.#input?.release();
  }

  #createInput(): MessageInput {
    const { compressions, messageBytesMax, tooLargeDetails } = this.#deps.options;
    const compression = findCompression(compressions, this.#head.encoding);
    return new MessageInput(this, { messageBytesMax, compression, tooLargeDetails });
  }

  #admit(bytes: number): void {
    const { admit } = this.#deps;
    if (this.#releaseRequest === undefined || admit === undefined) return this.#runOrEnter();
    this.#releaseTurn = admit(bytes, this, this.#runOrEnter.bind(this));
    if (this.#isOver) this.#releaseTurn();
  }

  #runOrEnter(): void {
    const { gate } = this.#head;
    if (gate === undefined) this.#run();
    else if (this.#payload !== undefined) this.#enter(gate, this.#payload);
  }

  #enter(gate: MethodGate, payload: Uint8Array): void {
    const { encoding = IDENTITY_ENCODING, headerBytes = 0, timeoutMs } = this.#head;
    // The memory was taken for the message as it arrived.
    const isCounted = this.#releaseRequest !== undefined && encoding === IDENTITY_ENCODING;
    const bytes = (isCounted ? 0 : payload.length) + (headerBytes > USUAL_HEADER_BYTES ? headerBytes : 0);
    const place = gate.enter(this.#client, payload, bytes, timeoutMs);
    this.place = place;
    if (place?.isRefused === true) return this.refuse();
    if (place?.isWaiting !== true) return this.start();
    place.waiter = this;
    this.#client.onWaiting?.(gate, timeoutMs);
    // A view would keep all that was read with it.
    if (!this.#isPayloadOwned) {
      this.#payload = allocateLike(payload, payload.length);
      this.#payload.set(payload);
    }
    this.#isPayloadOwned = true;
  }

  #run(): void {
    const { method } = this.#head;
    const request = this.#request;
    // A call can last forever, so don't keep its request and the memory to which that refers.
    this.#request = undefined;
    this.#freeRequest();
    try {
      switch (method.kind) {
        case 'unary':
          this.#answer(method.handle(request, this));
          break;
        case 'serverStream':
          this.#pumpOut(method.handle(request, this));
          break;
        case 'clientStream':
          if (this.#requests !== undefined) this.#answer(method.handle(this.#requests, this));
          break;
        case 'bidi':
          if (this.#requests !== undefined) this.#pumpOut(method.handle(this.#requests, this));
          break;
      }
    } catch (error) {
      this.onError(error);
    }
  }

  #answer(response: unknown): void {
    if (!(response instanceof Promise)) {
      if (response !== RESPONDS_ITSELF) this.respond(response);
      return;
    }
    response.then(
      (value) => this.#respondLater(value),
      (error: unknown) => this.onError(error),
    );
  }

  /** Like a `catch` after `then`, which would cost each call another promise. */
  #respondLater(response: unknown): void {
    try {
      this.respond(response);
    } catch (error) {
      this.onError(error);
    }
  }

  #pumpOut(responses: Messages<unknown>): void {
    this.#pump = new MessagePump(responses, this);
    if (this.#isOver) this.#pump.stop();
    else this.#pump.start();
  }

  #start(metadata: Metadata | undefined): void {
    this.#isStarted = true;
    this.#stream.sendHeaders(this.#responseHeaders(metadata), false);
  }

  #responseHeaders(metadata: Metadata | undefined): HeaderList {
    const { options, accepted } = this.#deps;
    const isCompressing = options.compressBytesMin !== Number.POSITIVE_INFINITY;
    const compression = isCompressing
      ? options.compressions.find(({ name }) => this.#head.acceptedEncodings.includes(name))
      : undefined;
    if (compression !== undefined) {
      this.#output = new MessageOutput(this.#stream, this, { compression, bytesMin: options.compressBytesMin });
    }
    const offered = this.#head.encoding === undefined ? undefined : accepted;
    return responseHeaders({ metadata, encoding: compression?.name, accepted: offered });
  }

  /** Sends the status, which ends the call for the client. */
  #finish(error: GrpcError | undefined): void {
    if (this.#isOver) return;
    this.#isOver = true;
    if (!this.#isStarted && error !== undefined) this.#sendLast(this.#errorHeaders(error));
    else {
      const list = trailers(error, this.#trailer);
      if (!this.#isStarted) this.#start(undefined);
      if (this.#output === undefined) this.#sendLast(list);
      else this.#output.afterMessages(() => this.#sendLast(list));
    }
    this.#release(error);
  }

  /** The whole response. Those of calls that have only waited are all the same. */
  #errorHeaders(error: GrpcError): HeaderList {
    if (this.#payload !== undefined) return refusalHeaders(error);
    return [...this.#responseHeaders(undefined), ...trailers(error, this.#trailer)];
  }

  #sendLast(headers: HeaderList): void {
    this.#stream.sendHeaders(headers, true);
    // The response is early, so the client need not send the rest (RFC 9113, 8.1).
    if (!this.#isRequestEnded) this.#stream.reset(ErrorCode.noError);
  }

  /** Stops everything that is still running. `error`: why there was no response. */
  #release(error: GrpcError | undefined): void {
    this.#end = error;
    this.#payload = undefined;
    if (this.#timer !== undefined) this.#deps.runtime.timers.cancel(this.#timer);
    this.#input?.stop();
    this.#releaseTurn?.();
    this.#freeRequest();
    if (error === undefined) this.#requests?.close();
    else {
      this.#requests?.abort(error);
      this.#pump?.stop();
      this.#abort?.abort(error);
      for (const listener of this.#abortListeners ?? []) listener();
    }
  }
}
