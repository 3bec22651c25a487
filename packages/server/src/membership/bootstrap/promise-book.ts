/**
 * How nodes that find no cluster agree on the one that creates it (`bootstrapExpect`), as pure steps on what each of
 * them has on disk.
 *
 * Every node promises itself to one coordinator at a time: the candidate with the lowest incarnation that it sees. A
 * coordinator with as many promises as expected, its own included, creates the cluster. If the expected number is more
 * than half of the nodes, these rules prevent a second cluster:
 *
 * - A promise is on disk before the coordinator hears of it, and its node makes no other one until the coordinator has
 *   released it.
 * - A coordinator saves the release of a promise before it reports it, and never counts that promise again. Promises
 *   are numbered, so that a delayed one is not taken for a new one. A node that repeats a released promise is told so,
 *   and makes another.
 * - A coordinator that has begun to create the cluster releases nothing.
 *
 * So two coordinators can never count the same node. A coordinator that dies keeps its promises, because no other node
 * can know whether it has created the cluster. If enough other nodes have promised nothing to it, they continue without
 * it.
 */

/**
 * What a node that looks for a cluster must remember. Nodes are named by the incarnations of their data directories.
 */
export interface PromiseBook {
  /** Number of the newest promise; 0 before the first. */
  readonly number: number;
  /** The coordinator that has the promise; undefined if there is none. */
  readonly holder: string | undefined;
  /** The newest promise of each node that this one, as a coordinator, has released. */
  readonly returned: ReadonlyMap<string, number>;
}

export const EMPTY_BOOK: PromiseBook = { number: 0, holder: undefined, returned: new Map() };

/**
 * Promises that a coordinator has heard of since it started: node → number. They are repeated, so they need not be
 * saved.
 */
export type HeldPromises = ReadonlyMap<string, number>;

/** What a node does next. */
export type PromiseStep =
  /** Too few nodes are there. */
  | { readonly kind: 'wait' }
  /** Save the book, then tell the holder. */
  | { readonly kind: 'promise'; readonly book: PromiseBook }
  /** Tell the holder (again). */
  | { readonly kind: 'tell'; readonly holder: string; readonly number: number }
  /** Ask the holder to release the promise: there is a better coordinator. */
  | { readonly kind: 'askBack'; readonly holder: string; readonly number: number };

/** @param candidates live nodes that look for the same cluster, including this one */
export function nextPromiseStep(
  book: PromiseBook,
  own: string,
  candidates: ReadonlySet<string>,
  expected: number,
): PromiseStep {
  const { holder, number } = book;
  const best = [...candidates].sort()[0] ?? own;
  if (holder === best || (holder !== undefined && candidates.size < expected)) return { kind: 'tell', holder, number };
  if (candidates.size < expected) return { kind: 'wait' };
  if (holder === undefined || holder === own) {
    return { kind: 'promise', book: { ...book, number: number + 1, holder: best } };
  }
  return { kind: 'askBack', holder, number };
}

/** The holder has released the promise. A later one stays. */
export function takeBack(book: PromiseBook, holder: string, number: number): PromiseBook {
  return book.holder === holder && book.number === number ? { ...book, holder: undefined } : book;
}

/** Whether a coordinator has released this promise. Its node may not know, because the response may have been lost. */
export function wasReturned({ returned }: PromiseBook, from: string, number: number): boolean {
  return number <= (returned.get(from) ?? 0);
}

/** Records a promise that a coordinator has received. */
export function hold(book: PromiseBook, held: HeldPromises, from: string, number: number): HeldPromises {
  if (wasReturned(book, from, number)) return held;
  return new Map(held).set(from, Math.max(number, held.get(from) ?? 0));
}

/**
 * Releases a promise: from now on the coordinator must not count it, and it may report the release once the book is
 * saved.
 */
export function giveBack(
  book: PromiseBook,
  held: HeldPromises,
  from: string,
  number: number,
): { readonly book: PromiseBook; readonly held: HeldPromises } {
  const last = Math.max(number, book.returned.get(from) ?? 0);
  const left = new Map([...held].filter(([node, promise]) => node !== from || promise > last));
  return { book: { ...book, returned: new Map(book.returned).set(from, last) }, held: left };
}

/** Whether this node should create the cluster now. */
export function mayBootstrap(book: PromiseBook, held: HeldPromises, own: string, expected: number): boolean {
  return book.holder === own && new Set([...held.keys(), own]).size >= expected;
}
