import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpenStreams } from './open-streams.js';

test('open streams behave like a map, in whatever order they close', () => {
  let seed = 1;
  const below = (limit: number): number => {
    seed = (seed * 48_271) % 0x7fff_ffff;
    return seed % limit;
  };
  const streams = new OpenStreams<{ readonly id: number }>();
  const model = new Map<number, { readonly id: number }>();
  let lastId = 0;
  for (let step = 0; step < 4_000; step += 1) {
    const isGrowing = step % 1_000 < 400;
    if (below(10) < (isGrowing ? 7 : 2)) {
      lastId += 1 + below(4);
      const stream = { id: lastId };
      streams.add(stream);
      model.set(lastId, stream);
    } else {
      const id = [...model.keys()][below(model.size + 1)] ?? below(lastId + 2);
      streams.delete(id);
      model.delete(id);
    }
    for (const id of [0, below(lastId + 1), lastId, lastId + 1]) assert.equal(streams.get(id), model.get(id));
    assert.equal(streams.size, model.size);
    if (step % 100 === 0) assert.deepEqual(streams.all(), [...model.values()]);
  }
  assert.throws(() => streams.add({ id: 0 }), /stream ids ascend/);
});
