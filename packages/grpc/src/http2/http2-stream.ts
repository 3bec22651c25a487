/** A stream, as clients and servers use it. Only types. */
import type { HeaderList } from '../base/header-list.js';
import type { ErrorCode, StreamClosed } from './error-code.js';

/** A stream. Calls on a closed one do nothing. They never call the handler before they return. */
export interface Http2Stream {
  readonly id: number;
  /** Data that waits for window, or for the connection. */
  readonly queuedBytes?: number;
  /**
   * Sends the response's headers (server) or trailers. After `end` nothing more may be sent. Trailers wait for queued
   * data.
   */
  sendHeaders(headers: HeaderList, end: boolean): void;
  /**
   * Up to 4 KiB are copied; don't change more `bytes` until they are sent. False above the high-water mark; then
   * `onWritable` follows.
   */
  sendData(bytes: Uint8Array, end: boolean): boolean;
  /** Returns window for bytes from `onData` that were processed. Until then the peer has to wait. */
  consumed(byteCount: number): void;
  /**
   * Gives the stream no more window until `resume`; `consumed` still returns that of the connection, so other streams go
   * on. Returns how many bytes can still arrive, at most.
   */
  pause(): number;
  resume(): void;
  /** For data whose memory the caller limits: it does not count for `connectionSendBytesMax`, until the queue is sent. */
  exemptFromLimit(): void;
  /** Sends RST_STREAM and drops what is queued. `onClose` follows at the end of the turn. */
  reset(code: ErrorCode): void;
}

/** Receives the events of a stream. Each callback may call the stream. */
export interface StreamHandler {
  /**
   * A client gets the response's headers, then trailers if there are any. A server gets only trailers. 1xx responses
   * are left out.
   */
  onHeaders(headers: HeaderList, end: boolean): void;
  /** The view is valid only during the call. Empty only with `end`. */
  onData(bytes: Uint8Array, end: boolean): void;
  /** Follows a `sendData` that returned false, when there is room again. */
  onWritable(): void;
  /** Called once, as the last event. Undefined if both sides have sent everything. */
  onClose(error: StreamClosed | undefined): void;
}
