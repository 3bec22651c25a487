/**
 * Sorts millions of keys that are in one buffer, in small steps: a stable radix sort from the first byte on. Its time is
 * linear in the bytes that tell the keys apart, whatever the keys are.
 *
 * A key is named by its offset in the buffer, a multiple of 4. The u32 before it is its length.
 *
 * Looking at a key misses the CPU's caches, so each key travels with a *window* of eight digits: seven of its bytes,
 * with zeros after its end, and then the number of its bytes from the window's start on, at most 8. Windows have the
 * order of their keys. A *row* is three words: the key, and the two halves of its window.
 */

const ROW_WORDS = 3;
const WINDOW_BYTES = 7;
/** Last digit of a window whose key goes on. */
const GOES_ON = WINDOW_BYTES + 1;
const DIGITS = 256;
/** So few rows are sorted by insertion. */
const FEW_WORDS = 24 * ROW_WORDS;
/** Rows in one step of a pass. */
const STEP_WORDS = 4096 * ROW_WORDS;
/** Cost of visiting a key; looking at it in a pass costs 1. */
const VISIT_COST = 4;

/** The rows in the words [from, to). Their keys have the same first `depth` bytes. */
interface Part {
  readonly from: number;
  readonly to: number;
  readonly depth: number;
  /** Whether their windows start at `depth`; else they are outdated. */
  readonly hasWindows: boolean;
}

/** Used once: `add` each key, then `run`. */
export class KeySort {
  readonly #view: DataView;
  readonly #words: Int32Array;
  readonly #visit: (key: number) => void;
  /** Two halves; a pass moves the rows of a part to the same place in the other one. */
  readonly #rows: Int32Array;
  #addedWords = 0;
  /** By digit: first the words of its rows, then where the next row goes. */
  readonly #places = new Int32Array(DIGITS);
  /** Unsorted parts, the lowest last. */
  readonly #parts: Part[] = [];
  /** The bits in which windows of the present part differ. */
  #highBits = 0;
  #lowBits = 0;

  /**
   * @param buffer has at least 8 bytes after the end of each key, and less than 2 GiB
   * @param visit gets the keys in ascending order; of equal ones only the one that was added last
   */
  constructor(buffer: ArrayBufferLike, count: number, visit: (key: number) => void) {
    this.#view = new DataView(buffer);
    this.#words = new Int32Array(buffer);
    this.#rows = new Int32Array(2 * count * ROW_WORDS);
    this.#visit = visit;
  }

  add(key: number): void {
    this.#rows[this.#addedWords] = key;
    this.#loadWindow(this.#addedWords, 0);
    this.#addedWords += ROW_WORDS;
  }

  /** Yields the cost of each step. */
  *run(): Generator<number> {
    this.#parts.push({ from: 0, to: this.#addedWords, depth: 0, hasWindows: true });
    for (let part = this.#parts.pop(); part !== undefined; part = this.#parts.pop()) {
      if (part.to - part.from > FEW_WORDS) yield* this.#split(part);
      else yield this.#visitFew(part);
    }
  }

  /** Replaces a part by smaller or deeper ones. */
  *#split(part: Part): Generator<number> {
    const { from, to, depth } = part;
    this.#highBits = 0;
    this.#lowBits = 0;
    for (let at = from; at < to; at += STEP_WORDS) yield this.#findDifferences(part, at, Math.min(to, at + STEP_WORDS));
    const bits = this.#highBits === 0 ? this.#lowBits : this.#highBits;
    if (bits === 0) {
      // Keys that have ended are equal, so only the last one counts.
      if (((this.#rows[from + 2] ?? 0) & 0xff) !== GOES_ON) this.#visit(this.#rows[to - ROW_WORDS] ?? 0);
      else this.#parts.push({ from, to, depth: depth + WINDOW_BYTES, hasWindows: false });
      return;
    }
    // The first digit that differs.
    const word = this.#highBits === 0 ? 2 : 1;
    const shift = 24 - (Math.clz32(bits) & 24);
    this.#places.fill(0);
    for (let at = from; at < to; at += STEP_WORDS) yield this.#count(at, Math.min(to, at + STEP_WORDS), word, shift);
    const half = this.#rows.length / 2;
    this.#makeParts(from < half ? to + half : to - half, depth);
    for (let at = from; at < to; at += STEP_WORDS) yield this.#move(at, Math.min(to, at + STEP_WORDS), word, shift);
  }

  /** Compares the windows in [from, to) with the first of their part. Returns the cost, as the next methods do. */
  #findDifferences(part: Part, from: number, to: number): number {
    const rows = this.#rows;
    if (!part.hasWindows) this.#loadWindows(from, to, part.depth);
    const high = rows[part.from + 1] ?? 0;
    const low = rows[part.from + 2] ?? 0;
    for (let at = from; at < to; at += ROW_WORDS) {
      this.#highBits |= (rows[at + 1] ?? 0) ^ high;
      this.#lowBits |= (rows[at + 2] ?? 0) ^ low;
    }
    return (to - from) / ROW_WORDS;
  }

  #count(from: number, to: number, word: number, shift: number): number {
    const rows = this.#rows;
    const places = this.#places;
    for (let at = from; at < to; at += ROW_WORDS) {
      const digit = ((rows[at + word] ?? 0) >> shift) & 0xff;
      places[digit] = (places[digit] ?? 0) + ROW_WORDS;
    }
    return (to - from) / ROW_WORDS;
  }

