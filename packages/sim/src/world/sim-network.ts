/**
 * Timing of the simulated network: latency with jitter per link, slow links, limited rates, chunks split anywhere, datagrams lost and
 * repeated.
 */
import type { Random } from '@kvorum/server/internal/env/env.js';
import { LimitedLines } from '@kvorum/server/internal/env/testing/limited-lines.js';
import type { NetworkTiming } from '@kvorum/server/internal/env/testing/memory-network.js';
import { chance, integerIn } from './chance.js';
import type { EventQueue } from './event-queue.js';

/** Returns the function that delivers input to a host's process; undefined if the process has ended. */
export type InputOf = (host: string) => ((run: () => void) => void) | undefined;

export interface NetworkWeather {
  readonly latencyMs: number;
  readonly jitterMs: number;
  /** Added to each round trip between a far host and another one. */
  readonly farMs?: number;
  readonly lineBytesPerMs?: number;
  readonly splitProbability: number;
  readonly datagramLoss: number;
  readonly datagramDoubling: number;
}

/** Maximum factor for a slow message. */
const SPIKE_FACTOR = 20;
const SPIKE_PROBABILITY = 0.005;

export class SimTiming implements NetworkTiming {
  /** Extra latency by `from to`. */
  readonly slow = new Map<string, number>();
  /** Hosts in a second region. Unlike a slow link, that is no fault, and does not heal. */
  readonly farHosts = new Set<string>();
  /** Bytes per millisecond by `from to`, in place of the knob. */
  readonly rates = new Map<string, number>();
  splits = 0;
  spikes = 0;
  readonly #lines = new LimitedLines();
  readonly #queue: EventQueue;
  readonly #random: Random;
  readonly #inputOf: InputOf;
  readonly #weather: NetworkWeather;

  constructor(queue: EventQueue, random: Random, inputOf: InputOf, weather: NetworkWeather) {
    this.#queue = queue;
    this.#random = random;
    this.#inputOf = inputOf;
    this.#weather = weather;
  }

  after(from: string, to: string, run: () => void, bytes = 0): void {
    const { latencyMs, jitterMs } = this.#weather;
    let ms = latencyMs + this.#random.float() * jitterMs;
    if (chance(this.#random, SPIKE_PROBABILITY)) {
      this.spikes += 1;
      ms *= SPIKE_FACTOR;
    }
    ms += this.slow.get(`${from} ${to}`) ?? 0;
    if (this.farHosts.has(from) !== this.farHosts.has(to)) ms += (this.#weather.farMs ?? 0) / 2;
    const rate = this.rates.get(`${from} ${to}`) ?? this.#weather.lineBytesPerMs;
    if (rate !== undefined) ms += this.#lines.send(`${from} ${to}`, this.#queue.nowMs, bytes, rate);
    this.#queue.after(ms, () => {
      const input = this.#inputOf(to);
      // Without a process, the operating system answers: it refuses or resets the connection.
      if (input === undefined) run();
      else input(run);
    });
  }

  later(host: string, delayMs: number, run: () => void): void {
    this.#inputOf(host)?.(() => this.#queue.after(delayMs, () => this.#inputOf(host)?.(run)));
  }

  chunkBytes(arrivedBytes: number): number {
    if (arrivedBytes < 2 || !chance(this.#random, this.#weather.splitProbability)) return arrivedBytes;
    this.splits += 1;
    return integerIn(this.#random, 1, arrivedBytes - 1);
  }

  datagramCopies(): number {
    const { datagramLoss, datagramDoubling } = this.#weather;
    if (chance(this.#random, datagramLoss)) return 0;
    return chance(this.#random, datagramDoubling) ? 2 : 1;
  }
}
