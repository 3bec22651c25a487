/**
 * Lets notices of commits, and their answers, wait for the next frame to a peer. They would double the frames of single
 * writes to many shards. They wait only while writes to different shards follow each other closely.
 *
 * For example, a client writes to shards 2, 3, 4 and so on, 2 ms apart. After eight such writes, the notice that one is
 * committed leaves in the frame of the next. The last notice leaves alone, after 10 ms.
 */
import type { Message } from '@kvorum/core/raft/message.js';
import type { Clock, Timer } from '../env/env.js';

/** The most that a message waits. */
export const FRAME_WAIT_MS = 10;
/** Messages wait after this many close writes in a row. A client that awaits a follower's watch is seldom delayed. */
export const INTERLEAVED_WRITES_MIN = 8;
/** A pause takes back `INTERLEAVED_WRITES_MIN` writes, so a long run goes on after one or two pauses. */
const INTERLEAVED_WRITES_MAX = 3 * INTERLEAVED_WRITES_MIN;

/** One per peer. */
export class SharedFrames {
  readonly #clock: Pick<Clock, 'nowMs' | 'setTimer'>;
  readonly #flush: () => void;
  #lastShard = -1;
  #lastMs = Number.NEGATIVE_INFINITY;
  #interleavedWrites = 0;
  /** Since when a message waits. */
  #sinceMs: number | undefined;
  /** Not cancelled by a flush: one timer serves several messages. */
  #timer: Timer | undefined;

  constructor(clock: Pick<Clock, 'nowMs' | 'setTimer'>, flush: () => void) {
    this.#clock = clock;
    this.#flush = flush;
  }

  /** Call it for each queued Raft message. True if the message waits; `flush` is called when its time is over. */
  waits(shard: number, { type }: Pick<Message, 'type'>, mayWait: boolean): boolean {
    const isOtherWrite = shard !== this.#lastShard && (type === 'MsgApp' || type === 'MsgAppResp');
    if (mayWait ? this.#interleavedWrites < INTERLEAVED_WRITES_MIN : !isOtherWrite) return false;
    const nowMs = this.#clock.nowMs();
    const isClose = nowMs - this.#lastMs < FRAME_WAIT_MS;
    if (!mayWait) {
      this.#interleavedWrites = Math.max(
        0,
        Math.min(INTERLEAVED_WRITES_MAX, this.#interleavedWrites + (isClose ? 1 : -INTERLEAVED_WRITES_MIN)),
      );
      this.#lastShard = shard;
      this.#lastMs = nowMs;
    } else if (isClose) {
      this.#sinceMs ??= nowMs;
      this.#timer ??= this.#clock.setTimer(FRAME_WAIT_MS, this.#onTimer);
    }
    return mayWait && isClose;
  }

  flushed(): void {
    this.#sinceMs = undefined;
  }

  stop(): void {
    this.#timer?.cancel();
  }

  readonly #onTimer = (): void => {
    this.#timer = undefined;
    if (this.#sinceMs === undefined) return;
    const leftMs = this.#sinceMs + FRAME_WAIT_MS - this.#clock.nowMs();
    if (leftMs >= 1) this.#timer = this.#clock.setTimer(Math.floor(leftMs), this.#onTimer);
    else this.#flush();
  };
}
