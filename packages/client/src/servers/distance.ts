/**
 * How far away a server is. The client times a GetServers for `default`, which every node answers by itself, and which
 * counts neither as load nor for the audit log. It does so only while it reads, so this file has no timer.
 *
 * A busy server answers late, too. But distance delays every answer by the same time, whereas the delays of load, jitter
 * and garbage collection vary. So one quick answer lowers the estimate, and only steadily slow answers raise it.
 */
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import type { Channel, ClientClock } from '../base/deps.js';

/** A server with a shorter round trip is never far. */
export const NEAR_MS = 10;
/** How long a round trip counts. */
const WINDOW_MS = 30_000;
/** The pause after a quick or failed measurement, and after a slow one. */
const PAUSE_MS = 10_000;
const PAUSE_IN_DOUBT_MS = 3_000;
/** Fewer slow round trips don't show whether they are steady, so the next one follows at once. */
const SAMPLES_MIN = 4;
/** The estimate rises only to the quickest round trip less this many times the spread. */
const SPREADS = 3;
const TIMEOUT_MS = 5_000;
const request = kvMethods.getServers.request.encode({});

export class Distance {
  /** The part of a round trip that is certainly distance. Undefined until the first measurement has ended. */
  leastMs: number | undefined = undefined;
  /** The quickest recent round trip, so the distance is at most this. */
  mostMs = Number.POSITIVE_INFINITY;
  /** When to call `measure` again. */
  dueMs = Number.NEGATIVE_INFINITY;
  #samples: readonly { readonly atMs: number; readonly tookMs: number }[] = [];
  /** `leastMs`, unless that is still a guess from the first few round trips. */
  #provenMs: number | undefined = undefined;

  /** Never rejects. A failure is left to the calls, which notice it themselves. */
  async measure(channel: Channel, clock: ClientClock): Promise<void> {
    this.dueMs = Number.POSITIVE_INFINITY;
    let pauseMs = 0;
    while (pauseMs === 0) {
      const sinceMs = clock.nowMs();
      try {
        await channel.unary(kvMethods.getServers.path, request, { timeoutMs: TIMEOUT_MS, isProbe: true });
        pauseMs = this.#record(clock.nowMs(), clock.nowMs() - sinceMs);
      } catch {
        this.leastMs ??= 0;
        pauseMs = PAUSE_MS;
      }
    }
    this.dueMs = clock.nowMs() + pauseMs;
  }

  /** Returns the pause until the next measurement. */
  #record(atMs: number, tookMs: number): number {
    this.#samples = [...this.#samples.filter((sample) => atMs - sample.atMs < WINDOW_MS), { atMs, tookMs }];
    const times = this.#samples.map((sample) => sample.tookMs).sort((a, b) => a - b);
    this.mostMs = Math.min(...times);
    const isEnough = times.length >= SAMPLES_MIN;
    if (isEnough || tookMs < NEAR_MS) {
      // The slowest quarter is left out, because a lost packet says nothing about load.
      const spreadMs = (times[Math.floor(0.75 * (times.length - 1))] ?? 0) - this.mostMs;
      this.#provenMs = Math.max(this.#provenMs ?? 0, this.mostMs - SPREADS * spreadMs);
    }
    this.#provenMs &&= Math.min(this.#provenMs, this.mostMs);
    this.leastMs = this.#provenMs ?? this.mostMs;
    return tookMs < NEAR_MS ? PAUSE_MS : isEnough ? PAUSE_IN_DOUBT_MS : 0;
  }
}
