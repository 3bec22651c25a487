/** Ends open streams whose right is gone, also those that were opened while rights were off. */
import type { Rights } from '../rights/rights.js';
import type { AuthorizerDeps } from './authorizer.js';
import { type RightsCheck, ignore } from './streams.js';

const RETRY_MS = 100;
/** Ending thousands of watches in one turn would block the node for longer than an election timeout. */
export const REVIEWS_PER_TURN = 50;

interface Listener {
  review(): void;
}

export class GuardedStreams {
  readonly #deps: AuthorizerDeps;
  readonly #listeners = new Set<Listener>();
  /** Watches that wait for their next item. */
  readonly #waiting = new Set<Listener>();
  /** Those of them that have yet to see the last change. They can wait, because each item is checked, too. */
  readonly #unreviewed = new Set<Listener>();

  constructor(deps: AuthorizerDeps) {
    this.#deps = deps;
    deps.rights.onChange(() => {
      for (const listener of this.#listeners) listener.review();
      const isReviewing = this.#unreviewed.size > 0;
      for (const watch of this.#waiting) this.#unreviewed.add(watch);
      if (!isReviewing) this.#reviewSome();
    });
  }

  /** Calls `review` after each change of rights, until the returned function is called. */
  onChange(review: () => void): () => void {
    const listener = { review };
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** @param recheck throws if the stream is no longer allowed */
  gate(recheck: (rights: Rights) => void): RightsCheck {
    return (items, watch) => new GuardedItems(this.#deps, this.#waiting, recheck, items, watch);
  }

  #reviewSome(): void {
    let left = REVIEWS_PER_TURN;
    for (const watch of this.#unreviewed) {
      if (left === 0) return this.#deps.clock.defer(() => this.#reviewSome());
      left -= 1;
      this.#unreviewed.delete(watch);
      if (this.#waiting.has(watch)) watch.review();
    }
  }
}

/** Each item is checked after it was read, so it cannot be newer than the rights that let it pass. */
class GuardedItems<Item> implements AsyncIterableIterator<Item>, Listener {
  readonly #deps: AuthorizerDeps;
  readonly #listeners: Set<Listener>;
  readonly #recheck: (rights: Rights) => void;
  readonly #source: AsyncIterator<Item>;
  readonly #watch: Parameters<RightsCheck>[1];
  #checked: Rights | undefined;
  #failure: { readonly cause: unknown } | undefined;

  constructor(
    deps: AuthorizerDeps,
    listeners: Set<Listener>,
    recheck: (rights: Rights) => void,
    items: AsyncIterable<Item>,
    watch: Parameters<RightsCheck>[1],
  ) {
    this.#deps = deps;
    this.#listeners = listeners;
    this.#recheck = recheck;
    this.#source = items[Symbol.asyncIterator]();
    this.#watch = watch;
  }

  next(): Promise<IteratorResult<Item>> {
    const next = this.#source.next();
    // A watch may wait for ever. It listens only meanwhile, so nothing is left of one that is dropped.
    if (this.#watch !== undefined) this.#listeners.add(this);
    this.review();
    return next.then(
      (result) => this.#onNext(result),
      (cause: unknown) => this.#fail(cause),
    );
  }

  return(): Promise<IteratorResult<Item>> {
    return this.#source.return?.() ?? Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  review(): void {
    const now = this.#deps.rights.local();
    if (now === this.#checked || !now.isKnown || this.#failure !== undefined) return;
    this.#checked = now;
    try {
      this.#recheck(now);
    } catch (cause) {
      this.#failure = { cause };
      this.#watch?.close();
    }
  }

  #onNext(result: IteratorResult<Item>): IteratorResult<Item> | Promise<IteratorResult<Item>> {
    this.#listeners.delete(this);
    const { rights } = this.#deps;
    const { isEnabled, isKnown } = rights.local();
    if (result.done === true || !isEnabled || (isKnown && (this.#watch === undefined || rights.isFresh())))
      return this.#pass(result);
    return this.#passWhenFresh(result);
  }

  async #passWhenFresh(result: IteratorResult<Item>): Promise<IteratorResult<Item>> {
    const { rights, clock, requestTimeoutMs } = this.#deps;
    for (;;) {
      try {
        await rights.whenFresh(requestTimeoutMs);
        break;
      } catch (cause) {
        if (this.#watch?.state?.waitsForLeader !== true) this.#fail(cause);
      }
      // While the node stops, `whenFresh` fails at once.
      await new Promise<void>((resolve) => clock.setTimer(RETRY_MS, resolve));
    }
    return this.#pass(result);
  }

  #pass(result: IteratorResult<Item>): IteratorResult<Item> {
    // The end of a watch tells nothing. Thousands end at once when the connections of a revoked token are closed.
    if (result.done !== true || this.#watch === undefined) this.review();
    return this.#failure === undefined ? result : this.#fail(this.#failure.cause);
  }

  #fail(cause: unknown): never {
    this.#listeners.delete(this);
    this.#watch?.close();
    this.#source.return?.().catch(ignore);
    throw cause;
  }
}
