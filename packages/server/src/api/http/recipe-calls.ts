/** The client's calls on keys, as operations of this node, for `recipe-deps.ts`. They know only the options that recipes pass. */
import { type Bytes, copyOf } from '@kvorum/client/internal/base/bytes.js';
import { Deferred } from '@kvorum/client/internal/base/deferred.js';
import { ClientError } from '@kvorum/client/internal/base/errors.js';
import { KeyValue, listedRow } from '@kvorum/client/internal/base/key-value.js';
import type { Operation } from '@kvorum/client/internal/calls/operation.js';
import { type CallOptions, type ReadOptions, timeoutOf } from '@kvorum/client/internal/kv/call-options.js';
import type { ClaimRange } from '@kvorum/client/internal/kv/claims.js';
import { KeyCalls } from '@kvorum/client/internal/kv/key-calls.js';
import { KeyList, type ListPosition } from '@kvorum/client/internal/kv/key-list.js';
import type { ListOptions } from '@kvorum/client/internal/kv/list.js';
import { TxnBuilder } from '@kvorum/client/internal/kv/txn.js';
import type { VerbDeps } from '@kvorum/client/internal/kv/verb-deps.js';
import type { RecipeDeps } from '@kvorum/client/internal/recipes/recipe.js';
import {
  type WatchBatch,
  WatchChange,
  type WatchEvent,
  type WatchOptions,
} from '@kvorum/client/internal/watch/watch-types.js';
import { assert } from '@kvorum/core/base/assert.js';
import { KvorumError } from '@kvorum/protocol';
import type { WatchEvent as NodeEvent } from '../../service/kv-service.js';
import { listingOf } from '../../service/list-pages.js';
import { operations } from '../../service/operations/operations.js';
import { kvRows } from '../grpc/kv-service-table.js';
import { Converted, type MethodCall } from '../grpc/method-row.js';
import type { Exchange } from './exchange.js';

export interface Requester
  extends Pick<Exchange, 'clock' | 'execute' | 'historyId' | 'isGone' | 'keyspace'>,
    Partial<Pick<Exchange, 'connection' | 'freeRoom' | 'limits'>> {
  readonly getsAtOnce?: number;
}

type Keys = RecipeDeps['kv'];

/** Counting reads a key for each active job, and thousands at once would block the node. */
const GETS_AT_ONCE = 256;
const methods = new Map(kvRows.map((row) => [row.path, row]));

export class RecipeCalls extends KeyCalls implements Keys {
  readonly lease: Keys['lease'];
  readonly #verbs: VerbDeps;
  readonly #requester: Requester;
  readonly #execute: Requester['execute'];
  /** For the errors of streams. */
  readonly #wrap: (error: unknown) => unknown;

  constructor(
    verbs: VerbDeps,
    requester: Requester,
    execute: Requester['execute'],
    wrap: (error: unknown) => unknown,
    lease: Keys['lease'],
  ) {
    super(verbs);
    this.#verbs = verbs;
    this.#requester = requester;
    this.#execute = execute;
    this.#wrap = wrap;
    this.lease = lease;
  }

  /** Stands in for the client's dispatcher: gives a write, or a call for a lease, to the node's gRPC method. */
  submit(call: Operation): void {
    assert(call.kind === 'write' || call.kind === 'single', 'reads of keys do not come here');
    const isSingle = call.kind === 'single';
    const method = methods.get(isSingle ? call.path : call.method.path);
    assert(method?.kind === 'unary', 'these calls have one answer');
    const execute: MethodCall['execute'] = (operation, _, request) => this.#execute(operation, request, call.timeoutMs);
    const run = async (): Promise<void> => {
      const request = method.request.decode(isSingle ? call.encode('') : call.method.request.encode(call.request));
      // These methods use nothing else of their call.
      const answer = method.answer(request, { execute } as MethodCall);
      const response = answer instanceof Converted ? answer.convert(await answer.result) : await answer;
      const bytes = method.response.encode(response as object);
      if (isSingle) call.resolve(bytes);
      else call.resolve(method.response.decode(bytes));
    };
    run().catch(call.reject);
  }

