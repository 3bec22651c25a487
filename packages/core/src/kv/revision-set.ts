/** The revisions of millions of records, in typed arrays. */
import { grown } from './deadlines.js';

/** A search first looks at every 64th revision, which fit into the CPU's cache. */
const GROUP_SHIFT = 6;

export class RevisionSet {
  #mains = new Float64Array(1024);
  #subs = new Uint32Array(1024);
  /** The first `main` of each group. */
  readonly #firstMains: number[] = [];
  #count = 0;

  /** Each must be above the one before. */
  add(main: number, sub: number): void {
    const at = this.#count;
    if (at === this.#mains.length) {
      this.#mains = grown(this.#mains, new Float64Array(2 * at));
      this.#subs = grown(this.#subs, new Uint32Array(2 * at));
    }
    if (at >>> GROUP_SHIFT === this.#firstMains.length) this.#firstMains.push(main);
    this.#mains[at] = main;
    this.#subs[at] = sub;
    this.#count += 1;
  }

  has(main: number, sub: number): boolean {
    let low = Math.max(0, this.#groupsBelow(main) - 1) << GROUP_SHIFT;
    let high = Math.min(this.#groupsBelow(main + 1) << GROUP_SHIFT, this.#count);
    while (low < high) {
      const middle = (low + high) >>> 1;
      const order = (this.#mains[middle] ?? 0) - main || (this.#subs[middle] ?? 0) - sub;
      if (order === 0) return true;
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    return false;
  }

  /** The number of groups that begin below `main`. */
  #groupsBelow(main: number): number {
    let low = 0;
    let high = this.#firstMains.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#firstMains[middle] ?? 0) < main) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
