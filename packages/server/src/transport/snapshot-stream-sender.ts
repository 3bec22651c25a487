/** Sends one snapshot over a separate link, no faster than the receiver reads it and the rate limit allows. */
import { crc32 } from 'node:zlib';
import type { Clock } from '../env/env.js';
import { FrameType } from './frame.js';
import type { FrameLink, FrameLinkHandler } from './frame-link.js';
import type { Pacer } from './pacer.js';
import {
  decodeSnapshotResult,
  encodeSnapshotChunk,
  encodeSnapshotHeader,
  encodeSnapshotTrailer,
  SNAPSHOT_PIECE_BYTES_MAX,
  type SnapshotResult,
} from './snapshot-frames.js';
import { type OutgoingSnapshot, TransportError } from './transport.js';
import { ProtocolError } from './wire.js';

/** How long a receiver may take no data, in milliseconds. On a slow line, the system's buffers need long to empty. */
const BLOCKED_MS_MAX = 120_000;

/** One per stream; `run` settles when the source is no longer read. */
export class SnapshotStreamSender implements FrameLinkHandler {
  readonly #link: FrameLink;
  readonly #clock: Clock;
  readonly #pacer: Pacer;
  #verdict: SnapshotResult | undefined;
  #lost: string | undefined;
  #isBlocked = false;
  #isTrailerSent = false;
  #wake: (() => void) | undefined;
  /** The last chunk's frame, reused once the system has sent it. */
  #frame: Uint8Array | undefined;
  #chunks = 0;
  #bytes = 0;
  #crc = 0;

  constructor(link: FrameLink, clock: Clock, pacer: Pacer) {
    this.#link = link;
    this.#clock = clock;
    this.#pacer = pacer;
  }

  /**
   * Call it once. See {@link import('./transport.js').Transport.sendSnapshot}.
   *
   * @param refusalMs how long to wait for a refusal before the data follows the header
   */
  async run(shard: number, snapshot: OutgoingSnapshot, refusalMs: number): Promise<'installed' | 'refused'> {
    const { message, chunks, signal } = snapshot;
    const giveUp = () => this.#link.destroy(typeof signal?.reason === 'string' ? signal.reason : 'it was given up');
    try {
      signal?.addEventListener('abort', giveUp);
      if (signal?.aborted === true) giveUp();
      this.#isBlocked = !this.#link.write(encodeSnapshotHeader(shard, message));
      await this.#until(this.#clock.nowMs() + refusalMs);
      if (!this.#isOver) await this.#sendChunks(chunks);
      if (!this.#isOver) {
        const trailer = { chunks: this.#chunks, bytes: this.#bytes, crc: this.#crc };
        this.#isTrailerSent = true;
        this.#link.writeInTurn(encodeSnapshotTrailer(trailer));
      }
      while (!this.#isOver) await this.#change();
    } catch (cause) {
      this.#link.destroy('reading the snapshot failed');
      throw new TransportError('SNAPSHOT_FAILED', 'cannot read the snapshot to send', cause);
    } finally {
      signal?.removeEventListener('abort', giveUp);
    }
    return this.#conclude();
  }

  onFrame(type: number, body: Uint8Array): void {
    if (type !== FrameType.snapshotResult)
      throw new ProtocolError(`unexpected frame of type ${type} in the answer to a snapshot`);
    const result = decodeSnapshotResult(body);
    if (this.#verdict !== undefined) throw new ProtocolError('two results for one snapshot');
    if (result === 'installed' && !this.#isTrailerSent)
      throw new ProtocolError('a snapshot was acknowledged before it was fully sent');
    this.#verdict = result;
    this.#link.end('the transfer was closed');
    this.#changed();
  }

  onDrain(): void {
    this.#isBlocked = false;
    this.#changed();
  }

  onClosed(reason: string): void {
    this.#lost = reason;
    this.#changed();
  }

  get #isOver(): boolean {
    return this.#verdict !== undefined || this.#lost !== undefined;
  }

  async #sendChunks(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const chunk of chunks) {
      for (let at = 0; at < chunk.length; at += SNAPSHOT_PIECE_BYTES_MAX) {
        const piece = chunk.subarray(at, at + SNAPSHOT_PIECE_BYTES_MAX);
        await this.#turn(piece.length);
        if (this.#isOver) return;
        this.#send(piece);
      }
      if (this.#isOver) return;
    }
  }

  #send(bytes: Uint8Array): void {
    const used = this.#link.queuedBytes === 0 ? this.#frame : undefined;
    this.#frame = encodeSnapshotChunk(this.#chunks, bytes, used);
    this.#isBlocked = !this.#link.writeInTurn(this.#frame);
    this.#chunks += 1;
    this.#bytes += bytes.length;
    this.#crc = crc32(bytes, this.#crc);
  }

  /** Waits until these bytes can be sent, or the stream has ended. */
  async #turn(bytes: number): Promise<void> {
    if (this.#isBlocked) {
      const timer = this.#clock.setTimer(BLOCKED_MS_MAX, () => this.#link.destroy('that node takes no more data'));
      while (this.#isBlocked && !this.#isOver) await this.#change();
      timer.cancel();
    }
    await this.#until(this.#pacer.reserve(bytes));
  }

  /** Waits for this time, or until the stream has ended. */
  async #until(atMs: number): Promise<void> {
    for (;;) {
      const waitMs = atMs - this.#clock.nowMs();
      if (waitMs <= 0 || this.#isOver) return;
      const timer = this.#clock.setTimer(waitMs, () => this.#changed());
      await this.#change();
      timer.cancel();
    }
  }

  #conclude(): 'installed' | 'refused' {
    switch (this.#verdict) {
      case 'installed':
      case 'refused':
        return this.#verdict;
      case 'failed':
        throw new TransportError('SNAPSHOT_FAILED', 'the receiver could not install the snapshot');
      case undefined:
        throw new TransportError('SNAPSHOT_LOST', `connection lost while sending the snapshot: ${this.#lost}`);
    }
  }

  #change(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  #changed(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }
}
