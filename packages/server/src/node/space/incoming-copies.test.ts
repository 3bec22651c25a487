import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DiskError } from '../../env/disk.js';
import type { IncomingSnapshot } from '../../transport/transport.js';
import { FreeSpace } from './free-space.js';
import { IncomingCopies, type IncomingCopiesDeps } from './incoming-copies.js';

const cases = [
  { error: new Error('connection lost'), waitsMs: [250, 500, 1_000], tooLarge: [] },
  { error: new DiskError('write', 'store', 'ENOSPC'), waitsMs: [10_000, 20_000, 40_000], tooLarge: ['a'] },
];

for (const { error, waitsMs, tooLarge } of cases) {
  test(`a copy that fails with ${error.name} waits twice as long each time, until one succeeds`, async () => {
    let nowMs = 0;
    const placement = { shards: new Map([[2, { keyspace: 'a' }]]), keyspaces: new Map([['a', {}]]) };
    const deps = {
      env: { clock: { nowMs: () => nowMs } },
      budget: { roomBelow: () => Number.POSITIVE_INFINITY },
      loop: { shard: () => undefined },
      options: { electionTimeoutMs: 1_000, diskReserveBytes: 0 },
      storage: { nodeLog: { isNoSpace: false } },
      registry: { local: () => ({ placement }) },
    } as unknown as IncomingCopiesDeps;
    const copies = new IncomingCopies(deps, new FreeSpace(deps));
    const offer = { shard: 2, message: { snapshot: null } } as IncomingSnapshot;
    for (let round = 0; round < 2; round += 1) {
      for (const [at, waitMs] of waitsMs.entries()) {
        await assert.rejects(
          copies.admit(offer, () => Promise.reject(error)),
          error,
        );
        nowMs += waitMs - 1;
        assert.equal(await copies.admit(offer, async () => true), false);
        assert.match(copies.warnings().join(), new RegExp(`keyspace a failed in attempt ${at + 1},`));
        assert.deepEqual(copies.tooLarge(), tooLarge);
        nowMs += 1;
      }
      assert.equal(await copies.admit(offer, async () => true), true);
      assert.deepEqual(copies.warnings(), []);
    }
  });
}
