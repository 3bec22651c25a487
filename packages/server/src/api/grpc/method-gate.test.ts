import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeBatchRequest, encodeBatchRequest } from '@kvorum/protocol/kvorum/v1/batch.js';
import * as fc from 'fast-check';
import { isGated } from '../../service/gate/ticket.js';
import { BATCH_OPERATIONS_MAX } from '../../service/request-checks.js';
import { operationsOf } from './method-gate.js';
import { methodTable } from './method-table.js';

const key = Uint8Array.of(1);
const item = fc.oneof(
  fc.constant({ keepAliveLease: { lease: 7n } }),
  fc.constant({ get: { key } }),
  fc.nat(20_000).map((length) => ({ set: { key, value: new Uint8Array(length) } })),
);

test('a batch counts as its operations, without keep-alives', async () => {
  const property = fc.property(fc.array(item), (operations) => {
    const counted = operations.filter((each) => !('keepAliveLease' in each)).length;
    assert.equal(operationsOf(encodeBatchRequest({ operations })), counted);
  });
  await fc.assert(property);
});

test('no changed batch counts as fewer operations than it runs', async () => {
  const hidden = Uint8Array.of(0x0a, 7, 0x2a, 0, 0x12, 3, 0x0a, 1, 1);
  assert.equal(operationsOf(hidden), 1, 'a set behind a keep-alive');
  const operations = Array.from({ length: BATCH_OPERATIONS_MAX + 1 }, () => ({ keepAliveLease: {} }));
  assert.equal(operationsOf(encodeBatchRequest({ operations: operations.slice(1) })), 0);
  assert.equal(operationsOf(encodeBatchRequest({ operations })), BATCH_OPERATIONS_MAX);
  const property = fc.property(fc.array(item, { minLength: 1 }), fc.nat(), fc.nat(255), (items, at, byte) => {
    const bytes = encodeBatchRequest({ operations: items }).slice();
    bytes[at % Math.min(bytes.length, 40)] = byte;
    const counted = operationsOf(bytes);
    assert.ok(counted >= workOf(bytes) && counted <= BATCH_OPERATIONS_MAX);
  });
  await fc.assert(property);
});

/** 0 if it is malformed. */
function workOf(batch: Uint8Array): number {
  try {
    return decodeBatchRequest(batch).operations.filter((each) => (each.get ?? each.set) !== undefined).length;
  } catch {
    return 0;
  }
}

test('of the methods on keys, leases and sessions, only these pass the waiting calls', () => {
  const passing = methodTable.flatMap((row) => {
    const isOnKeys = row.kind !== 'builtIn' && /\.(KV|Lease|Lock|Election|Watch)$/.test(row.service);
    return isOnKeys && (row.kind === 'bidi' || !isGated(row)) ? row.name : [];
  });
  assert.deepEqual([...new Set(passing)].sort(), [
    'CloseSession',
    'Compact',
    'GetServers',
    'GetShards',
    'GrantLease',
    'KeepAliveLease',
    'KeepAliveSession',
    'LeaseKeepAlive',
    'LeaseRevoke',
    'Observe',
    'Resign',
    'RevokeLease',
    'Unlock',
    'WaitUnclaimed',
    'Watch',
  ]);
});
