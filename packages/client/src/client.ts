/** The client. */
import { AbortListeners } from './base/abort-listeners.js';
import type { Bytes } from './base/bytes.js';
import type { ClientDeps } from './base/deps.js';
import { invalidArgument } from './base/errors.js';
import { checkTimeout, type ClientOptions, type ResolvedClientOptions, resolveClientOptions } from './base/options.js';
import { parseTarget } from './base/target.js';
import { tlsOf } from './base/tls.js';
import { Dispatcher } from './calls/dispatcher.js';
import type { CallOptions, ReadOptions, UpdateOptions } from './kv/call-options.js';
import { KeyCalls } from './kv/key-calls.js';
import { type JsonDeps, JsonView } from './json/json-view.js';
import type { KeyValue } from './base/key-value.js';
import type { Kv } from './kv-interface.js';
import type { KeyList } from './kv/key-list.js';
import { type Lease, type LeaseInfo, type LeaseOptions, Leases } from './kv/leases.js';
import { type ListOptions, listKeys } from './kv/list.js';
import { deletePrefix, type DeletePrefixResult, getMany } from './kv/many.js';
import { type Txn, TxnBuilder } from './kv/txn.js';
import { type UpdateResult, Updates } from './kv/update.js';
import type { VerbDeps } from './kv/verb-deps.js';
import { type Config, type ConfigOptions, openConfig } from './recipes/config.js';
import { elect, type ElectOptions, type Leader, leaders, type Leadership } from './recipes/election.js';
import { lock, type Lock, type LockOptions, withLock } from './recipes/lock.js';
import { Queue, type QueueOptions } from './recipes/queue.js';
import { rateLimit, type RateLimitOptions, type RateLimitResult } from './recipes/rate-limit.js';
import type { RecipeDeps } from './recipes/recipe.js';
import type { ServerInfo, ServerStats } from './servers/endpoint.js';
import type { History } from './servers/history.js';
import { Resolver } from './servers/resolver.js';
import { Servers } from './servers/servers.js';
import type { Watch } from './watch/watch.js';
import type { WatchOptions } from './watch/watch-types.js';
import { Watches } from './watch/watches.js';

/** Statistics of a client. */
export interface ClientStats {
  /** All known servers. */
  readonly servers: readonly ServerStats[];
  /** The number of retries so far. */
  readonly retries: number;
}

const none = {};

/**
 * A client of one cluster. All methods reject with a {@link ClientError} on failure. Writes to the same key may be
 * reordered by retries, unless you await each before the next.
 */
export class Client extends KeyCalls implements Kv {
  readonly #deps: ClientDeps;
  readonly #options: ResolvedClientOptions;
  readonly #servers: Servers;
  readonly #resolver: Resolver;
  readonly #dispatcher: Dispatcher;
  readonly #verbs: VerbDeps;
  readonly #watches: Watches;
  readonly #updates: Updates;
  readonly #leases: Leases;
  readonly #closed = new AbortController();
  readonly #aborts = new AbortListeners();
  readonly #recipes: RecipeDeps;
  #closing: Promise<void> | undefined = undefined;
  readonly json: JsonView;

