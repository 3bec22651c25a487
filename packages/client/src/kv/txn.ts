/**
 * Transactions.
 *
 * Longer than 400 lines because the builder stands beside the interface that gives its results their types.
 */
import {
  comparesAsNumber,
  digitsOf,
  type Init,
  isMiswrittenNumber,
  numbersAllowed,
  plainNumberAllowed,
} from '@kvorum/protocol';
import type { GetResponse } from '@kvorum/protocol/kvorum/v1/read.js';
import {
  type Txn as WireTxn,
  type TxnCompare,
  TxnCompareResult,
  type TxnGet,
  type TxnOperation,
  type TxnResponse,
  type TxnResult as WireResult,
} from '@kvorum/protocol/kvorum/v1/txn.js';
import { type Bytes, checkRevision, copyOf, takeBytes, toBytes, valueBytes } from '../base/bytes.js';
import { checkOptions } from '../base/call-options-check.js';
import { ClientError, invalidArgument } from '../base/errors.js';
import { encodeJson, JsonValue } from '../base/json-value.js';
import type { KeyPrefix } from '../base/key-prefix.js';
import { KeyValue } from '../base/key-value.js';
import { traceMethods } from '../base/spans.js';
import {
  type CallOptions,
  checkCallOptions,
  incrementFields,
  type IncrementOptions,
  type LifetimeOptions,
  lifetimeFields,
  timeoutOf,
} from './call-options.js';
import { claimMessage, type ClaimOptions, type ClaimResult } from './claims.js';
import type { DeleteResult, IncrementResult, SetResult } from './key-calls.js';
import type { ListOptions } from './list.js';
import type { DeletePrefixResult } from './many.js';
import { firstKey, fitsEveryNode, readTxn, sendTxn } from './txn-request.js';
import type { VerbDeps } from './verb-deps.js';

/** What a comparison can check. If the key does not exist, all numbers are 0, and no comparison of `value` is true. */
export interface TxnTargets {
  /**
   * Compared as a decimal number if the operand is a number or, with `<`, `<=`, `>` and `>=`, text such as `'99.50'`
   * without leading zeros. Then `commit()` rejects with NOT_A_NUMBER if the value is none. These operators refuse text
   * such as `'1,000'` or `'100 '`. All else is compared byte by byte.
   */
  readonly value: Bytes | number;
  /** The number of writes since the key was created. */
  readonly version: number;
  /** The revision that created the key. */
  readonly createRevision: number;
  /** The revision of its last change. */
  readonly modRevision: number;
}

/** A range of keys, as for `list`: those with a prefix, or from `start` up to, but not including, `end`. */
export type TxnListOptions = Pick<ListOptions, 'prefix' | 'start' | 'end' | 'limit' | 'keysOnly'>;

/** Options of `increment` in a transaction. */
export type TxnIncrementOptions = Omit<IncrementOptions, keyof CallOptions>;

/** The result of `list` in a transaction. */
export interface TxnRows {
  /** In key order. */
  readonly rows: readonly KeyValue[];
  /**
   * True if `rows` is incomplete, because of `limit` or because a transaction can read at most 1,000 keys and 1 MiB. To
   * read the rest, use `list` at the result's `revision`.
   */
  readonly more: boolean;
}

/** The outcome of a transaction, with one result for each operation in the branch that ran, in order. */
export type TxnResult<Then, Else> = {
  /** The revision of the transaction's writes, or the current revision if it wrote nothing. */
  readonly revision: number;
} & ({ readonly succeeded: true; readonly results: Then } | { readonly succeeded: false; readonly results: Else });

type Results = readonly unknown[];
/** The type of a transaction with one more result. */
type With<Result, Then extends Results, Else extends Results, Branch> = Branch extends 'then'
  ? Txn<[...Then, Result], Else, Branch>
  : Txn<Then, [...Else, Result], Branch>;

/**
 * Reads and writes that run in order and atomically, at one revision. Each method adds to this transaction and returns
 * it, or throws if an argument is invalid. Nothing is sent before `commit()`. A transaction can write each key only
 * once.
 */
