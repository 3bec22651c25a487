/** The client: it owns the connections and the parts of its keyspaces. Its calls are in `kv-view.ts`. */
import type { ClientDeps } from './base/deps.js';
import { invalidArgument } from './base/errors.js';
import { checkTimeout, type ClientOptions, type ResolvedClientOptions, resolveClientOptions } from './base/options.js';
import { parseTarget } from './base/target.js';
import { tlsOf } from './base/tls.js';
import { Keyspaces } from './keyspaces.js';
import type { CallOptions } from './kv/call-options.js';
import { KvView } from './kv-view.js';
import type { ServerInfo, ServerStats } from './servers/endpoint.js';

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
  readonly #keyspaces: Keyspaces;
  #closing: Promise<void> | undefined = undefined;

  /**
   * Use {@link connect}, or `createClient` with your own clock, random numbers and connections.
   * @param upkeepClock times keep-alives and attempts. A test node stops it, so that it can skip days at once
   */
  constructor(deps: ClientDeps, seeds: readonly string[], options: ResolvedClientOptions, upkeepClock = deps.clock) {
    const keyspaces = new Keyspaces(deps, { ...deps, clock: upkeepClock }, seeds, options);
    super(keyspaces.main, keyspaces.main.verbs);
    this.#options = options;
    this.#keyspaces = keyspaces;
  }

  /** Fetches the current list of servers. */
  async servers({
    timeoutMs = this.#options.timeoutMs,
  }: Pick<CallOptions, 'timeoutMs'> = none): Promise<readonly ServerInfo[]> {
    const { resolver, servers } = this.#keyspaces.main;
    await resolver.refresh(checkTimeout(timeoutMs));
    return servers.list;
  }

  /** The sums over all keyspaces. */
  stats(): ClientStats {
    const { main, all } = this.#keyspaces;
    const ofKeyspaces = all.flatMap(({ servers }) => servers.stats);
    const servers = main.servers.stats.map(({ address }): ServerStats => {
      const ofServer = ofKeyspaces.filter((stats) => stats.address === address);
      const sum = (name: Exclude<keyof ServerStats, 'address'>): number =>
        ofServer.reduce((total, stats) => total + stats[name], 0);
      return {
        address,
        reads: sum('reads'),
        writes: sum('writes'),
        failures: sum('failures'),
        batches: sum('batches'),
      };
    });
    return { servers, retries: all.reduce((total, { dispatcher }) => total + dispatcher.retries, 0) };
  }

  /** The number of leases that this client keeps alive. */
  protected get keptLeases(): number {
    return this.#keyspaces.main.client.leases.keptCount;
  }

  /** Rejects open calls with CANCELLED, then closes the sessions and the connections. Idempotent. */
  override close(): Promise<void> {
    this.#closing ??= this.#keyspaces.close();
    return this.#closing;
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
