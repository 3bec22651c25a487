/** All watches of a client. */
import { KvorumError } from '@kvorum/protocol';
import type { ClientDeps } from '../base/deps.js';
import { ClientError, closedError } from '../base/errors.js';
import { Lane } from '../servers/endpoint.js';
import { failureOf, naming } from '../servers/failure.js';
import { historyChanged } from '../servers/history.js';
import type { Servers } from '../servers/servers.js';
import { Watch, type WatchServer } from './watch.js';
import type { WatchBatch, WatchOptions } from './watch-types.js';

export interface WatchesOptions {
  readonly keyspace: string;
}

/** Opens watches, and ends them when the client closes. */
export class Watches {
  readonly #deps: Pick<ClientDeps, 'clock' | 'random' | 'whyClosed'>;
  readonly #servers: Servers;
  readonly #keyspace: string;
  readonly #open = new Set<Pick<Watch, 'cancel' | 'fail'>>();
  #isClosed = false;

  constructor(
    deps: Pick<ClientDeps, 'clock' | 'random' | 'whyClosed'>,
    servers: Servers,
    { keyspace }: WatchesOptions,
  ) {
    this.#deps = deps;
    this.#servers = servers;
    this.#keyspace = keyspace;
  }

  /** Throws INVALID_ARGUMENT or KEY_TOO_LARGE that names the option. */
  open<Value>(options: WatchOptions, show: (batch: WatchBatch) => Iterable<WatchBatch<Value>>): Watch<Value> {
    const { clock, random } = this.#deps;
    const onEnded = (ended: Watch<Value>): boolean => this.#open.delete(ended);
    const watch = new Watch({ clock, random, pick: () => this.#pick(), onEnded, show }, options, this.#keyspace);
    if (!watch.hasEnded) this.#open.add(watch);
    return watch;
  }

  /** Ends all watches with CANCELLED, and those that are opened later. */
  close(): void {
    this.#isClosed = true;
    const { message } = closedError(this.#deps);
    for (const watch of [...this.#open]) watch.cancel(message);
  }

  /** Ends all open watches, because their revisions mean nothing in the new history. */
  leaveHistory(): void {
    const consequence = 'this watch cannot continue; read the keys again, and start a new watch';
    for (const watch of [...this.#open]) watch.fail(historyChanged(consequence));
  }

  /** Throws if the client is closed, because choosing a server would open a new connection. */
  async #pick(): Promise<WatchServer> {
    if (this.#isClosed) throw closedError(this.#deps);
    const servers = this.#servers;
    const endpoint = await servers.choose(Lane.localRead);
    const { address } = endpoint;
    return {
      channel: endpoint.channel,
      historyId: servers.history.id,
      succeeded: (historyId) => {
        endpoint.succeeded();
        servers.learnHistoryId(historyId, endpoint);
      },
      failed: (cause) => {
        const failure = naming(failureOf(cause), address);
        servers.failed(endpoint, failure);
        const { code, message, details } = failure.error;
        const { compactRevision, field } = details;
        return new ClientError(code, message, { compactRevision, field, server: address }, failure.error);
      },
      fellSilent: () => {
        const error = new KvorumError('UNAVAILABLE', `${address} stopped sending changes`);
        servers.failed(endpoint, { error, isAnswer: false, isNotDone: true });
      },
    };
  }
}
