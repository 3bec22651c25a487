/** Mirrors over real connections, while things go wrong. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { ignorePauses } from '@kvorum/grpc/internal/node/testing/ignore-pauses.js';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { rightsOf } from '../testing/guarded-node.js';
import { memoryNode, shardedKeyspace } from '../testing/suite-node.js';
import { entries, MIRROR_WAIT, setUp } from '../testing/mirror-rig.js';

for (const keyspace of ['default', 'sharded']) {
  test(`${keyspace}: after a compaction, the old copy answers until the new one is complete`, async (t) => {
    const { node, kv, reader, link } = await setUp(t, keyspace);
    await kv.setMany(entries('old', 30));
    const mirror = await reader.mirror('');
    link.isDown = true;
    await kv.deletePrefix('old');
    for (const [key, value] of entries('new', 20)) await kv.set(key, value);
    await waitFor(() => mirror.isCutOff, 'the mirror to be cut off', MIRROR_WAIT);
    const store = node.keyspace(keyspace);
    const { cursor, revision } = await store.list({ prefix: Uint8Array.of(0) });
    const sizes = new Set<number>();
    link.onMessage = () => sizes.add(mirror.size);
    await store.compact(cursor ?? revision);
    link.isDown = false;
    await waitFor(() => !mirror.isCutOff, 'the mirror to be back', MIRROR_WAIT);
    assert.deepEqual([...sizes], [30, 20]);
    assert.ok(link.lists > 1);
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

test('a mirror is cut off while its keyspace is dropped, and follows its restore', async (t) => {
  ignorePauses(t);
  const node = await memoryNode(t);
  const kv = await shardedKeyspace(node);
  await kv.set('kept', '1');
  const chunks: Uint8Array[] = [];
  for await (const chunk of (await node.kv.backup({ keyspace: 'sharded' })).chunks) chunks.push(chunk.slice());
  await kv.set('lost', '1');
  const mirror = await kv.mirror('');
  await node.cluster.keyspaces.drop('sharded');
  await waitFor(() => mirror.isCutOff, 'the mirror to be cut off', MIRROR_WAIT);
  await assert.rejects(mirror.sync({ timeoutMs: 100 }), /Last error: .*sharded/);
  await node.restoreKeyspace('sharded', Readable.from(chunks));
  await mirror.sync();
  assert.equal([...mirror].join(), 'kept=1');
});
