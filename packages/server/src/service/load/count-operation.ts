/** What each operation counts as. The bytes of a request are valid only at its start, so keys are copied then. */
import type { Transaction, Operation as TxnStep } from '@kvorum/core/kv/transaction.js';
import { KvorumError } from '@kvorum/protocol';
import type { KeyValue, TxnOperationResult } from '../kv-service.js';
import { type Operation, touched } from '../operation.js';
import { operations } from '../operations/operations.js';
import type { WholeResult } from '../operations/whole-txn.js';
import type { RangeQuery, RangeRows } from '../range-reader.js';
import { ignore } from '../streams.js';
import { type Keys, keysIn, oneKey } from './prefixes.js';
import type { Sender } from './sender.js';

/** Returns a promise only if the caller must get that instead of `running`. */
type Count<Request, Result> = (
  sender: Sender,
  keyspace: string,
  request: Request,
  running: Promise<Result>,
) => Promise<Result> | void;

type KeyWrite = { readonly key: Uint8Array; readonly value?: Uint8Array };
type CountOf<Row> = Row extends Operation<infer Request, infer Result> ? Count<Request, Result> : never;

/** About what an encoded row has besides its key and value. */
const PACKING_BYTES = 14;

/** A count reads only the index. */
const COUNTED_KEY_WORK = 32;
/** A key of a page costs half as much as a get. */
const FOUND_KEY_WORK = 2_048;

/** So does a step of a transaction. The cost of the request includes its first steps. */
const STEP_WORK = 2_048;
const STEPS_INCLUDED = 8;

/** What a request costs besides its rows and bytes, in puts of a batch. Default: 1. */
export const requestCosts: Readonly<Record<string, number | undefined>> = {
  list: 8,
  count: 4,
  txn: 4,
  wholeTxn: 2,
  listLeases: 8,
} satisfies { readonly [Name in keyof typeof operations]?: number };

const read = (sender: Sender, keyspace: string): void => sender.count('read', keyspace, undefined, 0, 0);
const write = (sender: Sender, keyspace: string): void => sender.count('write', keyspace, undefined, 0, 0);
const writeLease = (sender: Sender, keyspace: string): void => {
  sender.hasLeases = true;
  write(sender, keyspace);
};

const table: { readonly [Name in keyof typeof operations]: CountOf<(typeof operations)[Name]> } = {
  get: (sender, keyspace, { key }) => sender.count('read', keyspace, key, 0, key.length),
  getPage(sender, keyspace, { keys }, running) {
    running.then(
      ({ count, bytes }) => {
        for (const key of keys.slice(0, count)) sender.count('read', keyspace, key, 0, Math.round(bytes / count));
        sender.noteWork(count * FOUND_KEY_WORK);
      },
      () => read(sender, keyspace),
    );
  },
  put: writeKey,
  delete: writeKey,
  increment: writeKey,
  expire: writeKey,
  txn: countTxn,
  wholeTxn: countTxn,
  count(sender, keyspace, request, running) {
    readRange(sender, keyspace, operations.count, request);
    running.then(({ count }) => sender.noteWork(count * COUNTED_KEY_WORK), ignore);
  },
  waitUnclaimed: (sender, keyspace, request) => void readRange(sender, keyspace, operations.waitUnclaimed, request),
  range(sender, keyspace, query, running) {
    const keys = readRange(sender, keyspace, operations.range, query);
    running.then((found) => sender.count('more', keyspace, keys, rowsRead(query, found), packedBytes(found)), ignore);
  },
  list(sender, keyspace, request, running) {
    const keys = readRange(sender, keyspace, operations.list, request);
    return running.then((listing) => ({
      ...listing,
      pages: new SeenItems(listing.pages, ({ count, bytes }) => sender.count('more', keyspace, keys, count, bytes)),
    }));
  },
  watch(sender, keyspace, request, running) {
    readRange(sender, keyspace, operations.watch, request);
    return running.then((watch) => ({
      ...watch,
      batches: new SeenItems(watch.batches, ({ events }) => {
        for (const { kv, prevKv } of events) {
          const bytes = kv.key.length + kv.value.length + (prevKv?.value.length ?? 0);
          sender.count('more', keyspace, kv.key, 1, bytes, sender.factorOf(1, bytes));
        }
      }),
    }));
  },
  grantLease: writeLease,
  keepLease: writeLease,
  revokeLease(sender, keyspace, _request, running) {
    write(sender, keyspace);
    running.then(({ deleted }) => sender.count('more', keyspace, undefined, deleted, 0), ignore);
  },
  listLeases(sender, keyspace, _request, running) {
    read(sender, keyspace);
    return running.then(
      (pages) => new SeenItems(pages, ({ leases }) => sender.count('more', keyspace, undefined, leases.length, 0)),
    );
  },
  listLeaseKeys: read,
  openSession: write,
  keepSession: write,
  closeSession: write,
  position: read,
  hashRecords: read,
  compact: write,
  // Nodes run these by themselves, too.
  findKeyspace: ignore,
  backup: ignore,
};

/** By the name of an operation. The type of `table` has matched each function with its request and result. */
export const countOperation = table as unknown as Readonly<Record<string, Count<unknown, unknown>>>;

