/** When the keys of a shard end: by their own deadline or with their lease. A key has at most one of these. */
import { Deadlines } from './deadlines.js';
import type { KeyState } from './key-index.js';
import { LeaseKeys } from './lease-keys.js';
import { Leases } from './leases.js';
import type { ContentHash } from './state-hash.js';

/** A key with its new record; `modRevision` is the record's `main`, `lease` is 0 for none. */
interface KeyWithLease {
  readonly keyBytes: Uint8Array;
  readonly keyStart: number;
  readonly keyEnd: number;
  readonly modRevision: number;
  readonly leaseLow: number;
  readonly leaseHigh: number;
}

/** With the unused part of arrays that have just grown. */
const DEADLINE_BYTES = 42;
const REVISION_HEAP_BYTES = 12;
export const LEASE_BYTES = 72 + DEADLINE_BYTES;

/** The lifetimes of one shard. Changed by applied entries, and filled when a state is rebuilt. */
export class Lifetimes {
  /** Of keys, in key time. */
  readonly deadlines = new Deadlines();
  /** In shard time. */
  readonly leaseDeadlines = new Deadlines();
  readonly leaseKeys = new LeaseKeys();
  readonly leases: Leases;

  constructor(content: ContentHash) {
    this.leases = new Leases(content, this.leaseDeadlines);
  }

  get bytesNeeded(): number {
    const perKey = DEADLINE_BYTES + (this.deadlines.isOrderedByRevision ? REVISION_HEAP_BYTES : 0);
    return this.deadlines.size * perKey + this.leases.size * LEASE_BYTES + this.leaseKeys.bytesNeeded;
  }

  /**
   * Replaces the lifetime in `state`, which is the key's index entry, by that of its new record. `deadlineMs` is 0 for
   * none.
   */
  change(state: KeyState, key: KeyWithLease, sub: number, deadlineMs: number): void {
    if (state.deadlineSlot !== 0 || deadlineMs !== 0)
      state.deadlineSlot = this.deadlines.set(state.deadlineSlot, deadlineMs, key.modRevision, sub);
    const { leaseLow, leaseHigh, keyBytes, keyStart, keyEnd } = key;
    if (leaseLow === state.leaseLow && leaseHigh === state.leaseHigh) return;
    if ((state.leaseLow | state.leaseHigh) !== 0)
      this.leaseKeys.delete(state.leaseLow, state.leaseHigh, keyBytes, keyStart, keyEnd);
    if ((leaseLow | leaseHigh) !== 0) this.leaseKeys.add(leaseLow, leaseHigh, keyBytes, keyStart, keyEnd);
    state.leaseLow = leaseLow;
    state.leaseHigh = leaseHigh;
  }
}
