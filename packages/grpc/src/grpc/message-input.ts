/**
 * Reads the messages of one direction of a call: DATA in any pieces becomes messages, decompressed and in order. A
 * complete message uses up flow-control window until the owner returns it. A message may be larger than the window, so
 * the window of its first parts is returned at once, unless the reader is behind. So a peer can make this side store at
 * most one window and one message.
 */
import { type Compression, IDENTITY_ENCODING } from './encoding.js';
import { MessageReader, MESSAGE_PREFIX_BYTES, type OnMessage } from './message-reader.js';
import { GrpcError, Status } from './status.js';

/** Receives events in order; none follow after `onEnd` or `onError`. */
export interface MessageInputOwner {
  /**
   * `payload` is valid only during the call, unless `isOwned`. The owner returns `heldBytes` of window once it is done
   * with the message.
   */
  onMessage(payload: Uint8Array, heldBytes: number, isOwned: boolean): void;
  /** The peer has sent everything. */
  onEnd(): void;
  /** The bytes violate the protocol or a limit. */
  onError(error: unknown): void;
  /** This much window can be returned at once. */
  onConsumed(byteCount: number): void;
  /** Whether messages are waiting for the reader. When that changes, the owner calls {@link MessageInput.release}. */
  readonly isReaderBehind: boolean;
}

export interface MessageInputOptions {
  readonly messageBytesMax: number;
  /** The compression in the sender's `grpc-encoding`; undefined for identity. */
  readonly compression: Compression | undefined;
  /** Details for the error of a message that is too large, before or after decompression. */
  readonly tooLargeDetails?: Uint8Array;
}

/**
 * The compression with the name in `grpc-encoding`; undefined for identity. Throws GrpcError UNIMPLEMENTED for unknown
 * names.
 */
export function findCompression(
  compressions: readonly Compression[],
  encoding: string | undefined,
): Compression | undefined {
  if (encoding === undefined || encoding === IDENTITY_ENCODING) return undefined;
  const found = compressions.find(({ name }) => name === encoding);
  if (found !== undefined) return found;
  throw new GrpcError(Status.UNIMPLEMENTED, `message encoding "${encoding}" is not supported`);
}

export class MessageInput {
  readonly #owner: MessageInputOwner;
  readonly #options: MessageInputOptions;
  readonly #reader: MessageReader;
  /** Events that wait, in order, for a decompression in another thread. */
  #waiting: (() => void)[] | undefined;
  #isOver = false;
  /** Bytes of the current chunk that don't belong to a complete message yet. */
  #chunkBytes = 0;
  /** Window that earlier chunks of an incomplete message use up. */
  #partBytes = 0;
  readonly #onRead: OnMessage = (payload, isCompressed, isOwned) => this.#take(payload, isCompressed, isOwned);

  constructor(owner: MessageInputOwner, options: MessageInputOptions) {
    this.#owner = owner;
    this.#options = options;
    this.#reader = new MessageReader(options);
  }

  /** See {@link MessageReader.awaitedBytes}. */
  get awaitedBytes(): number {
    return this.#reader.awaitedBytes;
  }

  /** Adds the next bytes. Calls the owner's callbacks during this call, unless a decompression takes longer. */
  push(bytes: Uint8Array, isEnd: boolean): void {
    if (this.#isOver) {
      this.#owner.onConsumed(bytes.length);
      return;
    }
    this.#chunkBytes = bytes.length;
    try {
      this.#reader.push(bytes, this.#onRead);
    } catch (error) {
      this.#inOrder(() => this.#fail(error));
    }
    // The rest belongs to an incomplete message.
    this.#partBytes += this.#chunkBytes;
    this.#chunkBytes = 0;
    this.release();
    if (isEnd) this.#inOrder(() => this.#end());
  }

  /** Returns the window of an incomplete message, unless others wait before it. */
  release(): void {
    if (this.#partBytes === 0) return;
    if (!this.#isOver && (this.#waiting !== undefined || this.#owner.isReaderBehind)) return;
    const partBytes = this.#partBytes;
    this.#partBytes = 0;
    this.#owner.onConsumed(partBytes);
  }

  /** Stops all events. */
  stop(): void {
    this.#isOver = true;
    this.#waiting = undefined;
    this.release();
  }

  #take(payload: Uint8Array, isCompressed: boolean, isOwned: boolean): void {
    const fromChunk = Math.min(payload.length + MESSAGE_PREFIX_BYTES, this.#chunkBytes);
    const held = this.#partBytes + fromChunk;
    this.#partBytes = 0;
    this.#chunkBytes -= fromChunk;
    if (this.#isOver) {
      this.#owner.onConsumed(held);
      return;
    }
    if (this.#waiting !== undefined) {
      const kept = isOwned ? payload : payload.slice();
      this.#waiting.push(() => this.#open(kept, isCompressed, held, true));
    } else this.#open(payload, isCompressed, held, isOwned);
  }

  #open(payload: Uint8Array, isCompressed: boolean, held: number, isOwned: boolean): void {
    if (!isCompressed) {
      this.#owner.onMessage(payload, held, isOwned);
      return;
    }
    const { compression, messageBytesMax } = this.#options;
    if (compression === undefined) {
      this.#owner.onConsumed(held);
      this.#fail(new GrpcError(Status.INTERNAL, 'compressed message without a grpc-encoding header'));
      return;
    }
    let result: Uint8Array | Promise<Uint8Array>;
    try {
      result = compression.decompress(payload, messageBytesMax);
    } catch (error) {
      this.#owner.onConsumed(held);
      this.#fail(error);
      return;
    }
    if (!(result instanceof Promise)) {
      this.#owner.onMessage(result, held, true);
      return;
    }
    this.#waiting ??= [];
    result.then(
      (opened) => this.#resume(() => this.#owner.onMessage(opened, held, true)),
      (error: unknown) => this.#resume(() => this.#fail(error)),
    );
  }

  #inOrder(run: () => void): void {
    if (this.#waiting === undefined) run();
    else this.#waiting.push(run);
  }

  /** Runs the event after a decompression, then the waiting ones, up to the next decompression. */
  #resume(first: () => void): void {
    if (this.#isOver) return;
    const waiting = this.#waiting ?? [];
    this.#waiting = undefined;
    first();
    for (let at = 0; at < waiting.length && !this.#isOver; at += 1) {
      waiting[at]?.();
      if (this.#isNowWaiting()) {
        this.#waiting = waiting.slice(at + 1);
        return;
      }
    }
    this.release();
  }

  #isNowWaiting(): boolean {
    return this.#waiting !== undefined;
  }

  #end(): void {
    if (this.#isOver) return;
    if (!this.#reader.isEmpty) {
      this.#fail(new GrpcError(Status.INTERNAL, 'the stream ended within a message'));
      return;
    }
    this.#isOver = true;
    this.#owner.onEnd();
  }

  #fail(error: unknown): void {
    if (this.#isOver) return;
    this.stop();
    const { tooLargeDetails: details } = this.#options;
    const isTooLarge = error instanceof GrpcError && error.code === Status.RESOURCE_EXHAUSTED;
    this.#owner.onError(isTooLarge && details?.length ? new GrpcError(error.code, error.message, { details }) : error);
  }
}