  txn(): TxnBuilder {
    return new TxnBuilder(this.#verbs);
  }

  override async get(key: Bytes, options: ReadOptions = {}): Promise<KeyValue | undefined> {
    const { prefix } = this.#verbs;
    const request = { key: prefix.key(key), options: { revision: options.revision } };
    const { kv, revision, ttlMs } = await this.#execute(operations.get, request, limitOf(options));
    return kv && new KeyValue(prefix.strip(kv.key), kv.value, kv, revision, ttlMs);
  }

  async getMany(keys: readonly Bytes[], options?: ReadOptions): Promise<(KeyValue | undefined)[]> {
    const rows: (KeyValue | undefined)[] = [];
    const { getsAtOnce = GETS_AT_ONCE } = this.#requester;
    for (let at = 0; at < keys.length; at += getsAtOnce)
      rows.push(...(await Promise.all(keys.slice(at, at + getsAtOnce).map((key) => this.get(key, options)))));
    return rows;
  }

  list(options: ListOptions = {}): KeyList {
    const position = new Deferred<ListPosition>();
    return new KeyList(this.#pages(options, position), position);
  }

  async count(options: ListOptions = {}, more?: { readonly shallow: true }): Promise<number> {
    return (await this.#execute(operations.count, { ...this.#rangeOf(options), ...more }, limitOf(options))).count;
  }

  /** Fails when the node loses its leader, where a client would go on at another node. */
  async *watch({ key, prefix, start, end, fromRevision, progress, signal }: WatchOptions): AsyncGenerator<WatchBatch> {
    const [keys, { connection }] = [this.#verbs.prefix, this.#requester];
    const range = prefix === undefined ? { range: keys.range({ start, end }) } : { prefix: keys.prefix(prefix) };
    const options = { ...(key === undefined ? range : { key: keys.key(key) }), fromRevision, progress, connection };
    const watch = await this.#execute(operations.watch, { ...options, isLarge: true });
    for await (const { revision, isFragment, events } of this.#follow(watch.batches, () => watch.close(), signal))
      yield { revision, isFragment, events: events.map((event) => this.#eventOf(event)) };
    if (signal?.aborted === true) throw new ClientError('CANCELLED', 'the watch was closed');
    throw this.#wrap(new KvorumError('UNAVAILABLE', 'a watch of this request has ended; try again'));
  }

  /** May also resolve without an unclaimed key, after 30 s or a change of leader. */
  async waitUnclaimed({ prefix, marks }: ClaimRange, signal: AbortSignal): Promise<void> {
    const keys = this.#verbs.prefix;
    const wait = await this.#execute(operations.waitUnclaimed, { prefix: keys.key(prefix), marks: keys.key(marks) });
    await Array.fromAsync(this.#follow(wait.answers, wait.close, signal));
  }

  /** Ends when the signal aborts. A request that waits here no longer counts as running. */
  async *#follow<Item>(items: AsyncIterable<Item>, close: () => void, signal?: AbortSignal): AsyncGenerator<Item> {
    this.#requester.freeRoom?.();
    signal?.addEventListener('abort', close);
    try {
      if (signal?.aborted !== true) yield* items;
    } catch (error) {
      throw this.#wrap(error);
    } finally {
      signal?.removeEventListener('abort', close);
      close();
    }
  }

  #eventOf({ type, kv, isExpired }: NodeEvent): WatchEvent {
    const key = copyOf(this.#verbs.prefix.within(kv.key));
    const common = { key, revision: kv.modRevision, prevKv: undefined, expired: isExpired === true };
    if (type === 'delete') return new WatchChange({ ...common, type, kv: undefined });
    return new WatchChange({ ...common, type, kv: new KeyValue(key, copyOf(kv.value), kv, kv.modRevision) });
  }

  async *#pages(
    options: ListOptions,
    position: Deferred<ListPosition>,
  ): AsyncGenerator<readonly KeyValue[], undefined> {
    const { limit, keysOnly, lifetimes, reverse } = options;
    const request = { ...this.#rangeOf(options), limit, keysOnly, lifetimes, reverse };
    const list = await this.#execute(operations.list, request, limitOf(options));
    list.markFinal?.();
    const { revision, pages } = listingOf(list);
    position.resolve(revision);
    try {
      for await (const rows of pages)
        yield rows.map((row) => listedRow(this.#verbs.prefix.within(row.key), row, revision));
    } catch (error) {
      throw this.#wrap(error);
    }
    return undefined;
  }

  #rangeOf(options: ListOptions) {
    const { prefix, start, end } = this.#verbs.prefix.listRange(options);
    return { prefix, from: start, end, revision: options.revision };
  }
}

/** Undefined: the node's request timeout. */
function limitOf(options: CallOptions): number | undefined {
  return timeoutOf(options, 0) || undefined;
}
