/** The methods of `Kv`, for a client, an embedded node, and each result of `prefix()`. */
import type { AbortListeners } from './base/abort-listeners.js';
import type { Bytes } from './base/bytes.js';
import { Closer } from './base/closer.js';
import type { ClientDeps } from './base/deps.js';
import type { ResolvedClientOptions } from './base/options.js';
import type { Dispatcher } from './calls/dispatcher.js';
import type { CallOptions, ReadOptions, UpdateOptions } from './kv/call-options.js';
import { KeyCalls } from './kv/key-calls.js';
import { type JsonDeps, JsonView } from './json/json-view.js';
import type { KeyValue } from './base/key-value.js';
import type { Kv } from './kv-interface.js';
import type { KeyList } from './kv/key-list.js';
import type { Lease, LeaseInfo, LeaseOptions, Leases } from './kv/leases.js';
import { countKeys, type ListDeps, type ListOptions, listKeys } from './kv/list.js';
import { deletePrefix, type DeletePrefixResult, getMany } from './kv/many.js';
import { type Entries, setMany, type SetManyOptions, type SetManyResult } from './kv/set-many.js';
import type { Turns } from './kv/turns.js';
import { type Txn, TxnBuilder } from './kv/txn.js';
import { type UpdateResult, Updates } from './kv/update.js';
import type { VerbDeps } from './kv/verb-deps.js';
import {
  type Config,
  type ConfigDefaults,
  type ConfigOptions,
  openConfig,
  type SchemaConfigOptions,
} from './recipes/config.js';
import {
  elect,
  type ElectOptions,
  type Leader,
  leaders,
  type Leadership,
  withLeadership,
  type WithLeadershipOptions,
} from './recipes/election.js';
import { lock, type Lock, type LockOptions, withLock } from './recipes/lock.js';
import { Queue, type QueueOptions } from './recipes/queue/queue.js';
import { rateLimit, type RateLimitOptions, type RateLimitResult } from './recipes/rate-limit.js';
import type { RecipeDeps } from './recipes/recipe.js';
import type { History } from './servers/history.js';
import type { Servers } from './servers/servers.js';
import type { Watch } from './watch/watch.js';
import type { WatchOptions } from './watch/watch-types.js';
import type { Watches } from './watch/watches.js';

/** What all views of one keyspace share. The client owns it. */
export interface SharedParts {
  readonly deps: ClientDeps;
  readonly options: ResolvedClientOptions;
  readonly servers: Servers;
  readonly dispatcher: Dispatcher;
  readonly watches: Watches;
  readonly leases: Leases;
  readonly turns: Turns;
  readonly aborts: AbortListeners;
}

const none = {};
const viewClosed = { whyClosed: () => 'close() was called on this result of prefix()' };

/** The keys below a prefix, which may be empty. It has no connection or timer of its own, so it is cheap to create. */
export class KvView extends KeyCalls implements Kv {
  readonly #shared: SharedParts;
  readonly #verbs: VerbDeps;
  readonly #updates: Updates;
  readonly #recipes: RecipeDeps;
  readonly json: JsonView;

