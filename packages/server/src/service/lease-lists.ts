/**
 * Lists leases, and the keys of a lease, in pages with other work in between. Leases have no history, so a list is not
 * a snapshot: it has everything that exists from its start to its end once, and may miss what comes or goes meanwhile.
 */
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { keyAfter, keyBytesMax } from '@kvorum/protocol';
import type { Clock } from '../env/env.js';
import type { LeaseInfo, LeaseKeyListing, LeaseListOptions, LeasePage } from './kv-service.js';
import { leaseNotFound } from './public-errors.js';
import { checkBound, checkLease, checkLimit } from './request-checks.js';
import type { ShardReader } from './shard-reader.js';

/** What is read and encoded in less than 5 ms. */
const PAGE_ITEMS_MAX = 1_000;
const PAGE_BYTES_MAX = 256 * 1024;
/** Keys that are read at a time, so that even the longest ones fit into a page. */
const KEYS_STEP = PAGE_BYTES_MAX / keyBytesMax;

/** One per service. */
export class LeaseLists {
  readonly #reader: ShardReader;
  readonly #clock: Clock;

  constructor(reader: ShardReader, clock: Clock) {
    this.#reader = reader;
    this.#clock = clock;
  }

  async listLeases({ cursor = 0, limit = 0 }: LeaseListOptions): Promise<AsyncIterable<LeasePage>> {
    checkLimit(cursor, 'cursor');
    checkLimit(limit, 'limit');
    await this.#reader.read({}, () => undefined);
    return this.#leasePages(cursor, limit === 0 ? Number.POSITIVE_INFINITY : limit);
  }

  async listLeaseKeys(id: bigint, start: Uint8Array | undefined): Promise<LeaseKeyListing> {
    checkLease(id, 1n);
    if (start !== undefined) checkBound(start, 'start');
    const lease = await this.#reader.read({}, (machine) => this.#requireLease(machine, id));
    return { lease, pages: this.#keyPages(id, start) };
  }

  async leases(): Promise<readonly LeaseInfo[]> {
    const all: LeaseInfo[] = [];
    for await (const { leases } of await this.listLeases({})) all.push(...leases);
    return all;
  }

  async getLease(id: bigint, wantsKeys: boolean): Promise<LeaseInfo & { readonly keys: readonly Uint8Array[] }> {
    const { lease, pages } = await this.listLeaseKeys(id, undefined);
    const keys: Uint8Array[] = [];
    if (wantsKeys) for await (const page of pages) keys.push(...page);
    return { ...lease, keys };
  }

  /** A cursor is a place in the table of leases. A lease keeps its place, which is the same on all replicas. */
  async *#leasePages(first: number, limit: number): AsyncGenerator<LeasePage> {
    for (let from = first, left = limit; ; await this.#nextTurn()) {
      const slice = this.#reader.machine().leases(from, Math.min(left, PAGE_ITEMS_MAX));
      const nowMs = this.#reader.time().shardMs;
      const leases = slice.leases
        .filter(({ deadlineMs }) => deadlineMs > nowMs)
        .map(({ id, ttlMs, deadlineMs }) => ({ id, ttlMs, remainingMs: deadlineMs - nowMs }));
      left -= leases.length;
      yield { leases, cursor: slice.next };
      if (slice.next === undefined || left === 0) return;
      from = slice.next;
    }
  }

  async *#keyPages(id: bigint, start: Uint8Array | undefined): AsyncGenerator<readonly Uint8Array[]> {
    for (let from = start; ; await this.#nextTurn()) {
      const machine = this.#reader.machine();
      // Otherwise the list of a lease that has ended meanwhile would look complete.
      this.#requireLease(machine, id);
      const { keys, next } = keyPage(machine, id, from);
      yield keys;
      if (next === undefined) return;
      from = next;
    }
  }

  #requireLease(machine: StateMachine, id: bigint): LeaseInfo {
    const lease = machine.lease(id);
    const remainingMs = lease === undefined ? 0 : lease.deadlineMs - this.#reader.time().shardMs;
    if (lease === undefined || remainingMs <= 0) throw leaseNotFound();
    return { id, ttlMs: lease.ttlMs, remainingMs };
  }

  #nextTurn(): Promise<void> {
    return new Promise((resolve) => this.#clock.defer(resolve));
  }
}

function keyPage(
  machine: StateMachine,
  id: bigint,
  from: Uint8Array | undefined,
): { readonly keys: readonly Uint8Array[]; readonly next: Uint8Array | undefined } {
  const keys: Uint8Array[] = [];
  let next = from;
  for (let bytes = 0; keys.length < PAGE_ITEMS_MAX && bytes < PAGE_BYTES_MAX; ) {
    const step = machine.leaseKeys(id, next, KEYS_STEP);
    keys.push(...step);
    const last = step[KEYS_STEP - 1];
    if (last === undefined) return { keys, next: undefined };
    for (const key of step) bytes += key.length;
    next = keyAfter(last);
  }
  return { keys, next };
}
