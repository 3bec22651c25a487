/** Mirrors over real connections, while things go wrong. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { test, type TestContext } from 'node:test';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { waitFor } from '@kvorum/server/internal/testing/cluster.js';
import type { Channel, Connections } from '../base/deps.js';
import { rightsOf } from '../testing/guarded-node.js';
import { realCluster } from '../testing/real-cluster.js';
import { memoryNode, shardedKeyspace } from '../testing/suite-node.js';

const entries = (prefix: string, length: number) =>
  Array.from({ length }, (_, at) => [prefix + at, 'x'.repeat(100)] as const);
const until = (isTrue: () => boolean) => waitFor(() => isTrue() || undefined, String(isTrue), 30_000);

/** `reader` has streams that the test can disturb through `link`; `kv` has not. */
async function setUp(t: TestContext, keyspace: string, size = 1) {
  const { cluster, nodeOf, connectTo } = await realCluster(t, size, { heartbeatMs: 100, electionTimeoutMs: 1_000 });
  const node = nodeOf(1);
  const link = { isDown: false, isOldServer: false, lists: 0, refusals: 0, onMessage: (): unknown => undefined };
  const { watch, list } = kvMethods;
  const open = (real: Connections, address: string): Channel => {
    const channel = real.open(address);
    return {
      unary: (...call) => channel.unary(...call),
      close: () => channel.close(),
      async *stream(path, request, options) {
        if (path === list.path) link.lists += 1;
        if (path === watch.path && link.refusals-- > 0)
          throw Object.assign(new Error('too many watches'), { code: 8, delivery: 'answered' });
        const isOld = link.isOldServer && path === watch.path;
        const sent = isOld ? watch.request.encode({ ...watch.request.decode(request), catchUp: false }) : request;
        for await (const message of channel.stream(path, sent, options)) {
          if (link.isDown) throw Object.assign(new Error('reset'), { code: 14, delivery: 'unknown' });
          link.onMessage();
          yield message;
        }
      },
    };
  };
  if (keyspace === 'sharded') await node.cluster.keyspaces.create(keyspace, { shards: 2 });
  const address = node.clientAddress ?? '';
  const reader = connectTo(address, { keyspace }, ({ connections }) => ({
    connections: { open: (to) => open(connections, to) },
  }));
  return { cluster, node, link, reader, kv: connectTo(address, { keyspace }, () => ({})) };
}

