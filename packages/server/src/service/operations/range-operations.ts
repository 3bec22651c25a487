/**
 * The operations whose reads are never cut short, as etcd's API needs them: `range`, and `wholeTxn`, which also returns
 * previous values. kvorum's own transactions are in `transactions.ts`.
 *
 * A large read takes many turns, and a compaction may come between them. Three things protect its rows:
 *
 * | name | what it keeps readable | for how long |
 * |---|---|---|
 * | `pin` | the request's revision, on this replica | while the request reads |
 * | `kept` | every revision that was readable when it was taken, and all later ones, on this replica | the same; for a write, from before its proposal |
 * | `held` | the revisions of pins and of unfinished lists, which the leader asks for before it compacts | also between two pages, up to `HELD_MS_MAX` |
 *
 * For example, a transaction overwrites a key at revision 8, and asks for the previous value. The same log entry
 * compacts to 8. A pin of 7 would come too late, since the revision is known only afterwards. `kept` still has the row.
 *
 * Invariant: a compaction takes no row from a request that has begun, and no pin lets a later request read a compacted
 * revision.
 */
import { hasOperation, OWN_OPERATIONS_MAX, type Operation, keysWithUsedValues } from '@kvorum/core/kv/transaction.js';
import { encodeTransaction, treeBytes } from '@kvorum/core/kv/transaction-codec.js';
import { checkMayWait, type Receiver } from '../answer-room.js';
import type { ReadOptions } from '../kv-service.js';
import { pinned } from './list-operations.js';
import { defineOperation, touched } from '../operation.js';
import type { Owner } from '../owner.js';
import { outcomeError, readsFailed } from '../public-errors.js';
import type { RangeQuery, RangeRows } from '../range-reader.js';
import { checkBound, checkKey, checkLimit, checkRevision, checkTxnSize } from '../request-checks.js';
import type { ShardKvService } from '../shard-kv-service.js';
import { isLinearizable } from '../shard-reader.js';
import { leasesOf, rangesOf } from './transactions.js';
import { Steps, type WholeBranch, type WholeOperation, WholeReads, type WholeTxn } from './whole-txn.js';

/** `consistency` counts only without writes. With `isReadOnly`, the keys of comparisons are used after an `await`, too. */
type Freshness = Pick<ReadOptions, 'consistency'>;

export const rangeOperations = {
  /** The result has the newest revision, also if the read is of an older one. */
  range: defineOperation<RangeQuery & Freshness, RangeRows & { readonly revision: number }>({
    name: 'range',
    access: 'read',
    needs: 'keys',
    acceptsOldData: (query) => !isLinearizable(query),
    ranges: ({ key, rangeEnd }) => [touched('read', key, rangeEnd)],
    check(query) {
      if (query.rangeEnd === undefined) checkKey(query.key);
      else {
        // The next page starts after the last key, which may be of the greatest length.
        checkBound(query.key, 'key');
        checkBound(query.rangeEnd, 'end');
      }
      checkQuery(query);
    },
    async run(service, query, timeoutMs, _owner, receiver) {
      const { reader, held, clock } = service;
      const { consistency = 'linearizable' } = query;
      const beganMs = clock.nowMs();
      const ranges = () => (query.revision === undefined ? [touched('read', query.key, query.rangeEnd)] : []);
      const { machine, pin } = await pinned(service, { consistency }, timeoutMs, ranges);
      const reads = new WholeReads(machine, pin.revision, machine.keepHistory());
      try {
        const request = () => ({ bytes: query.key.length + (query.rangeEnd?.length ?? 0), isWritten: false });
        const found = await reads.run(reader, () => reads.range(query), receiver, request);
        const { pages, rows, count, isMore, nextKey } = found;
        if (query.rangeEnd === undefined) service.countRead(count > 0);
        // Its reader is likely to ask for the next page, at this revision.
        if (isMore && nextKey !== undefined)
          held.leave(query.revision ?? pin.revision, query.revision === undefined ? beganMs : undefined);
        return { revision: pin.revision, pages, rows, count, isMore, nextKey };
      } finally {
        reads.release();
        pin.release();
      }
    },
  }),

  /** Without a write in any branch it is a read, and does not go through the log. */
  wholeTxn: defineOperation<{ readonly txn: WholeTxn } & Freshness, WholeBranch & { readonly revision: number }>({
    name: 'wholeTxn',
    access: 'write',
    needs: 'keys',
    acceptsOldData: (request) => !isLinearizable(request) && isReadOnly(request.txn),
    ranges: ({ txn }) => rangesOf(txn),
    leases: ({ txn }) => leasesOf(txn),
    txnOf: ({ txn }) => txn,
    check({ txn }, limits) {
      checkTxnSize(txn, Math.max(OWN_OPERATIONS_MAX, limits.maxTxnOps), limits);
      checkQueries(txn.success);
      checkQueries(txn.failure);
    },
    run: (service, { txn, consistency = 'linearizable' }, timeoutMs, owner, receiver) =>
      isReadOnly(txn)
        ? readTxn(service, txn, { consistency }, timeoutMs, receiver)
        : writeTxn(service, txn, timeoutMs, owner, receiver),
  }),
};

