/** The methods of `Kv`, for a client, an embedded node, and each result of `prefix()` and `keyspace()`. */
import type { Bytes } from './base/bytes.js';
import { showCaller } from './base/caller-line.js';
import { Closer } from './base/closer.js';
import type { KeyPrefix } from './base/key-prefix.js';
import type { KeyspaceParts } from './keyspace-parts.js';
import {
  type CallOptions,
  closeMsOf,
  type CloseOptions,
  type ReadOptions,
  timeoutOf,
  type UpdateOptions,
} from './kv/call-options.js';
import { waitUnclaimed } from './kv/claims.js';
import { getMany } from './kv/get-many.js';
import { KeyCalls } from './kv/key-calls.js';
import { type JsonDeps, JsonView } from './json/json-view.js';
import type { KeyValue } from './base/key-value.js';
import { hideFromTraces, traceMethods } from './base/spans.js';
import type { Kv } from './kv-interface.js';
import type { KeyList } from './kv/key-list.js';
import type { Lease, LeaseInfo, LeaseOptions } from './kv/leases.js';
import { countKeys, type ListDeps, type ListOptions, listKeys } from './kv/list.js';
import { deletePrefix, type DeletePrefixResult, type ManyDeps } from './kv/many.js';
import { type Entries, setMany, type SetManyOptions, type SetManyResult } from './kv/set-many.js';
import { type Txn, TxnBuilder } from './kv/txn.js';
import { type UpdateDeps, type UpdateResult, Updates } from './kv/update.js';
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
import { Mirror, type MirrorDeps, type MirrorOptions } from './recipes/mirror.js';
import { Queue, type QueueOptions } from './recipes/queue/queue.js';
import { rateLimit, type RateLimitOptions, type RateLimitResult } from './recipes/rate-limit.js';
import { type RecipeDeps, refuseCache } from './recipes/recipe.js';
import type { History } from './servers/history.js';
import type { Contact, Watch } from './watch/watch.js';
import type { WatchBatch, WatchOptions } from './watch/watch-types.js';

const none = {};
const prefixClosed = { whyClosed: () => 'close() was called on this result of prefix()' };
const keyspaceClosed = { whyClosed: () => 'close() was called on this result of keyspace()' };

/**
 * The keys of a keyspace below a prefix, which may be empty. It has no connection or timer of its own, so it is cheap to
 * create.
 */
export class KvView extends KeyCalls implements Kv {
  readonly #parts: KeyspaceParts;
  readonly #verbs: VerbDeps;
  readonly #updates: Updates;
  readonly #recipes: RecipeDeps;
  #stepView: KvView | undefined;
  readonly json: JsonView;

