/** A client of a sharded keyspace on real nodes: routing, merging, lost answers, moves, and a shard without a quorum. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keysOf, setUp } from './testing/sharded-client.js';

test('merged lists and watches continue after lost connections without a gap or a repeat', async (t) => {
  const { tap, count, connect } = await setUp(t, 3, { shards: 4, replicas: 1 });
  const kv = connect().keyspace('app');
  const keys = keysOf(60);
  // They need several pages.
  const old = 'old'.repeat(5_000);
  await kv.setMany(keys.map((key) => [key, old] as const));
  let [pages, messages] = [0, 0];
  tap.isLost = (method) =>
    method === 'ListPage' ? (pages += 1) % 2 === 0 : method === 'Watch' && (messages += 1) % 4 === 0;
  const list = kv.list({ prefix: 'k' });
  const cursor = await list.cursor();
  await kv.setMany(keys.map((key) => [key, 'new'] as const));
  assert.deepEqual(
    (await list.toArray()).map((row) => `${row.keyText()}=${row.text()}`),
    keys.map((key) => `${key}=${old}`),
  );
  assert.deepEqual(
    (await kv.list({ reverse: true, limit: 40 }).toArray()).map((row) => row.keyText()),
    keys.toReversed().slice(0, 40),
  );
  assert.deepEqual(await kv.deletePrefix('k'), { deleted: 60, revision: 0 });
  const seen = new Map(keys.map((key): [string, string[]] => [key, []]));
  // The second watch continues from the cursor of the first.
  let [from, total] = [cursor, 0];
  for (const until of [1, 120]) {
    if (total >= until) break;
    for await (const batch of kv.watch({ prefix: 'k', cursor: from })) {
      for (const event of batch.events) seen.get(event.keyText())?.push(event.type);
      total += batch.events.length;
      from = batch.cursor ?? assert.fail('no cursor');
      if (total >= until) break;
    }
  }
  const events = kv.watch({ prefix: 'k', cursor: from }).events();
  for (const key of keys.slice(0, 8)) {
    await kv.set(key, 'last');
    assert.equal(String((await events.next()).value), `put ${key}=last`);
  }
  assert.deepEqual(
    [...seen.values()],
    keys.map(() => ['put', 'delete']),
  );
  assert.ok(count('ListPage') > 3 && count('Watch') > 3, 'connections were lost');
});
