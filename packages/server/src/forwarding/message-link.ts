/**
 * One end of a connection for forwarded requests. The messages of a turn share a frame. On a full line, each shard
 * has a frame of its own, and the shards take turns (flow-control.ts). Messages are encoded only while few bytes wait, so
 * an event that many watches wait for is in memory once.
 */
import type { Clock } from '../env/env.js';
import { encodeFrame, FRAME_HEADER_BYTES, FrameType, sealFrame } from '../transport/frame.js';
import type { FrameLink, FrameLinkHandler } from '../transport/frame-link.js';
import { ByteReader, UnknownKindError } from '../transport/wire.js';
import { type Message, readMessage, writeMessage } from './messages.js';
import { ValueWriter } from './value-codec.js';

/** A turn encodes about this much. The largest message, an event with two values, still fits below the limit of frames. */
const TURN_BYTES = 4.5 * 1024 * 1024;
/** A shard with nothing waiting may encode this much, whatever the others have done. */
const SHARE_BYTES = 64 * 1024;

export interface MessageLinkOwner<Queued> {
  /** The message to send now; undefined if there is none any more. */
  messageOf(queued: Queued): Message<Uint8Array> | undefined;
  /** May throw a ProtocolError, which closes the link. */
  onMessage(message: Message): void;
  /** After every attempt to send what is queued. */
  onFlushed?(isCongested: boolean): void;
  onClosed(reason: string): void;
}

/** The bytes of one shard's messages. */
interface Span {
  readonly shard: number;
  readonly start: number;
  readonly end: number;
}

/** Queues messages until it has a link. */
export class MessageLink<Queued> implements FrameLinkHandler {
  readonly #clock: Clock;
  readonly #owner: MessageLinkOwner<Queued>;
  readonly #writer = new ValueWriter('keep');
  /** By shard, in the order of their turns. */
  readonly #queues = new Map<number, Queued[]>();
  #link: FrameLink | undefined;
  #isDue = false;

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

  /** The messages of a shard keep their order. */
  send(shard: number, queued: Queued): void {
    this.#queues.getOrInsertComputed(shard, () => []).push(queued);
    this.#schedule();
  }

  onFrame(type: number, body: Uint8Array): void {
    if (type !== FrameType.forwarded) throw new UnknownKindError(`frame type ${type} among forwarded requests`);
    for (const reader = new ByteReader(body); reader.left > 0;) this.#owner.onMessage(readMessage(reader));
  }

  onDrain(): void {
    this.#schedule();
  }

  onClosed(reason: string): void {
    this.#queues.clear();
    this.#owner.onClosed(reason);
  }

  #schedule(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#clock.defer(this.#flush);
  }

  readonly #flush = (): void => {
    this.#isDue = false;
    const link = this.#link;
    if (link === undefined || link.isClosing) return;
    const writer = this.#writer;
    const freeBytes = TURN_BYTES - link.queuedBytes;
    const spans: Span[] = [];
    writer.length = 0;
    writer.skip(FRAME_HEADER_BYTES);
    for (const [shard, queue] of [...this.#queues]) {
      const start = writer.length;
      if (start >= freeBytes && !link.flow?.waitsBehindOthers(shard)) continue;
      this.#encode(shard, queue, Math.max(freeBytes, start + SHARE_BYTES));
      if (writer.length > start) spans.push({ shard, start, end: writer.length });
    }
    if (spans.length > 0) {
      write(link, writer.take(), spans);
      if (this.#queues.size > 0) this.#schedule();
    }
    this.#owner.onFlushed?.(this.#queues.size > 0 || link.queuedBytes >= TURN_BYTES);
  };

  /** Stops after `endBytes`. The rest of the queue then has its turn after the others. */
  #encode(shard: number, queue: Queued[], endBytes: number): void {
    const writer = this.#writer;
    let count = 0;
    for (const queued of queue) {
      const message = this.#owner.messageOf(queued);
      if (message !== undefined) writeMessage(writer, message);
      count += 1;
      if (writer.length >= endBytes) break;
    }
    this.#queues.delete(shard);
    if (count < queue.length) this.#queues.set(shard, queue.slice(count));
  }
}

function write(link: FrameLink, frame: Uint8Array, spans: readonly Span[]): void {
  if (frame.length <= (link.flow?.room ?? Number.POSITIVE_INFINITY)) {
    sealFrame(frame, FrameType.forwarded, frame.length);
    link.write(frame);
    return;
  }
  for (const { shard, start, end } of spans)
    link.writeInTurn(encodeFrame(FrameType.forwarded, frame.subarray(start, end)), shard);
}