/** Only a write in the sample waits for its result, because that costs a promise. */
function writeKey(sender: Sender, keyspace: string, { key, value }: KeyWrite, running: Promise<unknown>): void {
  const bytes = key.length + (value?.length ?? 0);
  const factor = sender.sample(0, bytes);
  if (factor === 0) return;
  const keys = oneKey(key);
  sender.count('write', keyspace, keys, 0, bytes, factor);
  running.catch((error: unknown) => lacksRoom(error) && sender.count('refused', keyspace, keys, 0, 0, factor));
}

/** A quota, a disk or the memory is full. */
function lacksRoom(error: unknown): boolean {
  return error instanceof KvorumError && error.code === 'NO_SPACE';
}

function readRange<Request>(
  sender: Sender,
  keyspace: string,
  { ranges }: Pick<Operation<Request, unknown>, 'ranges'>,
  request: Request,
): Keys | undefined {
  const [range] = ranges(request);
  const keys = range && keysIn(range);
  sender.count('read', keyspace, keys, 0, 0);
  return keys;
}

type StepResult = TxnOperationResult | WholeResult | { readonly kind: 'refused' } | undefined;

interface Branch {
  readonly succeeded: boolean;
  readonly results: readonly StepResult[];
}

function countTxn(sender: Sender, keyspace: string, { txn }: { txn: Transaction }, running: Promise<Branch>): void {
  sender.noteWork(Math.max(0, txn.success.length - STEPS_INCLUDED) * STEP_WORK);
  const count = branchCounter(sender, keyspace, txn);
  running.then(count, (error: unknown) =>
    count(lacksRoom(error) ? { succeeded: true, results: txn.success.map(() => ({ kind: 'refused' })) } : undefined),
  );
}

/**
 * A transaction counts as the steps that have run. Without any, it is a read of what it compares first. After an error,
 * such as a timeout, it counts as its first branch.
 */
function branchCounter(sender: Sender, keyspace: string, txn: Transaction): (branch: Branch | undefined) => void {
  const success = txn.success.map((step) => stepCounter(sender, keyspace, step));
  const failure = txn.failure.map((step) => stepCounter(sender, keyspace, step));
  const compare = txn.compares[0];
  const factor = success.length === 0 || failure.length === 0 ? sender.sample(0, 0) : 0;
  const compared = factor === 0 || compare === undefined ? undefined : keysOfStep(compare);
  return (branch) => {
    const steps = branch?.succeeded === false ? failure : success;
    if (steps.length === 0) sender.count('read', keyspace, compared, 0, 0, factor);
    steps.forEach((count, at) => count?.(branch?.results[at]));
  };
}

/** Undefined if the step is not in the sample. */
function stepCounter(sender: Sender, keyspace: string, step: TxnStep): ((result: StepResult) => void) | undefined {
  if (step.kind === 'transaction') {
    const count = branchCounter(sender, keyspace, step.transaction);
    return (result) => count(result?.kind === 'transaction' ? result : undefined);
  }
  if (step.kind === 'get' || step.kind === 'claim' || (step.kind === 'delete' && step.rangeEnd !== undefined)) {
    const keys = step.kind === 'claim' ? { ...oneKey(step.prefix), isOne: false } : keysOfStep(step);
    return (result) => sender.count(step.kind === 'get' ? 'read' : 'write', keyspace, keys, ...sizeOf(step, result));
  }
  const bytes = step.key.length + (step.kind === 'put' ? step.value.length : 0);
  const factor = sender.sample(0, bytes);
  if (factor === 0) return undefined;
  const key = oneKey(step.key);
  return (result) => {
    sender.count('write', keyspace, key, 0, bytes, factor);
    if (result?.kind === 'refused') sender.count('refused', keyspace, key, 0, 0, factor);
  };
}

function keysOfStep({ key, rangeEnd }: Pick<RangeQuery, 'key' | 'rangeEnd'>): Keys {
  return rangeEnd === undefined ? oneKey(key) : keysIn(touched('read', key, rangeEnd));
}

function sizeOf(step: object, result: StepResult): [rows: number, bytes: number] {
  if (result?.kind === 'claim') return [result.keys.length, bytesOf(result.keys.map(({ kv }) => kv))];
  if (result?.kind === 'delete') return ['deleted' in result ? result.deleted : result.keys, 0];
  if (result?.kind !== 'get') return [0, 0];
  if ('rows' in result) return [result.rows.length, bytesOf(result.rows)];
  return [rowsRead(step, result.found), packedBytes(result.found)];
}

/** To filter or sort, a node reads the whole range. */
function rowsRead({ filter, sortBy = 'key' }: Partial<RangeQuery>, { rows, count }: RangeRows): number {
  return filter === undefined && sortBy === 'key' ? rows : count;
}

function packedBytes({ pages, rows }: RangeRows): number {
  return Math.max(0, pages.reduce((sum, page) => sum + page.length, 0) - rows * PACKING_BYTES);
}

function bytesOf(rows: readonly KeyValue[]): number {
  return rows.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
}

/** Not a generator, which would make an idle watch much larger, and keep its last item. */
class SeenItems<Item> implements AsyncIterableIterator<Item> {
  readonly #source: AsyncIterator<Item>;
  readonly #see: (item: Item) => void;

  constructor(items: AsyncIterable<Item>, see: (item: Item) => void) {
    this.#source = items[Symbol.asyncIterator]();
    this.#see = see;
  }

  next(): Promise<IteratorResult<Item>> {
    return this.#source.next().then((next) => {
      if (next.done !== true) this.#see(next.value);
      return next;
    });
  }

  return(): Promise<IteratorResult<Item>> {
    return this.#source.return?.() ?? Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
