/** Reads at a node whose replicas are catching up, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlacedCluster } from '../node/replicas/testing/placed-cluster.js';
import { actingAs, addUser, enable } from '../rights/testing/closed-node.js';
import { operations } from '../service/operations/operations.js';
import { bytes, rowsOf, text } from './testing/sharded-rig.js';

const key = bytes('k');

test('the leader answers for a replica that waits for a snapshot, in every kind of keyspace', async (t) => {
  const node = { logRetainBytes: 4096, snapshotBytesPerSecond: 64 * 1024, walSegmentBytes: 1 << 20 };
  const cluster = await PlacedCluster.of(t, { node });
  await cluster.create('a', 3);
  await cluster.drive(cluster.node(1).cluster.keyspaces.create('s', { shards: 2 }));
  const names = ['default', 'a', 's'];
  const putAll = (value: Uint8Array) =>
    cluster.drive(Promise.all(names.map((name) => cluster.node(1).keyspace(name).put(key, value))));
  await putAll(bytes('old'));
  const rights = cluster.machine(1).life?.rights ?? assert.fail();
  const ann = await cluster.drive(addUser(rights, 'ann', ['read', 'k']));
  await cluster.drive(enable(rights));
  await cluster.pass(500);
  await cluster.machine(3).stop();
  for (const value of [new Uint8Array(900_000), bytes('next'), bytes('new')]) await putAll(value);
  await cluster.pass(6_000);
  await cluster.restart(3);
  const behind = () => [...cluster.loop(3).all].filter(({ freshness }) => freshness.isBehind).length;
  await cluster.until(() => behind() === 3, 'replicas that know of their lag');

  const quick = { timeoutMs: 200 };
  const local = { consistency: 'serializable' } as const;
  const get = async (name: string, options: object) =>
    text((await cluster.drive(cluster.node(3).keyspace(name).get(key, options))).kv?.value);
  for (const name of names) {
    const kv = cluster.node(3).keyspace(name);
    assert.deepEqual([await get(name, quick), await get(name, local)], ['new', 'old']);
    assert.equal((await cluster.drive(kv.count(quick))).count, 1);
    if (name !== 'default') assert.equal(text((await cluster.drive(kv.list(quick).then(rowsOf)))[0]?.value), 'new');
  }
  const asAnn = (wanted: Uint8Array) =>
    cluster.drive(actingAs(cluster.node(3), ann)(operations.get, { key: wanted, options: {} }));
  assert.equal(text((await asAnn(key)).kv?.value), 'new');
  await assert.rejects(asAnn(bytes('other')), { code: 'PERMISSION_DENIED' });
  assert.equal(behind(), 3);

  for (const id of [1, 2]) cluster.machine(id).kill();
  await assert.rejects(get('default', quick), { code: 'TIMEOUT' });
  for (const name of names) assert.equal(await get(name, local), 'old');
});
