import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { DiskError } from '../../env/disk.js';
import { encodeSnapshotSize } from '../../shard/snapshots/snapshot-size.js';
import type { IncomingSnapshot } from '../../transport/transport.js';
import { FreeSpace } from '../../storage/free-space.js';
import { IncomingCopies, type IncomingCopiesDeps } from './incoming-copies.js';

function copiesAt(nowMs: () => number, more = {}) {
  const placement = { shards: new Map([[2, { keyspace: 'a', wanted: [] }]]), keyspaces: new Map([['a', {}]]) };
  const deps = {
    data: {},
    env: { clock: { nowMs }, disk: { space: async () => ({ freeBytes: 100 }) }, log: { warn: () => undefined } },
    budget: { roomBelow: () => Number.POSITIVE_INFINITY, countOf: () => 0, plan: { data: Number.POSITIVE_INFINITY } },
    loop: { shard: () => undefined },
    options: { electionTimeoutMs: 1_000, storage: 'disk', diskReserveBytes: 1 },
    storage: { nodeLog: { isNoSpace: false } },
    registry: { local: () => ({ placement }) },
    ...more,
  } as unknown as IncomingCopiesDeps;
  const space = new FreeSpace(deps.env.disk, deps.options, 'wal');
  return { copies: new IncomingCopies(deps, space), space };
}

const cases = [
  { error: new Error('connection lost'), waitsMs: [250, 500, 1_000], tooLarge: [] },
  { error: new DiskError('write', 'store', 'ENOSPC'), waitsMs: [10_000, 20_000, 40_000], tooLarge: ['a'] },
];

for (const { error, waitsMs, tooLarge } of cases) {
  test(`a copy that fails with ${error.name} waits twice as long each time, until one succeeds`, async () => {
    let nowMs = 0;
    const { copies } = copiesAt(() => nowMs);
    const offer = { shard: 2, message: { snapshot: null } } as IncomingSnapshot;
    for (let round = 0; round < 2; round += 1) {
      for (const [at, waitMs] of waitsMs.entries()) {
        await assert.rejects(
          copies.admit(offer, () => Promise.reject(error)),
          error,
        );
        nowMs += waitMs - 1;
        assert.equal(await copies.admit(offer, async () => true), false);
        assert.match(
          copies
            .warnings()
            .map(({ code, message }) => `${code}: ${message}`)
            .join(),
          new RegExp(`^COPY_FAILED: .*keyspace a failed in attempt ${at + 1},`),
        );
        assert.deepEqual(copies.tooLarge(), tooLarge);
        nowMs += 1;
      }
      assert.equal(await copies.admit(offer, async () => true), true);
      assert.deepEqual(copies.warnings(), []);
    }
  });
}

test('the wait for a shard that is too large doubles, although smaller ones arrive in between', async () => {
  let nowMs = 0;
  const { copies } = copiesAt(() => nowMs);
  const offer = (bytes: number) => {
    const message = { snapshot: { data: encodeSnapshotSize(bytes) } };
    return copies.admit({ shard: 2, message } as IncomingSnapshot, async () => true);
  };
  for (const waitMs of [60_000, 120_000, 240_000]) {
    const large = offer(200);
    await setImmediate();
    nowMs += waitMs - 1;
    copies.tick(nowMs);
    assert.deepEqual([await large, copies.tooLarge()], [false, ['a']]);
    nowMs += 1;
    assert.equal(await offer(10), true);
  }
});

test('a snapshot and a split do not count on the same free bytes', async () => {
  const { copies, space } = copiesAt(() => 0);
  const offer = async (bytes: number) => {
    let promised: number | undefined;
    const message = { snapshot: { data: encodeSnapshotSize(bytes) } };
    const admitted = copies.admit({ shard: 2, message } as IncomingSnapshot, async () => {
      promised = space.promisedBytes;
      return true;
    });
    await setImmediate();
    copies.tick(60_000);
    return (await admitted) && promised;
  };
  const duringSplit = await space.keepFor(
    () => 60,
    async () => [await offer(60), await offer(30)],
  );
  assert.deepEqual([...duringSplit, await offer(60), space.promisedBytes], [false, 90, 60, 0]);
});

/** The node has 600 bytes for data. It holds the parent 2 of the children 3 and 4, and other shards. */
const children = [
  { name: 'small ones, once keys were deleted', parent: 500, others: 300, child: 100, isTaken: true },
  { name: 'no child above a sixth of its memory', parent: 700, others: 0, child: 101, isTaken: false },
  { name: 'no child if it would be full with both', parent: 300, others: 450, child: 100, isTaken: false },
  { name: 'no child whose parent is gone', parent: 0, others: 700, child: 10, isTaken: false },
];

for (const { name, parent, others, child, isTaken } of children) {
  test(`a full node that has missed a split takes ${name}`, async () => {
    const held = new Map([
      [2, parent],
      [9, others],
    ]);
    let childBytes = 400;
    const shards = new Map([3, 4].map((id) => [id, { id, parent: 2, keyspace: 'a', wanted: [] }]));
    const { copies } = copiesAt(() => 0, {
      budget: {
        roomBelow: () => -1,
        bytesOf: (machine = 0) => machine,
        countOf: () => [...held.values()].reduce((sum, bytes) => sum + bytes),
        plan: { data: 600 },
      },
      loop: { shard: (id: number) => (held.has(id) ? { machine: held.get(id) } : undefined) },
      peers: { call: async () => ({ replicas: [3, 4].map((shard) => ({ shard, memoryBytes: childBytes })) }) },
      registry: { local: () => ({ placement: { shards, keyspaces: new Map([['a', {}]]) } }) },
    });
    const offer = async (shard: number) => {
      const incoming = { shard, message: { snapshot: { data: encodeSnapshotSize(1) } } } as IncomingSnapshot;
      const admitted = copies.admit(incoming, async () => held.set(shard, childBytes).has(shard));
      await setImmediate();
      copies.tick(60_000);
      return admitted;
    };
    assert.deepEqual([await offer(3), copies.tooLarge()], [false, ['a']]);
    childBytes = child;
    assert.deepEqual([await offer(3), await offer(4), copies.tooLarge()], [isTaken, isTaken, isTaken ? [] : ['a']]);
  });
}