export interface Txn<Then extends Results = Results, Else extends Results = Results, Branch = 'then' | 'else'> {
  /**
   * Adds a comparison. Comparisons are evaluated before any operation. If all are true, the operations before `else()`
   * run; otherwise those after it run.
   */
  if<Target extends keyof TxnTargets>(
    key: Bytes,
    target: Target,
    operator: keyof typeof operators,
    operand: TxnTargets[Target],
  ): Txn<Then, Else, Branch>;
  /** Starts the branch that runs if any comparison is false. */
  else(): Txn<Then, Else, 'else'>;
  /** Reads a key, and sees the writes before it. Its result is undefined if the key does not exist. */
  get(key: Bytes): With<KeyValue | undefined, Then, Else, Branch>;
  /** Reads keys in order, and sees the writes before it. */
  list(options?: TxnListOptions): With<TxnRows, Then, Else, Branch>;
  /** Writes a key. */
  set(key: Bytes, value: Bytes, options?: LifetimeOptions): With<SetResult, Then, Else, Branch>;
  /** Deletes a key. No error if it does not exist. */
  delete(key: Bytes): With<DeleteResult, Then, Else, Branch>;
  /** Deletes all keys with a prefix in one step. */
  deletePrefix(prefix: Bytes): With<DeletePrefixResult, Then, Else, Branch>;
  /**
   * Adds to an integer, which counts as a write of its key. If the value is not an integer, or the result would be
   * outside `min` and `max`, `commit()` rejects with NOT_A_NUMBER or OUT_OF_BOUNDS, and nothing is written.
   */
  increment(key: Bytes, options?: TxnIncrementOptions): With<IncrementResult, Then, Else, Branch>;
  /**
   * `get` and `set` with JSON values. `T` is not checked at runtime.
   * @example
   * await kv.txn().json.set('order/7', { items: 2 }).increment('stock', { by: -2, min: 0 }).commit();
   */
  readonly json: {
    get<T = unknown>(key: Bytes): With<JsonValue<T> | undefined, Then, Else, Branch>;
    set(key: Bytes, value: unknown, options?: LifetimeOptions): With<SetResult, Then, Else, Branch>;
  };
  /** Runs the transaction. Retries never apply it twice, even if servers fail. */
  commit(options?: CallOptions): Promise<TxnResult<Then, Else>>;
}

const operators = {
  '=': TxnCompareResult.EQUAL,
  '!=': TxnCompareResult.NOT_EQUAL,
  '<': TxnCompareResult.LESS,
  '<=': TxnCompareResult.LESS_OR_EQUAL,
  '>': TxnCompareResult.GREATER,
  '>=': TxnCompareResult.GREATER_OR_EQUAL,
} as const;
const targets: ReadonlySet<string> = new Set(['value', 'version', 'createRevision', 'modRevision']);
const listNames: ReadonlySet<string> = new Set(['prefix', 'start', 'end', 'limit', 'keysOnly']);
const lifetimeNames: ReadonlySet<string> = new Set(['ttl', 'lease']);
const incrementNames: ReadonlySet<string> = new Set(['by', 'min', 'max', 'ttl']);
/** The feature level from which a transaction can compare a value with a number. */
const NUMBERS_LEVEL = 8;
/** The feature level from which it can compare with `<=` and `>=`. */
const OR_EQUAL_LEVEL = 9;

/** A condition for the whole transaction, including `else()`. */
export interface Guard {
  readonly keyspace: string;
  /** The stored key, so that it also guards a transaction of a `Kv` with another prefix. */
  readonly key: Uint8Array;
  readonly createRevision: number;
  /** The error message if the condition is not met. */
  readonly message: string;
}

/** The first and the last key of a range. */
export type Span = readonly [first: string, last: string];

/** What a recipe puts into a program's transaction. It is a nested transaction, and has no result. */
export interface Part {
  readonly nested: TxnBuilder;
  /** So many of its last operations are left out if the whole transaction would exceed a limit with them. */
  readonly optional?: number;
  /** Called if its own comparisons were false. */
  readonly onFailure?: () => void;
  /** Unless these comparisons hold, nothing of the branch runs. The commit then renews its parts, and is sent again. */
  readonly guard?: TxnBuilder;
  /** The parts of a branch are renewed side by side. These calls are made in their order. */
  readonly renew?: ((options: CallOptions) => Promise<Part>) | undefined;
}

/** The transaction of one commit. */
interface Draft {
  readonly compares: Init<TxnCompare>[];
  readonly success: Step[];
  readonly failure: Step[];
  readonly guards: readonly Guard[];
}