  constructor(parts: KeyspaceParts, verbs: VerbDeps) {
    super(verbs);
    this.#parts = parts;
    this.#verbs = verbs;
    const { deps, aborts } = parts.client;
    const history = (): History => parts.servers.history;
    const ownCalls: Omit<JsonDeps, 'updates'> = {
      get: (key, more) => this.get(key, more),
      set: (key, value, more) => this.set(key, value, more),
      list: (more) => this.list(more),
      watch: (more, show) => this.#watch(more, show),
      keyspace: verbs.keyspace,
      strictJson: verbs.strictJson,
      spans: verbs.spans,
    };
    const steps: UpdateDeps = {
      prefix: verbs.prefix,
      get: ownCalls.get,
      set: (key, value, more) => this.#steps.set(key, value, more),
      write: (call) => this.#write(call),
    };
    this.#updates = new Updates(steps, parts.updateMutex, history);
    this.json = new JsonView({ ...ownCalls, updates: this.#updates });
    const historyEnded: RecipeDeps['historyEnded'] = (consequence) => parts.servers.historyEnded(consequence);
    const { clock, random } = deps;
    const { keyspace, prefix, isSharded } = verbs;
    const countShallow: RecipeDeps['countShallow'] = (options) => countKeys(this.#listDeps(), options, true);
    const lasting = (): RecipeDeps => new KvView(parts, { ...parts.verbs, prefix }).#recipes;
    let unordered: KvView | undefined = verbs.isOrdered ? undefined : this;
    let batching: VerbDeps | undefined;
    this.#recipes = {
      get kv() {
        return (unordered ??= new KvView(parts, { ...verbs, isOrdered: false, isStep: true }));
      },
      batchedTxn: () => new TxnBuilder((batching ??= { ...verbs, isOrdered: false, isStep: true, mayBatch: true })),
      countShallow,
      leaseForJobs: (options) => parts.client.leases.grant(parts, { ...verbs, isStep: true }, options, true),
      spareLeases: parts.spareLeases,
      resumeLease: (spare) => parts.client.leases.resume(parts, { ...verbs, isStep: true }, spare),
      process: deps.process,
      avoidsClaims: deps.avoidsClaims,
      waitUnclaimed: (range, signal) => waitUnclaimed(() => this.#listDeps(), range, signal),
      keyspace,
      prefix,
      isSharded,
      untilLevel: (level, call) => parts.resolver.untilLevel(level, timeoutOf(call, verbs.timeoutMs), call.signal),
      isCache: () => parts.servers.isCache,
      strictJson: verbs.strictJson,
      spans: verbs.spans,
      clock,
      upkeep: parts.client.upkeep.clock,
      random,
      aborts,
      history,
      historyEnded,
      owner: parts,
      closer: verbs.closer,
      view: verbs.closer === parts.client.closer ? undefined : { closer: verbs.closer, lasting },
    };
  }

  static {
    traceMethods(KvView.prototype, '', (kv) => kv.#verbs, [
      'update',
      'lease',
      'leases',
      'getMany',
      'setMany',
      'count',
      'deletePrefix',
      'elect',
      'config',
      'mirror',
      'rateLimit',
    ]);
    hideFromTraces(KvView.prototype, 'withLeadership');
  }

  /** For the command, which runs parts of the queue that have no public method. */
  static recipeDeps(kv: Kv): RecipeDeps {
    return (kv as KvView).#recipes;
  }

  /** For the command, whose import writes as `setMany` does. */
  static verbDeps(kv: Kv): VerbDeps {
    return (kv as KvView).#verbs;
  }

  /** For adapters: throws INVALID_ARGUMENT if an earlier call of `kv` has shown that its keyspace is a cache. */
  static refuseCache(kv: Kv, recipes: string): void {
    if (#recipes in kv) refuseCache(kv.#recipes, recipes);
  }

  /** For adapters: runs a call that writes in several steps, so that `close` waits for all of them. */
  static write<T>(kv: Kv, call: (steps: Kv) => Promise<T>): Promise<T> {
    return #recipes in kv ? kv.#write(() => call(kv.#steps)) : call(kv);
  }

  /** For the command: whether no key has a further slash after this prefix. False if that is unknown. */
  static async isFlat(kv: Kv, prefix: Uint8Array): Promise<boolean> {
    if (!(#recipes in kv)) return false;
    const [first] = await kv.list({ prefix, limit: 1, keysOnly: true }).toArray();
    // A list of several slots has no revision.
    const range = { prefix, revision: first?.revision || undefined };
    const [all, shallow] = await Promise.all([kv.count(range), countKeys(kv.#listDeps(), range, true)]);
    return all === shallow;
  }

  prefix(prefix: Bytes): Kv {
    return viewOf(this.#parts, this.#verbs.prefix.nested(prefix), new Closer(prefixClosed, this.#verbs.closer));
  }

  keyspace(name: string): Kv {
    const { prefix, closer } = this.#verbs;
    return viewOf(this.#parts.client.partsOf(name), prefix, new Closer(keyspaceClosed, closer));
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
    return this.#parts.client.leases.grant(this.#parts, this.#verbs, options);
  }

  leases(options: CallOptions = none): Promise<readonly LeaseInfo[]> {
    return this.#parts.client.leases.list(this.#verbs, options);
  }

  list(options: ListOptions = none): KeyList {
    return listKeys(this.#listDeps(), options);
  }

  getMany(keys: readonly Bytes[], options: ReadOptions = none): Promise<(KeyValue | undefined)[]> {
    return getMany(this.#listDeps(), keys, options);
  }

  setMany(entries: Entries, options: SetManyOptions = none): Promise<SetManyResult> {
    return this.#write(() => setMany(this.#steps.#verbs, this.#recipes.clock, entries, options)).catch(showCaller);
  }

  count(options: Omit<ListOptions, 'keysOnly' | 'cursor' | 'lifetimes'> = none): Promise<number> {
    return countKeys(this.#listDeps(), options);
  }

  deletePrefix(prefix: Bytes, options: CallOptions = none): Promise<DeletePrefixResult> {
    const list = (keys: ListOptions): KeyList => listKeys({ ...this.#listDeps(), isForDelete: true }, keys);
    const steps: ManyDeps = { list, delete: (key, more) => this.#steps.delete(key, more) };
    return this.#write(() => deletePrefix(steps, this.#verbs, prefix, options));
  }

  watch(options: WatchOptions = none): Watch {
    return this.#watch(options, (batch) => [batch]);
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
    return openConfig({ ...this.#recipes, kv: this.#steps }, prefix, defaults, options);
  }

  mirror(prefix: string, options: MirrorOptions = none): Promise<Mirror> {
    const { timeoutMs } = this.#verbs;
    const watch: MirrorDeps['watch'] = (keys, onContact) => this.#watch(keys, (batch) => [batch], onContact);
    return Mirror.open({ ...this.#recipes, kv: this, timeoutMs, watch }, prefix, options);
  }

  queue<T = unknown, Result = unknown>(name: string, options: QueueOptions = none): Queue<T, Result> {
    return new Queue<T, Result>(this.#recipes, name, options);
  }

  rateLimit(name: string, options: RateLimitOptions): Promise<RateLimitResult> {
    return this.#write(() => rateLimit(this.#recipes, name, options));
  }

  async close(options?: CloseOptions): Promise<void> {
    const { deps, upkeep } = this.#parts.client;
    await this.#verbs.closer.close(deps.closeClock ?? upkeep.clock, closeMsOf(options, this.#verbs.timeoutMs));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** The same keys, for the steps of a call that has begun. */
  get #steps(): KvView {
    return (this.#stepView ??= new KvView(this.#parts, { ...this.#verbs, isStep: true }));
  }

  #write<T>(call: () => Promise<T>): Promise<T> {
    return this.#verbs.isStep ? call() : this.#verbs.closer.write(call);
  }

  #watch<Value>(
    options: WatchOptions,
    show: (batch: WatchBatch) => Iterable<WatchBatch<Value>>,
    onContact?: (contact: Contact) => void,
  ): Watch<Value> {
    this.#parts.use();
    return this.#parts.watches.open(this.#verbs, options, show, onContact);
  }

  #listDeps(): ListDeps {
    this.#parts.use();
    const { client, servers, dispatcher } = this.#parts;
    const verbs = this.#verbs;
    const order = verbs.isOrdered ? dispatcher.order : undefined;
    return { deps: client.deps, aborts: client.aborts, servers, order, verbs };
  }
}

function viewOf(parts: KeyspaceParts, prefix: KeyPrefix, closer: Closer): Kv {
  const submit: VerbDeps['dispatcher']['submit'] = (operation, signal, level) => {
    parts.use();
    parts.dispatcher.submit(operation, signal, level, closer);
  };
  return new KvView(parts, { ...parts.verbs, prefix, closer, dispatcher: { submit } });
}
