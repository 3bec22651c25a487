/**
 * Operations on leases. Lists come in pages, with other work in between. Leases have no history, so a list is not a
 * snapshot: it has everything that exists from its start to its end once, and may miss what comes or goes meanwhile.
 */
import { encodeGrantLease, encodeKeepLease, LEASE_TTL_MS_MAX } from '@kvorum/core/kv/command.js';
import type { Outcome } from '@kvorum/core/kv/outcome.js';
import { mayUse } from '@kvorum/core/kv/owners.js';
import type { Lease } from '@kvorum/core/kv/read-types.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { keyAfter, keyBytesMax, slotCount, slotOf } from '@kvorum/protocol';
import type { Random } from '../../env/env.js';
import { randomLeaseId } from '../../env/random-ids.js';
import type { DeleteResult, LeaseInfo, LeaseKeyListing, LeasePage, SlotOptions } from '../kv-service.js';
import { endLease, mayLackKeys, requireKeys } from '../lease-rights.js';
import { type LeasesRequest, mergedLeases, type PlacedPage } from '../merged/merged-leases.js';
import { defineOperation, type Untimed } from '../operation.js';
import type { Owner } from '../owner.js';
import { deniedError, leaseNotFound, outcomeError } from '../public-errors.js';
import { checkBound, checkLease, checkLimit, checkSlotKey, checkTtl } from '../request-checks.js';
import type { ShardReader } from '../shard-reader.js';
import { leaseKeysStreaming, leasesStreaming } from '../streams.js';

/** What is read and encoded in less than 5 ms. */
const PAGE_ITEMS_MAX = 1_000;
const PAGE_BYTES_MAX = 256 * 1024;
/** Keys that are read at a time, so that even the longest ones fit into a page. */
const KEYS_STEP = PAGE_BYTES_MAX / keyBytesMax;

export const leaseOperations = {
  /** With the id 0n, the lease gets a free one. */
  grantLease: defineOperation<{ readonly ttlMs: number; readonly id: bigint } & Untimed<SlotOptions>, LeaseInfo>({
    name: 'grantLease',
    access: 'write',
    // Leases are limited and can last for years, so whoever can create them can keep all others from taking locks.
    needs: 'writer',
    ranges: () => [],
    leases: leaseOf,
    slotKey: ({ key }) => key,
    check({ ttlMs, id, key }) {
      checkSlotKey({ key });
      checkTtl(ttlMs, LEASE_TTL_MS_MAX);
      checkLease(id, 0n);
    },
    run: (service, { ttlMs, id, key }, timeoutMs, owner) =>
      service
        .propose(encodeGrantLease(id === 0n ? newLeaseId(service.random, key) : id, ttlMs), timeoutMs, owner)
        .then(leaseInfo),
  }),

  keepLease: defineOperation<{ readonly id: bigint }, LeaseInfo>({
    name: 'keepLease',
    isAudited: false,
    access: 'write',
    needs: 'user',
    ranges: () => [],
    leases: leaseOf,
    check: ({ id }) => checkLease(id, 1n),
    async run(service, { id }, timeoutMs, owner) {
      // Otherwise a user would keep a lock after its grant was revoked. This replica may be behind, so it looks twice.
      if (owner !== undefined && mayLackKeys(service.reader.machine(), id, owner))
        await service.reader.read({}, timeoutMs, (machine) => requireKeys(machine, id, owner, 'write'));
      return leaseInfo(await service.propose(encodeKeepLease(id, service.pool), timeoutMs, owner));
    },
  }),

  revokeLease: defineOperation<{ readonly id: bigint }, DeleteResult>({
    name: 'revokeLease',
    access: 'write',
    needs: 'user',
    ranges: () => [],
    leases: leaseOf,
    check: ({ id }) => checkLease(id, 1n),
    async run(service, { id }, timeoutMs, owner) {
      const outcome = await endLease(service, id, timeoutMs, owner);
      if (outcome.kind !== 'leaseRevoked') throw outcomeError(outcome);
      return { revision: outcome.revision, deleted: outcome.deleted };
    },
  }),

  listLeases: defineOperation<LeasesRequest, AsyncIterable<LeasePage>>({
    name: 'listLeases',
    access: 'read',
    needs: 'user',
    streaming: leasesStreaming,
    ranges: () => [],
    merge: (shards, request) => Promise.resolve(mergedLeases(shards, request)),
    check({ cursor = 0, limit = 0 }) {
      checkLimit(cursor, 'cursor');
      checkLimit(limit, 'limit');
    },
    run: ({ reader }, { cursor = 0, limit = 0, withPlaces = false }, timeoutMs, owner) =>
      reader.read({}, timeoutMs, () =>
        leasePages(reader, cursor, limit || Number.POSITIVE_INFINITY, withPlaces, owner),
      ),
  }),

  listLeaseKeys: defineOperation<{ readonly id: bigint; readonly start?: Uint8Array | undefined }, LeaseKeyListing>({
    name: 'listLeaseKeys',
    access: 'read',
    needs: 'user',
    streaming: leaseKeysStreaming,
    ranges: () => [],
    leases: leaseOf,
    check({ id, start }) {
      checkLease(id, 1n);
      if (start !== undefined) checkBound(start, 'start');
    },
    async run({ reader }, { id, start }, timeoutMs, owner) {
      const lease = await reader.read({}, timeoutMs, (machine) => requireLease(reader, machine, id, owner));
      return { lease, pages: keyPages(reader, id, start, owner) };
    },
  }),
};

