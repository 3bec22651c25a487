/** The client against three real nodes: load balancing, failover, and increments that happen exactly once. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { startCluster } from '@kvorum/server/internal/testing/cluster.js';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import type { Client } from './client.js';
import { connect } from './connect.js';
import type { ServerStats } from './servers/endpoint.js';

interface Cluster {
  readonly addresses: readonly string[];
  /** Knows all three nodes. */
  readonly client: Client;
  /** The leader and its term. If both are the same before and after, nobody else led in between. */
  readonly leadership: () => Leadership | undefined;
  /** Stops the leader, and restarts it when the others have a new one. */
  readonly changeLeader: () => Promise<void>;
}

interface Leadership {
  readonly id: number;
  readonly term: number;
}

async function clusterWithClient(t: TestContext): Promise<Cluster> {
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const timings = { heartbeatMs: 40, electionTimeoutMs: 300 };
  const cluster = await startCluster(3, timings, {}, (id) => ({ clientAddress: addresses[id - 1] ?? '' }));
  t.after(() => cluster.close());
  const client = await connect(addresses[0] ?? '', { timeoutMs: 60_000, refreshMs: 500 });
  t.after(() => client.close());
  await client.set('ready', 'yes');
  // The first server may not have met the others when it was asked. Now it has, and can name them before it is stopped.
  await client.servers();
  const leadership = (): Leadership | undefined =>
    [...cluster.nodes]
      .flatMap(([id, node]) => node.status().shards.map((shard) => ({ ...shard, id })))
      .filter(({ keyspace, role }) => keyspace === 'default' && role === 'leader')
      .map(({ id, term }) => ({ id, term }))
      .sort((a, b) => b.term - a.term)[0];
  const restart = async (id: number): Promise<void> => {
    await cluster.stop(id);
    await client.set('restarted', String(id));
    await cluster.start(id);
  };
  return {
    addresses,
    client,
    leadership,
    async changeLeader() {
      const leader = await waitFor(leadership, 'a leader');
      await restart(leader.id);
    },
  };
}

test('writes go to the leader, and many reads to followers, with one known address', async (t) => {
  const { addresses, leadership } = await clusterWithClient(t);
  /** How many calls a new client sends to each server. */
  const sent = async (): Promise<readonly ServerStats[]> => {
    const client = await connect(addresses[0] ?? '', { timeoutMs: 60_000 });
    t.after(() => client.close());
    for (let at = 0; at < 20; at += 1) {
      await client.set('key', String(at));
      for (const row of await Promise.all(Array.from({ length: 8 }, () => client.get('key'))))
        assert.equal(row?.text(), String(at), 'a follower reads what was acknowledged');
    }
    return client.stats().servers;
  };
  // On a busy machine the leader may change meanwhile. Then calls to several servers are correct.
  let [before, servers] = [leadership(), await sent()];
  while (before === undefined || !isDeepStrictEqual(leadership(), before)) {
    [before, servers] = [leadership(), await sent()];
  }
  assert.deepEqual(servers.map(({ address }) => address).sort(), [...addresses].sort());
  const leader = addresses[before.id - 1];
  for (const { address, reads, writes } of servers) {
    assert.ok(address === leader || (reads >= 64 && writes <= 2), `leader ${leader}: ${JSON.stringify(servers)}`);
  }
});

test('increments while leaders are stopped: none fails, each counts once, and a lease survives', async (t) => {
  const { client, changeLeader } = await clusterWithClient(t);
  const lease = await client.lease({ ttl: '10s' });
  const grantedMs = performance.now();
  await client.set('here', 'yes', { lease });
  let isOver = false;
  const writer = async (name: string): Promise<number> => {
    let { revision } = await client.set(name, '0');
    let count = 0;
    while (!isOver) {
      count += 1;
      // Only this client writes the key, so a conflict would be its own write, done twice.
      ({ revision } = await client.set(name, String(count), { ifModRevision: revision }));
    }
    return count;
  };
  const shared = async (): Promise<number> => {
    let count = 0;
    for (; !isOver; count += 1) await client.json.update<number>('shared', (value = 0) => value + 1);
    return count;
  };
  const counter = async (): Promise<number> => {
    let count = 0;
    for (; !isOver; count += 1) await client.increment('counter');
    return count;
  };
  /** Each write creates a new key. If it exists, the same write happened before. */
  const transactions = async (): Promise<number> => {
    let count = 0;
    for (; !isOver; count += 1) {
      const key = `txn/${count}`;
      const { succeeded } = await client.txn().if(key, 'version', '=', 0).set(key, '').commit();
      assert.ok(succeeded, key);
    }
    return count;
  };
  const names = ['w1', 'w2', 'w3', 'w4'];
  const counts = Promise.all(names.map(writer));
  const sharedCounts = Promise.all([shared(), shared()]);
  const others = Promise.all([counter(), counter(), transactions()]);
  // Longer than the lease lives without keep-alives.
  for (let kill = 0; kill < 3 || performance.now() < grantedMs + 1.1 * lease.ttlMs; kill += 1) await changeLeader();
  isOver = true;
  const [first, second, committed] = await others;
  assert.equal((await client.get('counter'))?.text(), String(first + second));
  assert.equal(await client.count({ prefix: 'txn/' }), committed);
  assert.deepEqual([lease.signal.aborted, (await client.get('here'))?.text()], [false, 'yes']);
  const expected = await counts;
  const total = (await sharedCounts).reduce((sum, count) => sum + count, 0);
  const found = await Promise.all(names.map(async (name) => (await client.get(name))?.text()));
  assert.deepEqual(found, expected.map(String));
  assert.equal((await client.json.get<number>('shared'))?.value, total);
  assert.ok(expected.every((count) => count > 0));
});
