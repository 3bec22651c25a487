/**
 * What a client has once for each keyspace: the servers with their leader and history, the queues of calls, the session
 * and the watches. So a keyspace that stalls, or is dropped, does not affect the others.
 */
import type { AbortListeners } from './base/abort-listeners.js';
import type { Closer } from './base/closer.js';
import type { ClientDeps } from './base/deps.js';
import { ClientError } from './base/errors.js';
import { KeyPrefix } from './base/key-prefix.js';
import type { ResolvedClientOptions } from './base/options.js';
import { Dispatcher, type DispatcherOptions } from './calls/dispatcher.js';
import { type CallOptions, timeoutOf } from './kv/call-options.js';
import type { Leases } from './kv/leases.js';
import { KeyedMutex } from './kv/keyed-mutex.js';
import { SpareLeases } from './kv/spare-leases.js';
import type { VerbDeps } from './kv/verb-deps.js';
import { Resolver } from './servers/resolver.js';
import type { Servers } from './servers/servers.js';
import { Watches } from './watch/watches.js';

/** What the keyspaces of a client share. */
export interface ClientParts {
  readonly deps: ClientDeps;
  /** The same, with the clock for keep-alives and attempts. */
  readonly upkeep: ClientDeps;
  readonly options: ResolvedClientOptions;
  readonly closer: Closer;
  readonly leases: Leases;
  readonly aborts: AbortListeners;
  /** Throws INVALID_ARGUMENT unless a keyspace can have this name. */
  readonly partsOf: (keyspace: string) => KeyspaceParts;
  /** Called before a keyspace's parts get work. */
  readonly onUse: (parts: KeyspaceParts) => void;
}

export class KeyspaceParts {
  readonly client: ClientParts;
  readonly servers: Servers;
  readonly resolver: Resolver;
  readonly dispatcher: Dispatcher;
  readonly watches: Watches;
  readonly updateMutex: KeyedMutex;
  readonly spareLeases: SpareLeases;
  /** For calls that only the client's close ends. */
  readonly verbs: VerbDeps;

  /**
   * The first level that a server reports comes with the history id. A write without that id could reach a later
   * keyspace of the same name.
   */
  readonly #untilKnown: DispatcherOptions['untilKnown'] = (limitMs, signal, level = this.servers.isNamed ? 1 : 0) => {
    if (this.servers.featureLevel >= level) return undefined;
    return this.resolver.untilLevel(level, limitMs, signal).then((leftMs) => {
      this.use();
      return leftMs;
    });
  };

  constructor(client: ClientParts, servers: Servers) {
    const { deps, upkeep, closer, leases } = client;
    const options = { ...client.options, keyspace: servers.keyspace };
    const resolver = new Resolver(upkeep, servers, options);
    const dispatcher = new Dispatcher(upkeep, servers, { ...options, untilKnown: this.#untilKnown });
    this.client = client;
    this.servers = servers;
    this.resolver = resolver;
    this.dispatcher = dispatcher;
    this.watches = new Watches(upkeep, servers, dispatcher.startingWatches, options);
    this.updateMutex = new KeyedMutex(deps.clock);
    this.spareLeases = new SpareLeases(upkeep.clock);
    const submit: VerbDeps['dispatcher']['submit'] = (operation, signal, level) => {
      this.use();
      dispatcher.submit(operation, signal, level);
    };
    const isSharded: VerbDeps['isSharded'] = (call) => this.#isSharded(call);
    const { keyspace, timeoutMs, strictJson, spans } = options;
    this.verbs = {
      keyspace,
      clock: upkeep.clock,
      dispatcher: { submit },
      readLoad: servers.readLoad,
      isOrdered: true,
      isStep: false,
      isSharded,
      timeoutMs,
      strictJson,
      spans,
      prefix: KeyPrefix.none,
      closer,
    };
    servers.onHistoryChanged = () => {
      // Calls first: what the listeners of a lease's signal write belongs to the new history.
      this.dispatcher.leaveHistory();
      this.watches.leaveHistory();
      this.spareLeases.clear();
      leases.leaveHistory(this);
    };
  }

  /** Call this before each call, list or watch. Only the client's main keyspace has a timer to refresh its servers. */
  use(): void {
    this.client.onUse(this);
    if (this.servers.isMain) return;
    const { keyspace, history } = this.servers;
    const id = this.client.deps.historyIdOf?.(keyspace) ?? 0;
    if (id !== 0 && history.id !== 0 && id !== history.id) this.servers.leaveHistory(undefined);
    this.resolver.refreshIfDue();
  }

  /** Rejects open calls, and closes the session. Never rejects. */
  close(): Promise<void> {
    this.resolver.close();
    return this.dispatcher.close();
  }

  /** A promise only until a server has described the keyspace. */
  #isSharded(options: CallOptions): boolean | Promise<boolean> {
    if (!this.servers.isNamed) return false;
    const { signal } = options;
    this.use();
    const asked = this.#untilKnown(timeoutOf(options, this.verbs.timeoutMs), signal);
    if (asked === undefined) return this.servers.shards !== undefined;
    return asked.then(() => {
      if (signal?.aborted === true) throw new ClientError('CANCELLED', 'the call was cancelled', {}, signal.reason);
      return this.servers.shards !== undefined;
    });
  }
}
