/**
 * Flow control of received data, for a stream or the whole connection (RFC 9113 section 5.2). If half of a window is
 * used up faster than in four round trips, it may slow down the sender. Then it doubles, up to a limit.
 */

/** Using half a window within this time counts as fast with any round trip, since the event loop has delays, too. */
const FAST_MS_MIN = 4;
/** On a slow line or with a slow reader, updates also show the sender that its data is taken. They come after this much
 * time and data. */
const SLOW_MS = 500;
const SLOW_BYTES = 4096;

/** How much a peer may send. */
export class ReceiveWindow {
  #sizeBytes: number;
  /** How many bytes the peer may send before the next update. */
  #availableBytes: number;
  /** Processed bytes that were not returned yet. */
  #consumedBytes = 0;
  #updatedMs: number;

  constructor(sizeBytes: number, nowMs: number) {
    this.#sizeBytes = sizeBytes;
    this.#availableBytes = sizeBytes;
    this.#updatedMs = nowMs;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Counts received bytes. False if the peer has sent more than allowed. */
  receive(byteCount: number): boolean {
    this.#availableBytes -= byteCount;
    return this.#availableBytes >= 0;
  }

  /** Counts processed bytes. True if {@link ReceiveWindow.takeIncrement} should be called. */
  consume(byteCount: number): boolean {
    this.#consumedBytes += byteCount;
    return this.#consumedBytes * 2 >= this.#sizeBytes;
  }

  /** Whether an update is due after these consumed bytes, although less than half is used. It rarely reads the clock. */
  isSlow(byteCount: number, clock: { nowMs(): number }): boolean {
    if (this.#consumedBytes % SLOW_BYTES >= byteCount) return false;
    return clock.nowMs() - this.#updatedMs >= SLOW_MS;
  }

  /** The increment for the next WINDOW_UPDATE. */
  takeIncrement(nowMs: number, roundTripMs: number, sizeBytesMax: number): number {
    let increment = this.#consumedBytes;
    const isFast = nowMs - this.#updatedMs < Math.max(FAST_MS_MIN, roundTripMs * 2);
    if (isFast && increment * 2 >= this.#sizeBytes && this.#sizeBytes < sizeBytesMax) {
      const larger = Math.min(this.#sizeBytes * 2, sizeBytesMax);
      increment += larger - this.#sizeBytes;
      this.#sizeBytes = larger;
    }
    this.#consumedBytes = 0;
    this.#availableBytes += increment;
    this.#updatedMs = nowMs;
    return increment;
  }
}
