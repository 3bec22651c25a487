/** Keyspaces of the test node and of an embedded node. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { startNode } from './node.js';
import { type TestNode, testNode } from './test-node.js';

async function start(t: TestContext): Promise<TestNode> {
  const kv = await testNode();
  t.after(() => kv.close());
  return kv;
}

test('create takes no time, and advance moves the time of every keyspace', async (t) => {
  const kv = await start(t);
  await kv.set('a', '1', { ttl: 1_000 });
  await Promise.all(['one', 'two'].map((name) => kv.cluster.keyspaces.create(name)));
  const [one, two] = [kv.keyspace('one'), kv.keyspace('two')];
  await Promise.all([one.set('a', '1', { ttl: 2_000 }), two.set('a', '1', { ttl: '30d' })]);
  const left = () => Promise.all([kv, one, two].map(async (each) => (await each.get('a'))?.ttlMs));
  assert.deepEqual(await left(), [1_000, 2_000, 30 * 86_400_000]);
  await kv.advance(30 * 86_400_000 - 1);
  assert.deepEqual(await left(), [undefined, undefined, 1]);
  await kv.advance(1);
  assert.equal(await two.count(), 0);
  const names = (await kv.cluster.keyspaces.list()).map(({ name }) => name);
  assert.deepEqual(names, ['default', 'one', 'two']);
});

test('in a keyspace, a kept lock stays, that of a crashed program expires, and a delayed job runs', async (t) => {
  const kv = await start(t);
  await kv.cluster.keyspaces.create('app');
  const [app, crashed] = [kv.keyspace('app'), kv.keyspace('app')];
  const kept = await app.lock('kept', { ttl: '10s' });
  await crashed.lock('lost', { ttl: '10s' });
  await crashed.close();
  const events: unknown[] = [];
  const taken = app.lock('lost').then(() => events.push('lock'));
  const worker = app.queue('jobs').work(({ value }) => events.push(value));
  await app.queue('jobs').add('job', { delay: '1d' });
  await kv.advance('9s');
  assert.deepEqual(events, []);
  await kv.advance('1s');
  assert.deepEqual(events, ['lock']);
  await kv.advance('1d');
  assert.deepEqual([events, kept.signal.aborted], [['lock', 'job'], false]);
  await kv.close();
  await Promise.all([taken, worker]);
});

test('a drop ends the locks of the keyspace, and no others', async (t) => {
  const kv = await start(t);
  await kv.cluster.keyspaces.create('app');
  const [own, other] = [await kv.keyspace('app').lock('a'), await kv.lock('a')];
  await kv.cluster.keyspaces.drop('app');
  assert.deepEqual([own.signal.reason?.code, other.signal.aborted], ['KEYSPACE_NOT_FOUND', false]);
  await assert.rejects(kv.keyspace('app').get('a'), { code: 'KEYSPACE_NOT_FOUND' });
});

test('the first write after a drop and a create works, and the keyspace is empty', async (t) => {
  const embedded = await startNode({ storage: 'memory', clientAddress: 'off' });
  t.after(() => embedded.close());
  for (const kv of [await start(t), embedded]) {
    const app = kv.keyspace('app');
    await assert.rejects(app.set('a', '1'), { code: 'KEYSPACE_NOT_FOUND' });
    for (let round = 0; round < 2; round += 1) {
      await kv.cluster.keyspaces.create('app');
      assert.deepEqual(await app.set('a', '1'), { revision: 2, createRevision: 2, version: 1 });
      await kv.cluster.keyspaces.drop('app');
    }
  }
});