/** An operation, and how to decode its result. */
interface Step {
  readonly operation: Init<TxnOperation>;
  /** Sent instead if the transaction has room for all such operations. */
  readonly larger?: Init<TxnOperation> | undefined;
  readonly guard?: readonly Init<TxnCompare>[] | undefined;
  readonly renew?: Part['renew'];
  readonly resultOf: (result: WireResult) => unknown;
}

/** The result of a step that the caller has not added itself. Leaving it out keeps the others where their types say. */
const hidden = Symbol('hidden');
/** See {@link TxnBuilder.reserve}. */
const reserved: Step = { operation: {}, resultOf: () => hidden };

const hasGuard = ({ guard }: Step): boolean => guard !== undefined && guard.length > 0;
const operationOf = ({ operation }: Step): Step['operation'] => operation;
const hasLarger = ({ larger }: Step): boolean => larger !== undefined;
const largestOf = ({ operation, larger = operation }: Step): Step['operation'] => larger;

/** The types of the results are in {@link Txn}. */
export class TxnBuilder implements Txn<[], [], 'then'> {
  readonly #deps: VerbDeps;
  readonly #compares: Init<TxnCompare>[] = [];
  readonly #success: Step[] = [];
  readonly #failure: Step[] = [];
  readonly #guards: Guard[] = [];
  #branch = this.#success;

  constructor(deps: VerbDeps) {
    this.#deps = deps;
  }

  static {
    traceMethods(TxnBuilder.prototype, 'txn.', (txn) => txn.#deps, ['commit']);
  }

  /** For a queue's `addTo`: the identity of the branch that operations are added to now. */
  get branch(): object {
    return this.#branch;
  }

  if<Target extends keyof TxnTargets>(
    key: Bytes,
    target: Target,
    operator: keyof typeof operators,
    operand: TxnTargets[Target],
  ): this {
    if (!targets.has(target)) {
      throw invalidArgument('target', `cannot compare ${String(target)}; allowed: ${[...targets].join(', ')}`);
    }
    if (!Object.hasOwn(operators, operator)) {
      throw invalidArgument(
        'operator',
        `unknown operator ${String(operator)}; allowed: ${Object.keys(operators).join(' ')}`,
      );
    }
    this.#compares.push(compareOf({ key: this.#deps.prefix.key(key) }, target, operator, operand));
    return this;
  }

  /** For recipes: compares each key from `first` to `last`. If there is none, the number is 0. */
  ifAll(
    [first, last]: Span,
    target: Exclude<keyof TxnTargets, 'value'>,
    operator: keyof typeof operators,
    operand: number,
  ): this {
    const range = this.#deps.prefix.range({ start: first, end: `${last}\0` });
    this.#compares.push(compareOf(range, target, operator, operand));
    return this;
  }

  /** For recipes: deletes the keys from `first` to `last`. */
  deleteAll([first, last]: Span): this {
    return this.#add({ delete: this.#deps.prefix.range({ start: first, end: `${last}\0` }) }, () => undefined);
  }

  /**
   * For a queue's `addTo`: keeps the next place of this branch for a part. `commit()` rejects until the returned function
   * has filled it, so that a forgotten `await` loses no job.
   */
  reserve(keyspace: string): (part: Part) => void {
    if (keyspace !== this.#deps.keyspace) {
      const message = `a queue of the keyspace "${keyspace}" cannot add a job to a transaction of the keyspace "${this.#deps.keyspace}"; use the same keyspace for both`;
      throw invalidArgument('txn', message);
    }
    const branch = this.#branch;
    const at = branch.push(reserved) - 1;
    return (part) => void (branch[at] = TxnBuilder.#stepOf(part));
  }

  static #stepOf({ nested, optional = 0, onFailure, guard, renew }: Part): Step {
    const [all, failure] = [nested.#success.map(operationOf), nested.#failure.map(operationOf)];
    const txn = { compares: nested.#compares, success: all, failure };
    return {
      operation: { txn: { ...txn, success: all.slice(0, all.length - optional) } },
      larger: optional === 0 ? undefined : { txn },
      guard: guard && guard.#compares,
      renew,
      resultOf: (result) => {
        if (result.txn?.succeeded !== true) onFailure?.();
        return hidden;
      },
    };
  }

  /** For recipes: marks the first unclaimed keys, and returns them. It must be the last step of its branch. */
  claim(options: ClaimOptions): this {
    return this.#add({ claim: claimMessage(this.#deps.prefix, options) }, ({ claim }): ClaimResult => {
      if (claim === undefined) throw unfitting();
      const keys = claim.keys.map(({ row, tries }) => {
        if (row === undefined) throw unfitting();
        return { row: this.#rowOf(row), tries };
      });
      return { keys, areNeighbours: claim.areNeighbours };
    });
  }

  else(): this {
    this.#branch = this.#failure;
    return this;
  }

  /** If the condition is not met, neither branch runs, and `commit()` rejects with CONDITION_FAILED. */
  guard(guard: Guard): this {
    const { keyspace } = this.#deps;
    if (guard.keyspace !== keyspace) {
      const message = `a lock or leadership of the keyspace "${guard.keyspace}" cannot guard a transaction of the keyspace "${keyspace}"; take it in "${keyspace}"`;
      throw invalidArgument('txn', message);
    }
    this.#guards.push(guard);
    return this;
  }

  get(key: Bytes): this {
    return this.#add({ get: { key: this.#deps.prefix.key(key) } }, ({ get }) => this.#rowsOf(get)?.[0]);
  }

  list(options: TxnListOptions = {}): this {
    checkOptions(options, listNames);
    const { limit = 0, keysOnly = false } = options;
    const { prefix, start, end } = rangeOf(this.#deps.prefix, options);
    const get = { prefix, start, end, limit: checkRevision('limit', limit), keysOnly };
    return this.#add({ get }, (result) => ({ rows: this.#rowsOf(result.get), more: result.get?.more }));
  }

  set(key: Bytes, value: Bytes, options: LifetimeOptions = {}): this {
    checkOptions(options, lifetimeNames);
    const set = { key: this.#deps.prefix.key(key), value: valueBytes(value), ...lifetimeFields(options) };
    return this.#add({ set }, (result) => {
      const { revision = 0, createRevision = 0, version = 0 } = result.set ?? {};
      return { revision, createRevision, version };
    });
  }

  delete(key: Bytes, options?: unknown): this {
    // `Kv.delete` takes a condition here.
    if (options !== undefined) throw invalidArgument('options', 'delete has no options here; use if() for a condition');
    return this.#add({ delete: { key: this.#deps.prefix.key(key) } }, (result) => {
      const { revision = 0, deleted = 0 } = result.delete ?? {};
      return { revision, deleted: deleted > 0 };
    });
  }

