/** Reads at a node whose replicas are catching up, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlacedCluster } from '../node/replicas/testing/placed-cluster.js';
import { bytes, rowsOf, text } from './testing/sharded-rig.js';

const key = bytes('k');

test('the leader answers for a replica that waits for a snapshot; default sends the client elsewhere', async (t) => {
  const node = { logRetainBytes: 4096, snapshotBytesPerSecond: 64 * 1024, walSegmentBytes: 1 << 20 };
  const cluster = await PlacedCluster.of(t, { node });
  await cluster.create('a', 3);
  await cluster.drive(cluster.node(1).cluster.keyspaces.create('s', { shards: 2 }));
  const names = ['default', 'a', 's'];
  const putAll = (value: Uint8Array) =>
    cluster.drive(Promise.all(names.map((name) => cluster.node(1).keyspace(name).put(key, value))));
  await putAll(bytes('old'));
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
  // There, the revisions that one node shows never go back.
  await assert.rejects(get('default', { timeoutMs: 1_500 }), { code: 'TIMEOUT' });
  await assert.rejects(get('default', { timeoutMs: 1_500 }), { code: 'UNAVAILABLE', message: /still copying/ });
  for (const name of ['a', 's']) {
    const kv = cluster.node(3).keyspace(name);
    assert.deepEqual([await get(name, quick), await get(name, local)], ['new', 'old']);
    assert.equal((await cluster.drive(kv.count(quick))).count, 1);
    assert.equal(text((await cluster.drive(kv.list(quick).then(rowsOf)))[0]?.value), 'new');
  }
  assert.equal(behind(), 3);

  for (const id of [1, 2]) cluster.machine(id).kill();
  await cluster.pass(1_100);
  await assert.rejects(get('default', quick), { code: 'TIMEOUT' });
  for (const name of names) assert.equal(await get(name, local), 'old');
});
