/** The whole clusters of `npm test`: real nodes, files and sockets, used through the client and the command. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { connect, type Kv } from '@kvorum/client';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { type Server, startServer } from '@kvorum/server';
import { startCluster } from '@kvorum/server/internal/testing/cluster.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { run } from './testing/run.js';

/** Long, because the machine may be busy. */
const WAIT_MS = 60_000;
const options = { clientAddress: '127.0.0.1:0', heartbeatMs: 50, electionTimeoutMs: 500, diskReserveBytes: 0 };
const keys = Array.from({ length: 20 }, (_, at) => `key-${at + 10}`);

test('failover: when the leader stops, each increment happens once, and the old leader catches up', async (t) => {
  const { cluster, client } = await started(t, 3);
  const { nodeId } = (await cluster.leader()).status();
  let isStopped = false;
  let sent = 0;
  const write = async (): Promise<void> => {
    for (let afterStop = 0; afterStop < 5; afterStop += Number(isStopped)) {
      sent += 1;
      await client.increment('count');
    }
  };
  await client.set('count', '0');
  await Promise.all([write(), write(), write(), cluster.stop(nodeId).then(() => (isStopped = true))]);
  assert.equal((await client.get('count'))?.text(), `${sent}`);

  const old = await cluster.start(nodeId);
  await old.ready(WAIT_MS);
  assert.equal(new TextDecoder().decode((await old.get('count')).kv?.value), `${sent}`);
});

test('backup and restore: a new node has the keys of the backup, and none that came later', async (t) => {
  const { client, flags } = await started(t, 1);
  const folder = await temporaryDirectory();
  const [file, dataDir] = [join(folder, 'backup'), join(folder, 'data')];
  await fill(client);
  await kvorum('backup', file, ...flags);
  const later = await client.set('later', '');
  await kvorum('restore', file, '--data-dir', dataDir);

  const node = await startServer({ ...options, dataDir });
  t.after(() => node.close());
  const restored = await clientOf(t, [node]);
  await requireFilled(restored);
  assert.ok((await restored.set('next', '')).revision > later.revision);
});

test('move: the only replica of a keyspace moves with its keys when its node leaves', async (t) => {
  const { cluster, client, flags } = await started(t, 4);
  await kvorum('keyspace', 'create', 'orders', '--replicas', '1', ...flags);
  await fill(client.keyspace('orders'));
  const holder = () =>
    [...cluster.nodes].find(([, node]) => node.status().shards.some(({ keyspace }) => keyspace === 'orders'))?.[0];
  const from = await waitFor(holder, 'the replica');

  await kvorum('members', '--voters', '3', ...flags);
  await kvorum('leave', `${from}`, ...flags);
  await cluster.stop(from);
  await requireFilled(client.keyspace('orders'));
});

async function started(t: TestContext, size: number) {
  const cluster = await startCluster(size, options);
  const nodes = [...cluster.nodes.values()];
  // Hooks run in order, and the client needs the nodes to close.
  const client = await clientOf(t, nodes).finally(() => t.after(() => cluster.close()));
  return { cluster, client, flags: ['-e', addressesOf(nodes), '--timeout', `${WAIT_MS}ms`] };
}

async function clientOf(t: TestContext, nodes: readonly Server[]) {
  await Promise.all(nodes.map((node) => node.ready(WAIT_MS)));
  const client = await connect(addressesOf(nodes), { timeoutMs: WAIT_MS });
  t.after(() => client.close());
  return client;
}

function addressesOf(nodes: readonly Server[]): string {
  return nodes.map(({ clientAddress }) => clientAddress).join();
}

async function kvorum(...args: readonly string[]): Promise<void> {
  const { code, out, err } = await run(args);
  assert.equal(code, 0, `kvorum ${args.join(' ')}: ${out}${err}`);
}

async function fill(kv: Kv): Promise<void> {
  await Promise.all(keys.map((key) => kv.set(key, key)));
}

async function requireFilled(kv: Kv): Promise<void> {
  const values = (await kv.list().toArray()).map((entry) => entry.text());
  assert.deepEqual(values, keys);
}
