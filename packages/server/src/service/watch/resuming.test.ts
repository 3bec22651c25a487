import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytes, put, type TestReader, WatchRig } from './testing/watch-rig.js';

const SLICES = 20;
const WRITES = SLICES * 500;

/** The key `busy` has filled the history, and `quiet` was written last. */
function rigWithHistory(place: 'memory' | 'the store'): WatchRig {
  const rig = new WatchRig();
  for (let slice = 0; slice < SLICES; slice += 1)
    rig.apply(...Array.from({ length: WRITES / SLICES }, () => put('busy', '')));
  rig.apply(put('quiet', ''));
  if (place === 'the store') rig.replaceMachine();
  return rig;
}

/** Runs these turns, and in each another watch resumes at the start. `reader` asks in every `readsEvery`th. */
async function amongNewWatches(rig: WatchRig, reader: TestReader, turns: number, readsEvery = 1): Promise<void> {
  for (let turn = 0; turn < turns; turn += 1) {
    if (turn % readsEvery === 0) reader.read();
    rig.open({ key: bytes('quiet'), fromRevision: 1 }).read();
    await rig.turn();
  }
}

for (const place of ['memory', 'the store'] as const) {
  test(`a watch that resumes from ${place} takes at most twice as long while others keep resuming behind it`, async () => {
    const rig = rigWithHistory(place);
    const first = rig.open({ key: bytes('quiet'), fromRevision: 1 });
    await amongNewWatches(rig, first, 2 * (SLICES + 2));
    assert.equal(first.events.length, 1);
  });
}

test('a watch that resumes keeps its place while its reader is busy with a batch', async () => {
  const rig = rigWithHistory('the store');
  const busy = rig.open({ key: bytes('busy'), fromRevision: 1 });
  await amongNewWatches(rig, busy, 3 * (SLICES + 2), 3);
  assert.equal(busy.events.length, WRITES);
});

test('watches that resume at different revisions share their reads', async () => {
  const rig = rigWithHistory('the store');
  const readers = Array.from({ length: 100 }, (_, at) =>
    rig.open({ key: bytes('quiet'), fromRevision: WRITES - at * 100 }),
  );
  for (const reader of readers) reader.read();
  await rig.rest(2 * (SLICES + 2));
  assert.ok(readers.every(({ events }) => events.length === 1));
});
