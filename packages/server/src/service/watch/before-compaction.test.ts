import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HELD_MS_MAX } from '../../membership/service/limits.js';
import { bytes, put, readAll, WatchRig } from './testing/watch-rig.js';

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
  rig.hub.tellBefore(1_001);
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

  rig.hub.tellBefore(1_801);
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
