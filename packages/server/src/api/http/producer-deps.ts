/**
 * Lets the client's code for queues run in a node, for one HTTP request or for metrics. Each read and write goes through
 * the requester's `execute`, so it has the caller's rights. That code decides by `ClientError` what to repeat and what
 * is partly done, so the node's errors are wrapped on their way in, and unwrapped for the answer.
 */
import { AbortListeners } from '@kvorum/client/internal/base/abort-listeners.js';
import type { Bytes } from '@kvorum/client/internal/base/bytes.js';
import { Closer } from '@kvorum/client/internal/base/closer.js';
import { Deferred } from '@kvorum/client/internal/base/deferred.js';
import { ClientError } from '@kvorum/client/internal/base/errors.js';
import type { KeyPrefix } from '@kvorum/client/internal/base/key-prefix.js';
import { KeyValue, listedRow } from '@kvorum/client/internal/base/key-value.js';
import { type CallOptions, type ReadOptions, timeoutOf } from '@kvorum/client/internal/kv/call-options.js';
import { KeyList, type ListPosition } from '@kvorum/client/internal/kv/key-list.js';
import type { ListOptions } from '@kvorum/client/internal/kv/list.js';
import { TxnBuilder } from '@kvorum/client/internal/kv/txn.js';
import type { VerbDeps } from '@kvorum/client/internal/kv/verb-deps.js';
import type { ProducerDeps } from '@kvorum/client/internal/recipes/queue/formats/queue-prefix.js';
import { assert } from '@kvorum/core/base/assert.js';
import { KvorumError } from '@kvorum/protocol';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { clientClock } from '../../env/client-clock.js';
import { DEFAULT_KEYSPACE } from '../../service/execute.js';
import { listingOf } from '../../service/list-pages.js';
import { operations } from '../../service/operations/operations.js';
import { runTxn } from '../grpc/txn.js';
import type { Exchange } from './exchange.js';
import type { RouteDeps } from './route.js';

/** A `ClientError` has neither all details of the node's error, nor that error as its cause. */
const originals = new WeakMap<ClientError, KvorumError>();
/** Counting reads a key for each active job, and thousands at once would block the node. */
const GETS_AT_ONCE = 256;

export interface StepOptions {
  /** Of each step that has no limit of its own. */
  readonly timeoutMs: number | undefined;
  /** No further step begins once the caller has left, or the node is stopping. */
  readonly isLong?: boolean;
  /** Whether an error must end the request, even if the client's code would try again. */
  readonly isFinal?: (error: KvorumError) => boolean;
}

export type Requester = Pick<Exchange, 'clock' | 'execute' | 'historyId' | 'isGone' | 'keyspace'> & {
  readonly getsAtOnce?: number;
};
type Execute = Requester['execute'];

/** The calls know only the options that queues pass. */
export async function producerDeps(
  exchange: Requester,
  node: Pick<RouteDeps, 'random' | 'isDraining'>,
  prefix: KeyPrefix,
  steps: StepOptions,
): Promise<ProducerDeps> {
  const execute: Execute = async (operation, request, timeoutMs = steps.timeoutMs) => {
    if (steps.isLong === true && (node.isDraining || exchange.isGone))
      throw new ClientError('STOPPED', 'the node is stopping; continue on another node');
    return exchange.execute(operation, request, timeoutMs).catch((error: unknown) => {
      throw clientError(error, steps);
    });
  };
  const view = await exchange.execute(operations.findKeyspace, { skipsShards: true }, steps.timeoutMs);
  // A keyspace that is created again meanwhile may have its queues under other keys.
  if (view !== undefined) exchange.historyId = String(view.historyId);
  const history = { id: view?.historyId ?? 0 };
  const ofKeyspace = {
    keyspace: exchange.keyspace ?? DEFAULT_KEYSPACE,
    // The HTTP API has spans of its own.
    spans: false,
    prefix,
    isSharded: () => view?.isSharded === true,
  };
  const txn: ProducerDeps['kv']['txn'] = () => new TxnBuilder(txnDeps(exchange, execute, ofKeyspace));
  const get = async (key: Bytes, options: ReadOptions = {}): Promise<KeyValue | undefined> => {
    const request = { key: prefix.key(key), options: { revision: options.revision } };
    const { kv, revision } = await execute(operations.get, request, limitOf(options));
    return kv && new KeyValue(prefix.strip(kv.key), kv.value, kv, revision);
  };
  const count = async (options: ListOptions, more = {}): Promise<number> =>
    (await execute(operations.count, { ...rangeOf(prefix, options), ...more }, limitOf(options))).count;
  return {
    ...ofKeyspace,
    kv: {
      txn,
      get,
      async getMany(keys, options) {
        const rows: (KeyValue | undefined)[] = [];
        const { getsAtOnce = GETS_AT_ONCE } = exchange;
        for (let at = 0; at < keys.length; at += getsAtOnce)
          rows.push(...(await Promise.all(keys.slice(at, at + getsAtOnce).map((key) => get(key, options)))));
        return rows;
      },
      list(options = {}) {
        const position = new Deferred<ListPosition>();
        return new KeyList(pagesOf(execute, steps, prefix, options, position), position);
      },
      count: (options = {}) => count(options),
      async set(key, value, { ttl, timeoutMs } = {}) {
        const answer = await txn().set(key, value, { ttl }).commit({ timeoutMs });
        assert(answer.succeeded, 'a transaction without comparisons succeeds');
        return answer.results[0];
      },
    },
    countShallow: (options) => count(options, { shallow: true }),
    // The routes check the level before they begin.
    untilLevel: () => undefined,
    isCache: () => view?.isCache === true,
    clock: clientClock(exchange.clock),
    random: { next: () => node.random.float() },
    aborts: new AbortListeners(),
    history: () => history,
  };
}