  constructor(shared: SharedParts, verbs: VerbDeps) {
    super(verbs);
    this.#shared = shared;
    this.#verbs = verbs;
    const { deps, servers, watches, aborts } = shared;
    const history = (): History => servers.history;
    const ownCalls: Omit<JsonDeps, 'updates'> = {
      get: (key, more) => this.get(key, more),
      set: (key, value, more) => this.set(key, value, more),
      list: (more) => this.list(more),
      watch: (more, show) => watches.open(verbs, more, show),
    };
    this.#updates = new Updates({ ...ownCalls, prefix: verbs.prefix }, shared.turns, history);
    this.json = new JsonView({ ...ownCalls, updates: this.#updates });
    this.#recipes = { kv: this, prefix: verbs.prefix, clock: deps.clock, random: deps.random, aborts, history };
  }

  prefix(prefix: Bytes): Kv {
    const { dispatcher } = this.#shared;
    const closer = new Closer(viewClosed, this.#verbs.closer);
    return new KvView(this.#shared, {
      ...this.#verbs,
      prefix: this.#verbs.prefix.nested(prefix),
      closer,
      dispatcher: { submit: (operation, signal) => dispatcher.submitUntil(closer, operation, signal) },
    });
  }

  update<Value extends Bytes>(
    key: Bytes,
    change: (old: KeyValue | undefined) => Value | Promise<Value>,
    options: UpdateOptions = none,
  ): Promise<UpdateResult<Value>> {
    return this.#updates.run(key, change, (value) => value, options);
  }

  txn(): Txn<[], [], 'then'> {
    return new TxnBuilder(this.#verbs);
  }

  lease(options: LeaseOptions): Promise<Lease> {
    return this.#shared.leases.grant(this.#verbs, options);
  }

  leases(options: CallOptions = none): Promise<readonly LeaseInfo[]> {
    return this.#shared.leases.list(this.#verbs, options);
  }

  list(options: ListOptions = none): KeyList {
    return listKeys(this.#listDeps(), options);
  }

  getMany(keys: readonly Bytes[], options: ReadOptions = none): Promise<(KeyValue | undefined)[]> {
    return getMany(this, keys, options);
  }

  setMany(entries: Entries, options: SetManyOptions = none): Promise<SetManyResult> {
    return setMany(this, this.#verbs.prefix, entries, options);
  }

  count(options: Omit<ListOptions, 'keysOnly'> = none): Promise<number> {
    return countKeys(this.#listDeps(), options);
  }

  deletePrefix(prefix: Bytes, options: CallOptions = none): Promise<DeletePrefixResult> {
    return deletePrefix(this, prefix, options);
  }

  watch(options: WatchOptions = none): Watch {
    return this.#shared.watches.open(this.#verbs, options, (batch) => [batch]);
  }

  lock(name: string, options: LockOptions = none): Promise<Lock> {
    return lock(this.#recipes, name, options);
  }

  withLock<T>(name: string, run: (lock: Lock) => T | Promise<T>, options: LockOptions = none): Promise<T> {
    return withLock(this.#recipes, name, run, options);
  }

  elect(name: string, value: string, options: ElectOptions = none): Promise<Leadership> {
    return elect(this.#recipes, name, value, options);
  }

  withLeadership(
    name: string,
    run: (leadership: Leadership) => unknown,
    options: WithLeadershipOptions = none,
  ): Promise<void> {
    return withLeadership(this.#recipes, name, run, options);
  }

  leaders(
    name: string,
    options: Pick<CallOptions, 'signal'> = none,
  ): AsyncGenerator<Leader | undefined, undefined, undefined> {
    return leaders(this.#recipes, name, options);
  }

  config<Input extends object, Values extends object>(
    prefix: string,
    defaults: ConfigDefaults<Input>,
    options: SchemaConfigOptions<Input, Values>,
  ): Promise<Config<Values, Input>>;
  config<Values extends object>(
    prefix: string,
    defaults: Readonly<Values>,
    options?: ConfigOptions,
  ): Promise<Config<Values>>;
  config(prefix: string, defaults: object, options: ConfigOptions = none): Promise<Config<object>> {
    return openConfig(this.#recipes, prefix, defaults, options);
  }

  queue<T = unknown>(name: string, options: QueueOptions = none): Queue<T> {
    return new Queue<T>(this.#recipes, name, options);
  }

  rateLimit(name: string, options: RateLimitOptions): Promise<RateLimitResult> {
    return rateLimit(this.#recipes, name, options);
  }

  async close(): Promise<void> {
    this.#verbs.closer.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #listDeps(): ListDeps {
    const { deps, servers, aborts, options } = this.#shared;
    const { timeoutMs, attemptTimeoutMs, keyspace } = options;
    const { prefix, closer } = this.#verbs;
    return { deps, servers, aborts, timeoutMs, attemptTimeoutMs, keyspace, prefix, closer };
  }
}
