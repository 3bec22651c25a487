/**
 * The queue to one peer. Records are encoded in place, into batch frames, so a message is copied once; a turn's records
 * share one frame unless they are many. Above a size limit, records are refused. A record that has to wait for its turn
 * on a full line gets a frame of its own.
 */
import { writeU32 } from '@kvorum/core/base/bytes.js';
import type { FlowControl } from './flow-control.js';
import { FRAME_BYTES_MAX, FRAME_HEADER_BYTES, FrameType, sealFrame } from './frame.js';
import { allocateBytes } from './wire.js';

/** A batch frame ends at this size, so that the peer can start with it. A larger record gets its own frame. */
export const BATCH_FRAME_BYTES = 64 * 1024;

/** Frames up to this size are copied while the other buffer is still being sent, which is cheaper than a third one. */
const COPIED_BYTES_MAX = 4 * 1024;

/** Before each record: u32 length of the body, u8 kind. */
export const RECORD_HEADER_BYTES = 5;

/**
 * Space above the limit for small messages that keep the cluster working: heartbeats, votes, acknowledgements, answers.
 */
export const CONTROL_RESERVE_BYTES = 1024 * 1024;

/** A larger record needs only this much room, so that the largest value passes the smallest queue. */
const ROOM_BYTES_MAX = 2 * 1024 * 1024;

/** The target of full frames. Do not change the bytes until `queuedBytes` is 0 again or the sink is gone. */
export interface FrameSink {
  /** False: wait for the drain. */
  write(bytes: Uint8Array): boolean;
  readonly queuedBytes: number;
  readonly flow?: Pick<FlowControl, 'room' | 'waitsBehindOthers' | 'writeInTurn'> | undefined;
}

/** One per connection. */
export class SendQueue {
  /** The frame being filled. */
  #batch: Uint8Array = allocateBytes(BATCH_FRAME_BYTES);
  /** The frame of the record from {@link reserve}. */
  frame = this.#batch;
  readonly #sink: FrameSink;
  readonly #queueBytesMax: number;
  #end = FRAME_HEADER_BYTES;
  #sealed: Uint8Array[] = [];
  /** Records for the lanes. They leave after the sealed frames. */
  #waiting: { readonly frame: Uint8Array; readonly lane: number }[] = [];
  /** Of both lists. */
  #sealedBytes = 0;
  /** The last whole buffer given to the sink; it can be reused once everything was sent. */
  #sent: Uint8Array | undefined;
  #isBlocked = false;
  /** How far such a record has gone beyond the limit. It must not use up the reserve. */
  #excessBytes = 0;

  constructor(sink: FrameSink, queueBytesMax: number) {
    this.#sink = sink;
    this.#queueBytesMax = queueBytesMax;
  }

  /** Bytes that the system has not taken yet. */
  get queuedBytes(): number {
    return this.#sealedBytes + this.#end - FRAME_HEADER_BYTES + this.#sink.queuedBytes;
  }

  /**
   * Makes space for a record: write its body to `frame[at, at + bodyBytes)`, where `at` is the result, before any other
   * call. -1: refused, because the queue is full or the record above the frame limit.
   *
   * @param lane where the record waits on a full line; undefined: it overtakes all lanes
   */
  reserve(kind: number, bodyBytes: number, isControl: boolean, lane?: number): number {
    const size = RECORD_HEADER_BYTES + bodyBytes;
    if (size > FRAME_BYTES_MAX - FRAME_HEADER_BYTES) return -1;
    // Shards that have filled the queue must not shut out the small writes of another one.
    const isSpared = size <= COPIED_BYTES_MAX && lane !== undefined && this.#sink.flow?.waitsBehindOthers(lane);
    const reserveBytes = this.#excessBytes + CONTROL_RESERVE_BYTES / (isControl ? 1 : 2);
    const limit = this.#queueBytesMax + (isControl || isSpared ? reserveBytes : 0);
    if (this.queuedBytes + size > limit) {
      if (isControl || this.queuedBytes + ROOM_BYTES_MAX > limit) return -1;
      this.#excessBytes = this.queuedBytes + size - limit;
    }
    let at = FRAME_HEADER_BYTES;
    const room = this.#sink.flow?.room ?? Number.POSITIVE_INFINITY;
    if (lane !== undefined && (this.#waiting.length > 0 || this.#sealedBytes + this.#end + size > room)) {
      this.frame = allocateBytes(at + size);
      this.#waiting.push({ frame: this.frame, lane });
      this.#sealedBytes += at + size;
    } else {
      if (this.#end + size > this.#batch.length) this.#seal();
      if (at + size > this.#batch.length) this.#batch = allocateBytes(at + size);
      this.frame = this.#batch;
      at = this.#end;
      this.#end += size;
    }
    writeU32(this.frame, at, bodyBytes);
    this.frame[at + 4] = kind;
    return at + RECORD_HEADER_BYTES;
  }

  /** Gives as much as possible to the sink. */
  flush(): void {
    if (this.#isBlocked) return;
    this.#seal();
    let given = 0;
    for (const frame of this.#sealed) {
      given += 1;
      this.#sealedBytes -= frame.length;
      if (frame.buffer.byteLength === BATCH_FRAME_BYTES) this.#sent = frame;
      // With a window, the sink holds little, and a frame that stayed here would be overtaken by the lanes.
      this.#isBlocked = !this.#sink.write(frame) && this.#sink.flow === undefined;
      if (this.#isBlocked) break;
    }
    this.#sealed = given === this.#sealed.length ? [] : this.#sealed.slice(given);
    for (const { frame, lane } of this.#waiting) {
      this.#sealedBytes -= frame.length;
      sealFrame(frame, FrameType.batch, frame.length);
      this.#sink.flow?.writeInTurn(frame, lane);
    }
    if (this.#waiting.length > 0) this.#waiting = [];
    this.frame = this.#batch;
  }

  /** The sink accepts bytes again. */
  onDrain(): void {
    this.#isBlocked = false;
  }

  /** Ends the present frame, if it has content, and starts an empty one. */
  #seal(): void {
    if (this.#end === FRAME_HEADER_BYTES) return;
    sealFrame(this.#batch, FrameType.batch, this.#end);
    const free = this.#takeSent();
    const isCopied = free === undefined && this.#sent !== undefined && this.#end <= COPIED_BYTES_MAX;
    this.#sealed.push(isCopied ? this.#batch.slice(0, this.#end) : this.#batch.subarray(0, this.#end));
    this.#sealedBytes += this.#end;
    this.#end = FRAME_HEADER_BYTES;
    if (!isCopied) this.#batch = free ?? allocateBytes(BATCH_FRAME_BYTES);
  }

  #takeSent(): Uint8Array | undefined {
    const sent = this.#sent;
    if (sent === undefined || this.#sink.queuedBytes > 0) return undefined;
    this.#sent = undefined;
    return new Uint8Array(sent.buffer);
  }
}
