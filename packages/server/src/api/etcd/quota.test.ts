/** What clients of etcd can do at the quota of `default`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { post, refusal, startEtcdNode } from './testing/gateway-client.js';

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const put = (key: string, length = 600) => ({ key: base64(key), value: base64('v'.repeat(length)) });
const noSpace = refusal(429, 8, 'mvcc: database space exceeded');

test('above the quota, only writes that add bytes fail, and a delete ends that without an alarm', async (t) => {
  const node = await startEtcdNode(t);
  const ok = async (path: string, body: object): Promise<string> => {
    const answer = await post(node, path, body);
    assert.equal(answer.status, 200, `${path}: ${JSON.stringify(answer.body)}`);
    return JSON.stringify(answer.body);
  };
  await ok('lease/grant', { ID: 1, TTL: 600 });
  await ok('kv/put', { ...put('leased'), lease: 1 });
  for (const key of ['a', 'b', 'c']) await ok('kv/put', put(key));
  const lock = await ok('lock/lock', { name: base64('lock'), lease: 1 });
  await node.cluster.keyspaces.alter('default', { maxBytes: '1KiB' });

  assert.deepEqual(await post(node, 'kv/put', put('new')), noSpace);
  assert.deepEqual(await post(node, 'kv/put', put('a', 900)), noSpace);
  assert.deepEqual(await post(node, 'kv/txn', { success: [{ request_put: put('new') }] }), noSpace);

  await ok('kv/put', put('a'));
  assert.match(await ok('kv/range', { key: base64('a'), range_end: base64('z') }), /"count":"5"/);
  assert.match(await ok('lease/keepalive', { ID: 1 }), /"TTL":"600"/);
  await ok('lease/grant', { ID: 2, TTL: 600 });
  await ok('lock/unlock', JSON.parse(lock));
  for (const ID of [1, 2]) await ok('lease/revoke', { ID });
  await ok('auth/user/add', { name: 'shop', options: { no_password: true } });
  await ok('kv/compaction', { revision: (await node.kv.count()).revision });
  assert.equal(await ok('maintenance/alarm', {}), '{}');
  await ok('kv/txn', { success: [{ request_delete_range: { key: base64('a') } }] });
  assert.deepEqual(await post(node, 'kv/put', put('new')), noSpace);

  await ok('kv/deleterange', { key: base64('b'), range_end: base64('z') });
  await ok('kv/put', put('new'));
  assert.doesNotMatch(await node.metricsText(), /etcd_server_quota_backend_bytes/);
});
