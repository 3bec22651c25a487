/**
 * An HTTP/2 stream as a request and a response like those of `node:http`, so that one route serves both versions. What
 * HTTP/2 does not have, such as the header `Connection`, is left out.
 */
import { Buffer } from 'node:buffer';
import type { IncomingHttpHeaders } from 'node:http';
import { Readable, Writable } from 'node:stream';
import { ErrorCode, type HeaderList, type Http2Stream, type StreamHandler } from '@kvorum/grpc';
import type { Clock, Timer } from '../../env/env.js';
import type { HttpRequest, HttpResponse } from './exchange.js';

/** Headers that HTTP/2 forbids (RFC 9113, 8.2.2). */
const connectionHeaders: ReadonlySet<string> = new Set(['connection', 'keep-alive', 'transfer-encoding', 'upgrade']);
/** Statuses without a body. */
const bodylessStatuses: ReadonlySet<number> = new Set([204, 304]);
/** Time for the last data to be sent before a stream is reset. */
const BREAK_OFF_MS = 50;
const nothing = new Uint8Array(0);

export interface StreamContext {
  readonly clock: Clock;
  /** The client's connection: the same object for all its requests. */
  readonly socket: HttpRequest['socket'];
  /** Time limit for the whole request to arrive. */
  readonly receiveTimeoutMs: number;
  /** Called if it has not arrived in time. */
  onTooSlow(response: HttpResponse): void;
}

/** Passes request and response to `serve`, and returns the handler for the rest of the request. */
export function takeStream(
  context: StreamContext,
  stream: Http2Stream,
  headers: HeaderList,
  isEnd: boolean,
  serve: (request: HttpRequest, response: HttpResponse, isContinueExpected: boolean) => void,
): StreamHandler {
  const request = new StreamRequest(stream, headers, isEnd, context.socket);
  const response = new StreamResponse(stream, request, context.clock);
  const slow = isEnd ? undefined : context.clock.setTimer(context.receiveTimeoutMs, () => context.onTooSlow(response));
  serve(request, response, request.headers.expect !== undefined);
  return new StreamEnds(request, response, slow);
}

/** Passes on what the client sends. */
class StreamEnds implements StreamHandler {
  readonly #request: StreamRequest;
  readonly #response: StreamResponse;
  readonly #slow: Timer | undefined;

  constructor(request: StreamRequest, response: StreamResponse, slow: Timer | undefined) {
    this.#request = request;
    this.#response = response;
    this.#slow = slow;
  }

  /** Trailers are ignored. */
  onHeaders(_headers: HeaderList, isEnd: boolean): void {
    this.onData(nothing, isEnd);
  }

  onData(bytes: Uint8Array, isEnd: boolean): void {
    if (isEnd) this.#slow?.cancel();
    this.#request.receive(bytes, isEnd);
  }

  onWritable(): void {
    this.#response.resume();
  }

  onClose(): void {
    this.#slow?.cancel();
    this.#response.destroy();
    this.#request.destroy();
  }
}

class StreamRequest extends Readable implements HttpRequest {
  readonly httpVersion = '2';
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly socket: HttpRequest['socket'];
  complete: boolean;
  readonly stream: Http2Stream;
  /** Bytes that were not yet returned to the client's flow-control window. */
  #heldBytes = 0;

  constructor(stream: Http2Stream, list: HeaderList, isEnd: boolean, socket: HttpRequest['socket']) {
    super();
    this.stream = stream;
    this.socket = socket;
    this.complete = isEnd;
    const fields = new Map<string, string>();
    for (let at = 0; at + 1 < list.length; at += 2) {
      const [name = '', value = ''] = list.slice(at, at + 2);
      const before = fields.get(name);
      fields.set(name, before === undefined ? value : `${before}${name === 'cookie' ? '; ' : ', '}${value}`);
    }
    this.method = fields.get(':method') ?? '';
    this.url = fields.get(':path') ?? '/';
    const host = fields.get(':authority') ?? fields.get('host');
    const named = [...fields].filter(([name]) => !name.startsWith(':'));
    this.headers = Object.fromEntries(host === undefined ? named : [...named, ['host', host]]);
    if (isEnd) this.push(null);
  }

  receive(bytes: Uint8Array, isEnd: boolean): void {
    this.complete = isEnd;
    this.#heldBytes += bytes.length;
    // The view is only valid during the call.
    if (bytes.length > 0 && this.push(Buffer.from(bytes))) this.#giveBack();
    if (isEnd) this.push(null);
  }

  override _read(): void {
    this.#giveBack();
  }

  #giveBack(): void {
    if (this.#heldBytes > 0) this.stream.consumed(this.#heldBytes);
    this.#heldBytes = 0;
  }
}

class StreamResponse extends Writable implements HttpResponse {
  statusCode = 200;
  headersSent = false;
  readonly socket = { destroySoon: () => void this.#clock.setTimer(BREAK_OFF_MS, () => this.destroy()) };
  readonly #stream: Http2Stream;
  readonly #request: StreamRequest;
  readonly #clock: Clock;
  /** Sent with the first piece of the body, because a response without one ends with its headers. */
  #head: HeaderList | undefined;
  /** Continues with the next write. */
  #onTaken: (() => void) | undefined;

  constructor(stream: Http2Stream, request: StreamRequest, clock: Clock) {
    super();
    this.#stream = stream;
    this.#request = request;
    this.#clock = clock;
    this.on('error', () => undefined);
  }

  writeContinue(): void {
    this.#stream.sendHeaders([':status', '100'], false);
  }

  writeHead(status: number, headers: readonly string[]): void {
    this.statusCode = status;
    this.headersSent = true;
    const list = [':status', String(status), 'date', new Date(this.#clock.wallMs()).toUTCString()];
    for (let at = 0; at + 1 < headers.length; at += 2) {
      const name = (headers[at] ?? '').toLowerCase();
      if (!connectionHeaders.has(name)) list.push(name, headers[at + 1] ?? '');
    }
    this.#head = list;
  }

  /** The client accepts more data. */
  resume(): void {
    const onTaken = this.#onTaken;
    this.#onTaken = undefined;
    onTaken?.();
  }

  override _write(chunk: Uint8Array, _encoding: string, onTaken: () => void): void {
    if (this.#request.method === 'HEAD' || bodylessStatuses.has(this.statusCode)) {
      onTaken();
      return;
    }
    this.#sendHead(false);
    if (this.#stream.sendData(chunk, false)) onTaken();
    else this.#onTaken = onTaken;
  }

  override _final(onDone: () => void): void {
    if (!this.#sendHead(true)) this.#stream.sendData(nothing, true);
    // The rest of the request is no longer needed (RFC 9113, 8.1).
    if (!this.#request.complete) this.#stream.reset(ErrorCode.noError);
    onDone();
  }

  /** An incomplete response must not look complete. */
  override _destroy(error: Error | null, onDone: (error?: Error | null) => void): void {
    if (!this.writableFinished) this.#stream.reset(ErrorCode.internalError);
    this.resume();
    onDone(error);
  }

  #sendHead(isEnd: boolean): boolean {
    const head = this.#head;
    this.#head = undefined;
    if (head === undefined) return false;
    this.#stream.sendHeaders(head, isEnd);
    return true;
  }
}
