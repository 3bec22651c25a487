/**
 * How many bytes a call for many keys has open at once. The time limit of a write or read also runs while it waits for
 * the others of its step, and so does that of a lease's keep-alive. So the first step is small, and the next ones are
 * as large as the line and the nodes can do in about half a second. A long round trip is no reason for small steps, so
 * the time of the quickest step is added to that.
 */
import type { ClientClock } from './deps.js';

const FIRST_BYTES = 128 * 1024;
const BYTES_MIN = 32 * 1024;
const BYTES_MAX = 8 * 1024 * 1024;
const STEP_MS = 500;
/** A line may let a short burst through at a higher speed. */
export const GROWTH_MAX = 4;

export class StepSize {
  bytes = FIRST_BYTES;
  #quickestMs = Number.POSITIVE_INFINITY;

  /** Records a step that has ended. */
  took(bytes: number, timeMs: number): void {
    const isFirst = this.#quickestMs === Number.POSITIVE_INFINITY;
    this.#quickestMs = Math.min(this.#quickestMs, timeMs);
    if (isFirst && timeMs > 2 * STEP_MS) {
      // The smallest step shows whether the size was the cause, or the round trip.
      this.bytes = BYTES_MIN;
      return;
    }
    const fitting = (bytes * (this.#quickestMs + STEP_MS)) / Math.max(1, timeMs);
    // A step that was small and quick does not show that the size is too large.
    const leastBytes = fitting >= bytes ? this.bytes : BYTES_MIN;
    this.bytes = Math.max(leastBytes, Math.min(fitting, GROWTH_MAX * Math.max(bytes, this.bytes), BYTES_MAX));
  }
}

/** Divides items into steps. A step's time is that until the caller takes the next. */
export function* stepsOf<Item>(
  clock: Pick<ClientClock, 'nowMs'>,
  items: readonly Item[],
  bytesOf: (item: Item) => number,
  itemsMax: number,
  size = new StepSize(),
): Generator<readonly Item[]> {
  for (let end = 0; end < items.length;) {
    const start = end;
    let bytes = 0;
    for (; end < items.length && end - start < itemsMax; end += 1) {
      const more = bytesOf(items[end] as Item);
      if (end > start && bytes + more > size.bytes) break;
      bytes += more;
    }
    const beganMs = clock.nowMs();
    yield items.slice(start, end);
    size.took(bytes, clock.nowMs() - beganMs);
  }
}
