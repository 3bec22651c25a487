/**
 * Evaluates the comparisons of transactions. All comparisons over ranges share one pass, which looks at each existing
 * key once, however many of them cover it.
 */
import { assert } from '../base/assert.js';
import { compareBytes } from '../base/bytes.js';
import { limitOf } from './command.js';
import { scaledDecimal } from './decimal.js';
import type { KeyState } from './key-index.js';
import type { KeyBudget } from './key-writer.js';
import type { Row } from './read-types.js';
import { leaseOf, RowReader } from './row-reader.js';
import type { ShardState } from './shard-state.js';
import { type Compare, type CompareResult, countBelow, readsValue } from './transaction.js';

export type RangedCompare = Compare & { readonly rangeEnd: Uint8Array };

/** Whether a comparison holds. `notANumber` refuses its transaction, whatever other keys and comparisons say. */
export type Verdict = boolean | 'notANumber';

type Target = Compare['target'];
type Operand = Compare['operand'];

/** A comparison over a range, during the pass. */
interface Check {
  readonly compare: RangedCompare;
  /** It covers the sections [first, end); section n has the keys from bound n up to the next bound. */
  readonly first: number;
  readonly end: number;
  /** Of its operand; see {@link rankOf}. */
  readonly rank: number;
  /** Undefined until it has met a key. */
  verdict: Verdict | undefined;
}

/** The checks of one target. */
interface Group {
  readonly target: Target;
  /** In order. */
  readonly operands: readonly Operand[];
  checks: readonly Check[];
}

/** A group within one section. Keys of equal rank compare alike, so only the first of each rank is checked. */
interface OpenGroup extends Group {
  readonly seenRanks: Set<number | undefined>;
}

/** Compares the keys of one shard. */
export class Comparisons {
  readonly #state: ShardState;
  readonly #budget: KeyBudget;
  readonly #rows = new RowReader();

  constructor(state: ShardState, budget: KeyBudget) {
    this.#state = state;
    this.#budget = budget;
  }

  /** @param key undefined when it doesn't exist */
  verdictFor(compare: Compare, key: KeyState | undefined): Verdict {
    if (key === undefined) return holdsForRow(compare, undefined);
    const found = this.#read(compare.target, key);
    return found === undefined ? 'notANumber' : isResult(compare.result, order(found, operandOf(compare)));
  }

  /** The verdicts if none of the ranges has a key, as when a lock is free. That needs no pass, which costs more than a put. */
  verdictsIfEmpty(compares: readonly RangedCompare[]): ReadonlyMap<Compare, Verdict> | undefined {
    const { index } = this.#state;
    if (compares.some(({ key, rangeEnd }) => index.seek(key) && index.isBelow(limitOf(rangeEnd)))) return undefined;
    return new Map(compares.map((compare) => [compare, holdsForRow(compare, undefined)]));
  }

  /**
   * A comparison holds if it does for each key in its range. An empty range counts as a key that doesn't exist. Pauses
   * when the budget is used up.
   */
  *verdictsInRanges(compares: readonly RangedCompare[]): Generator<void, ReadonlyMap<Compare, Verdict>> {
    const bounds = compares.flatMap(({ key, rangeEnd }) => [key, limitOf(rangeEnd) ?? key]).sort(compareBytes);
    const targets = [...new Set(compares.map(({ target }) => target))];
    const groups = targets.map((target) => groupOf(target, compares, bounds));
    for (const [section, start] of bounds.entries()) {
      const covers = (each: Check): boolean => each.first <= section && section < each.end && isUndecided(each);
      const open = groups.map(({ target, operands, checks }) => ({
        target,
        operands,
        checks: checks.filter(covers),
        seenRanks: new Set<number | undefined>(),
      }));
      if (open.some(({ checks }) => checks.length > 0)) yield* this.#scan(start, bounds[section + 1], open);
    }
    const all = groups.flatMap(({ checks }) => checks);
    return new Map(all.map(({ compare, verdict }) => [compare, verdict ?? holdsForRow(compare, undefined)]));
  }

