/** `node.kv`: the operations on one keyspace as methods. All failures are `KvorumError`s. */
import type { Duration } from '@kvorum/client/internal/base/quantity.js';
import { cloneBytes } from '@kvorum/core/base/bytes.js';
import { KvorumError } from '@kvorum/protocol';
import { startBatch } from './batch.js';
import { inMs, msOf, type WithDurations } from './durations.js';
import type { Call, Execute } from './execute.js';
import type * as Kv from './kv-service.js';
import { ownListingOf } from './list-pages.js';
import type { Operation } from './operation.js';
import { operations } from './operations/operations.js';
import { checkBatch, checkTimeout } from './request-checks.js';
import { keyValueOf } from './shard-reader.js';

type Timed = Pick<Kv.WriteOptions, 'timeoutMs'>;
type AtKey = Kv.SlotOptions;

export function createKv(execute: Execute, keyspace = '') {
  const callOf = (options?: Timed): Call => ({ keyspace, caller: 'local', timeoutMs: options?.timeoutMs });
  const run = <Request, Result>(operation: Operation<Request, Result>, request: NoInfer<Request>, options?: Timed) =>
    execute(operation, request, callOf(options));
  return {
    /** Reads a key. */
    get: (key: Uint8Array, options: WithDurations<Kv.GetOptions> = {}) =>
      run(operations.get, { key, options: inMs(options) }, options).then(withOwnBytes),
    /** Writes a key; `value` may be empty. */
    put: (key: Uint8Array, value: Uint8Array, options: WithDurations<Kv.PutOptions> = {}) =>
      run(operations.put, { key, value, options: inMs(options) }, options),
    /** Deletes a key. No error if it does not exist. */
    delete: (key: Uint8Array, options: Kv.WriteOptions = {}) => run(operations.delete, { key, options }, options),
    /** Adds to a decimal integer; a missing key counts as 0. */
    increment: (key: Uint8Array, options: WithDurations<Kv.IncrementOptions> = {}) =>
      run(operations.increment, { key, options: inMs(options) }, options),
    /** Sets a key's time to live, or removes it with `'never'`. Rejects with KEY_HAS_LEASE if the key has a lease. */
    expire: (key: Uint8Array, ttlMs: Duration, options: Pick<Kv.WriteOptions, 'session' | 'timeoutMs'> = {}) =>
      run(operations.expire, { key, ttlMs: msOf<'never'>(ttlMs), options }, options),
    /** Reads and writes at one revision, all or nothing. */
    txn: (txn: WithDurations<Kv.Txn>, options: Pick<Kv.WriteOptions, 'session' | 'timeoutMs'> = {}) =>
      run(operations.txn, { txn: inMs<Kv.Txn>(txn), options }, options),
    /** Creates a lease. If `id` is 0n or absent, it gets a free one. */
    grantLease: (ttlMs: Duration, id = 0n, at?: AtKey) =>
      run(operations.grantLease, { ttlMs: msOf<never>(ttlMs), id, key: at?.key }, at),
    /** Renews the lease. Like `revokeLease` and `getLease`, it rejects with LEASE_NOT_FOUND if it has ended. */
    keepLease: (id: bigint, options?: Timed) => run(operations.keepLease, { id }, options),
    /** Ends the lease and deletes its keys. */
    revokeLease: (id: bigint, options?: Timed) => run(operations.revokeLease, { id }, options),
    /** Reads a lease, with its keys in order if requested. */
    async getLease(id: bigint, wantsKeys = false): Promise<Kv.LeaseInfo & { readonly keys: readonly Uint8Array[] }> {
      const { lease, pages } = await run(operations.listLeaseKeys, { id });
      return { ...lease, keys: wantsKeys ? (await Array.fromAsync(pages)).flat() : [] };
    },
    /** All leases of the keyspace. */
    leases: () => run(operations.listLeases, {}).then(allLeases),
    /** Like `leases`, but in pages, which need little memory. */
    listLeases: (options: Kv.LeaseListOptions = {}) => run(operations.listLeases, options),
    /** Like `getLease`, but with the keys in pages. */
    listLeaseKeys: (id: bigint, start?: Uint8Array) => run(operations.listLeaseKeys, { id, start }),
    /**
     * Many independent writes in one request, up to `BATCH_OPERATIONS_MAX`. Not atomic: each has its own result and
     * revision, and others see them one by one. They run in this order unless some fail. Rejects only if an operation
     * is invalid; then nothing was written.
     */
    async batch(writes: readonly Kv.BatchOperation[], options: Timed = {}): Promise<readonly Kv.BatchResult[]> {
      checkBatch(writes);
      checkTimeout(options.timeoutMs);
      return Promise.all(startBatch(writes, (write) => runWrite(execute, write, callOf(options)), failedResult));
    },
    /** Opens a session for {@link Kv.WriteOptions.session}. An unused one ends by itself. */
    openSession: (at?: AtKey) => run(operations.openSession, { key: at?.key }, at),
    /** Rejects with SESSION_EXPIRED if the session has ended. */
    keepSession: (id: number, at?: AtKey) => run(operations.keepSession, { id, key: at?.key }, at),
    /** Succeeds also if it has ended already. */
    closeSession: (id: number, at?: AtKey) => run(operations.closeSession, { id, key: at?.key }, at),
    /** Reads keys in order, page by page. */
    list: (options: WithDurations<Kv.ListOptions> = {}) =>
      run(operations.list, inMs(options), options).then(ownListingOf),
    /** Rejects with COMPACTED if `fromRevision` is below the compact revision. Starts when this node has caught up. */
    watch: (options: Kv.WatchOptions = {}) => run(operations.watch, options, options),
    /** Counts the keys of a list, without reading them. */
    count: (options: WithDurations<Kv.CountOptions> = {}) => run(operations.count, inMs(options), options),
    /** Saves all keyspaces; outside `default`, only its own. A second one at a time fails with TOO_MANY_REQUESTS. */
    backup: (options: Kv.BackupOptions = {}) => run(operations.backup, options, options),
    /** Removes versions before a revision, or if sharded a cursor. Open readers keep theirs for up to 5 minutes. */
    compact: (revision: number | string) => run(operations.compact, compactRequest(revision)),
  };
}

function compactRequest(revision: number | string) {
  return typeof revision === 'string' ? { cursor: revision } : { revision };
}

async function allLeases(pages: AsyncIterable<Kv.LeasePage>): Promise<readonly Kv.LeaseInfo[]> {
  const all: Kv.LeaseInfo[] = [];
  for await (const { leases } of pages) all.push(...leases);
  return all;
}

async function runWrite(execute: Execute, write: Kv.BatchOperation, call: Call): Promise<Kv.BatchResult> {
  const { kind, key, ifModRevision, ifAbsent, session } = write;
  const options = { ifModRevision, ifAbsent, session };
  if (kind === 'delete') return { kind, ...(await execute(operations.delete, { key, options }, call)) };
  return { kind, ...(await execute(operations.put, { key, value: write.value, options }, call)) };
}

function failedResult(error: unknown): Kv.BatchResult {
  if (error instanceof KvorumError) return { kind: 'failed', error };
  throw error;
}

/** A program may keep or change what it has read. */
function withOwnBytes(result: Kv.GetResult): Kv.GetResult {
  const { kv } = result;
  return kv === undefined ? result : { ...result, kv: keyValueOf(kv, cloneBytes(kv.key), cloneBytes(kv.value)) };
}
