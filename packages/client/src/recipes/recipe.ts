/** What all recipes share. */
import type { AbortListeners } from '../base/abort-listeners.js';
import type { Closer } from '../base/closer.js';
import type { ClientClock, ClientDeps, ClientRandom } from '../base/deps.js';
import { shownOption } from '../base/call-options-check.js';
import { ClientError, invalidArgument } from '../base/errors.js';
import type { KeyPrefix } from '../base/key-prefix.js';
import type { CallOptions } from '../kv/call-options.js';
import type { ClaimRange } from '../kv/claims.js';
import type { Lease } from '../kv/leases.js';
import type { SpareLease, SpareLeases } from '../kv/spare-leases.js';
import type { VerbDeps } from '../kv/verb-deps.js';
import type { History } from '../servers/history.js';
import type { WatchBatch, WatchOptions } from '../watch/watch-types.js';
import type { Keys } from './keys.js';
import type { JobWorker } from './queue/formats/claim-token.js';

/** What recipes need. A client has all of it, and so has a node, which runs recipes for its HTTP routes. */
export interface RecipeDeps {
  readonly kv: Pick<Keys, 'get' | 'getMany' | 'list' | 'count' | 'set' | 'delete' | 'increment' | 'txn' | 'lease'> & {
    watch(options: WatchOptions): AsyncIterable<WatchBatch>;
  };
  /** Counts the keys with a prefix, except those with a further slash: they belong to a recipe with a longer name. */
  readonly countShallow: (
    options: CallOptions & { readonly prefix: string; readonly revision: number },
  ) => Promise<number>;
  /** A lease that a full node still grants. */
  readonly leaseForJobs: Keys['lease'];
  readonly avoidsClaims?: ClientDeps['avoidsClaims'];
  /** Resolves when the range has an unclaimed key, when the client is in another history, or when the signal aborts. */
  readonly waitUnclaimed: (range: ClaimRange, signal: AbortSignal) => Promise<void>;
  readonly keyspace: string;
  /** The prefix that `kv` puts before all keys. The prefix is only needed for a key that is used outside `kv`. */
  readonly prefix: KeyPrefix;
  readonly isSharded: VerbDeps['isSharded'];
  /** Waits until all servers have a feature level. Rejects with TIMEOUT, and names the reason. */
  readonly untilLevel: (level: number, options: CallOptions) => Promise<unknown> | undefined;
  /** Whether the keyspace is a cache. This is known once `isSharded` has answered. */
  readonly isCache: () => boolean;
  readonly strictJson: boolean;
  readonly spans: boolean;
  readonly clock: ClientClock;
  /** The clock of the keep-alives. It differs from `clock` only on a test node. */
  readonly upkeep: ClientClock;
  readonly random: ClientRandom;
  readonly aborts: AbortListeners;
  /** The client's present history. A revision that was read in an earlier history must not be used. */
  readonly history: () => History;
  /** The error for what belonged to an earlier history. */
  readonly historyEnded: (consequence: string) => ClientError;
  /** An object that is the same for a client and all its views in one keyspace. */
  readonly owner: object;
  /**
   * The calls of `kv` go on while it is closing. So a recipe tells the closer about its writes, and ends its waits
   * itself.
   */
  readonly closer: Closer;
  /**
   * Only a result of `prefix()` or `keyspace()` has this field. A program may make such a view anew for each request.
   */
  readonly view?: View | undefined;
  /** What the value of a lock, and the mark of a job, say about their holder. */
  readonly process: JobWorker | undefined;
  /** Like `kv.txn`, but the transaction shares a message with other writes. */
  readonly batchedTxn: Keys['txn'];
  readonly spareLeases: SpareLeases;
  /** Keeps a spare lease alive, until `kv` is closed. */
  readonly resumeLease: (spare: SpareLease) => Lease;
}

interface View {
  readonly closer: Closer;
  /** Makes deps for the same keys that work until the client closes. */
  readonly lasting: () => RecipeDeps;
}

/** Whether a list or watch has lost its place, by compaction or in a new history. Reading again helps. */
export function needsNewRead(error: unknown): boolean {
  return error instanceof ClientError && (error.code === 'COMPACTED' || error.code === 'HISTORY_CHANGED');
}

/**
 * Whether a call has failed because its keys had no tag, and the keyspace was created again with shards since `before`.
 */
export function needsNewKeys(error: unknown, { history }: Pick<RecipeDeps, 'history'>, before: History): boolean {
  return error instanceof ClientError && error.code === 'CROSS_SLOT' && history() !== before;
}

/** Throws in a cache, for recipes that rely on a key staying until its time to live ends. Call `isSharded` first. */
export function refuseCache({ isCache, keyspace }: Pick<RecipeDeps, 'isCache' | 'keyspace'>, recipes: string): void {
  if (!isCache()) return;
  const message = `the keyspace ${keyspace} is a cache, which may evict the keys that ${recipes} need; use a keyspace that does not evict keys`;
  throw invalidArgument('keyspace', message);
}

/** Whether an error comes from {@link refuseCache}. */
export function isCacheRefusal(error: unknown): error is ClientError {
  return error instanceof ClientError && error.code === 'INVALID_ARGUMENT' && error.field === 'keyspace';
}

/** Throws INVALID_ARGUMENT unless `name` is a non-empty string. The limit for keys also limits its length. */
export function checkName(name: string): string {
  if (typeof name === 'string' && name !== '') return name;
  throw invalidArgument(
    'name',
    `name is ${name === '' ? 'empty' : `of type ${typeof name}`}; allowed: a non-empty string`,
  );
}

/** Throws INVALID_ARGUMENT unless `count` is an integer from 1. */
export function checkCount(name: string, count: number): number {
  if (Number.isSafeInteger(count) && count >= 1) return count;
  throw invalidArgument(name, `${name} is ${shownOption(count)}; allowed: a positive integer`);
}

/** Whole milliseconds since 1970, if the client has a wall clock. */
export function wallMs({ clock }: { readonly clock: Pick<ClientClock, 'nowMs' | 'wallMs'> }): number {
  return Math.floor(clock.wallMs?.() ?? clock.nowMs());
}

/** Resolves after `ms`, or as soon as `until` settles or aborts. */
export function pause(
  { clock, aborts }: Pick<RecipeDeps, 'clock' | 'aborts'>,
  ms: number,
  until?: Promise<void> | AbortSignal,
): Promise<void> {
  return new Promise((resolve) => {
    let stopListening: (() => void) | undefined;
    const end = (): void => {
      timer.cancel();
      stopListening?.();
      resolve();
    };
    const timer = clock.schedule(ms, end);
    if (until !== undefined && 'aborted' in until) stopListening = aborts.listen(until, end);
    else until?.then(end, end);
  });
}
