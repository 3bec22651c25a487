import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startNode } from '../../node/start.js';
import { actingAs } from '../../rights/testing/closed-node.js';
import { planMemory } from '../../shard/memory-plan.js';
import { operations } from '../operations/operations.js';
import { WatchRig } from './testing/watch-rig.js';
import { createWatchTotals } from './watch-hub.js';

test('large watches and long keys count for more only where memory is the limit', () => {
  const kinds = [{}, { isLarge: true }, ...[2_047, 2_048, 4_096].map((length) => ({ key: new Uint8Array(length) }))];
  const rows = [
    [2, 61_166, [1, 2, 1, 2, 3]],
    [3.2, 100_000, [1, 2, 1, 2, 3]],
    [6, 100_000, [1, 1, 1, 1, 2]],
  ] as const;
  for (const [gib, limit, weights] of rows) {
    const totals = createWatchTotals(planMemory({}, { memoryBytes: gib * 2 ** 30, storage: 'disk' }));
    const rig = new WatchRig(totals);
    const counted = kinds.map((options) => {
      const { watch } = rig.open(options);
      const { total } = totals.watches;
      watch.close();
      return total;
    });
    assert.deepEqual([totals.watches.limit, counted, totals.watches.total], [limit, weights, 0]);
  }
});

test('watches of other keyspaces than default are large', async (t) => {
  const node = await startNode({ storage: 'memory', clientAddress: 'off', memoryBytes: '64MiB' });
  t.after(() => node.close());
  await node.ready();
  await node.cluster.keyspaces.create('other');
  const open = () => actingAs(node, 'local', 'other')(operations.watch, { fromRevision: 1 });
  for (let count = 0; count < 273; count += 1) await open();
  await assert.rejects(open(), /too many watches on this node; allowed: 546, and this one counts as 2/);
});
