/**
 * Finds the unclaimed keys of a range in order; `run-claim.ts` has an example. The cache only says where to look: the
 * key index decides.
 */
import type { KeyBudget } from '../key-writer.js';
import type { ShardState } from '../shard-state.js';
import { CLAIMED_KEY_BYTES_MAX, type ClaimRange, endOfPrefix, movedKey, SLASH, successorOf } from './claim.js';
import type { Candidates } from './prefix-cache.js';
import { RangeSet } from './range-set.js';

export interface Unclaimed {
  readonly key: Uint8Array;
  readonly mark: Uint8Array;
  readonly recordBytes: number;
  /** Whether the running command has written the key, or deleted its mark. */
  readonly isChanged: boolean;
}

/** Nothing may be written before `end`. Each key that it finds must get a mark then, or be passed to `leave`. */
export class UnclaimedSearch {
  readonly #state: ShardState;
  readonly #range: ClaimRange;
  readonly #candidates: Candidates;
  readonly #left = new RangeSet();

  constructor(state: ShardState, range: ClaimRange, candidates = state.prefixes.candidates(range)) {
    this.#state = state;
    this.#range = range;
    this.#candidates = candidates;
    candidates.isSearched = true;
  }

  /** `paused`: the budget is used up. Only keys that it passes count for that. */
  next(budget: KeyBudget): Unclaimed | 'paused' | undefined {
    const { index } = this.#state;
    const { keys } = this.#candidates;
    // After an empty range, the index stands at the next key. The ranges before that one need no search.
    let isAhead = false;
    for (let range = keys.first; range !== undefined; range = keys.first) {
      if (budget.left === 0) return 'paused';
      const isThere: boolean = (isAhead && !index.isBelow(range.start)) || index.seek(range.start);
      isAhead = isThere && !index.isBelow(range.end);
      if (!isThere || isAhead) {
        keys.advance(range.end);
        budget.spend(range.start.length);
        continue;
      }
      const key = index.copyKey();
      const slashAt = key.indexOf(SLASH, this.#range.prefix.length);
      keys.advance(slashAt < 0 ? successorOf(key) : endOfPrefix(key, slashAt));
      const found = slashAt < 0 && key.length <= CLAIMED_KEY_BYTES_MAX ? this.#unlessMarked(key) : undefined;
      if (found !== undefined) return found;
      budget.spend(key.length);
    }
    return undefined;
  }

  leave({ key }: Unclaimed): void {
    this.#left.add(key);
  }

  end(): void {
    this.#candidates.keys.prepend(this.#left);
    this.#candidates.isSearched = false;
    this.#state.prefixes.resize(this.#candidates);
  }

  /** @param key the one at the position of the index */
  #unlessMarked(key: Uint8Array): Unclaimed | undefined {
    const { index, currentRevision } = this.#state;
    index.load();
    const { main, recordBytes } = index.state;
    const mark = movedKey(key, this.#range.prefix, this.#range.marks);
    const isKnown = index.locate(mark);
    if (isKnown && !index.state.isTombstone) return undefined;
    return { key, mark, recordBytes, isChanged: Math.max(main, isKnown ? index.state.main : 0) > currentRevision };
  }
}

/** Counts up to `countMax` unclaimed keys. Undefined if that needs another call, which goes on where this one stopped. */
export function countUnclaimed(
  state: ShardState,
  range: ClaimRange,
  countMax: number,
  budget: KeyBudget,
): number | undefined {
  const candidates = state.prefixes.candidates(range);
  if (candidates.isSearched) return undefined;
  const search = new UnclaimedSearch(state, range, candidates);
  let count = 0;
  let found: ReturnType<UnclaimedSearch['next']>;
  for (; count < countMax; count += 1) {
    found = search.next(budget);
    if (found === undefined || found === 'paused') break;
    search.leave(found);
  }
  search.end();
  for (let each = 0; each < count; each += 1) budget.spend(range.prefix.length);
  return found === 'paused' ? undefined : count;
}
