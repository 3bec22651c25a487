/**
 * Keeps the wait on a full line short. The system takes megabytes for a socket, and nothing can overtake them there. So
 * a link gives it only a window of bytes, which is what the line has been seen to deliver in a short time. Marks in the
 * stream, which the other end echoes, tell what has arrived and how long that took.
 *
 * A frame that does not fit into the window waits in a lane, such as that of its shard. The lanes take turns to send a
 * part of their bytes, and the other end joins the parts again. Frames that are written directly overtake all lanes.
 *
 * Once a part has arrived, the next may go, however much else is sent. So heartbeats cannot go on while data stands still.
 * The only exception is a pause, in which both ends hold back their lanes to measure the empty line (round-trips.ts).
 */
import { writeU32 } from '@kvorum/core/base/bytes.js';
import type { Clock } from '../env/env.js';
import { encodeFrame, FRAME_HEADER_BYTES, FrameDecoder, type FrameSink, FrameType, sealFrame } from './frame.js';
import type { LoopLag, RoundTrips } from './round-trips.js';
import { allocateBytes, ByteReader, ProtocolError } from './wire.js';

/** The window is what the line delivers in this time, or in two round trips, so that it can grow on a long line. */
export const WINDOW_MS = 250;
/** A window that is not used halves in five ticks, because the line may have changed. */
const DECAY = 0.87;
const MARKS_PER_WINDOW = 8;
const PART_BYTES_MAX = 64 * 1024;
/** The number of a part's lane follows the header of its frame. */
const PART_HEADER_BYTES = FRAME_HEADER_BYTES + 4;
const MARK = encodeFrame(FrameType.mark, Uint8Array.of(0));
const PAUSE_MARK = encodeFrame(FrameType.mark, Uint8Array.of(1));

/** What all links to one peer share. */
export interface Line {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly lag: Pick<LoopLag, 'ms'>;
  readonly roundTrips: Pick<RoundTrips, 'smallestMs' | 'quickestMs'>;
  readonly windowBytesMin: number;
  /** Whether a measurement needs this line to be empty. */
  isPaused(): boolean;
}

/** Gets the round trip of a mark, and how much of it the two event loops may have added. */
type OnEcho = (sampleMs: number, lagMs: number) => void;

/** One per link whose other end echoes marks. */
export class FlowControl {
  /** The bytes in all lanes. */
  heldBytes = 0;
  readonly #line: Line;
  readonly #send: (frame: Uint8Array) => boolean;
  /** In the order of their turns. No lane is empty, and while there is one, a mark is on its way. */
  readonly #lanes = new Map<number, Uint8Array[]>();
  /** The lanes of the other end that are in the middle of a frame. */
  readonly #decoders = new Map<number, FrameDecoder>();
  /** Marks without an echo. Their `bytes` arrive within the round trip of the mark. */
  readonly #marks: { position: number; bytes: number; atMs: number; onEcho: OnEcho | undefined }[] = [];
  #windowBytes: number;
  #sentBytes = 0;
  #arrivedBytes = 0;
  /** The position after the last part. */
  #partEnd = 0;
  #asksForPause = false;
  /** What the latest mark has said. */
  #isAskedForPause = false;
  /** What the latest echo has said: the other end has paused the line for a measurement on another link. */
  #isPausedThere = false;

  constructor(line: Line, send: (frame: Uint8Array) => boolean) {
    this.#line = line;
    this.#send = send;
    this.#windowBytes = line.windowBytesMin;
  }

  /** How many bytes can leave without waiting for their turn. */
  get room(): number {
    return this.heldBytes > 0 || this.#isPaused ? 0 : this.#windowBytes + this.#arrivedBytes - this.#sentBytes;
  }

  /** The number of lanes in which frames wait. */
  get laneCount(): number {
    return this.#lanes.size;
  }

  /** Whether one end of this link is measuring in a pause. */
  get isMeasuring(): boolean {
    return this.#asksForPause || this.#isAskedForPause;
  }