  #move(from: number, to: number, word: number, shift: number): number {
    const rows = this.#rows;
    const places = this.#places;
    for (let at = from; at < to; at += ROW_WORDS) {
      const digit = ((rows[at + word] ?? 0) >> shift) & 0xff;
      const place = places[digit] ?? 0;
      places[digit] = place + ROW_WORDS;
      rows[place] = rows[at] ?? 0;
      rows[place + 1] = rows[at + 1] ?? 0;
      rows[place + 2] = rows[at + 2] ?? 0;
    }
    return (to - from) / ROW_WORDS;
  }

  /** Sorts a small part by insertion, and visits its keys. */
  #visitFew({ from, to, depth, hasWindows }: Part): number {
    const rows = this.#rows;
    if (!hasWindows) this.#loadWindows(from, to, depth);
    for (let next = from + ROW_WORDS; next < to; next += ROW_WORDS) {
      for (let at = next; at > from && this.#compare(at - ROW_WORDS, at, depth) > 0; at -= ROW_WORDS) {
        for (let word = at; word < at + ROW_WORDS; word += 1) {
          const moved = rows[word] ?? 0;
          rows[word] = rows[word - ROW_WORDS] ?? 0;
          rows[word - ROW_WORDS] = moved;
        }
      }
    }
    for (let at = from; at < to; at += ROW_WORDS) {
      if (at + ROW_WORDS === to || this.#compare(at, at + ROW_WORDS, depth) !== 0) this.#visit(rows[at] ?? 0);
    }
    return ((to - from) / ROW_WORDS) * VISIT_COST;
  }

  /** Makes a part for each digit of the counted rows, which will end at `end`. */
  #makeParts(end: number, depth: number): void {
    let to = end;
    for (let digit = DIGITS - 1; digit >= 0; digit -= 1) {
      const from = to - (this.#places[digit] ?? 0);
      if (from === to) continue;
      this.#places[digit] = from;
      this.#parts.push({ from, to, depth, hasWindows: true });
      to = from;
    }
  }

  #loadWindows(from: number, to: number, depth: number): void {
    for (let at = from; at < to; at += ROW_WORDS) this.#loadWindow(at, depth);
  }

  #loadWindow(row: number, depth: number): void {
    const rows = this.#rows;
    const key = rows[row] ?? 0;
    const left = Math.min(this.#length(key) - depth, GOES_ON);
    rows[row + 1] = this.#view.getInt32(key + depth) & (LEADING_BYTES[left] ?? 0);
    rows[row + 2] = (this.#view.getInt32(key + depth + 4) & (LEADING_BYTES[Math.max(0, left - 4)] ?? 0) & ~0xff) | left;
  }

  /** Compares the keys of two rows. */
  #compare(rowA: number, rowB: number, depth: number): number {
    const rows = this.#rows;
    const word = rows[rowA + 1] === rows[rowB + 1] ? 2 : 1;
    const halfA = rows[rowA + word] ?? 0;
    const halfB = rows[rowB + word] ?? 0;
    if (halfA !== halfB) return halfA >>> 0 > halfB >>> 0 ? 1 : -1;
    if ((halfA & 0xff) !== GOES_ON) return 0;
    const a = rows[rowA] ?? 0;
    const b = rows[rowB] ?? 0;
    const end = Math.min(this.#length(a), this.#length(b));
    for (let at = depth + WINDOW_BYTES; at < end; at += 1) {
      const difference = this.#view.getUint8(a + at) - this.#view.getUint8(b + at);
      if (difference !== 0) return difference;
    }
    return this.#length(a) - this.#length(b);
  }

  #length(key: number): number {
    return this.#words[(key >>> 2) - 1] ?? 0;
  }
}

/** By a number of bytes, the mask that keeps so many at the start of a big-endian word. */
const LEADING_BYTES = Int32Array.of(0, 0xff00_0000, 0xffff_0000, 0xffff_ff00, -1, -1, -1, -1, -1);
