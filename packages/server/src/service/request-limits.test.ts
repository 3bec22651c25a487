import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requestBytesMax } from '@kvorum/protocol';
import { post, startEtcdNode } from '../api/etcd/testing/gateway-client.js';
import { startServer } from '../node/start.js';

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

test('below feature level 5, a request must be one that older nodes take', async (t) => {
  const addresses = { clientAddress: '127.0.0.1:0', peerAddress: '127.0.0.1:0' };
  const node = await startServer({ storage: 'memory', ...addresses, maxRequestBytes, maxTxnOps }, { protocolMax: 5 });
  t.after(() => node.close());
  await node.ready();
  await node.put(key, new Uint8Array(requestBytesMax - 1));
  await assert.rejects(node.put(key, new Uint8Array(requestBytesMax)), /upgrade older nodes/);
  assert.equal((await post(node, 'kv/txn', puts(1_024))).status, 200);
  assert.equal((await post(node, 'kv/txn', puts(1_025))).status, 503);
});
