import assert from 'node:assert/strict';
import test from 'node:test';
import { TransferPool } from './transfer-pool.js';

const MIB = 1024 * 1024;

test('one huge answer leaves room for the other answers of its user, and two do not', () => {
  const pool = new TransferPool(8 * MIB);
  const releases = [100, 1, 100, 1].map((mebibytes) => pool.take(1, mebibytes * MIB));
  assert.deepEqual(releases.map(Boolean), [true, true, true, false]);
  assert.equal(pool.usedBytes, 201 * MIB);
  for (const release of [...releases, ...releases]) release?.();
  assert.equal(pool.usedBytes, 0);
  assert.equal(Array.from({ length: 8 }, () => pool.take(1, MIB)).filter(Boolean).length, 4);
});

test('two users leave room for a third, whatever the size of their bodies', () => {
  for (const mebibytes of [0.1, 1, 1.5, 4, 100]) {
    const pool = new TransferPool(8 * MIB);
    for (const user of [1, 2]) while (pool.take(user, Math.floor(mebibytes * MIB)));
    assert.ok(pool.take(3, MIB), `${mebibytes} MiB`);
  }
});
