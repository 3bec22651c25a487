import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LinkedSet } from './linked-set.js';

test('it has the same items in the same order as a Set', () => {
  const [linked, model] = [new LinkedSet<number>(), new Set<number>()];
  for (let step = 0, state = 1; step < 2_000; step += 1) {
    state = (state * 48_271) % 2_147_483_647;
    const item = state % 5;
    if (state % 2 === 0) assert.equal(linked.delete(item), model.delete(item));
    else for (const set of [linked, model]) set.add(item);
    const items = [...model];
    assert.deepEqual(
      [linked.toArray(), linked.toArray(2), linked.first, linked.size, linked.has(0)],
      [items, items.slice(0, 2), items[0], items.length, model.has(0)],
    );
  }
});
