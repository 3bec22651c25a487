/**
 * Lets the client's code for queues run in a node, for one HTTP request. Each read and write goes through the request's
 * `execute`, so it has the caller's rights. Requests share nothing, and nothing is repeated.
 */
import { AbortListeners } from '@kvorum/client/internal/base/abort-listeners.js';
import type { Bytes } from '@kvorum/client/internal/base/bytes.js';
import { Closer } from '@kvorum/client/internal/base/closer.js';
import type { KeyPrefix } from '@kvorum/client/internal/base/key-prefix.js';
import { KeyValue, listedRow } from '@kvorum/client/internal/base/key-value.js';
import { type CallOptions, type ReadOptions, timeoutOf } from '@kvorum/client/internal/kv/call-options.js';
import { Deferred, KeyList, type ListPosition } from '@kvorum/client/internal/kv/key-list.js';
import type { ListOptions } from '@kvorum/client/internal/kv/list.js';
import { TxnBuilder } from '@kvorum/client/internal/kv/txn.js';
import type { VerbDeps } from '@kvorum/client/internal/kv/verb-deps.js';
import type { ProducerDeps } from '@kvorum/client/internal/recipes/queue/queue-prefix.js';
import { assert } from '@kvorum/core/base/assert.js';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { clientClock } from '../../env/client-clock.js';
import type { Env } from '../../env/env.js';
import { DEFAULT_KEYSPACE } from '../../service/execute.js';
import { operations } from '../../service/operations/operations.js';
import { runTxn } from '../grpc/txn.js';
import type { Exchange } from './exchange.js';

const noSession = { session: 0, sequence: 0, firstUnacknowledged: 0 };

/** The calls know only the options that queues pass. They reject with the node's own errors. */
export async function producerDeps(
  exchange: Exchange,
  { random }: Pick<Env, 'random'>,
  prefix: KeyPrefix,
  call: CallOptions,
): Promise<ProducerDeps> {
  const view = await exchange.execute(operations.findKeyspace, { skipsShards: true }, limitOf(call));
  // A keyspace that is created again meanwhile may have its queues under other keys.
  if (view !== undefined) exchange.historyId = String(view.historyId);
  const history = { id: view?.historyId ?? 0 };
  const ofKeyspace = {
    keyspace: exchange.keyspace ?? DEFAULT_KEYSPACE,
    prefix,
    isSharded: () => view?.isSharded === true,
  };
  const txn: ProducerDeps['kv']['txn'] = () => new TxnBuilder(txnDeps(exchange, ofKeyspace));
  const get = async (key: Bytes, options: ReadOptions = {}): Promise<KeyValue | undefined> => {
    const request = { key: prefix.key(key), options: { revision: options.revision } };
    const { kv, revision } = await exchange.execute(operations.get, request, limitOf(options));
    return kv && new KeyValue(prefix.strip(kv.key), kv.value, kv, revision);
  };
  const count = async (options: ListOptions, more = {}): Promise<number> =>
    (await exchange.execute(operations.count, { ...rangeOf(prefix, options), ...more }, limitOf(options))).count;
  return {
    ...ofKeyspace,
    kv: {
      txn,
      get,
      getMany: (keys, options) => Promise.all(keys.map((key) => get(key, options))),
      list(options = {}) {
        const position = new Deferred<ListPosition>();
        return new KeyList(pagesOf(exchange, prefix, options, position), position);
      },
      count: (options = {}) => count(options),
      async set(key, value, { ttl, timeoutMs } = {}) {
        const answer = await txn().set(key, value, { ttl }).commit({ timeoutMs });
        assert(answer.succeeded, 'a transaction without comparisons succeeds');
        return answer.results[0];
      },
    },
    countShallow: (options) => count(options, { shallow: true }),
    isCache: () => view?.isCache === true,
    clock: clientClock(exchange.clock),
    random: { next: () => random.float() },
    aborts: new AbortListeners(),
    history: () => history,
  };
}

function txnDeps(exchange: Exchange, ofKeyspace: Pick<VerbDeps, 'keyspace' | 'prefix' | 'isSharded'>): VerbDeps {
  const { request, response } = kvMethods.txn;
  const submit: VerbDeps['dispatcher']['submit'] = (call) => {
    assert(call.kind === 'single', 'a transaction is a call of its own');
    runTxn(request.decode(call.encode('', noSession)), {
      execute: (operation, _keyspace, txn) => exchange.execute(operation, txn, call.timeoutMs || undefined),
    }).then((answer) => call.resolve(response.encode(answer)), call.reject);
  };
  const closer = new Closer({});
  return {
    ...ofKeyspace,
    dispatcher: { submit },
    clock: exchange.clock,
    untilLevel: () => undefined,
    timeoutMs: 0,
    strictJson: false,
    closer,
  };
}

async function* pagesOf(
  exchange: Exchange,
  prefix: KeyPrefix,
  options: ListOptions,
  position: Deferred<ListPosition>,
): AsyncGenerator<readonly KeyValue[], undefined> {
  const { limit, keysOnly, lifetimes } = options;
  const request = { ...rangeOf(prefix, options), limit, keysOnly, lifetimes };
  const { revision, pages } = await exchange.execute(operations.list, request, limitOf(options));
  position.resolve(revision);
  for await (const rows of pages) yield rows.map((row) => listedRow(prefix.strip(row.key), row, revision));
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
