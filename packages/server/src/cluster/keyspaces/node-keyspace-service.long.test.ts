/** The keyspace service of real nodes, also through its routes. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { messagesOf } from '../../testing/warnings.js';
import type { KeyspaceInfo } from '../../membership/keyspace-service.js';
import type { Server } from '../../node/server.js';
import { PlacedCluster } from '../../node/replicas/testing/placed-cluster.js';
import { startServer } from '../../node/start.js';
import { startCluster } from '../../testing/cluster.js';
import { REGISTRY_WAIT_MS } from '../limits.js';
import { FakeCluster } from '../testing/fake-cluster.js';
import { requireRegistry } from './require-registry.js';

async function startOne(t: TestContext): Promise<Server> {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  return node;
}

const WAIT = { timeoutMs: 120_000, pollMs: 20 };

const isConnectedToAll = async (node: Server) =>
  (await node.cluster.members()).members.every(({ isConnected }) => isConnected);
const replicasOf = ({ shards }: KeyspaceInfo) => shards.flatMap(({ replicas }) => replicas);

test('a new single node creates, lists, alters and drops keyspaces', async (t) => {
  const node = await startOne(t);
  const { keyspaces } = node.cluster;
  const size = { keys: 0, bytes: 0, historyBytes: 0 };
  const members = { replicas: [1], leader: 1, learners: [], planned: [1], missing: [], corrupt: [] };
  const orders = {
    ...{ name: 'orders', state: 'active', wantedReplicas: 3, ...size, movesLeft: 0, toleratedFailures: 0 },
    isSharded: false,
    shards: [{ id: 2, firstSlot: 0, endSlot: 16_384, ...members, hasMajority: true, ...size }],
  };
  assert.deepEqual(await keyspaces.create('orders'), orders);
  assert.deepEqual(await keyspaces.create('orders', { replicas: 1, ifMissing: true }), orders);
  assert.deepEqual((await keyspaces.list()).slice(1), [orders]);
  assert.deepEqual(
    node.status().shards.map(({ keyspace }) => keyspace),
    ['system', 'default', 'orders'],
  );
  assert.equal((await node.cluster.health()).status, 'degraded');
  assert.match(await node.metricsText(), /^kvorum_keyspace_missing_replicas\{keyspace="orders"\} 2$/m);

  assert.deepEqual(await keyspaces.alter('orders', { replicas: 1 }), { ...orders, wantedReplicas: 1 });
  assert.equal((await node.cluster.health()).status, 'ok');
  await keyspaces.drop('orders');
  await assert.rejects(keyspaces.describe('orders'), { code: 'KEYSPACE_NOT_FOUND' });
  assert.equal((await keyspaces.create('orders')).shards[0]?.id, 3);
});

test('of many callers that create one name, one succeeds', async (t) => {
  const { keyspaces } = (await startOne(t)).cluster;
  const results = await Promise.allSettled(Array.from({ length: 20 }, () => keyspaces.create('orders')));
  const codes = results.map((result) => (result.status === 'fulfilled' ? 'ok' : String(Object(result.reason).code)));
  assert.deepEqual(codes.sort(), [...Array<string>(19).fill('KEYSPACE_EXISTS'), 'ok']);
});

test('the routes refuse bad requests with typed errors', async (t) => {
  const node = await startOne(t);
  await node.cluster.keyspaces.create('orders');
  for (const [request, status, code, body] of [
    ['PUT /keyspaces/orders', 409, 'KEYSPACE_EXISTS'],
    ['PUT /keyspaces/default', 409, 'KEYSPACE_EXISTS'],
    ['PUT /keyspaces/', 400, 'INVALID_ARGUMENT'],
    ['PUT /keyspaces/a%2Fb', 400, 'INVALID_ARGUMENT'],
    ['PUT /keyspaces/a?replicas=0', 400, 'INVALID_ARGUMENT'],
    ['PUT /keyspaces/a?replicas=8', 400, 'INVALID_ARGUMENT'],
    ['PUT /keyspaces/a?replicas=few', 400, 'INVALID_ARGUMENT'],
    ['PUT /keyspaces/a', 400, 'INVALID_ARGUMENT', '{"replicas":1}'],
    ['PUT /keyspaces/a?shards=3', 400, 'INVALID_ARGUMENT'],
    ['POST /keyspaces/orders?replicas=1&shards=4', 400, 'INVALID_ARGUMENT'],
    ['GET /keyspaces/orders/locate', 400, 'INVALID_ARGUMENT'],
    ['GET /keyspaces/orders/locate?key=', 400, 'INVALID_ARGUMENT'],
    ['GET /keyspaces/a/locate?key=k', 404, 'KEYSPACE_NOT_FOUND'],
    ['POST /keyspaces/orders', 400, 'INVALID_ARGUMENT'],
    ['POST /keyspaces/default?replicas=1', 400, 'INVALID_ARGUMENT'],
    ['DELETE /keyspaces/default', 400, 'INVALID_ARGUMENT'],
    ['GET /keyspaces/a', 404, 'KEYSPACE_NOT_FOUND'],
    ['POST /keyspaces/a?replicas=1', 404, 'KEYSPACE_NOT_FOUND'],
    ['DELETE /keyspaces/a', 404, 'KEYSPACE_NOT_FOUND'],
  ] as const) {
    const [method = '', path] = request.split(' ');
    const answer = await fetch(`http://${node.clientAddress}${path}`, { method, body: body ?? null });
    assert.deepEqual([answer.status, Object(await answer.json()).error.code], [status, code], request);
  }
});

test('create waits for the first election of a new cluster, also if that takes long', async (t) => {
  const cluster = new PlacedCluster({ node: { heartbeatMs: 500, electionTimeoutMs: 2 * REGISTRY_WAIT_MS } });
  t.after(() => cluster.end());
  for (const id of cluster.ids) await cluster.restart(id);
  const created = await cluster.drive(cluster.node(1).cluster.keyspaces.create('orders'));
  assert.deepEqual(replicasOf(created), [1, 2, 3]);
});

test('a change waits for a joining node that has the registry, but is not yet a member of its shard', async () => {
  const parts = new FakeCluster([1, 2, 3], [4]).partsOf(4);
  const isMember = (): boolean => parts.clock.nowMs() >= REGISTRY_WAIT_MS / 2;
  const joining = { ...parts, shards: { ...parts.shards, isMember } };
  await assert.rejects(requireRegistry(joining, REGISTRY_WAIT_MS / 4), /this node is joining or leaving/);
  await requireRegistry(joining);
  assert.ok(isMember());
});

test('moves show at once after alter, wait during a pause, and a stopped node is named', async (t) => {
  const cluster = await startCluster(3, { storage: 'memory' });
  t.after(() => cluster.close());
  const node = await cluster.leader();
  const { keyspaces } = node.cluster;
  await waitFor(() => isConnectedToAll(node), 'all connections', WAIT);
  assert.equal(replicasOf(await keyspaces.create('orders', { replicas: 1 })).length, 1);
  assert.equal((await keyspaces.pause()).isPaused, true);
  const altered = await keyspaces.alter('orders', { replicas: 3 });
  assert.deepEqual([altered.movesLeft, replicasOf(altered).length], [2, 1]);
  assert.deepEqual(
    (await keyspaces.rebalance()).moves.map(({ state }) => state),
    ['paused', 'paused'],
  );

  await keyspaces.resume();
  const grown = await waitFor(
    async () => {
      const info = await keyspaces.describe('orders');
      return info.movesLeft === 0 && info.toleratedFailures > 0 && info;
    },
    'the new replicas',
    WAIT,
  );
  assert.deepEqual([replicasOf(grown), grown.toleratedFailures], [[1, 2, 3], 1]);

  const stopped = [1, 2, 3].find((id) => cluster.nodes.get(id) !== node) ?? assert.fail();
  await cluster.stop(stopped);
  const [shard] = (await keyspaces.describe('orders')).shards;
  assert.deepEqual([shard?.replicas, shard?.missing], [[1, 2, 3], [stopped]]);
  assert.match(messagesOf(await node.cluster.health(), 'REPLICA_MISSING'), /orders/);
});
