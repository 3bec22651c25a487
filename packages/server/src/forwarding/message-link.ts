/**
 * One end of a connection for forwarded requests. The messages of a turn share a frame. They are encoded only when the
 * socket has room, so an event that many watches wait for is in memory once.
 */
import type { Clock } from '../env/env.js';
import { FRAME_HEADER_BYTES, FrameType, sealFrame } from '../transport/frame.js';
import type { FrameLink, FrameLinkHandler } from '../transport/frame-link.js';
import { ByteReader, UnknownKindError } from '../transport/wire.js';
import { type Message, readMessage, writeMessage } from './messages.js';
import { ValueWriter } from './value-codec.js';

/** A frame ends at this size. The largest message, an event with two values, still fits below the limit of frames. */
const FRAME_BYTES = 4.5 * 1024 * 1024;

export interface MessageLinkOwner<Queued> {
  /** The message to send now; undefined if there is none any more. */
  messageOf(queued: Queued): Message<Uint8Array> | undefined;
  /** May throw a ProtocolError, which closes the link. */
  onMessage(message: Message): void;
  /** After every attempt to send what is queued. */
  onFlushed?(isCongested: boolean): void;
  onClosed(reason: string): void;
}

/** Queues messages until it has a link. */
export class MessageLink<Queued> implements FrameLinkHandler {
  readonly #clock: Clock;
  readonly #owner: MessageLinkOwner<Queued>;
  readonly #writer = new ValueWriter('keep');
  #link: FrameLink | undefined;
  #queue: Queued[] = [];
  #isDue = false;
  #isCongested = false;

  constructor(clock: Clock, owner: MessageLinkOwner<Queued>) {
    this.#clock = clock;
    this.#owner = owner;
  }

  get link(): FrameLink | undefined {
    return this.#link;
  }

  attach(link: FrameLink): this {
    this.#link = link;
    this.#schedule();
    return this;
  }

  send(queued: Queued): void {
    this.#queue.push(queued);
    this.#schedule();
  }

  onFrame(type: number, body: Uint8Array): void {
    if (type !== FrameType.forwarded) throw new UnknownKindError(`frame type ${type} among forwarded requests`);
    for (const reader = new ByteReader(body); reader.left > 0;) this.#owner.onMessage(readMessage(reader));
  }

  onDrain(): void {
    this.#isCongested = false;
    this.#schedule();
  }

  onClosed(reason: string): void {
    this.#queue = [];
    this.#owner.onClosed(reason);
  }

  #schedule(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#clock.defer(this.#flush);
  }

  /** One frame per turn. */
  readonly #flush = (): void => {
    this.#isDue = false;
    const link = this.#link;
    if (link === undefined || link.isClosing || this.#isCongested) return;
    const writer = this.#writer;
    writer.length = 0;
    writer.skip(FRAME_HEADER_BYTES);
    let count = 0;
    for (const queued of this.#queue) {
      if (writer.length >= FRAME_BYTES) break;
      const message = this.#owner.messageOf(queued);
      if (message !== undefined) writeMessage(writer, message);
      count += 1;
    }
    this.#queue = this.#queue.slice(count);
    if (writer.length > FRAME_HEADER_BYTES) {
      const frame = writer.take();
      sealFrame(frame, FrameType.forwarded, frame.length);
      this.#isCongested = !link.write(frame);
    }
    if (this.#queue.length > 0) this.#schedule();
    this.#owner.onFlushed?.(this.#isCongested || this.#queue.length > 0);
  };
}
