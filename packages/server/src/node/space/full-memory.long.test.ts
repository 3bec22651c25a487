import assert from 'node:assert/strict';
import { test } from 'node:test';
import { infoOf } from '../server.js';
import { LARGE, Rig, SMALL, value } from './testing/memory-rig.js';

test('nodes warn, then refuse only what adds data, and take it again after deletes', async (t) => {
  const rig = await Rig.of(t, SMALL, SMALL, SMALL);
  const lease = await rig.drive(rig.node(1).kv.grantLease(600_000));
  await rig.fill(105);
  await rig.untilWarning(2, 'MEMORY_ALMOST_FULL', /7 MiB of 8 MiB, most of it in keyspace default/);
  await assert.rejects(rig.fill(130), {
    code: 'NO_SPACE',
    message: /the memory for keys is full on node 1 .*raise memoryBytes/,
  });
  await rig.pass(3_000);
  assert.match(await rig.node(1).metricsText(), /kvorum_memory_limit_bytes\{part="data"\} 8388608/);
  for (const id of [1, 2, 3]) {
    const { kv } = rig.node(id);
    const together = [
      kv.put(value, value),
      kv.delete(value),
      kv.put(value, value),
      kv.keepLease(lease.id),
      kv.get(value),
    ];
    const results = await rig.drive(Promise.allSettled(together));
    assert.deepEqual(
      results.map(({ status }) => status),
      ['rejected', 'fulfilled', 'rejected', 'fulfilled', 'fulfilled'],
    );
  }
  await rig.deleteDownTo(90);
  for (const id of [1, 2, 3]) await rig.untilNoWarning(id);
  await rig.fill(91);
});

test('a directory that is over the budget opens, and its keyspace can be dropped', async (t) => {
  const rig = await Rig.of(t, LARGE);
  await rig.drive(rig.node(1).cluster.keyspaces.create('shop', { replicas: 1 }));
  await rig.fill(200, 'shop');
  rig.machine(1).kill();
  const node = await rig.start(1, { memoryBytes: SMALL, bootstrap: true });
  await rig.untilWarning(1, 'MEMORY_FULL', /13 MiB of 8 MiB.*kvorum del PREFIX --prefix --keyspace shop/);
  await assert.rejects(rig.drive(node.put(value, value)), { code: 'NO_SPACE' });
  const deleteRange = (from: string, to: string) => {
    const success = [{ kind: 'delete', key: Buffer.from(from), rangeEnd: Buffer.from(to) } as const];
    return rig.drive(node.keyspace('shop').txn({ compares: [], success, failure: [] }));
  };
  await assert.rejects(deleteRange('0', 'a'), { code: 'REQUEST_TOO_LARGE', message: /delete smaller ranges/ });
  assert.deepEqual((await deleteRange('2', '3')).results, [{ kind: 'delete', deleted: 11 }]);
  await rig.drive(node.cluster.keyspaces.drop('shop'));
  await rig.untilNoWarning(1);
  await rig.drive(node.put(value, value));
});

test('a node refuses a new replica that does not fit into its memory', async (t) => {
  const rig = await Rig.of(t, LARGE);
  const { keyspaces } = rig.node(1).cluster;
  await rig.drive(keyspaces.create('shop', { replicas: 1 }));
  await rig.fill(140, 'shop');
  await rig.start(2, { memoryBytes: SMALL, join: '10.0.0.1' });
  await rig.drive(keyspaces.alter('shop', { replicas: 2 }));
  await rig.untilWarning(2, 'NO_ROOM_FOR_COPY', /shop.*memoryBytes/);
});

test('the history is at risk while a node is full, also as seen from another', async (t) => {
  const rig = await Rig.of(t, SMALL, SMALL, LARGE);
  const risks = () => [1, 3].map((id) => infoOf(rig.node(id)).historyOutlook?.('default').risk).join();
  assert.equal(risks(), ',');
  await assert.rejects(rig.fill(200), { code: 'NO_SPACE' });
  await rig.until(() => risks() === 'full,full', 'the risk');
});