/** A request stays in one history, so after HISTORY_CHANGED each further try would fail, too. */
export function clientError(error: unknown, { isFinal }: Pick<StepOptions, 'isFinal'>): unknown {
  if (!(error instanceof KvorumError) || error.code === 'HISTORY_CHANGED' || isFinal?.(error) === true) return error;
  const wrapped = new ClientError(error.code, error.message, {
    mayHaveHappened: error.details.mayHaveHappened === true,
  });
  originals.set(wrapped, error);
  return wrapped;
}

export function nodeError(error: unknown): unknown {
  // Only a request that needs no answer any more is cancelled.
  if (!(error instanceof ClientError) || error.code === 'CANCELLED') return error;
  const { code, message, field, mayHaveHappened } = error;
  return originals.get(error) ?? new KvorumError(code, message, { field, mayHaveHappened }, error);
}

function txnDeps(
  exchange: Requester,
  execute: Execute,
  ofKeyspace: Pick<VerbDeps, 'keyspace' | 'spans' | 'prefix' | 'isSharded'>,
): VerbDeps {
  const { request, response } = kvMethods.txn;
  const submit: VerbDeps['dispatcher']['submit'] = (call) => {
    assert(call.kind === 'write' || call.kind === 'single', 'only transactions come here');
    const isRead = call.kind === 'single';
    runTxn(request.decode(isRead ? call.encode('') : call.method.request.encode(call.request)), {
      execute: (operation, _keyspace, txn) => execute(operation, txn, call.timeoutMs || undefined),
    })
      .then((answer) => response.encode(answer))
      .then((bytes) => (isRead ? call.resolve(bytes) : call.resolve(response.decode(bytes))), call.reject);
  };
  const closer = new Closer({});
  return {
    ...ofKeyspace,
    dispatcher: { submit },
    clock: exchange.clock,
    isOrdered: false,
    isStep: true,
    timeoutMs: 0,
    strictJson: false,
    closer,
  };
}

async function* pagesOf(
  execute: Execute,
  steps: StepOptions,
  prefix: KeyPrefix,
  options: ListOptions,
  position: Deferred<ListPosition>,
): AsyncGenerator<readonly KeyValue[], undefined> {
  const { limit, keysOnly, lifetimes, reverse } = options;
  const request = { ...rangeOf(prefix, options), limit, keysOnly, lifetimes, reverse };
  const list = await execute(operations.list, request, limitOf(options));
  list.markFinal?.();
  const { revision, pages } = listingOf(list);
  position.resolve(revision);
  try {
    for await (const rows of pages) yield rows.map((row) => listedRow(prefix.within(row.key), row, revision));
  } catch (error) {
    throw clientError(error, steps);
  }
  return undefined;
}

function rangeOf(keys: KeyPrefix, options: ListOptions) {
  const { prefix, start, end } = keys.listRange(options);
  return { prefix, from: start, end, revision: options.revision };
}

/** Undefined: the node's request timeout. */
function limitOf(options: CallOptions): number | undefined {
  return timeoutOf(options, 0) || undefined;
}
