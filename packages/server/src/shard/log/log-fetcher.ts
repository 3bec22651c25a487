/**
 * Reads entries from the WAL that are no longer in memory, for followers that lag and for a replica that applies more
 * slowly than it appends. It works in rounds: one read per requester, in parallel; later requests wait for the next
 * round. So each follower has at most one read, and memory holds one message for each.
 */
import { entriesBytes, type Entry, NO_ENTRIES } from '@kvorum/core/raft/entry.js';
import type { ShardMetrics } from '../../env/node-metrics.js';
import { WalCompactedError } from '../../storage/wal/wal-errors.js';
import type { Replica } from '../replica.js';
import type { ReplicaDeps } from '../replica-deps.js';
import type { WantedEntries } from './log-window.js';
import type { NodeLog } from './node-log.js';

/** The replica whose entries are read. */
export type FetchingReplica = Pick<Replica, 'shard' | 'log' | 'notifyCore'>;

/** The log to read from, and the metrics. */
export interface LogFetcherDeps extends Pick<ReplicaDeps, 'fail'> {
  readonly nodeLog: Pick<NodeLog, 'readEntries'>;
  readonly metrics: Pick<ShardMetrics, 'logReads' | 'logReadBytes'>;
}

/** One per replica; one round at a time. */
export class LogFetcher {
  #round: Promise<void> | undefined;
  #isClosed = false;
  readonly #replica: FetchingReplica;
  readonly #deps: LogFetcherDeps;

  constructor(replica: FetchingReplica, deps: LogFetcherDeps) {
    this.#replica = replica;
    this.#deps = deps;
  }

  /** The core has requested entries that are not in memory. */
  start(): void {
    if (this.#round !== undefined || this.#isClosed) return;
    this.#round = this.#run(this.#replica.log.takeWanted()).catch(this.#deps.fail);
  }

  /** Waits for running reads; their results are ignored. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#round;
  }

  async #run(wanted: readonly WantedEntries[]): Promise<void> {
    const runs = await Promise.all(wanted.map((one) => this.#read(one)));
    this.#round = undefined;
    if (this.#isClosed) return;
    this.#replica.log.provide(runs);
    // The core must ask again.
    this.#replica.notifyCore((raw) => raw.storageReady());
  }

  async #read(wanted: WantedEntries): Promise<readonly Entry[]> {
    // The entries were replaced since the request.
    if (wanted.lo >= wanted.hi) return NO_ENTRIES;
    try {
      const { nodeLog, metrics } = this.#deps;
      const entries = await nodeLog.readEntries(this.#replica.shard, wanted.lo, wanted.hi, wanted.bytesMax);
      metrics.logReads += 1;
      metrics.logReadBytes += entriesBytes(entries);
      return entries;
    } catch (error) {
      // The entries were removed since the request: the follower gets a snapshot.
      if (error instanceof WalCompactedError) return NO_ENTRIES;
      throw error;
    }
  }
}