  deletePrefix(prefix: Bytes): this {
    return this.#add({ delete: rangeOf(this.#deps.prefix, { prefix: toBytes('prefix', prefix) }) }, (result) => {
      const { revision = 0, deleted = 0 } = result.delete ?? {};
      return { deleted, revision: deleted === 0 ? 0 : revision };
    });
  }

  increment(key: Bytes, options: TxnIncrementOptions = {}): this {
    checkOptions(options, incrementNames);
    return this.#add({ increment: { key: this.#deps.prefix.key(key), ...incrementFields(options) } }, (result) => {
      const { value = 0, revision = 0 } = result.increment ?? {};
      return { value, revision };
    });
  }

  get json(): { get(key: Bytes): TxnBuilder; set(key: Bytes, value: unknown, options?: LifetimeOptions): TxnBuilder } {
    return {
      get: (key) =>
        this.#add({ get: { key: this.#deps.prefix.key(key) } }, ({ get }) => {
          const row = this.#rowsOf(get)?.[0];
          return row && new JsonValue(row);
        }),
      set: (key, value, options) => this.set(key, encodeJson(value, this.#deps.strictJson), options),
    };
  }

  async commit(options: CallOptions = {}): Promise<TxnResult<never, never>> {
    checkCallOptions(options);
    // A copy, because the caller may add more calls for another commit.
    const [compares, guards] = [[...this.#compares], [...this.#guards]];
    const draft = { compares, success: [...this.#success], failure: [...this.#failure], guards };
    if (draft.success.includes(reserved) || draft.failure.includes(reserved)) {
      throw invalidArgument('txn', 'an addTo() of this transaction has not succeeded; await it before commit()');
    }
    if (draft.success.some(hasGuard) || draft.failure.some(hasGuard))
      return this.#deps.closer[this.#deps.isStep ? 'finish' : 'write'](() => this.#commitParts(draft, options));
    const answer = ofGuarded(await sendTxn(this.#deps, wireOf(draft), options, levelOf(compares)), guards);
    return resultOf(answer, answer.succeeded ? draft.success : draft.failure);
  }

  /** For recipes: `commit` for a transaction that only has reads. It takes no entry of the log. */
  async read(options: CallOptions): Promise<Results> {
    const answer = await readTxn(this.#deps, { success: this.#success.map(operationOf) }, options);
    return resultOf(answer, this.#success).results;
  }

  /** Sends the transaction again, with new parts, for as long as their guards keep the chosen branch from running. */
  async #commitParts(draft: Draft, options: CallOptions): Promise<TxnResult<never, never>> {
    const { clock, closer } = this.#deps;
    const [deps, beganMs, limitMs] = [{ ...this.#deps, isStep: true }, clock.nowMs(), timeoutOf(options, 0)];
    const rest = (): CallOptions => {
      if (closer.isClosed) throw closer.error();
      return limitMs === 0
        ? options
        : { ...options, timeoutMs: Math.max(1, Math.ceil(beganMs + limitMs - clock.nowMs())) };
    };
    const renewAll = async (steps: Step[]): Promise<void> => {
      const parts = await Promise.all(steps.map(async ({ renew }) => renew?.(rest())));
      for (const [at, part] of parts.entries()) if (part !== undefined) steps[at] = TxnBuilder.#stepOf(part);
    };
    // Renewed parts need fewer guards, so they may fit.
    if (!fitsEveryNode(wireWith(draft, largestOf)))
      for (const steps of [draft.success, draft.failure]) await renewAll(steps);
    for (;;) {
      const answer = ofGuarded(await sendTxn(deps, wireOf(draft), rest(), levelOf(draft.compares)), draft.guards);
      const steps = answer.succeeded ? draft.success : draft.failure;
      const branch = steps.some(hasGuard) ? answer.results[0]?.txn : { ...answer, succeeded: true };
      if (branch === undefined) throw unfitting();
      if (branch.succeeded) return resultOf({ ...answer, results: branch.results }, steps);
      await renewAll(steps);
    }
  }

  #rowsOf(found: WireResult['get']): KeyValue[] | undefined {
    return found?.keys.map((row) => this.#rowOf(row));
  }

  /** A copy, because views would keep the whole response in memory. */
  #rowOf(row: GetResponse): KeyValue {
    const { prefix, strictJson } = this.#deps;
    return new KeyValue(copyOf(prefix.within(row.key)), copyOf(row.value), row, row.revision, row.ttlMs).withStrictJson(
      strictJson,
    );
  }

  #add(operation: Step['operation'], resultOf: Step['resultOf']): this {
    this.#branch.push({ operation, resultOf });
    return this;
  }
}

function wireOf(draft: Draft): Init<WireTxn> {
  const whole = draft.success.some(hasLarger) || draft.failure.some(hasLarger) ? wireWith(draft, largestOf) : undefined;
  return whole !== undefined && fitsEveryNode(whole) ? whole : wireWith(draft, operationOf);
}

/** A branch with guards is nested in a transaction that checks them, so that they count only if the branch is chosen. */
function wireWith({ compares, success, failure, guards }: Draft, choose: typeof operationOf): Init<WireTxn> {
  const branch = (steps: readonly Step[]): Init<TxnOperation>[] =>
    steps.some(hasGuard)
      ? [{ txn: { compares: steps.flatMap(({ guard = [] }) => guard), success: steps.map(choose) } }]
      : steps.map(choose);
  return guarded({ compares, success: branch(success), failure: branch(failure) }, guards);
}

/** The feature level that the comparisons need, if any. */
function levelOf(compares: readonly Init<TxnCompare>[]): number | undefined {
  if (compares.some(({ result }) => result === operators['<='] || result === operators['>='])) return OR_EQUAL_LEVEL;
  return compares.some(({ number }) => number !== undefined) ? NUMBERS_LEVEL : undefined;
}

/** All results have the same fields, which V8 reads several times as fast as mixed ones. */
function compareOf(
  { key, start, end }: Pick<Init<TxnCompare>, 'key' | 'start' | 'end'>,
  target: keyof TxnTargets,
  operator: keyof typeof operators,
  operand: number | Bytes,
): Init<TxnCompare> {
  const isNumber = typeof operand === 'number';
  if (!isNumber && target !== 'value') throw invalidArgument(target, `${target} must be compared with a number`);
  if (!isNumber && typeof operand !== 'string' && !ArrayBuffer.isView(operand))
    throw invalidArgument(target, 'value must be compared with a number, text or bytes');
  if (isMiswrittenNumber(operator, operand)) {
    const allowed = `${plainNumberAllowed}; to compare bytes, pass a Uint8Array`;
    throw invalidArgument(target, `value cannot be compared with ${JSON.stringify(operand)}; allowed: ${allowed}`);
  }
  const bytes = isNumber ? undefined : toBytes(target, takeBytes(operand));
  const value = comparesAsNumber(operator, operand) ? undefined : bytes;
  const number = isNumber && target === 'value' ? numberBytes(operand) : value === undefined ? bytes : undefined;
  const integer = isNumber && target !== 'value' ? checkRevision(target, operand) : undefined;
  const version = target === 'version' ? integer : undefined;
  const modRevision = target === 'modRevision' ? integer : undefined;
  const createRevision = target === 'createRevision' ? integer : undefined;
  const result = operators[operator];
  return { key, start, end, result, value, number, version, modRevision, createRevision };
}

function numberBytes(operand: number): Uint8Array {
  const digits = digitsOf(operand);
  if (digits !== undefined) return toBytes('value', digits);
  throw invalidArgument('value', `value cannot be compared with ${operand}; allowed: ${numbersAllowed}`);
}

/**
 * Nests the transaction in an outer one that checks the guards, so that a failed guard can be told from a false
 * comparison.
 */
function guarded(txn: Init<WireTxn>, guards: readonly Guard[]): Init<WireTxn> {
  if (guards.length === 0) return txn;
  const compares = guards.map(({ key, createRevision }) => ({ key, createRevision }));
  return { compares, success: [{ txn }], failure: [] };
}

/** Unwraps the response of a guarded transaction. Throws if a guard failed. */
function ofGuarded(answer: TxnResponse, guards: readonly Guard[]): TxnResponse {
  if (guards.length === 0) return answer;
  const { succeeded, results, revision, readsCompacted } = answer;
  if (!succeeded) throw new ClientError('CONDITION_FAILED', guards.map(({ message }) => message).join(' or '));
  const own = results[0]?.txn;
  if (own === undefined) throw unfitting();
  return { ...own, revision, readsCompacted };
}

function unfitting(): ClientError {
  const message = 'unexpected answer to a transaction: check that the address belongs to a kvorum node';
  return new ClientError('INTERNAL', message);
}

type Range = Pick<Init<TxnGet>, 'prefix' | 'start' | 'end'>;

function rangeOf(keys: KeyPrefix, { prefix, start, end }: Pick<TxnListOptions, 'prefix' | 'start' | 'end'>): Range {
  if (prefix !== undefined && (start !== undefined || end !== undefined)) {
    throw invalidArgument('prefix', 'prefix cannot be combined with start or end');
  }
  const begin = toBytes('prefix', prefix ?? '');
  if (begin.length > 0) return { prefix: keys.prefix(begin) };
  const range = keys.range({ start, end });
  // No key is below the lowest one, but in a transaction the server takes this end as open.
  if (range.end.length === 1 && range.end[0] === 0) return { start: Uint8Array.of(1), end: Uint8Array.of(1) };
  return range.start.length === 0 ? { ...range, start: firstKey } : range;
}

/** Throws if the response lacks something that was read. The writes happened anyway. */
function resultOf(
  { succeeded, revision, results, readsCompacted }: TxnResponse,
  steps: readonly Step[],
): TxnResult<never, never> {
  const lost = (code: ClientError['code'], why: string): ClientError =>
    new ClientError(
      code,
      `the transaction was committed at revision ${revision}, but its reads failed: ${why}. Do not send it again; read the keys separately`,
      {
        mayHaveHappened: true,
        revision,
      },
    );
  if (readsCompacted) throw lost('COMPACTED', 'compaction has deleted this revision in the meantime');
  if (results.length !== steps.length) throw unfitting();
  const shown = steps.map((step, at) => {
    const result = results[at];
    if (step.operation.get?.key !== undefined && result?.get?.more === true) {
      throw lost('REQUEST_TOO_LARGE', 'the result has more than 1,000 keys or 1 MiB');
    }
    try {
      return result && step.resultOf(result);
    } catch (error) {
      throw error instanceof ClientError ? lost(error.code, error.message) : error;
    }
  });
  return { succeeded, revision, results: shown.filter((result) => result !== hidden) as never };
}
