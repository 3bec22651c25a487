import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Txn, TxnOperation } from './kv-service.js';
import { operations } from './operations/operations.js';
import { slotOfRequest } from './request-slot.js';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const SLOT_OF_A = 15_495;
const a = bytes('a');
const leaseOfA = BigInt(7 * 16_384 + SLOT_OF_A);

const put = (key: string, lease = 0n): TxnOperation => ({
  kind: 'put',
  key: bytes(key),
  value: a,
  lease,
  ttlMs: undefined,
});
const remove = (key: string, end: string): TxnOperation => ({ kind: 'delete', key: bytes(key), rangeEnd: bytes(end) });
const txnOf = (...failure: TxnOperation[]): Txn => ({ compares: [], success: [], failure });
const nested = (...inner: TxnOperation[]): TxnOperation => ({ kind: 'transaction', transaction: txnOf(...inner) });
const slotOfTxn = (txn: Txn) => slotOfRequest(operations.txn, { txn, options: {} });

test('keys, tagged ranges and leases give a request its slot', () => {
  const slots = [
    slotOfRequest(operations.get, { key: a, options: {} }),
    slotOfRequest(operations.put, { key: bytes('x{a}'), value: a, options: { lease: leaseOfA, ifAbsent: true } }),
    slotOfRequest(operations.list, { prefix: bytes('x{a}'), from: bytes('x{a}5') }),
    slotOfRequest(operations.watch, { key: a }),
    slotOfRequest(operations.grantLease, { ttlMs: 1, id: 0n, key: a }),
    slotOfRequest(operations.grantLease, { ttlMs: 1, id: leaseOfA, key: a }),
    slotOfRequest(operations.listLeaseKeys, { id: leaseOfA }),
    slotOfRequest(operations.keepSession, { id: 1, key: a }),
    slotOfTxn(txnOf(put('a'), nested(put('{a}1', leaseOfA), remove('x{a}', 'x{a~')))),
  ];
  assert.deepEqual(new Set(slots), new Set([SLOT_OF_A]));
});

test('a read of several slots has none, nor has a request with a cursor or without a key', () => {
  const slots = [
    slotOfRequest(operations.list, { prefix: bytes('{a') }),
    slotOfRequest(operations.list, { prefix: bytes('{a}'), cursor: 'c' }),
    slotOfRequest(operations.count, {}),
    slotOfRequest(operations.compact, { revision: 1 }),
    slotOfRequest(operations.openSession, {}),
    slotOfTxn(txnOf(nested())),
  ];
  assert.deepEqual(new Set(slots), new Set([undefined]));
});

test('CROSS_SLOT names what is in different slots, and shows a tag', () => {
  const compare = { key: bytes('b'), rangeEnd: undefined, result: 'equal', target: 'version', operand: 0 } as const;
  const leaseAdvice =
    'are in different slots, so nothing was done. A lease holds only keys of one slot: give its keys the same tag, as in "{tag}b", and grant it with one of them as "key"';
  const cases: readonly (readonly [() => unknown, string])[] = [
    [
      () => slotOfTxn({ ...txnOf(nested(put('a'))), compares: [compare] }),
      'key "b" (slot 3300) and key "a" (slot 15495) are in different slots, so nothing was done. Give keys that change together the same tag, as in "{tag}b" and "{tag}a"',
    ],
    [
      () => slotOfTxn(txnOf(put('b'), put('locks/{a}/1'))),
      'key "b" (slot 3300) and key "locks/{a}/1" (slot 15495) are in different slots, so nothing was done. Give keys that change together the same tag, as in "locks/{a}/1" and "{a}b"',
    ],
    [() => slotOfTxn(txnOf(nested(put('b', 5n)))), `key "b" (slot 3300) and lease 5 (slot 5) ${leaseAdvice}`],
    [
      () => slotOfRequest(operations.grantLease, { ttlMs: 1, id: 5n, key: bytes('b') }),
      `key "b" (slot 3300) and lease 5 (slot 5) ${leaseAdvice}`,
    ],
    [
      () => slotOfTxn(txnOf(remove('job/', 'job0'))),
      'the keys from "job/" to "job0" are in several slots, so nothing was done. A range in a transaction needs a complete tag in its prefix, as in "{tag}job/"; or list the keys, and change them one by one',
    ],
  ];
  for (const [find, message] of cases) assert.throws(find, { code: 'CROSS_SLOT', message });
});