for (const keyspace of ['default', 'sharded']) {
  test(`${keyspace}: a transaction that comes in several messages is shown at once`, async (t) => {
    const { kv, reader, link } = await setUp(t, keyspace);
    await kv.setMany(entries('{a}', 12_000));
    const mirror = await reader.mirror('');
    const sizes: number[] = [];
    link.onMessage = () => sizes.push(mirror.size);
    await kv.txn().deletePrefix('{a}').commit();
    await until(() => mirror.size === 0);
    assert.ok(sizes.length > 1);
    assert.deepEqual(
      sizes.filter((size) => size % 12_000 !== 0),
      [],
    );
  });

  test(`${keyspace}: after a compaction, the old copy answers until the new one is complete`, async (t) => {
    const { node, kv, reader, link } = await setUp(t, keyspace);
    await kv.setMany(entries('old', 30));
    const mirror = await reader.mirror('');
    link.isDown = true;
    await kv.deletePrefix('old');
    for (const [key, value] of entries('new', 20)) await kv.set(key, value);
    await until(() => mirror.isCutOff);
    const store = node.keyspace(keyspace);
    const { cursor, revision } = await store.list({ prefix: Uint8Array.of(0) });
    const sizes = new Set<number>();
    link.onMessage = () => sizes.add(mirror.size);
    await store.compact(cursor ?? revision);
    link.isDown = false;
    await until(() => !mirror.isCutOff);
    assert.deepEqual([...sizes], [30, 20]);
    assert.ok(link.lists > 1);
  });

  test(`${keyspace}: with an old server, sync lists the keys again`, async (t) => {
    const { kv, reader, link } = await setUp(t, keyspace);
    link.isOldServer = true;
    const mirror = await reader.mirror('');
    await kv.set('a', '1');
    await until(() => mirror.size === 1);
    await kv.delete('a');
    await mirror.sync();
    assert.deepEqual([mirror.size, mirror.isCutOff, link.lists], [0, false, 2]);
  });

  test(`${keyspace}: on three nodes, writers see their writes, and without a quorum the mirror is cut off`, async (t) => {
    const { cluster, kv, reader, link } = await setUp(t, keyspace, 3);
    const mirror = await reader.mirror('a');
    const { lists } = link;
    const write = async (key: string): Promise<void> => {
      for (let round = 0; round <= 30; round += 1) {
        const value = round % 2 === 0 ? String(round) : undefined;
        await Promise.all([value === undefined ? kv.delete(key) : kv.set(key, value), kv.set(`b${round}`, '')]);
        await mirror.sync();
        assert.equal(mirror.get(key)?.text(), value);
      }
    };
    await Promise.all(['a1', 'a2', 'a3'].map(write));
    assert.equal(link.lists, lists);
    await Promise.all([cluster.stop(2), cluster.stop(3)]);
    await until(() => mirror.isCutOff);
    await assert.rejects(mirror.sync({ timeoutMs: 100 }), { code: 'TIMEOUT', message: /did not catch up/ });
    assert.equal(mirror.get('a1')?.text(), '30');
  });

  test(`${keyspace}: a mirror stops answering when its right is revoked`, async (t) => {
    const node = await memoryNode(t);
    await shardedKeyspace(node);
    await node.keyspace(keyspace).set('a/1', '1');
    const rights = rightsOf(t, node.clientAddress);
    const grant = { access: 'read', keyspace, prefix: 'a/' } as const;
    const user = await rights.addUser('ann', [grant]);
    await rights.enable();
    const kv = await rights.connect({ ...user, keyspace });
    const mirror = await kv.mirror('a/');
    assert.equal([...mirror].join(), 'a/1=1');
    await Promise.all([once(mirror.signal, 'abort'), rights.post('roles/ann/revoke', grant)]);
    const denied = { code: 'PERMISSION_DENIED' };
    for (const read of [() => mirror.get('a/1'), () => mirror.json.get('a/1'), () => [...mirror], () => mirror.size])
      assert.throws(read, denied);
    await assert.rejects(kv.mirror('a/'), denied);
  });
}

test('a mirror waits at the limit of watches without a new list', async (t) => {
  const { kv, reader, link } = await setUp(t, 'default');
  const mirror = await reader.mirror('');
  link.refusals = 9;
  await mirror.sync({ timeoutMs: 30_000 });
  await kv.set('a', '1');
  await until(() => mirror.size === 1);
  assert.deepEqual([link.lists, link.refusals], [1, -1]);
});

test('a mirror follows splits without a new list', async (t) => {
  const { node, kv, reader, link } = await setUp(t, 'sharded');
  const [idle, mirror] = [await reader.mirror(''), await reader.mirror('')];
  await node.cluster.keyspaces.alter('sharded', { shards: 8 });
  for (let shards = 0, count = 1; shards < 8; count += 1) {
    shards = (await node.cluster.keyspaces.describe('sharded')).shards.length;
    await kv.set(`k${count}`, 'x');
    await mirror.sync();
    assert.equal(mirror.size, count);
  }
  await until(() => idle.size === mirror.size);
  assert.equal(link.lists, 2);
});

test('a mirror is cut off while its keyspace is dropped, and follows its restore', async (t) => {
  const node = await memoryNode(t);
  const kv = await shardedKeyspace(node);
  await kv.set('kept', '1');
  const chunks: Uint8Array[] = [];
  for await (const chunk of (await node.kv.backup({ keyspace: 'sharded' })).chunks) chunks.push(chunk.slice());
  await kv.set('lost', '1');
  const mirror = await kv.mirror('');
  await node.cluster.keyspaces.drop('sharded');
  await until(() => mirror.isCutOff);
  await assert.rejects(mirror.sync({ timeoutMs: 100 }), /Last error: .*sharded/);
  await node.restoreKeyspace('sharded', Readable.from(chunks));
  await mirror.sync();
  assert.equal([...mirror].join(), 'kept=1');
});
