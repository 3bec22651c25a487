/**
 * All watches of a client in one keyspace.
 *
 * A watch that loses its connection does not keep its place under the node's limits. If others take all room meanwhile,
 * it keeps trying, and reports no error. While a list or a new watch waits for a shard that is down, the client may
 * move its other calls to another node.
 */
import { KvorumError } from '@kvorum/protocol';
import type { Closer } from '../base/closer.js';
import type { ClientDeps } from '../base/deps.js';
import { ClientError } from '../base/errors.js';
import type { KeyPrefix } from '../base/key-prefix.js';
import { spanOf } from '../calls/key-span.js';
import type { StartingWatches } from '../calls/starting-watches.js';
import { Lane } from '../servers/endpoint.js';
import { failureOf, withServer } from '../servers/failure.js';
import type { Servers } from '../servers/servers.js';
import type { KeyChoice } from '../servers/shard-map.js';
import { WATCH_DISTANCE_CHECK_MS } from './limits.js';
import { ResumePace } from './resume-pace.js';
import { type Contact, Watch, type WatchServer } from './watch.js';
import type { WatchBatch, WatchOptions } from './watch-types.js';

/** The most shards that a keyspace can have. */
const SHARDS_MAX = 256;

export interface WatchesOptions {
  readonly keyspace: string;
}

type Opener = Readonly<{ prefix: KeyPrefix; closer: Closer; isOrdered: boolean; strictJson: boolean }>;

/** Opens watches, and ends them when their `Kv` closes or the history changes. */
export class Watches {
  readonly #deps: Pick<ClientDeps, 'clock' | 'random'>;
  readonly #servers: Servers;
  readonly #keyspace: string;
  readonly #pace: ResumePace;
  readonly #starting: StartingWatches;
  readonly #open = new Set<Pick<Watch, 'fail'>>();

  constructor(
    deps: Pick<ClientDeps, 'clock' | 'random'>,
    servers: Servers,
    starting: StartingWatches,
    { keyspace }: WatchesOptions,
  ) {
    this.#starting = starting;
    this.#deps = deps;
    this.#pace = new ResumePace(deps.clock);
    this.#servers = servers;
    this.#keyspace = keyspace;
  }

  /** Throws INVALID_ARGUMENT or KEY_TOO_LARGE that names the option. */
  open<Value>(
    { prefix, closer, isOrdered, strictJson }: Opener,
    options: WatchOptions,
    show: (batch: WatchBatch) => Iterable<WatchBatch<Value>>,
    onContact?: (contact: Contact) => void,
  ): Watch<Value> {
    const { clock, random } = this.#deps;
    let stopListening = (): void => undefined;
    const onEnded = (ended: Watch<Value>): void => {
      this.#open.delete(ended);
      stopListening();
    };
    const pick = (keys: KeyChoice): Promise<WatchServer> => this.#pick(closer, keys);
    const deps = { clock, random, pace: this.#pace, prefix, strictJson, pick, onEnded, show, onContact };
    const watch = new Watch(deps, options, this.#keyspace);
    if (watch.hasEnded) return watch;
    this.#open.add(watch);
    // A watch from a revision or a cursor misses nothing.
    if (isOrdered && !options.fromRevision && options.cursor === undefined)
      this.#starting.add(spanOf(watch.keys), watch.started());
    stopListening = closer.onClosing(() => watch.fail(closer.error()));
    return watch;
  }

  /** Ends all open watches, because their revisions mean nothing in the new history. */
  leaveHistory(): void {
    const consequence = 'this watch cannot continue; read the keys again, and start a new watch';
    for (const watch of [...this.#open]) watch.fail(this.#servers.historyEnded(consequence));
  }

  /** Throws if the `Kv` is closed, because choosing a server would open a new connection. */
  async #pick(closer: Closer, keys: KeyChoice): Promise<WatchServer> {
    if (closer.isClosing) throw closer.error();
    const servers = this.#servers;
    const shard = servers.shards?.ofKeys(keys);
    const endpoint = await servers.choose(Lane.localRead, shard);
    const { address } = endpoint;
    let checkedMs = this.#deps.clock.nowMs();
    return {
      channel: endpoint.channel,
      historyId: servers.history.id,
      shards: shard === undefined ? shardCountOf(servers) : 1,
      succeeded: (historyId) => {
        endpoint.succeeded();
        servers.learnHistoryId(historyId, endpoint);
      },
      failed: (cause) => {
        const failure = withServer(failureOf(cause), address);
        servers.failed(endpoint, failure, shard);
        const { code, message, details } = failure.error;
        const { compactRevision, field } = details;
        return new ClientError(code, message, { compactRevision, field, server: address }, failure.error);
      },
      isFar: () => {
        const nowMs = this.#deps.clock.nowMs();
        if (nowMs - checkedMs < WATCH_DISTANCE_CHECK_MS) return false;
        checkedMs = nowMs;
        return servers.isFar(endpoint, servers.shards?.ofKeys(keys));
      },
      fellSilent: () => {
        const error = new KvorumError('UNAVAILABLE', `${address} stopped sending changes`);
        servers.failed(endpoint, { error, isAnswer: false, isNotDone: true }, shard);
      },
    };
  }
}

/** A watch does not wait until a server has described its keyspace. */
function shardCountOf({ isNamed, featureLevel, shards }: Servers): number {
  return shards?.all.length ?? (isNamed && featureLevel === 0 ? SHARDS_MAX : 1);
}