export function isReadOnly(txn: WholeTxn): boolean {
  return !hasOperation(txn, isWrite);
}

function isWrite({ kind }: Operation): boolean {
  return kind === 'put' || kind === 'delete';
}

function checkQuery({ limit, revision }: RangeQuery): void {
  if (limit !== undefined) checkLimit(limit, 'limit');
  if (revision !== undefined) checkRevision(Math.abs(revision), 'revision');
}

function checkQueries(operations: readonly WholeOperation[]): void {
  for (const operation of operations) {
    if (operation.kind === 'get') checkQuery(operation);
    if (operation.kind === 'transaction')
      checkQueries([...operation.transaction.success, ...operation.transaction.failure]);
  }
}

async function readTxn(
  service: ShardKvService,
  txn: WholeTxn,
  options: Freshness,
  timeoutMs: number | undefined,
  receiver?: Receiver,
) {
  const { machine, pin } = await pinned(service, options, timeoutMs, () => rangesOf(txn));
  const reads = new WholeReads(machine, pin.revision, machine.keepHistory());
  try {
    const request = () => ({ bytes: treeBytes(txn), isWritten: false });
    const { succeeded, results } = await reads.run(service.reader, () => reads.evaluate(txn), receiver, request);
    return { revision: pin.revision, succeeded, results };
  } finally {
    reads.release();
    pin.release();
  }
}

async function writeTxn(
  service: ShardKvService,
  txn: WholeTxn,
  timeoutMs: number | undefined,
  owner?: Owner,
  receiver?: Receiver,
) {
  const { shard, reader, pool } = service;
  const before = shard.machine();
  // Taken before the proposal: when the outcome arrives, a compaction may have passed the transaction already.
  const kept = typeof before === 'string' ? undefined : before.keepHistory();
  let reads: WholeReads | undefined;
  try {
    service.reader.requireIntact(() => keysWithUsedValues(txn));
    service.checkDeletes(txn);
    checkMayWait(receiver, txn);
    const outcome = await service.propose(encodeTransaction(txn, undefined, pool), timeoutMs, owner);
    if (outcome.kind !== 'transaction') throw outcomeError(outcome);
    const { revision, succeeded } = outcome;
    const steps = new Steps(outcome, txn);
    if (steps.reads.length === 0) return { revision, succeeded, results: steps.results };
    try {
      // A snapshot may have replaced the state since the proposal.
      const machine = reader.machine();
      reads = new WholeReads(
        machine,
        revision,
        machine === before && kept !== undefined ? kept : machine.keepHistory(),
      );
      const request = () => ({ bytes: treeBytes(txn), isWritten: true });
      const found = await reads.run(reader, reads.complete.bind(reads, steps.reads), receiver, request);
      for (const [at, rows] of found.entries()) steps.reads[at]?.fill(rows);
      return { revision, succeeded, results: steps.results };
    } catch (error) {
      throw readsFailed(revision, error);
    }
  } finally {
    reads?.release();
    kept?.release();
  }
}
