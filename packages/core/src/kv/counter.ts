/** Counters are keys whose value is an integer in decimal digits, so normal reads and writes work on them. */
import type { IncrementRefusal } from './outcome.js';
import type { KeyWriter } from './key-writer.js';
import { RowReader } from './row-reader.js';
import type { ShardState } from './shard-state.js';

/** Length of the longest safe integer with its sign. */
const TEXT_BYTES_MAX = 17;

/** Increments the counter that the index has just looked up. `isKnown` is the result of that lookup. */
export class Counter {
  readonly #state: ShardState;
  readonly #writer: KeyWriter;
  readonly #rows = new RowReader();

  constructor(state: ShardState, writer: KeyWriter) {
    this.#state = state;
    this.#writer = writer;
  }

  /** The value after adding `by`, or why that is refused. Changes nothing. */
  add(isKnown: boolean, by: number, min: number, max: number): number | IncrementRefusal {
    const { main, sub } = this.#state.index.state;
    const before = this.#isLive(isKnown)
      ? parseCounter(this.#rows.read(this.#state.requireRecord(main, sub)).value)
      : 0;
    if (before === undefined) return { reason: 'notANumber', value: 0 };
    const value = before + by;
    return value < min || value > max ? { reason: 'outOfBounds', value: before } : value;
  }

  /**
   * Writes `value` as record {main, sub}, under the key in the writer's `source`.
   * @param ttlMs of a new counter, 0 for none; an existing one keeps its lifetime
   */
  write(isKnown: boolean, main: number, sub: number, value: number, ttlMs: number): void {
    const writer = this.#writer;
    const text = formatCounter(value);
    writer.source.setValue(text, 0, text.length);
    const keptMs = writer.keepLifetime(isKnown);
    const newMs = ttlMs === 0 ? 0 : this.#state.keyTimeMs + ttlMs;
    writer.put(isKnown, main, sub, this.#isLive(isKnown) ? keptMs : newMs);
  }

  /** An expired counter starts again from 0. */
  #isLive(isKnown: boolean): boolean {
    return isKnown && !this.#state.index.state.isTombstone && !this.#writer.isPast();
  }
}

/** The number in `bytes[start, end)`; undefined when it is not in the form that {@link formatCounter} writes. */
function parseCounter(bytes: Uint8Array): number | undefined {
  if (bytes.length > TEXT_BYTES_MAX) return undefined;
  const text = String.fromCharCode(...bytes);
  const value = Number(text);
  return Number.isSafeInteger(value) && String(value) === text ? value : undefined;
}

function formatCounter(value: number): Uint8Array {
  return Uint8Array.from(String(value), (digit) => digit.charCodeAt(0));
}
