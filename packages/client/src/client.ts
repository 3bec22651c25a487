/** The client: it owns the connections, the session and the list of servers. Its calls are in `kv-view.ts`. */
import { AbortListeners } from './base/abort-listeners.js';
import { Closer } from './base/closer.js';
import type { ClientDeps } from './base/deps.js';
import { invalidArgument } from './base/errors.js';
import { KeyPrefix } from './base/key-prefix.js';
import { checkTimeout, type ClientOptions, type ResolvedClientOptions, resolveClientOptions } from './base/options.js';
import { parseTarget } from './base/target.js';
import { tlsOf } from './base/tls.js';
import { Dispatcher } from './calls/dispatcher.js';
import type { CallOptions } from './kv/call-options.js';
import { Leases } from './kv/leases.js';
import { Turns } from './kv/turns.js';
import type { VerbDeps } from './kv/verb-deps.js';
import { KvView } from './kv-view.js';
import type { ServerInfo, ServerStats } from './servers/endpoint.js';
import { Resolver } from './servers/resolver.js';
import { Servers } from './servers/servers.js';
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
export class Client extends KvView {
  readonly #options: ResolvedClientOptions;
  readonly #servers: Servers;
  readonly #resolver: Resolver;
  readonly #dispatcher: Dispatcher;
  readonly #watches: Watches;
  readonly #leases: Leases;
  readonly #closer: Closer;
  #closing: Promise<void> | undefined = undefined;

  /**
   * Use {@link connect}, or `createClient` with your own clock, random numbers and connections.
   * @param upkeepClock times keep-alives and attempts. A test node stops it, so that it can skip days at once
   */
  constructor(deps: ClientDeps, seeds: readonly string[], options: ResolvedClientOptions, upkeepClock = deps.clock) {
    const upkeep = { ...deps, clock: upkeepClock };
    const servers = new Servers(upkeep, { seeds, zone: options.zone });
    const resolver = new Resolver(upkeep, servers, options);
    const dispatcher = new Dispatcher(upkeep, servers, options);
    const verbs: VerbDeps = {
      dispatcher,
      timeoutMs: options.timeoutMs,
      untilLevel: (level, timeoutMs, signal) =>
        servers.featureLevel >= level ? undefined : resolver.untilLevel(level, timeoutMs, signal),
      prefix: KeyPrefix.none,
      closer: new Closer(deps),
    };
    const leases = new Leases(upkeep, verbs);
    const watches = new Watches(upkeep, servers, options);
    const turns = new Turns(deps.clock);
    super({ deps, options, servers, dispatcher, watches, leases, turns, aborts: new AbortListeners() }, verbs);
    this.#options = options;
    this.#servers = servers;
    this.#resolver = resolver;
    this.#dispatcher = dispatcher;
    this.#closer = verbs.closer;
    this.#leases = leases;
    this.#watches = watches;
    this.#servers.onHistoryChanged = () => {
      // Calls first: what the listeners of a lease's signal write belongs to the new history.
      this.#dispatcher.leaveHistory();
      this.#watches.leaveHistory();
      this.#leases.leaveHistory();
    };
    this.#resolver.start();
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

  /** The number of leases that this client keeps alive. */
  protected get keptLeases(): number {
    return this.#leases.keptCount;
  }

  /** Rejects open calls with CANCELLED, then closes the session and the connections. Idempotent. */
  override close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#resolver.close();
    this.#closer.close();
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
