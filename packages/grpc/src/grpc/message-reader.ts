/**
 * Reads length-prefixed messages from the bytes of DATA frames: one flag octet, four octets of length, the message
 * (gRPC over HTTP/2, "Length-Prefixed-Message"). A message that is complete in one chunk is returned as a view. Others
 * are assembled in memory that grows with the received bytes, not with the announced length.
 */
import { allocateLike } from '../base/allocate-like.js';
import { GrpcError, Status } from './status.js';

/** Octets before each message. */
export const MESSAGE_PREFIX_BYTES = 5;
const FIRST_CAPACITY = 4_096;

/** Receives a message. `payload` is a view that is valid only during the call, unless `isOwned`. */
export type OnMessage = (payload: Uint8Array, isCompressed: boolean, isOwned: boolean) => void;

/** The payload, if the chunk is exactly one uncompressed message, as in most unary calls; otherwise undefined. */
export function wholeMessage(chunk: Uint8Array): Uint8Array | undefined {
  if (chunk.length < MESSAGE_PREFIX_BYTES || chunk[0] !== 0) return undefined;
  return lengthAt(chunk, 1) === chunk.length - MESSAGE_PREFIX_BYTES ? chunk.subarray(MESSAGE_PREFIX_BYTES) : undefined;
}

/** Reads one direction of one call. */
export class MessageReader {
  readonly #messageBytesMax: number;
  readonly #prefix = new Uint8Array(MESSAGE_PREFIX_BYTES);
  #prefixEnd = 0;
  #messageBytes = 0;
  #message: Uint8Array | undefined;
  #messageEnd = 0;

  constructor(options: { readonly messageBytesMax: number }) {
    this.#messageBytesMax = options.messageBytesMax;
  }

  /** Whether there is no incomplete message, as required at the end of a stream. */
  get isEmpty(): boolean {
    return this.#prefixEnd === 0;
  }

  /** The announced size of the incomplete message; 0 without one. */
  get awaitedBytes(): number {
    return this.#prefixEnd === MESSAGE_PREFIX_BYTES ? this.#messageBytes : 0;
  }

  /**
   * Adds the next bytes, in any pieces. Throws GrpcError RESOURCE_EXHAUSTED if a message is too large, before storing
   * any of it, and INTERNAL for an unknown flag. Don't call this again after an error.
   */
  push(bytes: Uint8Array, onMessage: OnMessage): void {
    let at = 0;
    while (at < bytes.length) {
      if (this.#prefixEnd === 0 && bytes.length - at >= MESSAGE_PREFIX_BYTES) {
        const length = this.#checkPrefix(bytes, at);
        const start = at + MESSAGE_PREFIX_BYTES;
        if (start + length <= bytes.length) {
          at = start + length;
          onMessage(bytes.subarray(start, at), bytes[start - MESSAGE_PREFIX_BYTES] === 1, false);
          continue;
        }
      }
      at = this.#fillPrefix(bytes, at);
      if (this.#prefixEnd < MESSAGE_PREFIX_BYTES) return;
      at = this.#fillMessage(bytes, at);
      if (this.#messageEnd < this.#messageBytes) return;
      this.#finish(onMessage);
    }
  }

  #fillPrefix(bytes: Uint8Array, from: number): number {
    if (this.#prefixEnd === MESSAGE_PREFIX_BYTES) return from;
    let at = from;
    while (this.#prefixEnd < MESSAGE_PREFIX_BYTES && at < bytes.length)
      this.#prefix[this.#prefixEnd++] = bytes[at++] ?? 0;
    if (this.#prefixEnd === MESSAGE_PREFIX_BYTES) this.#messageBytes = this.#checkPrefix(this.#prefix, 0);
    return at;
  }

  #fillMessage(bytes: Uint8Array, from: number): number {
    const take = Math.min(this.#messageBytes - this.#messageEnd, bytes.length - from);
    const message = this.#withRoom(bytes, this.#messageEnd + take);
    message.set(bytes.subarray(from, from + take), this.#messageEnd);
    this.#messageEnd += take;
    return from + take;
  }

  /**
   * Doubles the memory when needed, so it stays below twice the received bytes. The sizes are halves, quarters and so on
   * of the message's. So less than that size is copied, also for a message just above a power of two.
   */
  #withRoom(like: Uint8Array, byteCount: number): Uint8Array {
    const old = this.#message;
    if (old !== undefined && old.length >= byteCount) return old;
    let capacity = this.#messageBytes;
    while (capacity >= 2 * Math.max(FIRST_CAPACITY, byteCount)) capacity = Math.ceil(capacity / 2);
    const grown = allocateLike(like, capacity);
    if (old !== undefined) grown.set(old.subarray(0, this.#messageEnd));
    this.#message = grown;
    return grown;
  }

  #finish(onMessage: OnMessage): void {
    const payload = this.#message ?? new Uint8Array(0);
    const isCompressed = this.#prefix[0] === 1;
    this.#prefixEnd = 0;
    this.#message = undefined;
    this.#messageEnd = 0;
    onMessage(payload, isCompressed, true);
  }

  #checkPrefix(bytes: Uint8Array, at: number): number {
    const flag = bytes[at] ?? 0;
    if (flag > 1)
      throw new GrpcError(Status.INTERNAL, `invalid gRPC message: its compression flag is ${flag}; allowed: 0 or 1`);
    const length = lengthAt(bytes, at + 1);
    if (length > this.#messageBytesMax) {
      throw new GrpcError(
        Status.RESOURCE_EXHAUSTED,
        `message of ${length} bytes is over the limit of ${this.#messageBytesMax}`,
      );
    }
    return length;
  }
}

function lengthAt(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at] ?? 0) << 24) | ((bytes[at + 1] ?? 0) << 16);
  return (high | ((bytes[at + 2] ?? 0) << 8) | (bytes[at + 3] ?? 0)) >>> 0;
}
