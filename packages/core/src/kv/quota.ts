/**
 * The quota of a shard: a limit on the size of its live keys. It is set, checked and enforced while entries are
 * applied, and only by sizes in the key index, so all replicas refuse the same writes and evict the same keys.
 *
 * From level 8, the same limit holds for the memory of the keys (`key-memory.ts`), so the larger of both sums counts.
 * A write is refused only for a sum that it raises. The workers of queues are limited by size alone: a claim adds keys
 * with a lease, which count many times as much as its job, and the memory can be far above the quota after an upgrade.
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
import { KEY_MEMORY_LEVEL } from './feature-level.js';
import { keyMemory } from './key-memory.js';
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

/** By how much writes raise the size and the memory of the keys that cannot be evicted for them. */
export interface Growth {
  readonly bytes: number;
  readonly memory: number;
}

export const NO_GROWTH: Growth = { bytes: 0, memory: 0 };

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
   * `sum` and a put of the key that was just looked up.
   * @param isKnown the result of that lookup
   * @param lease with `keep`, an existing key also keeps its ttl
   */
  withPut(
    sum: Growth,
    isKnown: boolean,
    keyBytes: number,
    valueBytes: number,
    lease: bigint | 'keep',
    hasTtl: boolean,
  ): Growth {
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
    const expires = lease === 'keep' && old !== undefined ? old.deadlineSlot !== 0 : hasTtl;
    const bytes = sum.bytes + sizeOfClass(sizeClassOf(RECORD_HEADER_BYTES + keyValueBytes(planned)));
    const memory = sum.memory + keyMemory(keyBytes, expires, (planned.leaseLow | planned.leaseHigh) !== 0);
    return old === undefined ? { bytes, memory } : this.withDelete({ bytes, memory }, keyBytes);
  }

  /** `sum` and a delete of the live key that was just looked up. One that can be evicted makes no room. */
  withDelete(sum: Growth, keyBytes: number): Growth {
    const { recordBytes, deadlineSlot, leaseLow, leaseHigh } = this.#state.index.state;
    if (deadlineSlot !== 0 && isCache(this.#state.quota)) return sum;
    const memory = keyMemory(keyBytes, deadlineSlot !== 0, (leaseLow | leaseHigh) !== 0);
    return { bytes: sum.bytes - recordBytes, memory: sum.memory - memory };
  }

  /** Undefined if a write with this growth fits. One that adds nothing always does. */
  refusal({ bytes, memory }: Growth, reserve: Reserve = 'none'): OverQuotaOutcome | undefined {
    const { quota, index, featureLevel, currentRevision: revision } = this.#state;
    assert(quota !== undefined, 'the shard has a quota');
    const bytesMax = quota.maxBytes + reserveBytes(quota, reserve);
    const evicts = isCache(quota);
    const countsMemory = featureLevel >= KEY_MEMORY_LEVEL && reserve !== 'claim' && reserve !== 'worker';
    const isOver =
      (bytes > 0 && index.liveBytes - (evicts ? index.expiringBytes : 0) + bytes > bytesMax) ||
      (countsMemory && memory > 0 && index.liveMemory - (evicts ? index.expiringMemory : 0) + memory > bytesMax);
    return isOver ? { kind: 'overQuota', revision, quota } : undefined;
  }

  /**
   * Evicts each key at a revision of its own: a cursor within a revision of several slots would not survive a split.
   * Pauses like a range delete.
   * @param bytesBefore what the quota counts for the keys before this entry
   */
  *evict(bytesBefore: number): Generator<void, undefined> {
    const state = this.#state;
    const { index, lifetimes } = state;
    let evicted = 0;
    for (; state.mustEvict && (evicted < ENTRY_EVICTIONS_MAX || state.countedBytes > bytesBefore); evicted += 1) {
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