  /** Checks the keys of one section, until all its checks are decided. */
  *#scan(start: Uint8Array, end: Uint8Array | undefined, groups: readonly OpenGroup[]): Generator<void, void> {
    const { index } = this.#state;
    for (let isThere = index.seek(start); isThere && index.isBelow(end); isThere = index.next()) {
      if (this.#budget.left === 0) {
        const from = index.copyKey();
        yield;
        // A read during the pause may have moved the index's position.
        index.seek(from);
      }
      index.load();
      let bytes = end?.length ?? 0;
      let isOpen = false;
      for (const group of groups) {
        if (group.checks.length === 0) continue;
        if (readsValue(group.target)) bytes += index.state.recordBytes;
        const found = this.#read(group.target, index.state);
        check(group, found === undefined ? undefined : rankOf(found, group.operands));
        isOpen ||= group.checks.length > 0;
      }
      this.#budget.spend(bytes);
      if (!isOpen) return;
    }
  }

  /** Undefined if a number is wanted, and the value is none. */
  #read(target: Target, key: KeyState): Operand | undefined {
    switch (target) {
      case 'value':
      case 'number': {
        const { value } = this.#rows.read(this.#state.requireRecord(key.main, key.sub));
        return target === 'value' ? value : scaledDecimal(value);
      }
      case 'lease':
        return leaseOf(key.leaseLow, key.leaseHigh);
      case 'signedLease':
        return BigInt.asIntN(64, leaseOf(key.leaseLow, key.leaseHigh));
      case 'modRevision':
        return key.main;
      case 'createRevision':
        return key.createRevision;
      case 'version':
        return key.version;
    }
  }
}

/** A comparison with a key that was read; undefined when it doesn't exist. */
export function holdsForRow({ target, result, operand }: Compare, row: Row | undefined): boolean {
  if (row === undefined) return !readsValue(target) && isResult(result, order(0, operand));
  assert(target !== 'number', 'numbers are compared only in the log');
  return isResult(result, order(target === 'signedLease' ? BigInt.asIntN(64, row.lease) : row[target], operand));
}

/** In the form in which the keys are read for its target. */
function operandOf({ target, operand }: Compare): Operand {
  const read = target === 'number' ? scaledDecimal(operand) : operand;
  assert(read !== undefined, 'the decoder has checked the number');
  return read;
}

function groupOf(target: Target, all: readonly RangedCompare[], bounds: readonly Uint8Array[]): Group {
  const compares = all.filter((compare) => compare.target === target);
  const operands = compares.map(operandOf).sort(order);
  const checks = compares.map((compare) => {
    const limit = limitOf(compare.rangeEnd);
    const first = countBelow(bounds, compare.key, compareBytes);
    const end = limit === undefined ? bounds.length : countBelow(bounds, limit, compareBytes);
    return { compare, first, end, rank: rankOf(operandOf(compare), operands), verdict: undefined };
  });
  return { target, operands, checks };
}

/** @param rank undefined for a value that is no number */
function check(group: OpenGroup, rank: number | undefined): void {
  if (group.seenRanks.has(rank)) return;
  group.seenRanks.add(rank);
  for (const each of group.checks) {
    if (rank === undefined) each.verdict = 'notANumber';
    else if (each.verdict !== false) each.verdict = isResult(each.compare.result, rank - each.rank);
  }
  group.checks = group.checks.filter(isUndecided);
}

/** A comparison of numbers that is false goes on, because a later value may be no number. */
function isUndecided({ compare, verdict }: Check): boolean {
  return verdict !== (compare.target === 'number' ? 'notANumber' : false);
}

/** A number that compares to the rank of each operand as `value` compares to that operand: odd if it equals one. */
function rankOf(value: Operand, operands: readonly Operand[]): number {
  const below = countBelow(operands, value, order);
  const next = operands[below];
  return 2 * below + (next !== undefined && order(next, value) === 0 ? 1 : 0);
}

/** Both are bytes, or neither is. */
export function order(a: Operand, b: Operand): number {
  if (typeof a === 'object' && typeof b === 'object') return compareBytes(a, b);
  return a < b ? -1 : Number(a > b);
}

function isResult(result: CompareResult, sign: number): boolean {
  if (result === 'equal') return sign === 0;
  if (result === 'notEqual') return sign !== 0;
  if (result === 'lessOrEqual') return sign <= 0;
  if (result === 'greaterOrEqual') return sign >= 0;
  return result === 'less' ? sign < 0 : sign > 0;
}
