/**
 * The open streams of a connection, by id. All are opened by the same side, so their ids ascend.
 *
 * This is not a `Map`, because V8 replaces the table of a map whose keys come and go, and links the old table to the
 * new one. Once one table is in the old generation, all later ones survive until the next full collection, and with
 * them the finished calls that they name.
 */
import { assert } from '../base/assert.js';

/** Closed streams keep their place until there are this many more of them than open ones. */
const SPARE_PLACES = 16;

export class OpenStreams<Stream extends { readonly id: number }> {
  readonly #ids: number[] = [];
  /** `#streams[at]` has the id `#ids[at]`; undefined once it is closed. */
  readonly #streams: (Stream | undefined)[] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(id: number): Stream | undefined {
    const at = this.#placeOf(id);
    return at < 0 ? undefined : this.#streams[at];
  }

  /** Oldest first. */
  all(): Stream[] {
    return this.#streams.filter((stream) => stream !== undefined);
  }

  add(stream: Stream): void {
    assert(stream.id > (this.#ids.at(-1) ?? 0), 'stream ids ascend');
    this.#ids.push(stream.id);
    this.#streams.push(stream);
    this.#size += 1;
  }

  delete(id: number): void {
    const at = this.#placeOf(id);
    if (at < 0 || this.#streams[at] === undefined) return;
    this.#streams[at] = undefined;
    this.#size -= 1;
    if (this.#ids.length > 2 * this.#size + SPARE_PLACES) this.#closeGaps();
  }

  /** -1 if the id has no place. */
  #placeOf(id: number): number {
    const ids = this.#ids;
    let high = ids.length - 1;
    // Most frames are for a new stream, or for the newest one.
    if (high < 0 || id >= (ids[high] ?? 0)) return high >= 0 && id === ids[high] ? high : -1;
    let low = 0;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((ids[middle] ?? 0) < id) low = middle + 1;
      else high = middle;
    }
    return ids[low] === id ? low : -1;
  }

  #closeGaps(): void {
    let to = 0;
    for (const stream of this.#streams) {
      if (stream === undefined) continue;
      this.#ids[to] = stream.id;
      this.#streams[to] = stream;
      to += 1;
    }
    this.#ids.length = to;
    this.#streams.length = to;
  }
}
