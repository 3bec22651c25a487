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

test('a connection that stops reading its streams leaves half of the room to the others of its user', () => {
  const pool = new TransferPool(64 * MIB);
  const fill = (connection: object) => {
    const releases = [];
    while (pool.hasRoom(everybody, connection))
      releases.push(pool.take(everybody, MIB, { connection, disconnect: () => assert.fail() }));
    return releases;
  };
  const [stopped, other] = [{}, {}];
  assert.equal(fill(stopped).length, 24);
  const releases = fill(other);
  assert.equal(releases.length, 12);
  const woken: string[] = [];
  pool.wait(everybody, 0, () => woken.push('stopped'), stopped);
  pool.wait(everybody, 0, () => woken.push('other'), other);
  releases[0]?.();
  assert.deepEqual(woken, ['other']);
});

test('borrowed memory wakes those who wait, and comes back from the oldest answers of the largest user', () => {
  const pool = new TransferPool(8 * MIB);
  const closed: string[] = [];
  const fill = (user: number, most: number) => {
    for (let count = 0; count < most && pool.hasRoom(user); count += 1)
      pool.take(user, MIB, { disconnect: () => closed.push(`${user}.${count}`) });
  };
  fill(2, 4);
  pool.wait(2, 0, () => fill(1, 100));
  pool.lend(100 * MIB);
  assert.equal(pool.usedBytes, 31 * MIB);
  pool.lend(8 * MIB);
  assert.deepEqual(closed, []);
  pool.lend(4 * MIB);
  assert.deepEqual([closed, pool.usedBytes], [['1.0', '1.1', '1.2'], 28 * MIB]);
});
