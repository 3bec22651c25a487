import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeDelete } from '@kvorum/core/kv/command.js';
import { slotCount } from '@kvorum/protocol';
import { below, createSeededRandom } from '../../env/testing/seeded-random.js';
import type { WatchOptions } from '../kv-service.js';
import { READ_AHEAD_BYTES_MAX, WATCHES_MAX } from '../watch/limits.js';
import { openWatch } from '../watch/open-watch.js';
import { WatchTotals } from '../watch/watch-memory.js';
import { bytes, put, show, TestReader, WatchRig } from '../watch/testing/watch-rig.js';
import type { Slots } from './cursor.js';
import { mergedWatch } from './merged-watch.js';

const SHARDS = 4;
const WIDTH = slotCount / SHARDS;

/** A watch of all shards, on a node that has `roomBytes` left for reading ahead. */
async function setUp(roomBytes: number, options: WatchOptions = {}) {
  const rigs = Array.from({ length: SHARDS }, () => new WatchRig());
  const rigAt = (at: number): WatchRig => rigs[at] ?? assert.fail('no shard');
  const watchTotals = Object.assign(new WatchTotals(), { keptBytes: READ_AHEAD_BYTES_MAX - roomBytes });
  const shards = {
    clock: rigAt(0).clock,
    keyspaceId: 1,
    slots: rigs.map((_, at) => [at * WIDTH, (at + 1) * WIDTH] as const),
    watchTotals,
    run: async ([slot]: Slots, request: WatchOptions) => openWatch(rigAt(slot / WIDTH).hub, request),
  };
  const reader = new TestReader(await mergedWatch(shards, options, {}), options);
  const turn = () => Promise.all(rigs.map((rig) => rig.rest(2)));
  const heldBytes = (): number => watchTotals.keptBytes - READ_AHEAD_BYTES_MAX + roomBytes;
  return { shards, rigs, rigAt, reader, turn, heldBytes };
}

test('a reader that stops holds half of the room, or else one batch, and gives it back at the end', async () => {
  const batchBytes = 1_201;
  for (const [roomBatches, heldBatches] of [
    [0, 1],
    [4, 2],
    [8, 4],
  ] as const) {
    const { rigs, reader, turn, heldBytes } = await setUp(roomBatches * batchBytes);
    // The only read takes the first write.
    reader.read();
    for (const written of [rigs.slice(0, 1), rigs]) {
      for (const rig of written) rig.apply(put('k', 'v'.repeat(1_000)));
      await turn();
    }
    assert.equal(heldBytes(), heldBatches * batchBytes);
    reader.watch.close();
    assert.deepEqual([heldBytes(), ...rigs.map(({ hub }) => hub.size)], [0, 0, 0, 0, 0]);
  }
});

test('without room to read ahead, every change still comes once and in order', async () => {
  for (let seed = 1; seed <= 4; seed += 1) {
    const random = createSeededRandom(seed);
    const { rigs, rigAt, reader, turn, heldBytes } = await setUp(0, { fragment: seed % 2 === 0 });
    const direct = rigs.map((rig) => rig.open());
    for (let step = 0; step < 40; step += 1) {
      const at = below(random, SHARDS);
      // The range is large enough to come in fragments.
      if (step % 10 === 0) {
        rigAt(at).apply(...Array.from({ length: 600 }, (_, key) => put(`${at}/many/${key}`, 'v')));
        rigAt(at).apply(encodeDelete(bytes(`${at}/many/`), { rangeEnd: bytes(`${at}/many0`) }));
      } else rigAt(at).apply(put(`${at}/k`, String(step)));
      if (below(random, 3) === 0) reader.read();
      await turn();
    }
    for (let step = 0; step < 60; step += 1) {
      for (const each of [reader, ...direct]) each.read();
      await turn();
    }
    assert.deepEqual([reader.events.length, heldBytes()], [4 * 1_200 + 36, 0], `seed ${seed}`);
    for (const [at, { events }] of direct.entries())
      assert.deepEqual(reader.events.filter(({ kv }) => kv.key[0] === 48 + at).map(show), events.map(show));
    reader.watch.close();
  }
});

test("a watch that would exceed the node's limit is refused before it asks a shard, and leaves no count", async () => {
  const { shards, rigAt, reader } = await setUp(0);
  const others = WATCHES_MAX - 2 * SHARDS + 1;
  shards.watchTotals.watches.add(undefined, others);
  const unasked = { ...shards, run: () => assert.fail('a shard was asked') };
  await assert.rejects(mergedWatch(unasked, {}, {}), { code: 'TOO_MANY_REQUESTS', message: /each of its 4 shards/ });
  reader.watch.close();
  rigAt(2).isInTouch = false;
  await assert.rejects(mergedWatch(shards, {}, {}), { code: 'UNAVAILABLE' });
  assert.equal(shards.watchTotals.watches.total, others);
});

test('when one user has all watches, another gets some, of one shard and of several', async () => {
  const { shards, reader } = await setUp(0);
  reader.watch.close();
  const { watches } = shards.watchTotals;
  const { hub } = new WatchRig(shards.watchTotals);
  watches.add(1, WATCHES_MAX);
  for (const open of [
    async (id: number) => openWatch(hub, {}, { id, isRoot: false }),
    (id: number) => mergedWatch({ ...shards, owner: { id, isRoot: false } }, {}, {}),
  ]) {
    await assert.rejects(open(1), { code: 'TOO_MANY_REQUESTS' });
    (await open(2)).close();
  }
  watches.add(1, -WATCHES_MAX);
  assert.deepEqual([watches.total, watches.largest().count], [0, 0]);
});
