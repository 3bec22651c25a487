/** One slot of a sharded keyspace behaves like a plain keyspace, so the usual clients and checkers work on it. */
import type { Compare } from '@kvorum/core/kv/transaction.js';
import { slotCount, slotOf } from '@kvorum/protocol';
import { inMs } from '@kvorum/server/internal/service/durations.js';
import type { KeyValue, KvService, Listing, Txn, TxnOperation } from '@kvorum/server/internal/service/kv-service.js';

const encoder = new TextEncoder();

export function slotOfText(key: string): number {
  return slotOf(encoder.encode(key));
}

export function isInSlots(key: string, [first, end]: readonly [number, number]): boolean {
  const slot = slotOfText(key);
  return slot >= first && slot < end;
}

/** A `{tag}` whose slot is one of these. */
export function tagIn(slots: readonly [number, number]): string {
  let number = 0;
  while (!isInSlots(`{${number}}`, slots)) number += 1;
  return `{${number}}`;
}

/** What `prefix(tag)` is for the real client, as far as the workloads use it. Leases and sessions get that slot, too. */
export function belowTag(kv: KvService, tag: string): KvService {
  const key = encoder.encode(tag);
  const stored = (bytes: Uint8Array = new Uint8Array()): Uint8Array => Uint8Array.from([...key, ...bytes]);
  const shown = (row: KeyValue): KeyValue => ({ ...row, key: row.key.subarray(key.length) });
  const leaseOf = (id: bigint): bigint => id * BigInt(slotCount) + BigInt(slotOf(key));
  const part = <Part extends Compare | TxnOperation>(one: Part): Part => ({
    ...one,
    ...('key' in one && { key: stored(one.key) }),
    ...('rangeEnd' in one && { rangeEnd: one.rangeEnd && stored(one.rangeEnd) }),
  });
  async function* pagesOf({ pages }: Listing): Listing['pages'] {
    for await (const page of pages) yield page.map(shown);
  }
  return {
    ...kv,
    async get(name, options) {
      const result = await kv.get(stored(name), options);
      return { ...result, kv: result.kv && shown(result.kv) };
    },
    put: (name, value, options) =>
      kv.put(stored(name), value, { ...options, lease: options?.lease && leaseOf(options.lease) }),
    delete: (name, options) => kv.delete(stored(name), options),
    increment: (name, options) => kv.increment(stored(name), options),
    count: (options) => kv.count({ ...options, prefix: stored(options?.prefix) }),
    async list(options) {
      const listing = await kv.list({ ...options, prefix: stored(options?.prefix) });
      return { ...listing, pages: pagesOf(listing) };
    },
    async txn(given, options) {
      const { compares, success, failure } = inMs<Txn>(given);
      const txn = { compares: compares.map(part), success: success.map(part), failure: failure.map(part) };
      const result = await kv.txn(txn, options);
      const results = result.results.map((one) => (one.kind === 'get' ? { ...one, rows: one.rows.map(shown) } : one));
      return { ...result, results };
    },
    openSession: () => kv.openSession({ key }),
    grantLease: (ttlMs, id, options) => kv.grantLease(ttlMs, id && leaseOf(id), { ...options, key }),
    keepLease: (id, options) => kv.keepLease(leaseOf(id), options),
    revokeLease: (id, options) => kv.revokeLease(leaseOf(id), options),
  };
}
