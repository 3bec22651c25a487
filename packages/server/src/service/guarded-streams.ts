/** Ends open streams whose right is gone, also those that were opened while rights were off. */
import type { Rights } from '../rights/rights.js';
import type { GuardDeps } from './guard.js';
import { type Gate, ignore } from './streams.js';

export class GuardedStreams {
  readonly #deps: GuardDeps;
  readonly #listeners = new Set<() => void>();

  constructor(deps: GuardDeps) {
    this.#deps = deps;
    deps.rights.onChange(() => {
      for (const listener of this.#listeners) listener();
    });
  }

  /** Calls `listener` after each change of rights, until the returned function is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** @param recheck throws if the stream is no longer allowed */
  gate(recheck: (rights: Rights) => void): Gate {
    return (items, closeWatch) => ({
      [Symbol.asyncIterator]: () => this.#guarded(items[Symbol.asyncIterator](), recheck, closeWatch),
    });
  }

  /** Each item is checked after it was read, so it cannot be newer than the rights that let it pass. */
  #guarded<Item>(
    source: AsyncIterator<Item>,
    recheck: (rights: Rights) => void,
    closeWatch: (() => void) | undefined,
  ): AsyncIterator<Item> {
    const { rights, requestTimeoutMs } = this.#deps;
    let checked: Rights | undefined;
    let failure: { readonly cause: unknown } | undefined;
    const review = (): void => {
      const now = rights.local();
      if (now === checked || !now.isKnown || failure !== undefined) return;
      checked = now;
      try {
        recheck(now);
      } catch (cause) {
        failure = { cause };
        closeWatch?.();
      }
    };
    const fail = (cause: unknown): never => {
      this.#listeners.delete(review);
      closeWatch?.();
      source.return?.().catch(ignore);
      throw cause;
    };
    const pass = (next: IteratorResult<Item>): IteratorResult<Item> => {
      review();
      return failure === undefined ? next : fail(failure.cause);
    };
    const onNext = (result: IteratorResult<Item>): IteratorResult<Item> | Promise<IteratorResult<Item>> => {
      this.#listeners.delete(review);
      const { isEnabled, isKnown } = rights.local();
      if (result.done === true || !isEnabled || (isKnown && (closeWatch === undefined || rights.isFresh())))
        return pass(result);
      return rights.whenFresh(requestTimeoutMs).then(() => pass(result), fail);
    };
    return {
      next: () => {
        const next = source.next();
        // A watch may wait for ever. It listens only meanwhile, so nothing is left of one that is dropped.
        if (closeWatch !== undefined) this.#listeners.add(review);
        review();
        return next.then(onNext, fail);
      },
      return: () => source.return?.() ?? Promise.resolve({ done: true, value: undefined }),
    };
  }
}
