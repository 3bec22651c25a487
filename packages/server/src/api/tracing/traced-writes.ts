/**
 * A service whose writes have their own spans: from the proposal until a quorum has saved the write and it was applied.
 */
import type { KvService } from '../../service/kv-service.js';
import type { CallTracer } from './call-tracer.js';

/** Forwards all methods. */
export function traceWrites(tracer: CallTracer, kv: KvService): KvService {
  return {
    put: (key, value, options) => tracer.inside('kvorum.put', () => kv.put(key, value, options)),
    delete: (key, options) => tracer.inside('kvorum.delete', () => kv.delete(key, options)),
    batch: (operations, options) => tracer.inside('kvorum.batch', () => kv.batch(operations, options)),
    increment: (key, options) => tracer.inside('kvorum.increment', () => kv.increment(key, options)),
    txn: (txn, options) => tracer.inside('kvorum.txn', () => kv.txn(txn, options)),
    grantLease: (ttlMs, id, options) => tracer.inside('kvorum.grantLease', () => kv.grantLease(ttlMs, id, options)),
    keepLease: (id, options) => tracer.inside('kvorum.keepLease', () => kv.keepLease(id, options)),
    revokeLease: (id, options) => tracer.inside('kvorum.revokeLease', () => kv.revokeLease(id, options)),
    getLease: (id, wantsKeys) => kv.getLease(id, wantsKeys),
    leases: () => kv.leases(),
    listLeases: (options) => kv.listLeases(options),
    listLeaseKeys: (id, start) => kv.listLeaseKeys(id, start),
    compact: (revision) => tracer.inside('kvorum.compact', () => kv.compact(revision)),
    get: (key, options) => kv.get(key, options),
    list: (options) => kv.list(options),
    count: (options) => kv.count(options),
    watch: (options) => kv.watch(options),
    backup: (options) => kv.backup(options),
    openSession: (options) => kv.openSession(options),
    keepSession: (id, options) => kv.keepSession(id, options),
    closeSession: (id, options) => kv.closeSession(id, options),
  };
}
