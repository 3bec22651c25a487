import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startServer } from '../../node/start.js';
import { actingAs } from '../../rights/testing/closed-node.js';
import { operations } from '../operations/operations.js';
import { WatchRig } from './testing/watch-rig.js';
import { WatchTotals } from './watch-memory.js';

test('large watches and long keys count for more memory, but as one watch', () => {
  const kinds = [{}, { isLarge: true }, ...[2_047, 2_048, 4_096].map((length) => ({ key: new Uint8Array(length) }))];
  const totals = new WatchTotals();
  const rig = new WatchRig(totals);
  const counted = kinds.map((options) => {
    const { watch } = rig.open(options);
    const counts = `${totals.watches.total}:${totals.memory.used}`;
    watch.close();
    return counts;
  });
  assert.deepEqual(counted, ['1:1', '1:2', '1:1', '1:2', '1:3']);
  assert.deepEqual([totals.watches.total, totals.memory.used, totals.memory.holders.size], [0, 0, 0]);
});

for (const [shards, count, message] of [
  [undefined, 273, /too many watches on this node; allowed: 546$/],
  [4, 109, /too many watches on this node; allowed: 546, and this one counts once for each of its 4 shards/],
] as const) {
  test(`a node with nothing to lend holds ${count} watches of a keyspace with ${shards ?? 'no'} shards`, async (t) => {
    const node = await startServer({ storage: 'memory', clientAddress: 'off', memoryBytes: '64MiB' });
    t.after(() => node.close());
    await node.ready();
    await node.cluster.keyspaces.create('other', shards === undefined ? {} : { shards });
    const open = () => actingAs(node, 'local', 'other')(operations.watch, {});
    for (let opened = 0; opened < count; opened += 1) await open();
    await assert.rejects(open(), message);
  });
}
