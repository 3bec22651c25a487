import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requestBytesMax } from '@kvorum/protocol';
import { post, startEtcdNode } from '../api/etcd/testing/gateway-client.js';

const [maxRequestBytes, maxTxnOps] = [requestBytesMax + 10, 10_000];
const key = Buffer.from('k');
const puts = (count: number) => ({
  success: Array.from({ length: count }, (_, at) => ({ request_put: { key: btoa(`${at}`) } })),
});

test('raised limits hold at their value, and refuse one more', async (t) => {
  const node = await startEtcdNode(t, { maxRequestBytes, maxTxnOps });
  await node.put(key, new Uint8Array(maxRequestBytes - 1));
  await assert.rejects(node.put(key, new Uint8Array(maxRequestBytes)), /allowed: up to 1572874 bytes/);
  assert.equal((await post(node, 'kv/txn', puts(maxTxnOps))).status, 200);
  assert.match(String((await post(node, 'kv/txn', puts(maxTxnOps + 1))).body['message']), /too many operations/);
  assert.equal((await node.kv.count()).count, maxTxnOps + 1);
});
