/**
 * The quota of a shard: a limit on the size of its live keys. It is set, checked and enforced while entries are
 * applied, and only by sizes in the key index, so all replicas refuse the same writes and evict the same keys.
 *
 * A *cache* accepts a write if it fits beside the keys without a time to live. At the end of the entry, it deletes the
 * keys with one that were written longest ago (`evict-oldest`), or that would expire first (`evict`), until the rest
 * fits.
 *
 * For example, a quota of 1 MiB is full, and half of its keys have a time to live. With `refuse`, a put of a new key
 * fails, but one that replaces a value by a smaller one succeeds. A cache accepts both, and evicts keys of that half.
 */
import { assert } from '../base/assert.js';
import { cloneBytes } from '../base/bytes.js';
import type { KeyState } from './key-index.js';
import { KeyValueSource, keyValueBytes } from './key-value.js';
import type { KeyBudget, KeyWriter } from './key-writer.js';
import { isCache, type Quota } from './meta.js';
import type { OverQuotaOutcome } from './outcome.js';
import { RECORD_HEADER_BYTES } from './record.js';
import { verifyOutline } from './record-checksums.js';
import { RowReader } from './row-reader.js';
import type { ShardState } from './shard-state.js';
import { sizeClassOf, sizeOfClass } from './size-class.js';

/**
 * An entry evicts more keys than this only to make up for its own writes, because its tombstones stay in memory until
 * it is done. After a quota was lowered, later entries do the rest. All replicas must have the same limit.
 */
export const ENTRY_EVICTIONS_MAX = 2_000;

/**
 * By how much a write may exceed the quota. The same on all replicas, too.
 *
 * `lease`: a transaction that writes or deletes a key of a lease gets 1 %; the minimum is room for a large batch.
 * `claim`: the quota once more, because a dead letter with a short reason is less than twice as large as its job.
 * `worker`: both, so that the jobs of the last claim can still be ended.
 *
 * `claims/run-claim.ts` shows the keys that a claim adds.
 */
export type Reserve = 'none' | 'lease' | 'claim' | 'worker';

function reserveBytes({ maxBytes }: Quota, reserve: Reserve): number {
  const lease = Math.max(64 * 1024, Math.floor(maxBytes / 100));
  const claim = Math.max(lease, maxBytes);
  return { none: 0, lease, claim, worker: claim + lease }[reserve];
}

/** One per shard. Call it only while the shard has a quota. */
export class QuotaKeeper {
  readonly #state: ShardState;
  readonly #writer: KeyWriter;
  readonly #budget: KeyBudget;
  readonly #rows = new RowReader();
  /** Only its lengths and numbers are used. */
  readonly #planned = new KeyValueSource();

  constructor(state: ShardState, writer: KeyWriter, budget: KeyBudget) {
    this.#state = state;
    this.#writer = writer;
    this.#budget = budget;
  }

  /**
   * By how much a put of the key that was just looked up raises the bytes that cannot be evicted for it.
   * @param isKnown the result of that lookup
   */
  growth(isKnown: boolean, keyBytes: number, valueBytes: number, lease: bigint | 'keep'): number {
    const { index, currentRevision } = this.#state;
    const old = isKnown && !index.state.isTombstone ? index.state : undefined;
    const planned = this.#planned;
    planned.keyEnd = keyBytes;
    planned.valueEnd = valueBytes;
    planned.modRevision = currentRevision + 1;
    planned.createRevision = old?.createRevision ?? planned.modRevision;
    planned.version = (old?.version ?? 0) + 1;
    if (lease === 'keep') planned.setLease(old?.leaseLow ?? 0, old?.leaseHigh ?? 0);
    else planned.setLease(Number(lease & 0xffff_ffffn), Number(lease >> 32n));
    const bytes = sizeOfClass(sizeClassOf(RECORD_HEADER_BYTES + keyValueBytes(planned)));
    return bytes - (old === undefined ? 0 : this.keptBytes(old));
  }

  /** The size of a key; 0 if it is deleted, or can be evicted. */
  keptBytes({ recordBytes, deadlineSlot }: KeyState): number {
    return deadlineSlot !== 0 && isCache(this.#state.quota) ? 0 : recordBytes;
  }

  /** Undefined if a write with this growth fits. One that adds nothing always does. */
  refusal(growth: number, reserve: Reserve = 'none'): OverQuotaOutcome | undefined {
    const { quota, index, currentRevision: revision } = this.#state;
    assert(quota !== undefined, 'the shard has a quota');
    const keptBytes = index.liveBytes - (isCache(quota) ? index.expiringBytes : 0);
    const bytesMax = quota.maxBytes + reserveBytes(quota, reserve);
    return growth <= 0 || keptBytes + growth <= bytesMax ? undefined : { kind: 'overQuota', revision, quota };
  }

  /**
   * Evicts each key at a revision of its own: a cursor within a revision of several slots would not survive a split.
   * Pauses like a range delete.
   * @param bytesBefore the size of the live keys before this entry
   */
  *evict(bytesBefore: number): Generator<void, undefined> {
    const state = this.#state;
    const { index, lifetimes } = state;
    let evicted = 0;
    for (; state.mustEvict && (evicted < ENTRY_EVICTIONS_MAX || index.liveBytes > bytesBefore); evicted += 1) {
      if (this.#budget.left === 0) yield;
      const { main, sub } = lifetimes.deadlines.first;
      const key = cloneBytes(this.#rows.read(state.requireRecord(main, sub, verifyOutline)).key);
      assert(index.locate(key) && index.state.main === main, 'a key with a deadline lives');
      this.#budget.spend(index.state.recordBytes);
      this.#writer.writeTombstone(state.currentRevision + 1, 0, key, 0, key.length, true);
      state.currentRevision += 1;
    }
    state.cacheCounts.evictions += evicted;
  }
}
