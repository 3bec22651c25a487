import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeCompact, encodeDelete } from '@kvorum/core/kv/command.js';
import { HELD_MS_MAX } from '../../compaction/limits.js';
import { bytes, put, readAll, show, WatchRig } from './testing/watch-rig.js';

test('before a compaction, each watch reports its position once, also under load; an unread one delays it for a while', async () => {
  const rig = new WatchRig();
  const [quiet, lagging, unread, future] = [
    rig.open({ key: bytes('quiet') }),
    rig.open({ fromRevision: 1 }),
    rig.open({ key: bytes('quiet') }),
    rig.open({ fromRevision: 3_000 }),
  ];
  quiet.read();
  lagging.read();
  for (let entry = 0; entry < 3; entry += 1) rig.apply(...Array.from({ length: 600 }, (_, at) => put('busy', `${at}`)));
  rig.hub.reportBefore(1_001);
  assert.equal(rig.hub.neededFrom(1_001), 1);
  await rig.rest();
  assert.equal(quiet.batches.length, 1, 'told once');
  assert.ok(quiet.revision >= 1_000 && quiet.events.length === 0);
  assert.equal(future.batches.length, 0);
  await readAll(rig, lagging);
  assert.equal(rig.hub.neededFrom(1_001), unread.watch.fromRevision);
  unread.read();
  await rig.turn();
  assert.deepEqual([unread.batches.length, rig.hub.neededFrom(1_001)], [1, 1_001]);

  rig.hub.reportBefore(1_801);
  const stuck = rig.open({ fromRevision: 1_500 });
  await readAll(rig, quiet, lagging, unread);
  assert.equal(rig.hub.neededFrom(1_801), 1_500);
  rig.clock.advance(HELD_MS_MAX - 1);
  assert.equal(rig.hub.neededFrom(1_801), 1_500);
  rig.clock.advance(1);
  assert.equal(rig.hub.neededFrom(1_801), 1_801);
  await readAll(rig, stuck);
  assert.equal(stuck.events.length, 302, 'it reads on, as nothing was compacted');
});

/** Compacts as far as the watches allow, and removes the records. Returns how far. */
function compact(rig: WatchRig, wanted: number): number {
  const revision = rig.hub.neededFrom(wanted);
  rig.apply(encodeCompact(revision));
  rig.flush();
  while (rig.machine.compactSlice()) rig.flush();
  return revision;
}

for (const [change, command, event] of [
  ['put', put('k', 'new'), '3 put k new before old@2'],
  ['delete', encodeDelete(bytes('k')), '3 delete k before old@2'],
] as const) {
  for (const wanted of [3, 4]) {
    test(`a compaction to ${wanted} keeps the previous value of a ${change} at 3 for a slow watch`, async () => {
      const rig = new WatchRig();
      rig.apply(put('k', 'old'), command, put('other', 'x'));
      const slow = rig.open({ key: bytes('k'), fromRevision: 3, prevKv: true });
      assert.equal(compact(rig, wanted), 2);
      await readAll(rig, slow);
      assert.deepEqual(slow.events.map(show), [event]);
      assert.equal(compact(rig, wanted), wanted);
    });
  }
}

test('a quiet watch that wants previous values does not delay a compaction to the newest revision', async () => {
  const rig = new WatchRig();
  const quiet = rig.open({ key: bytes('quiet'), prevKv: true });
  quiet.read();
  rig.apply(put('other', 'x'));
  const { currentRevision } = rig.machine;
  rig.hub.reportBefore(currentRevision);
  await rig.rest();
  assert.deepEqual([quiet.revision, rig.hub.neededFrom(currentRevision)], [currentRevision, currentRevision]);
});

for (const writes of [2, 900]) {
  test(`a watch that is up to date gets all of ${writes} writes that are compacted in the same turn`, async () => {
    const rig = new WatchRig();
    rig.apply(put('k', 'old'));
    const reader = rig.open({ key: bytes('k'), prevKv: true });
    reader.read();
    rig.apply(put('k', 'new'), ...Array.from({ length: writes - 2 }, () => put('other', 'x')));
    rig.apply(encodeDelete(bytes('k')), encodeCompact(writes + 2));
    rig.flush();
    assert.equal(rig.machine.compactSlice(), false, 'the records stay until they are read');
    await readAll(rig, reader);
    assert.deepEqual(reader.events.map(show), ['3 put k new before old@2', `${writes + 2} delete k before new@3`]);
    assert.equal(rig.machine.compactSlice(), true);
  });
}

test('an event at the compacted revision has no previous version, even while that is still stored', async () => {
  for (const hasOtherWatch of [false, true]) {
    const rig = new WatchRig();
    // With it, the hub has not read the delete yet when the watch starts.
    if (hasOtherWatch) rig.open({ prevKv: true }).read();
    rig.apply(put('k', 'secret'), put('l', 'old'), encodeDelete(bytes('k')), put('l', 'new'), encodeCompact(4));
    const reader = rig.open({ fromRevision: 4, prevKv: true });
    await readAll(rig, reader);
    assert.deepEqual(reader.events.map(show), ['4 delete k', '5 put l new before old@3']);
  }
});
