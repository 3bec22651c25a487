import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { BackupSource } from './backup-source.js';

test('a backup of a store with a damaged meta row fails and releases its reader', async () => {
  const clock = new ManualClock();
  let openReaders = 0;
  const ended: string[] = [];
  const state = {
    flush: () => Promise.resolve(),
    track: () => assert.fail('it has not begun'),
    openSnapshot: () => {
      openReaders += 1;
      const source = { meta: Uint8Array.of(0), scan: () => undefined, close: () => (openReaders -= 1) };
      return { source, storeBytes: 1 };
    },
  };
  const guard = {
    async *untilCorrupt(chunks: AsyncIterable<Uint8Array>) {
      yield* chunks;
    },
  };
  const backups = new BackupSource(
    { shard: 1, state, guard, time: { now: () => ({ shardMs: 0, keyMs: 0 }) } },
    { clock },
  );
  await assert.rejects(backups.open({ settings: {} }, () => ended.push('ended')));
  assert.equal(openReaders, 0);
  backups.close();
  clock.advance(3_600_000);
  assert.deepEqual(ended, [], 'who asked counts a backup that began, and this one did not');
});
