/**
 * The distance to a peer, from the times that marks take to come back. A sample is never shorter than the true round
 * trip, but a busy event loop or a full line makes it longer. So any sample can lower the result, and only a window of
 * undisturbed samples can raise it. They must also be steady, or the result would rise and fall with jitter.
 *
 * A line may never be quiet. Its first result then comes from the quickest echo so far, because a connection begins
 * with a mark, ahead of the data that may fill the line. Later, a full line and a longer one give the same samples. So
 * if a whole window of them is much longer, both ends pause their data until a sample is short again, or none can be.
 */
import type { Clock } from '../env/env.js';
import { type FlowControl, WINDOW_MS } from './flow-control.js';

/** Once the window is full, every fifth tick takes a sample. Until then, each tick takes one. */
export const SAMPLE_MS = 1800;
/** The window has this many samples, so a longer way shows after 16 s. */
export const SAMPLES_MAX = 8;
/** Fewer samples give no result, because the first ones are taken while a node starts. */
const SAMPLES_MIN = 3;
/** The loops of both ends may add this much to a sample, or a quarter of it. */
const LAG_MS_MAX = 2;
/** The result rises only by more than this many times the spread of the samples. */
const SPREADS = 4;
/** More traffic than 2 Mbit/s may fill a line. */
const QUIET_BYTES_PER_MS_MAX = 250;
/** On a busy line, a sample counts as longer above this multiple of the result, plus {@link LONGER_BY_MS}. */
const LONGER_FACTOR = 1.5;
const LONGER_BY_MS = 10;
/** After a pause of this length, all links have heard of it, and what they had on their way has arrived. */
export const PAUSE_MS = 3 * WINDOW_MS;

/** One per peer. It outlasts connections. */
export class RoundTrips {
  smallestMs: number | undefined;
  /** Of all marks on all connections to the peer. */
  quickestMs = Number.POSITIVE_INFINITY;
  readonly #samples: number[] = [];
  #last = { atMs: 0, bytes: 0 };
  /** How many samples in a row were longer. */
  #longer = 0;

  /** Whether the latest sample was much longer than the result, and no event loop explains that. */
  get seemsLonger(): boolean {
    return this.#longer > 0;
  }

  /**
   * Takes a sample if one is due. The mark and its echo each take the place of a keep-alive.
   * @param bytes all traffic with the peer so far
   */
  measure(flow: FlowControl | undefined, atMs: number, bytes: number): void {
    const passedMs = atMs - this.#last.atMs;
    if ((this.#samples.length === SAMPLES_MAX || this.seemsLonger) && passedMs < SAMPLE_MS) return;
    const isQuiet = bytes - this.#last.bytes < passedMs * QUIET_BYTES_PER_MS_MAX;
    this.#last = { atMs, bytes };
    flow?.sample((sampleMs, lagMs) => {
      if (this.smallestMs === undefined) this.add(this.quickestMs, lagMs);
      else this.add(sampleMs, isQuiet ? lagMs : Number.POSITIVE_INFINITY);
      this.#longer = this.#isLonger(sampleMs, lagMs) ? this.#longer + 1 : 0;
      if (this.#longer > SAMPLES_MAX && !isQuiet) this.#measureInPause(flow);
    });
  }

  /** @param lagMs how much of the sample may be waiting instead of distance; infinite on a full line */
  add(sampleMs: number, lagMs: number): void {
    if (isDisturbed(sampleMs, lagMs) && sampleMs > (this.smallestMs ?? LAG_MS_MAX)) return;
    if (this.#samples.length === SAMPLES_MAX) this.#samples.shift();
    if (this.#samples.push(sampleMs) < SAMPLES_MIN) return;
    const times = this.#samples.toSorted((a, b) => a - b);
    const leastMs = Math.min(...times);
    // The slowest quarter is left out, because a lost packet is no jitter.
    const spreadMs = (times[Math.floor(0.75 * (times.length - 1))] ?? 0) - leastMs;
    const riseMs = leastMs - (this.smallestMs ?? Number.POSITIVE_INFINITY);
    if (riseMs < 0 || riseMs > SPREADS * spreadMs) this.smallestMs = leastMs;
  }

  #isLonger(sampleMs: number, lagMs: number): boolean {
    const limitMs = LONGER_FACTOR * (this.smallestMs ?? Number.POSITIVE_INFINITY) + LONGER_BY_MS;
    return sampleMs > limitMs && !isDisturbed(sampleMs, lagMs);
  }

  #measureInPause(flow: FlowControl): void {
    const times: number[] = [];
    // The line is probably just full, and must still take part when another line pauses.
    this.#longer = 1;
    flow.sampleInPause((sampleMs, lagMs) => {
      if (!this.#isLonger(sampleMs, lagMs)) return false;
      if (times.push(sampleMs) <= SAMPLES_MIN || times.reduce((a, b) => a + b) < PAUSE_MS) return true;
      this.smallestMs = Math.min(...times);
      this.#samples.fill(this.smallestMs);
      return false;
    });
  }
}

function isDisturbed(sampleMs: number, lagMs: number): boolean {
  return lagMs > Math.max(LAG_MS_MAX, sampleMs / 4);
}

/** How long input waits for this node's event loop. One per transport. */
export class LoopLag {
  /** The length of a recent turn. It halves with each shorter one, so that a single short turn hides no overload. */
  ms = 0;

  /** Times the next whole turn. It sets no timer, which would wake an idle process once more. */
  measure(clock: Pick<Clock, 'nowMs' | 'defer'>): void {
    clock.defer(() => {
      const startMs = clock.nowMs();
      clock.defer(() => (this.ms = Math.max(this.ms / 2, clock.nowMs() - startMs)));
    });
  }
}