  /** Use {@link connect}, or `createClient` with your own clock, random numbers and connections. */
  constructor(deps: ClientDeps, seeds: readonly string[], options: ResolvedClientOptions) {
    const servers = new Servers(deps, { seeds, zone: options.zone });
    const resolver = new Resolver(deps, servers, options);
    const dispatcher = new Dispatcher(deps, servers, options);
    const verbs: VerbDeps = {
      dispatcher,
      timeoutMs: options.timeoutMs,
      untilLevel: (level, timeoutMs, signal) =>
        servers.featureLevel >= level ? undefined : resolver.untilLevel(level, timeoutMs, signal),
    };
    super(verbs);
    this.#deps = deps;
    this.#options = options;
    this.#servers = servers;
    this.#resolver = resolver;
    this.#dispatcher = dispatcher;
    this.#verbs = verbs;
    this.#leases = new Leases(deps, this.#verbs);
    this.#watches = new Watches(deps, this.#servers, options);
    const history = (): History => this.#servers.history;
    this.#servers.onHistoryChanged = () => {
      // Calls first: what the listeners of a lease's signal write belongs to the new history.
      this.#dispatcher.leaveHistory();
      this.#watches.leaveHistory();
      this.#leases.leaveHistory();
    };
    const ownCalls: Omit<JsonDeps, 'updates'> = {
      get: (key, more) => this.get(key, more),
      set: (key, value, more) => this.set(key, value, more),
      list: (more) => this.list(more),
      watch: (more, show) => this.#watches.open(more, show),
    };
    this.#updates = new Updates(ownCalls, deps.clock, history);
    this.json = new JsonView({ ...ownCalls, updates: this.#updates });
    this.#recipes = { kv: this, clock: deps.clock, random: deps.random, aborts: this.#aborts, history };
    this.#resolver.start();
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
    return this.#leases.grant(options);
  }

  leases(options: CallOptions = none): Promise<readonly LeaseInfo[]> {
    return this.#leases.list(options);
  }

  list(options: ListOptions = none): KeyList {
    const { timeoutMs, attemptTimeoutMs, keyspace } = this.#options;
    const { signal: closed } = this.#closed;
    return listKeys(
      { deps: this.#deps, servers: this.#servers, timeoutMs, attemptTimeoutMs, keyspace, closed, aborts: this.#aborts },
      options,
    );
  }

  getMany(keys: readonly Bytes[], options: ReadOptions = none): Promise<(KeyValue | undefined)[]> {
    return getMany(this, keys, options);
  }

  async count(options: Omit<ListOptions, 'keysOnly'> = none): Promise<number> {
    let keys = 0;
    for await (const _ of this.list({ ...options, keysOnly: true })) keys += 1;
    return keys;
  }

  deletePrefix(prefix: Bytes, options: CallOptions = none): Promise<DeletePrefixResult> {
    return deletePrefix(this, prefix, options);
  }

  watch(options: WatchOptions = none): Watch {
    return this.#watches.open(options, (batch) => [batch]);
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

  leaders(
    name: string,
    options: Pick<CallOptions, 'signal'> = none,
  ): AsyncGenerator<Leader | undefined, undefined, undefined> {
    return leaders(this.#recipes, name, options);
  }

  config<Values extends object>(
    prefix: string,
    defaults: Readonly<Values>,
    options: ConfigOptions = none,
  ): Promise<Config<Values>> {
    return openConfig(this.#recipes, prefix, defaults, options);
  }

  queue<T = unknown>(name: string, options: QueueOptions = none): Queue<T> {
    return new Queue<T>(this.#recipes, name, options);
  }

  rateLimit(name: string, options: RateLimitOptions): Promise<RateLimitResult> {
    return rateLimit(this.#recipes, name, options);
  }

  /** Fetches the current list of servers. */
  async servers({
    timeoutMs = this.#options.timeoutMs,
  }: Pick<CallOptions, 'timeoutMs'> = none): Promise<readonly ServerInfo[]> {
    await this.#resolver.refresh(checkTimeout(timeoutMs));
    return this.#servers.list;
  }

  stats(): ClientStats {
    return { servers: this.#servers.stats, retries: this.#dispatcher.retries };
  }

  /** Rejects open calls with CANCELLED, then closes the session and the connections. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #close(): Promise<void> {
    this.#resolver.close();
    this.#closed.abort();
    this.#watches.close();
    this.#leases.close();
    await this.#dispatcher.close();
    await this.#servers.close();
  }
}

/**
 * Creates a client with your own clock, random numbers and connections. Your connections must handle TLS themselves.
 * Returns without waiting for a server; the first calls wait instead.
 */
export function createClient(target: string | readonly string[], options: ClientOptions, deps: ClientDeps): Client {
  const parsed = parseTarget(target);
  const resolved = resolveClientOptions(options);
  if (tlsOf(parsed, resolved.tls) !== undefined) {
    throw invalidArgument(
      'tls',
      'createClient() does not support TLS; import connect() from kvorum/client and use it instead',
    );
  }
  return new Client(deps, parsed.addresses, resolved);
}
