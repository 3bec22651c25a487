import assert from 'node:assert/strict';
import test from 'node:test';
import { everybody, secondAccount, TransferPool } from './transfer-pool.js';

const MIB = 1024 * 1024;
const take = (pool: TransferPool, user: number, bytes: number) =>
  pool.hasRoom(user) ? pool.take(user, bytes) : undefined;

test('one huge answer leaves room for the other answers of its user, and two do not', () => {
  const pool = new TransferPool(8 * MIB);
  const releases = [100, 1, 100, 1].map((mebibytes) => take(pool, 1, mebibytes * MIB));
  assert.deepEqual(releases.map(Boolean), [true, true, true, false]);
  assert.equal(pool.usedBytes, 201 * MIB);
  for (const release of [...releases, ...releases]) release?.();
  assert.equal(pool.usedBytes, 0);
  assert.equal(Array.from({ length: 8 }, () => take(pool, 1, MIB)).filter(Boolean).length, 4);
});

test('while rights are off, the two accounts can use the whole pool', () => {
  const pool = new TransferPool(8 * MIB);
  while (take(pool, everybody, MIB));
  assert.equal(pool.usedBytes, 6 * MIB);
  while (take(pool, secondAccount(everybody), MIB));
  assert.equal(pool.usedBytes, 8 * MIB);
});

test('two users leave room for a third, whatever the size of their bodies', () => {
  for (const mebibytes of [0.1, 1, 1.5, 4, 100]) {
    const pool = new TransferPool(8 * MIB);
    for (const user of [1, 2]) while (take(pool, user, Math.floor(mebibytes * MIB)));
    assert.ok(take(pool, 3, MIB), `${mebibytes} MiB`);
  }
});
