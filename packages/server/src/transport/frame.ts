/**
 * Frames, the outer layer of all messages between nodes:
 *
 * ```
 * u32 length   of type and body, ≥ 1
 * u32 crc      CRC32 of type and body
 * u8  type     FrameType
 *     body
 * ```
 * All integers are little-endian. TCP's own checksum has 16 bits, too few for data that must stay correct for years, so
 * each frame has a CRC32. A turn's messages share one frame, so that costs one call per turn (0.13 µs, and 0.24 µs per
 * KiB).
 *
 * The decoder never allocates more than twice its input, whatever a peer sends, and never returns a frame with a wrong
 * checksum.
 */
import { crc32 } from 'node:zlib';
import { readU32, writeU32 } from '@kvorum/core/base/bytes.js';
import { allocateBytes, DamagedFrameError, ProtocolError } from './wire.js';

/** Bytes before the body. */
export const FRAME_HEADER_BYTES = 9;

/** Largest frame, including the header. A larger one ends the connection. */
export const FRAME_BYTES_MAX = 32 * 1024 * 1024;

/** Largest frame before the handshake is done, including the header. */
export const HANDSHAKE_FRAME_BYTES_MAX = 4 * 1024;

/** A larger buffer for incomplete frames is released after `UNUSED_CHUNKS_MAX` chunks in a row without use. */
const KEPT_BUFFER_BYTES_MAX = 256 * 1024;
const UNUSED_CHUNKS_MAX = 16;

/** Numbers are part of the format: never reuse one. */
export const FrameType = {
  hello: 1,
  welcome: 2,
  refusal: 3,
  keepAlive: 4,
  /** Records, see records.ts. */
  batch: 5,
  /** Calls, see calls/call-codec.ts. */
  call: 6,
  callBody: 7,
  callAnswer: 8,
  callFailure: 9,
  /**
   * Since version 10. A mark has a u8, which is 1 while its sender asks for a pause. Its echo has a u32 with the
   * microseconds that the mark may have waited, and a u8, which is 1 while the line pauses for another link.
   */
  mark: 10,
  echo: 11,
  /** Since version 10: a u32 lane, and the next bytes of that lane's frames. See flow-control.ts. */
  part: 12,
  snapshotHeader: 16,
  snapshotChunk: 17,
  snapshotTrailer: 18,
  snapshotResult: 19,
  /** Messages, see forwarding/messages.ts. */
  forwarded: 24,
} as const;

/** A complete frame with a copy of `body`. For rare frames; frequent ones are filled in place ({@link sealFrame}). */
export function encodeFrame(type: number, body: Uint8Array): Uint8Array {
  const frame = new Uint8Array(FRAME_HEADER_BYTES + body.length);
  frame.set(body, FRAME_HEADER_BYTES);
  sealFrame(frame, type, frame.length);
  return frame;
}

/** Writes the header of the frame in `frame[0, end)`, whose body is in place. */
export function sealFrame(frame: Uint8Array, type: number, end: number): void {
  frame[FRAME_HEADER_BYTES - 1] = type;
  writeU32(frame, 0, end - FRAME_HEADER_BYTES + 1);
  writeU32(frame, 4, crc32(frame.subarray(FRAME_HEADER_BYTES - 1, end)));
}

/** Gets frames. `body` is a view, valid during the call. Return false to stop: the connection is closed. */
export type FrameSink = (type: number, body: Uint8Array) => boolean;

/**
 * Splits a stream into frames. A frame that is complete in a chunk is not copied; others are assembled in a buffer of
 * the decoder.
 */
export class FrameDecoder {
  /** Largest accepted frame, including the header. */
  frameBytesMax: number;
  /** The start of an incomplete frame: `#partial[0, #filled)`. */
  #partial: Uint8Array = new Uint8Array(0);
  #filled = 0;
  #unusedChunks = 0;

  constructor(frameBytesMax: number) {
    this.frameBytesMax = frameBytesMax;
  }

  /** Bytes allocated for incomplete frames. */
  get allocatedBytes(): number {
    return this.#partial.length;
  }

  /** Whether the input has ended with a complete frame. */
  get isEmpty(): boolean {
    return this.#filled === 0;
  }

  /** Passes on all complete frames. Throws {@link ProtocolError} on damage; do not use the decoder after that. */
  push(received: Uint8Array, sink: FrameSink): void {
    // Always a plain array, so that `slice` copies.
    const chunk = new Uint8Array(received.buffer, received.byteOffset, received.length);
    let at = this.#filled === 0 ? 0 : this.#complete(chunk, sink);
    while (at >= 0 && chunk.length - at >= FRAME_HEADER_BYTES) {
      const size = this.#frameBytes(chunk, at);
      if (chunk.length - at < size) break;
      if (!deliver(chunk, at, size, sink)) return;
      at += size;
    }
    if (at >= 0 && at < chunk.length) this.#keep(chunk, at, chunk.length);
    this.#unusedChunks = this.#filled > 0 ? 0 : this.#unusedChunks + 1;
    if (this.#unusedChunks > UNUSED_CHUNKS_MAX && this.#partial.length > KEPT_BUFFER_BYTES_MAX) {
      this.#partial = new Uint8Array(0);
    }
  }

  /**
   * Continues the incomplete frame with the start of `chunk`. Returns the number of used bytes, or -1 if the sink has
   * stopped.
   */
  #complete(chunk: Uint8Array, sink: FrameSink): number {
    let at = 0;
    if (this.#filled < FRAME_HEADER_BYTES) {
      at = Math.min(FRAME_HEADER_BYTES - this.#filled, chunk.length);
      this.#keep(chunk, 0, at);
      if (this.#filled < FRAME_HEADER_BYTES) return at;
    }
    const size = this.#frameBytes(this.#partial, 0);
    const end = Math.min(at + size - this.#filled, chunk.length);
    this.#keep(chunk, at, end);
    if (this.#filled < size) return end;
    this.#filled = 0;
    return deliver(this.#partial, 0, size, sink) ? end : -1;
  }

  #frameBytes(bytes: Uint8Array, at: number): number {
    const size = readU32(bytes, at) + FRAME_HEADER_BYTES - 1;
    if (size < FRAME_HEADER_BYTES) throw new ProtocolError('a frame without a type');
    if (size > this.frameBytesMax) {
      throw new ProtocolError(`a frame of ${size} bytes; the limit is ${this.frameBytesMax}`);
    }
    return size;
  }

  /**
   * Appends `chunk[start, end)` to the incomplete frame. The buffer grows with the received data, not with the
   * announced length.
   */
  #keep(chunk: Uint8Array, start: number, end: number): void {
    const needed = this.#filled + end - start;
    if (needed > this.#partial.length) {
      const grown = allocateBytes(Math.min(needed * 2, this.frameBytesMax));
      grown.set(this.#partial.subarray(0, this.#filled));
      this.#partial = grown;
    }
    this.#partial.set(chunk.subarray(start, end), this.#filled);
    this.#filled = needed;
  }
}

function deliver(bytes: Uint8Array, at: number, size: number, sink: FrameSink): boolean {
  const typeAt = at + FRAME_HEADER_BYTES - 1;
  if (crc32(bytes.subarray(typeAt, at + size)) !== readU32(bytes, at + 4)) {
    throw new DamagedFrameError('wrong frame checksum');
  }
  return sink(bytes[typeAt] ?? 0, bytes.subarray(typeAt + 1, at + size));
}
