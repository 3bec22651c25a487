import assert from 'node:assert/strict';
import { test } from 'node:test';
import { writeAll, WRITES_MAX } from './keys-of.js';

test('many writes wait in groups, and their results keep the order', async () => {
  for (const count of [0, WRITES_MAX, WRITES_MAX + 1, 10 * WRITES_MAX]) {
    const items = Array.from({ length: count }, (_, at) => at);
    let [open, mostOpen] = [0, 0];
    const results = await writeAll(items, async (item) => {
      open += 1;
      mostOpen = Math.max(mostOpen, open);
      await Promise.resolve();
      open -= 1;
      return item;
    });
    assert.deepEqual([results, mostOpen], [items, Math.min(count, WRITES_MAX)]);
  }
});

test('no group follows one with a failed write', async () => {
  let writes = 0;
  const all = writeAll(Array.from({ length: WRITES_MAX + 1 }), async () => {
    writes += 1;
    if (writes === 1) throw new Error('refused');
  });
  await assert.rejects(all, /refused/);
  assert.equal(writes, WRITES_MAX);
});
