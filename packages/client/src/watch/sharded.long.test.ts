/** Watches across the slots of a sharded keyspace. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../connect.js';
import { failure } from '../testing/client-error.js';
import { memoryNode, shardedKeyspace } from '../testing/suite-node.js';

test('a client has more watches of shards than one connection may', async (t) => {
  const node = await memoryNode(t);
  await node.cluster.keyspaces.create('wide', { shards: 128, replicas: 1, timeoutMs: 60_000 });
  const client = await connect(node.clientAddress ?? '');
  t.after(() => client.close());
  const kv = client.keyspace('wide');
  // The first half begins before the client knows the shards.
  const open = () => Array.from({ length: 45 }, () => kv.watch({ prefix: 'a' }));
  const watches = open();
  await Promise.all([kv.set('b', '1'), ...watches.map((watch) => watch.started())]);
  watches.push(...open());
  await Promise.all(watches.map((watch) => watch.started()));
  await kv.set('a', '1');
  for (const watch of watches) assert.equal(String((await watch.next()).value?.events), 'put a=1');
});

test('a json.watch goes on from the cursor of its error, and skips only what is not JSON', async (t) => {
  const kv = await shardedKeyspace(await memoryNode(t));
  const list = kv.list();
  let cursor: string | undefined = await list.cursor();
  await list.toArray();
  await kv.txn().set('{a}1', '1').set('{a}2', 'text').set('{a}3', '3').set('{a}4', 'text').commit();
  const seen: string[] = [];
  const read = async (): Promise<void> => {
    for await (const event of kv.json.watch({ cursor }).events()) {
      seen.push(String(event));
      if (event.keyText() === 'b') return;
    }
  };
  const error = await failure(read());
  const advice = "to skip such changes (2 so far), watch from this error's cursor";
  assert.equal(error.message, `the value of key "{a}2" is not JSON; ${advice}`);
  ({ cursor } = error);
  await kv.json.set('b', 5);
  await read();
  assert.deepEqual(seen, ['put {a}1=1', 'put {a}3=3', 'put b=5']);
});
