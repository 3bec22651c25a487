import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeGrantLease, encodePut } from '@kvorum/core/kv/command.js';
import { roomNeeded } from '@kvorum/core/kv/command-table.js';
import { LOOK_KEY, WORKER_LEASE_BITS } from '@kvorum/protocol/internal/recipe-keys.js';
import { SpaceCheck, UNMARKED_LEASES_MAX } from './space-check.js';

const commands = {
  worker: encodeGrantLease((WORKER_LEASE_BITS << 52n) | 1n, 1),
  look: encodePut(Buffer.from(`queues/q/${LOOK_KEY}`), new Uint8Array(), { ttlMs: 1 }),
  other: encodeGrantLease(1n, 1),
};

test('a full shard gives other programs a limited number of leases, and workers theirs while it has a reserve', () => {
  const gate = new SpaceCheck();
  const refusedAt = (leaseCount: number, state = {}): string => {
    const passes = gate.passing({ isOutOfSpace: true, hasReserve: true, machine: { leaseCount }, ...state });
    const refused = Object.entries(commands).filter(([, command]) => passes?.[roomNeeded(command)] === false);
    return refused.map(([name]) => name).join();
  };
  const limit = 5_000 + UNMARKED_LEASES_MAX;
  assert.deepEqual([refusedAt(5_000), refusedAt(limit - 1), refusedAt(limit)], ['', '', 'other']);
  assert.deepEqual([refusedAt(0), refusedAt(UNMARKED_LEASES_MAX)], ['', 'other']);
  assert.deepEqual([refusedAt(limit, { isOutOfSpace: false }), refusedAt(limit)], ['', '']);
  assert.equal(refusedAt(0, { hasReserve: false }), 'worker,look,other');
});
