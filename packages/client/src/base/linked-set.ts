/**
 * A set in order of insertion, for those who wait in line and may leave from any place. Each operation takes constant
 * time, whereas a `Set` steps over its deleted items to find the first one.
 */
interface Link<T> {
  readonly item: T;
  before: Link<T> | undefined;
  after: Link<T> | undefined;
}

export class LinkedSet<T> {
  readonly #links = new Map<T, Link<T>>();
  #first: Link<T> | undefined = undefined;
  #last: Link<T> | undefined = undefined;

  get size(): number {
    return this.#links.size;
  }

  get first(): T | undefined {
    return this.#first?.item;
  }

  has(item: T): boolean {
    return this.#links.has(item);
  }

  /** Adds an item at the end. One that is in the set keeps its place. */
  add(item: T): void {
    if (this.#links.has(item)) return;
    const link = { item, before: this.#last, after: undefined };
    if (this.#last === undefined) this.#first = link;
    else this.#last.after = link;
    this.#last = link;
    this.#links.set(item, link);
  }

  /** Returns whether the item was in the set. */
  delete(item: T): boolean {
    const link = this.#links.get(item);
    if (link === undefined) return false;
    const { before, after } = link;
    if (before === undefined) this.#first = after;
    else before.after = after;
    if (after === undefined) this.#last = before;
    else after.before = before;
    return this.#links.delete(item);
  }

  /** The first `count` items, or all. */
  toArray(count = this.size): T[] {
    const items: T[] = [];
    for (let link = this.#first; link !== undefined && items.length < count; link = link.after) items.push(link.item);
    return items;
  }
}