function leaseOf({ id }: { readonly id: bigint }): readonly bigint[] {
  return [id];
}

/** With a key, the low bits are its slot. */
function newLeaseId(random: Random, key: Uint8Array | undefined): bigint {
  const id = randomLeaseId(random);
  if (key === undefined) return id;
  const slots = BigInt(slotCount);
  return (id / slots || 1n) * slots + BigInt(slotOf(key));
}

function leaseInfo(outcome: Outcome): LeaseInfo {
  if (outcome.kind !== 'lease') throw outcomeError(outcome);
  return { id: outcome.lease, ttlMs: outcome.ttlMs, remainingMs: outcome.ttlMs };
}

/** A cursor is a place in the table of leases. A lease keeps its place, which is the same on all replicas. */
async function* leasePages(
  reader: ShardReader,
  first: number,
  limit: number,
  withPlaces: boolean,
  owner: Owner | undefined,
): AsyncGenerator<PlacedPage> {
  const onlyOf = owner?.isRoot === false ? owner.id : undefined;
  for (let from = first, left = limit; ; await reader.nextTurn()) {
    const slice = reader.machine().leases(from, Math.min(left, PAGE_ITEMS_MAX), onlyOf);
    const nowMs = reader.time().shardMs;
    const isAlive = (_: unknown, at: number): boolean => (slice.leases[at]?.deadlineMs ?? 0) > nowMs;
    const leases = slice.leases.filter(isAlive).map((lease) => shownLease(lease, lease.deadlineMs - nowMs, owner));
    left -= leases.length;
    yield { leases, cursor: slice.next, ...(withPlaces && { places: slice.places.filter(isAlive) }) };
    if (slice.next === undefined || left === 0) return;
    from = slice.next;
  }
}

async function* keyPages(
  reader: ShardReader,
  id: bigint,
  start: Uint8Array | undefined,
  owner: Owner | undefined,
): AsyncGenerator<readonly Uint8Array[]> {
  for (let from = start; ; await reader.nextTurn()) {
    const machine = reader.machine();
    // Otherwise the list of a lease that has ended meanwhile would look complete.
    requireLease(reader, machine, id, owner);
    // All keys, not only those of the page: else `start` could be used to search for the names of the others.
    if (owner !== undefined) requireKeys(machine, id, owner, 'read');
    const { keys, next } = keyPage(machine, id, from);
    yield keys;
    if (next === undefined) return;
    from = next;
  }
}

function requireLease(reader: ShardReader, machine: StateMachine, id: bigint, owner: Owner | undefined): LeaseInfo {
  const lease = machine.lease(id);
  const remainingMs = lease === undefined ? 0 : lease.deadlineMs - reader.time().shardMs;
  if (lease === undefined || remainingMs <= 0) throw leaseNotFound();
  if (owner !== undefined && !mayUse(owner, lease.owner)) throw deniedError('lease', owner.id);
  return shownLease(lease, remainingMs, owner);
}

function shownLease({ id, ttlMs, owner: ownerId }: Lease, remainingMs: number, reader: Owner | undefined): LeaseInfo {
  return reader === undefined ? { id, ttlMs, remainingMs } : { id, ttlMs, remainingMs, ownerId };
}

function keyPage(
  machine: StateMachine,
  id: bigint,
  from: Uint8Array | undefined,
): { readonly keys: readonly Uint8Array[]; readonly next: Uint8Array | undefined } {
  const keys: Uint8Array[] = [];
  let next = from;
  for (let bytes = 0; keys.length < PAGE_ITEMS_MAX && bytes < PAGE_BYTES_MAX;) {
    const step = machine.leaseKeys(id, next, KEYS_STEP);
    keys.push(...step);
    const last = step[KEYS_STEP - 1];
    if (last === undefined) return { keys, next: undefined };
    for (const key of step) bytes += key.length;
    next = keyAfter(last);
  }
  return { keys, next };
}