  get #isPaused(): boolean {
    return this.#isPausedThere || this.#line.isPaused();
  }

  /** Whether frames wait, but none in this lane. */
  waitsBehindOthers(lane: number): boolean {
    return this.heldBytes > 0 && !this.#lanes.has(lane);
  }

  /** Sends at once, and returns what the connection does. */
  write(frame: Uint8Array): boolean {
    const hasRoom = this.#send(frame);
    this.#sentBytes += frame.length;
    this.#markIfDue(frame.length);
    return hasRoom;
  }

  /** Sends after the earlier frames of the lane. False while frames wait, or the connection is full. */
  writeInTurn(frame: Uint8Array, lane: number): boolean {
    if (frame.length <= this.room) return this.write(frame);
    this.#lanes.getOrInsertComputed(lane, () => []).push(frame);
    this.heldBytes += frame.length;
    this.#goOn(0);
    return this.heldBytes === 0;
  }

  /** Sends parts while the window has room, and at least `partsMin` of them. */
  release(partsMin: number): void {
    let parts = 0;
    for (const [lane, frames] of this.#lanes) {
      if (parts++ >= partsMin && this.#sentBytes - this.#arrivedBytes >= this.#windowBytes) return;
      this.#sendPart(lane, frames);
      // The loop comes to the lane again, after the others.
      this.#lanes.delete(lane);
      if (frames.length > 0) this.#lanes.set(lane, frames);
    }
  }

  /** Measures a round trip, unless an earlier sample is on its way: one pause would lengthen them all. */
  sample(onEcho?: OnEcho): void {
    if (this.#marks.every((mark) => mark.onEcho === undefined)) this.#mark(0, onEcho);
  }

  /** Pauses the line, and takes one sample after the other for as long as `needsMore` says so. */
  sampleInPause(needsMore: (sampleMs: number, lagMs: number) => boolean): void {
    const onEcho: OnEcho = (sampleMs, lagMs) => {
      this.#asksForPause = needsMore(sampleMs, lagMs);
      this.#mark(0, this.#asksForPause ? onEcho : undefined);
    };
    this.#asksForPause = true;
    this.#mark(0, onEcho);
  }

  tick(): void {
    this.#windowBytes = Math.max(this.#line.windowBytesMin, this.#windowBytes * DECAY);
    this.#markIfDue(0);
  }

  /** Takes a mark, an echo or a part. `sink` gets all other frames, and those that parts complete. */
  receive(type: number, body: Uint8Array, frameBytesMax: number, sink: FrameSink): void {
    if (type === FrameType.mark) this.#onMark(new ByteReader(body));
    else if (type === FrameType.echo) this.#onEcho(new ByteReader(body));
    else if (type !== FrameType.part) sink(type, body);
    else {
      const lane = new ByteReader(body).u32();
      const decoder = this.#decoders.getOrInsertComputed(lane, () => new FrameDecoder(frameBytesMax));
      decoder.push(body.subarray(4), sink);
      if (decoder.isEmpty) this.#decoders.delete(lane);
    }
  }

  #onMark(body: ByteReader): void {
    this.#isAskedForPause = body.u8() !== 0;
    const echo = new Uint8Array(5);
    writeU32(echo, 0, Math.min(0xffff_ffff, Math.round(this.#line.lag.ms * 1000)));
    echo[4] = Number(!this.#isAskedForPause && this.#line.isPaused());
    this.write(encodeFrame(FrameType.echo, echo));
    this.#goOn(0);
  }

  #onEcho(body: ByteReader): void {
    const lagMs = body.u32() / 1000 + this.#line.lag.ms;
    this.#isPausedThere = body.u8() !== 0;
    const mark = this.#marks.shift();
    if (mark === undefined) throw new ProtocolError('an echo without a mark');
    const { clock, roundTrips, windowBytesMin } = this.#line;
    const tookMs = clock.nowMs() - mark.atMs;
    roundTrips.quickestMs = Math.min(roundTrips.quickestMs, tookMs);
    const windowMs = Math.max(WINDOW_MS, 2 * ((roundTrips.smallestMs ?? 0) + lagMs));
    // The line delivers at least this much. The added bytes let links that share a full line even out.
    const bytes = (mark.bytes * windowMs) / Math.max(1, tookMs) + windowBytesMin;
    if (bytes > this.#windowBytes || tookMs > windowMs) this.#windowBytes = bytes;
    this.#arrivedBytes = mark.position;
    mark.onEcho?.(tookMs, lagMs);
    this.#goOn(mark.position >= this.#partEnd ? 1 : 0);
    this.#markIfDue(0);
  }

  /** During a pause, a mark stays on its way, so that an echo shows when the pause is over. */
  #goOn(partsMin: number): void {
    if (!this.#isPaused) this.release(partsMin);
    else if (this.#marks.length === 0) this.#mark(0);
  }

  #markIfDue(frameBytes: number): void {
    const markedBytes = this.#marks.at(-1)?.position ?? this.#arrivedBytes;
    if (this.#sentBytes - markedBytes >= this.#windowBytes / MARKS_PER_WINDOW) this.#mark(frameBytes);
  }

  #mark(frameBytes: number, onEcho?: OnEcho): void {
    const position = this.#sentBytes;
    // The bytes before the oldest mark may have arrived long ago, so they say nothing about the rate.
    const bytes = position - (this.#marks[0]?.position ?? position - frameBytes);
    this.#marks.push({ position, bytes, atMs: this.#line.clock.nowMs(), onEcho });
    this.#send(this.#asksForPause ? PAUSE_MARK : MARK);
  }

  /** A round of all lanes takes about as many bytes as lie between two marks. */
  #sendPart(lane: number, frames: Uint8Array[]): void {
    const share = Math.max(this.#line.windowBytesMin / 2, this.#windowBytes / this.#lanes.size) / MARKS_PER_WINDOW;
    const part = allocateBytes(PART_HEADER_BYTES + Math.min(Math.ceil(share), PART_BYTES_MAX, this.heldBytes));
    let end = PART_HEADER_BYTES;
    for (let frame = frames[0]; frame !== undefined && end < part.length; frame = frames[0]) {
      const piece = frame.subarray(0, part.length - end);
      part.set(piece, end);
      end += piece.length;
      if (piece.length === frame.length) frames.shift();
      else frames[0] = frame.subarray(piece.length);
    }
    this.heldBytes -= end - PART_HEADER_BYTES;
    writeU32(part, FRAME_HEADER_BYTES, lane);
    sealFrame(part, FrameType.part, end);
    this.#partEnd = this.#sentBytes + end;
    this.write(part.subarray(0, end));
  }
}
