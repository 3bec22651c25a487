/**
 * Watches beside a full connection, and watches with a slow reader. Real sockets, and a client made only of other
 * libraries.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { start, value, writeMore } from './testing/watched-node.js';

test('a compaction waits for a slow gRPC watch, which then gets every change', async (t) => {
  const { node, client } = await start(t);
  const watch = client.watch({ key: Buffer.from('k') });
  await watch.begun();
  watch.pause();
  const last = await writeMore(node);
  assert.ok((await node.kv.compact(last)).compactRevision < last);
  watch.resume();
  await watch.until(`put k=${value}@${last}`);
  assert.deepEqual(
    watch.events.map((event) => Number(event.split('@')[1])),
    Array.from({ length: 100 }, (_, at) => at + 2),
  );
  assert.equal((await node.kv.compact(last)).compactRevision, last);
});
