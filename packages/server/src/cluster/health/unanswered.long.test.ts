/** What `health` says when new connections between nodes fail, with and without the open ones. In virtual time. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { type Network, NetworkError } from '../../env/network.js';
import { PlacedCluster } from '../../node/replicas/testing/placed-cluster.js';
import { hostOf } from '../../testing/machines/world.js';

/** Each node lacks a replica of some shard of `single`. New connections fail with `fault.code`. */
async function start(t: TestContext) {
  const cluster = new PlacedCluster();
  t.after(() => cluster.end());
  const fault: { code?: string } = {};
  const networkOf = cluster.network.host.bind(cluster.network);
  t.mock.method(cluster.network, 'host', (name: string): Network => {
    const network = networkOf(name);
    return {
      ...network,
      connect: (...call) =>
        fault.code ? Promise.reject(new NetworkError('failed', fault.code)) : network.connect(...call),
    };
  });
  await cluster.start();
  await cluster.create('triple', 3);
  await cluster.create('single', 1, { shards: 4 });
  await cluster.pass(2_000);
  return { cluster, fault, healthAt: (id: number) => cluster.drive(cluster.node(id).cluster.health()) };
}

test('shards that commit are not down, whatever keeps their nodes from answering', async (t) => {
  const { cluster, fault, healthAt } = await start(t);
  for (const code of ['EAI_AGAIN', 'ENOTFOUND', 'ETIMEDOUT', 'ECONNREFUSED', 'EMFILE']) {
    fault.code = code;
    for (const id of cluster.ids) {
      await cluster.drive(cluster.node(id).put('k', code));
      const { status, problems, keyspaces } = await healthAt(id);
      assert.deepEqual(
        [status, ...problems.map((each) => each.code)],
        ['degraded', 'NODE_UNREACHABLE', 'NODE_UNREACHABLE'],
      );
      assert.ok(keyspaces.every(({ shards }) => shards.every(({ hasMajority }) => hasMajority)));
      assert.equal((await cluster.drive(cluster.node(id).cluster.canStop({ nodes: [id] }))).canStop, false);
      assert.deepEqual((await cluster.drive(cluster.node(id).recoverKeyspace('triple'))).shards, []);
    }
  }
});

test('a node without connections advises a recovery only if the others may be down', async (t) => {
  const { cluster, fault, healthAt } = await start(t);
  fault.code = 'EAI_AGAIN';
  cluster.network.resetHost(hostOf(1));
  await cluster.pass(2_000);
  for (const [code, advice] of [
    ['EAI_AGAIN', /needed\. But node 2 \S+ and node 3 \S+ may still run: .* the name servers and the network$/],
    ['ETIMEDOUT', /needed\. The others may still work without this node, so first ask .* kvorum recover/],
    ['ECONNREFUSED', /needed\. Start node 2 .* kvorum recover/],
  ] as const) {
    fault.code = code;
    const { status, warnings } = await healthAt(1);
    assert.equal(status, 'down');
    assert.match(warnings[0] ?? '', advice);
  }
});

test('no recovery is advised for a shard whose node only others reach', async (t) => {
  const { cluster, healthAt } = await start(t);
  const cutOffFrom = async (id: number): Promise<string> => {
    cluster.network.cut(hostOf(id), hostOf(3));
    cluster.network.cut(hostOf(3), hostOf(id));
    await cluster.pass(5_000);
    return (await healthAt(1)).problems.find(({ code }) => code === 'KEYSPACE_DOWN')?.message ?? '';
  };
  assert.match(await cutOffFrom(1), /But node 3 \S+ may still run: .* the network$/);
  assert.match(await cutOffFrom(2), /kvorum recover --keyspace single$/);
});
