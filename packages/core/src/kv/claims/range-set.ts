/** A set of keys as a short list of ranges. To stay short, it may also include keys that were never added. */
import { commonPrefixBytes, compareBytes, EMPTY_BYTES } from '../../base/bytes.js';
import { countBelow } from '../transaction.js';
import { successorOf } from './claim.js';

/** Above this number, ranges are joined. */
export const RANGES_MAX = 256;
/** Approximate memory of a range besides its bytes. */
const RANGE_OVERHEAD_BYTES = 400;

export interface Range {
  readonly start: Uint8Array;
  /** Not included. */
  readonly end: Uint8Array;
}

export class RangeSet {
  /** In order, and without overlaps. */
  readonly #ranges: Range[] = [];
  #bytes = 0;

  constructor(range?: Range) {
    if (range !== undefined) this.#splice(0, 0, range);
  }

  get first(): Range | undefined {
    return this.#ranges[0];
  }

  /** Approximate memory. */
  get bytes(): number {
    return this.#bytes;
  }

  /** `key` must not change afterwards. */
  add(key: Uint8Array): void {
    const own = { start: key, end: successorOf(key) };
    const at = countBelow(this.#ranges, own, (a, b) => compareBytes(a.end, b.end));
    const next = this.#ranges[at];
    if (next !== undefined && compareBytes(next.start, key) <= 0) return;
    this.#splice(at, 0, own);
    if (this.#ranges.length > RANGES_MAX) this.#halve();
  }

  /** Removes the keys of the first range that are below `start`. */
  advance(start: Uint8Array): void {
    const end = this.first?.end;
    if (end !== undefined && compareBytes(start, end) < 0) this.#splice(0, 1, { start, end });
    else this.#splice(0, 1);
  }

  /** Adds a set whose keys are all lower. */
  prepend(lower: RangeSet): void {
    this.#splice(0, 0, ...lower.#ranges);
  }

  /** Keeps the gaps whose bounds have the shortest common prefix, because they probably have the most keys. */
  #halve(): void {
    const ranges = this.#ranges;
    const gaps = ranges.map(({ end }, at) => ({
      at,
      shared: commonPrefixBytes(end, ranges[at + 1]?.start ?? EMPTY_BYTES),
    }));
    const kept = new Set(
      gaps
        .sort((a, b) => a.shared - b.shared || b.at - a.at)
        .slice(0, RANGES_MAX / 2)
        .map(({ at }) => at),
    );
    const joined: Range[] = [];
    for (const [at, { start, end }] of ranges.entries())
      joined.push({ start: kept.has(at - 1) ? start : (joined.pop()?.start ?? start), end });
    this.#splice(0, ranges.length, ...joined);
  }

  #splice(at: number, count: number, ...added: readonly Range[]): void {
    for (const range of added) this.#bytes += bytesOf(range);
    for (const range of this.#ranges.splice(at, count, ...added)) this.#bytes -= bytesOf(range);
  }
}

function bytesOf({ start, end }: Range): number {
  return RANGE_OVERHEAD_BYTES + start.length + end.length;
}
