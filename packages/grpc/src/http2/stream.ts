/**
 * The state of a stream (RFC 9113 section 5.1). The parts of a connection use its fields; the layer above sees it as an
 * {@link Http2Stream}.
 */
import type { HeaderList } from '../base/header-list.js';
import type { ErrorCode, StreamClosed } from './error-code.js';
import type { Http2Stream, StreamHandler } from './http2-stream.js';
import type { ReceiveWindow } from './receive-window.js';

/** The part of the connection that its streams call. */
export interface StreamOwner {
  sendHeaders(stream: Stream, headers: HeaderList, end: boolean): void;
  sendData(stream: Stream, bytes: Uint8Array, end: boolean): boolean;
  consumed(stream: Stream, byteCount: number): void;
  exemptFromLimit(stream: Stream): void;
  reset(stream: Stream, code: ErrorCode): void;
}

/** Created when its HEADERS are received or sent, so an `idle` stream has no object. */
export class Stream implements Http2Stream {
  readonly id: number;
  readonly #owner: StreamOwner;
  handler: StreamHandler | undefined;

  /** The peer has sent END_STREAM. */
  isRemoteEnded = false;
  /** This side's END_STREAM was written. */
  isLocalEnded = false;
  /** This side's END_STREAM was requested. It may wait for queued data. */
  isEnding = false;
  isClosed = false;
  /** The argument for `onClose`. */
  closeError: StreamClosed | undefined = undefined;

  /** Server: when its headers were read. */
  openedMs = 0;
  /** Headers have arrived, other than 1xx and trailers. */
  hasHeaders = false;
  /** The number of the connection's write with this side's first headers; 0 while there are none. */
  headersWrite = 0;
  /** Client: the request was HEAD, so its response has no body. */
  isHead = false;
  /** The `content-length` of the received message; -1 if it is missing. */
  contentLength = -1;
  receivedBytes = 0;
  /** Bytes that the layer above has not processed yet. */
  unconsumedBytes = 0;
  /** Created with the first DATA frame that is not the last. */
  receiveWindow: ReceiveWindow | undefined = undefined;
  isPaused = false;

  /** How much may be sent; negative after the peer has lowered its setting. */
  sendWindowBytes: number;
  /** Data that waits for window, from `queueHead` on. `queueOffset` bytes of the first chunk are sent. */
  queue: Uint8Array[] | undefined = undefined;
  queueHead = 0;
  queueOffset = 0;
  queuedBytes = 0;
  /** See `exemptFromLimit`. */
  isExempt = false;
  /** Trailers that wait for the queue. */
  trailers: HeaderList | undefined = undefined;
  /** RST_STREAM(NO_ERROR) was requested, but this side's END_STREAM is still waiting. */
  isResetAfterEnd = false;
  /** `sendData` has returned false. */
  wantsWritable = false;
  /** Checks of the stall timer since the last progress. */
  stalledLooks = 0;
  /** Neighbours in the ring of streams that can send. */
  nextReady: Stream | undefined = undefined;
  previousReady: Stream | undefined = undefined;

  constructor(id: number, owner: StreamOwner, sendWindowBytes: number, handler: StreamHandler | undefined) {
    this.id = id;
    this.#owner = owner;
    this.sendWindowBytes = sendWindowBytes;
    this.handler = handler;
  }

  sendHeaders(headers: HeaderList, end: boolean): void {
    this.#owner.sendHeaders(this, headers, end);
  }

  sendData(bytes: Uint8Array, end: boolean): boolean {
    return this.#owner.sendData(this, bytes, end);
  }

  consumed(byteCount: number): void {
    this.#owner.consumed(this, byteCount);
  }

  pause(): number {
    this.isPaused = true;
    return this.receiveWindow?.sizeBytes ?? 0;
  }

  resume(): void {
    this.isPaused = false;
    this.consumed(0);
  }

  exemptFromLimit(): void {
    this.#owner.exemptFromLimit(this);
  }

  reset(code: ErrorCode): void {
    this.#owner.reset(this, code);
  }
}
