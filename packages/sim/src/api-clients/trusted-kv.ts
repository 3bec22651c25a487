/**
 * A node's service, for clients that cannot know which node answered. A corrupt replica may return wrong data until it
 * is detected, and nothing promises that these reads are right. Here they fail, as they do after the detection.
 */
import { KvorumError } from '@kvorum/protocol';
import type { KvService, Listing, Watch } from '@kvorum/server/internal/service/kv-service.js';

export function trustedKv(kv: KvService, misreader: { readonly hasMisread: boolean }): KvService {
  const check = <T>(answer: T): T => {
    if (misreader.hasMisread) throw new KvorumError('CORRUPT', 'this replica carried out an entry wrongly');
    return answer;
  };
  async function* checked<T>(parts: AsyncIterable<T>): AsyncGenerator<T> {
    for await (const part of parts) yield check(part);
  }
  return {
    get: (key, options) => kv.get(key, options).then(check),
    put: (key, value, options) => kv.put(key, value, options),
    delete: (key, options) => kv.delete(key, options),
    batch: (operations, options) => kv.batch(operations, options),
    increment: (key, options) => kv.increment(key, options),
    // Only the result of a put can be corrupted, and transactions don't read those keys.
    txn: (txn, options) => kv.txn(txn, options),
    grantLease: (ttlMs, id, options) => kv.grantLease(ttlMs, id, options),
    keepLease: (id, options) => kv.keepLease(id, options),
    revokeLease: (id, options) => kv.revokeLease(id, options),
    getLease: (id, wantsKeys) => kv.getLease(id, wantsKeys).then(check),
    leases: () => kv.leases().then(check),
    listLeases: (options) => kv.listLeases(options).then(checked),
    listLeaseKeys: (id, start) => kv.listLeaseKeys(id, start).then(check),
    openSession: (options) => kv.openSession(options),
    keepSession: (id, options) => kv.keepSession(id, options),
    closeSession: (id, options) => kv.closeSession(id, options),
    list: (options) => kv.list(options).then((listing): Listing => ({ ...listing, pages: checked(listing.pages) })),
    watch: (options) => kv.watch(options).then((watch): Watch => ({ ...watch, batches: checked(watch.batches) })),
    count: (options) => kv.count(options).then(check),
    backup: (options) => kv.backup(options),
    compact: (revision) => kv.compact(revision),
  };
}
