/**
 * Sends the messages of one direction of a call: compresses them if agreed, adds their prefix and keeps their order.
 */
import type { Http2Stream } from '../http2/http2-stream.js';
import type { Compression } from './encoding.js';
import { frameForSending, messagePrefix } from './message-writer.js';

/** Up to this size, copying is cheaper than sending a separate chunk. */
const COPY_BYTES_MAX = 16 * 1024;
const EMPTY_MESSAGE = new Uint8Array(5);

/** Sends one message. False if the caller has to wait before the next one. */
export function sendMessage(stream: Http2Stream, payload: Uint8Array, isCompressed: boolean, isEnd: boolean): boolean {
  if (payload.length === 0) return stream.sendData(EMPTY_MESSAGE, isEnd);
  if (payload.length <= COPY_BYTES_MAX) return stream.sendData(frameForSending(payload, isCompressed), isEnd);
  stream.sendData(messagePrefix(payload.length, isCompressed), false);
  return stream.sendData(payload, isEnd);
}

/** Smaller messages are not compressed. */
export interface OutputCompression {
  readonly compression: Compression;
  readonly bytesMin: number;
}

export interface MessageOutputOwner {
  /** Called after `send` has returned false because of a slow compression, when the next message can be sent. */
  onWritable(): void;
  /** A message could not be compressed. Nothing more will be sent. */
  onError(error: unknown): void;
}

/** For calls with compression. */
export class MessageOutput {
  readonly #stream: Http2Stream;
  readonly #owner: MessageOutputOwner;
  readonly #agreed: OutputCompression;
  /** Only the end can follow the message that is being compressed, since the owner waits. */
  #isCompressing = false;
  #afterwards: (() => void) | undefined;

  constructor(stream: Http2Stream, owner: MessageOutputOwner, agreed: OutputCompression) {
    this.#stream = stream;
    this.#owner = owner;
    this.#agreed = agreed;
  }

  /** Sends one message. False if the caller has to wait for `onWritable` of the owner or the stream. */
  send(payload: Uint8Array, isEnd: boolean): boolean {
    const { compression, bytesMin } = this.#agreed;
    if (payload.length < bytesMin) return sendMessage(this.#stream, payload, false, isEnd);
    const result = compression.compress(payload);
    if (!(result instanceof Promise)) return sendMessage(this.#stream, result, true, isEnd);
    this.#isCompressing = true;
    result.then(
      (packed) => this.#resume(packed, isEnd),
      (error: unknown) => this.#owner.onError(error),
    );
    return false;
  }

  /** Calls `run` once all messages were given to the stream, which may be at once. */
  afterMessages(run: () => void): void {
    if (this.#isCompressing) this.#afterwards = run;
    else run();
  }

  /** Whether a message is being compressed. Then the next one has to wait, even if the stream is writable. */
  get isBusy(): boolean {
    return this.#isCompressing;
  }

  #resume(packed: Uint8Array, isEnd: boolean): void {
    this.#isCompressing = false;
    const isWritable = sendMessage(this.#stream, packed, true, isEnd);
    const afterwards = this.#afterwards;
    this.#afterwards = undefined;
    if (afterwards !== undefined) afterwards();
    else if (isWritable) this.#owner.onWritable();
  }
}
