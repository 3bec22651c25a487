import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ShardMap } from './shard-map.js';

/** Shards that end at these sixteenths of the slots. A narrower one has a higher id. */
function shardsOf(ends: readonly number[]) {
  return ends.map((end, at) => {
    const first = ends[at - 1] ?? 0;
    return { id: 20 - end + first, firstSlot: first * 1_024, endSlot: end * 1_024, term: 1, leader: '', replicas: [] };
  });
}

test('the map takes each split that a server knows, never goes back, and keeps the other shards', () => {
  const map = new ShardMap(shardsOf([4, 8, 16]));
  const kept = map.ofSlot(4_096);
  for (const ends of [[1, 2, 4, 8, 16], [4, 8, 12, 16], [16]]) map.update(shardsOf(ends), []);
  const wanted = shardsOf([1, 2, 4, 8, 12, 16]);
  for (const { firstSlot, endSlot } of wanted)
    for (const slot of [firstSlot, endSlot - 1]) assert.deepEqual(map.ofSlot(slot)?.slots, { firstSlot, endSlot });
  assert.equal(map.all.length, wanted.length);
  assert.equal(map.ofSlot(4_096), kept);
});
