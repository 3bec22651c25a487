/**
 * etcd's services Lock and Election. Every caller writes the key `NAME/LEASE`, and the oldest key wins. Go's package
 * `concurrency` does the same in the client, so both can share a name.
 *
 * Locks and elections fail a waiter at once when its lease ends. A repeated call keeps its place, but rewrites its key.
 * A node that stops deletes the keys of its waiters. Without a leader, the stop and the waiters' errors are delayed by
 * up to `drainTimeoutMs`, at most a minute. If no leader comes, or a waiter has left during that outage, its key can
 * stay until its lease ends. Proclaim keeps the lease. Errors of the store keep their codes.
 */
import { Buffer } from 'node:buffer';
import { compareBytes, EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import { GrpcError, Status } from '@kvorum/grpc';
import { type ErrorCode, type Init, KvorumError, prefixEnd } from '@kvorum/protocol';
import { electionMethods, type LeaderKey, type LeaderResponse } from '@kvorum/protocol/etcd/election.js';
import { lockMethods } from '@kvorum/protocol/etcd/lock.js';
import type { TxnOperation } from '../../service/kv-service.js';
import { operations } from '../../service/operations/operations.js';
import type { MethodCall } from '../grpc/method-row.js';
import { etcdService, header, ownLease } from './etcd-call.js';
import { etcdError } from './etcd-errors.js';
import { keyValuesOf } from './kv.js';
import { ELECTION_WAIT_MS, etcdKeyValue, isOutage, LongCall, retryInOutage, unavailable } from './long-call.js';

/** Of the lease that a caller without one gets. */
const DEFAULT_TTL_MS = 60_000;
/** How long the node tries to delete the key of a caller that has left. */
const WITHDRAW_MS_MAX = 60_000;

export const lockRows = etcdService(lockMethods, {
  lock: {
    access: 'user',
    isGated: true,
    audit: 'writes',
    async answer({ name, lease }, call) {
      const won = await acquire(call, prefixOf(name), lease, EMPTY_BYTES, 'mutex: session is expired');
      return { header: header(call), key: won.key };
    },
  },
  unlock: {
    access: 'write',
    isGated: false,
    async answer({ key }, call) {
      if (key.length === 0) throw etcdError('emptyKey');
      const { revision } = await call.execute(operations.delete, '', { key, options: {} });
      return { header: header(call, revision) };
    },
  },
});

const NOT_LEADER = 'election: not leader';

export const electionRows = etcdService(electionMethods, {
  campaign: {
    access: 'user',
    isGated: true,
    audit: 'writes',
    async answer({ name, lease, value }, call) {
      const prefix = prefixOf(name);
      const won = await acquire(call, prefix, lease, Uint8Array.from(value), NOT_LEADER);
      return { header: header(call), leader: { name: prefix.subarray(0, -1), ...won } };
    },
  },
  proclaim: {
    access: 'write',
    async answer({ leader, value }, call) {
      const { succeeded, revision } = await ifStillThere(call, leader, (key) => ({
        kind: 'put',
        key,
        value,
        lease: 0n,
        ttlMs: 'keep',
      }));
      if (!succeeded) throw failure(NOT_LEADER);
      return { header: header(call, revision) };
    },
  },
  resign: {
    access: 'write',
    isGated: false,
    async answer({ leader }, call) {
      const { revision } = await ifStillThere(call, leader, (key) => ({ kind: 'delete', key, rangeEnd: undefined }));
      return { header: header(call, revision) };
    },
  },
  leader: {
    access: 'read',
    async answer({ name }, call) {
      const { kv, revision } = await findKey(call, prefixOf(name));
      if (kv === undefined) throw failure('election: no leader');
      return { header: header(call, revision), kv };
    },
  },
  observe: { access: 'read', isGated: false, answer: ({ name }, call) => observe(call, prefixOf(name)) },
});

/** Resolves when the caller's key is the oldest. If it fails or the caller leaves, the key is deleted. */
async function acquire(
  call: MethodCall,
  prefix: Uint8Array,
  givenLease: bigint,
  value: Uint8Array,
  lostText: string,
): Promise<Omit<LeaderKey, 'name'>> {
  const long = new LongCall(call);
  const lease = givenLease || (await call.execute(operations.grantLease, '', { id: 0n, ttlMs: DEFAULT_TTL_MS })).id;
  const key = Buffer.concat([prefix, Buffer.from(lease.toString(16))]);
  // A key that exists keeps its place, but is written again. So an earlier call that failed cannot delete it any more.
  const { revision, createRevision, version } = await call
    .execute(operations.put, '', { key, value, options: { lease: ownLease(lease) } })
    .catch((error: unknown) => {
      throw hasCode(error, 'LEASE_NOT_FOUND') ? failure(etcdError('leaseNotFound').message) : error;
    });
  // From here on, the call waits for other callers.
  call.place?.end(true);
  let mayHoldAlready = version > 1;

  /** Waits for the end of the key right before the caller's, or of its own. True if there is none before it. */
  const isFirst = async (): Promise<boolean> => {
    const before = await inTurn(call, prefix, () => {
      long.requireOpen();
      return findKey(call, prefix, createRevision);
    });
    const own = await call.execute(operations.get, '', { key, options: {} });
    if (own.kv?.createRevision !== createRevision) throw failure(lostText);
    if (before.kv === undefined) return true;
    mayHoldAlready = false;
    const from = { only: 'delete', fromRevision: before.revision + 1 } as const;
    try {
      const both = [await long.watch({ key, ...from }), await long.watch({ key: before.kv.key, ...from })];
      await Promise.race(both.map((events) => events.next()));
    } catch (error) {
      if (!hasCode(error, 'COMPACTED')) throw error;
    } finally {
      long.closeWatches();
    }
    return false;
  };

  try {
    while (!(await long.retry(isFirst)));
    long.requireOpen();
    return { key, rev: createRevision, lease };
  } catch (error) {
    const withdrawn = mayHoldAlready ? undefined : withdraw(call, key, revision);
    // A node that stops cannot delete the key later, so it waits for an election. The drain time limits that.
    if (long.isStopping || call.info.position().leader !== undefined) await withdrawn;
    throw error;
  }
}

/** The last search of each name, by node. */
const searches = new WeakMap<object, Map<string, Promise<unknown>>>();

/** A search reads the keys of all waiters. If thousands came at once and searched together, the node would stall. */
async function inTurn<T>({ info, clock }: MethodCall, prefix: Uint8Array, search: () => Promise<T>): Promise<T> {
  const ofNode = searches.get(info) ?? new Map<string, Promise<unknown>>();
  const name = Buffer.from(prefix).toString('latin1');
  const inNextTurn = (): Promise<T> => new Promise<void>((resolve) => clock.defer(resolve)).then(search);
  const own = ofNode.get(name)?.then(inNextTurn, inNextTurn) ?? search();
  searches.set(info, ofNode.set(name, own));
  try {
    return await own;
  } finally {
    if (ofNode.get(name) === own) ofNode.delete(name);
  }
}

/** Never rejects: the caller gets the error that ended its wait, and a key that remains ends with its lease. */
async function withdraw(call: MethodCall, key: Uint8Array, ifModRevision: number): Promise<void> {
  const remove = () => call.execute(operations.delete, '', { key, options: { ifModRevision } });
  await retryInOutage(call.clock, WITHDRAW_MS_MAX, remove).catch((error: unknown) => call.publicError(error));
}

/** The leader's key, whenever it changes or another takes its place. */
async function* observe(call: MethodCall, prefix: Uint8Array): AsyncGenerator<Init<LeaderResponse>> {
  const long = new LongCall(call);
  let sentRevision = 0;
  for (;;) {
    try {
      const { kv, revision } = await long.retry(() => findKey(call, prefix), ELECTION_WAIT_MS);
      let key = kv?.key;
      const events = await long.watch({ ...(key ? { key } : { prefix }), fromRevision: revision + 1 });
      if (kv !== undefined && kv.modRevision !== sentRevision) yield { header: header(call, revision), kv };
      sentRevision = kv?.modRevision ?? 0;
      for await (const event of events) {
        key ??= event.kv.key;
        if (compareBytes(event.kv.key, key) !== 0) continue;
        if (event.type === 'delete') break;
        sentRevision = event.kv.modRevision;
        yield { header: header(call, sentRevision), kv: etcdKeyValue(event.kv) };
      }
    } catch (error) {
      if (!hasCode(error, 'COMPACTED')) throw isOutage(error) ? unavailable(call, error) : error;
    } finally {
      long.closeWatches();
    }
  }
}

/** The oldest key with this prefix, or the newest of those that were created before a revision. */
async function findKey(call: MethodCall, prefix: Uint8Array, before?: number) {
  const { revision, pages } = await call.execute(operations.range, '', {
    key: prefix,
    rangeEnd: prefixEnd(prefix),
    sortBy: 'createRevision',
    limit: 1,
    ...(before !== undefined && { reverse: true, filter: { maxCreateRevision: before - 1 } }),
  });
  const [kv] = keyValuesOf(pages);
  return { kv, revision };
}

/** Writes the leader's key unless it was deleted since its campaign. */
function ifStillThere(call: MethodCall, leader: LeaderKey | undefined, write: (key: Uint8Array) => TxnOperation) {
  if (leader === undefined) throw failure('"leader" field must be provided');
  const { key, rev } = leader;
  if (key.length === 0) throw etcdError('emptyKey');
  // 0 would match a missing key.
  const operand = rev > 0 ? rev : Number.MAX_SAFE_INTEGER;
  const compares = [{ key, rangeEnd: undefined, target: 'createRevision', result: 'equal', operand }] as const;
  return call.execute(operations.txn, '', { txn: { compares, success: [write(key)], failure: [] }, options: {} });
}

/** A copy, so it outlasts the request. */
function prefixOf(name: Uint8Array): Uint8Array {
  return Buffer.concat([name, Buffer.from('/')]);
}

/** In etcd, the errors of these services have no status code of their own. */
function failure(text: string): GrpcError {
  return new GrpcError(Status.UNKNOWN, text);
}

function hasCode(error: unknown, code: ErrorCode): boolean {
  return error instanceof KvorumError && error.code === code;
}
