/** Real nodes that know each other by name, while lookups fail or hang. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { TestAuthority, writePair } from '@kvorum/grpc/internal/node/testing/certificates.js';
import { HELD_NAME, holdLookups } from '@kvorum/grpc/internal/node/testing/held-lookups.js';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { startCluster } from '../testing/cluster.js';
import { freePorts } from '../testing/free-ports.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';
import { type StartOptions, startServer } from './start.js';

const KEY = Buffer.from('k');

async function withTls(): Promise<StartOptions> {
  const [path, authority] = [await temporaryDirectory(), await TestAuthority.create()];
  const { cert, key } = await writePair(path, 'node', await authority.issueForNode());
  await writeFile(join(path, 'ca.crt'), authority.cert);
  return { peerTlsCert: cert, peerTlsKey: key, peerTlsCa: join(path, 'ca.crt') };
}

async function start(t: TestContext, options: StartOptions = {}) {
  const lookups = holdLookups(t);
  lookups.answerNew();
  const ports = await freePorts(3);
  const peers = Object.fromEntries(ports.map((port, at) => [at + 1, `${HELD_NAME}:${port}`]));
  const listenOf = (id: number) => ({ peerAddress: `127.0.0.1:${ports[id - 1]}` });
  const cluster = await startCluster(3, { ...options, peers, heartbeatMs: 100, electionTimeoutMs: 700 }, {}, listenOf);
  t.after(() => cluster.close());
  for (const node of cluster.nodes.values()) await node.ready();
  return { cluster, lookups, listenOf, first: cluster.nodes.get(1) ?? assert.fail() };
}

for (const [fault, hasTls] of [
  ['fail', false],
  ['fail', true],
  ['hang', false],
  ['hang', true],
] as const) {
  test(`calls, forwarding, snapshots and Raft work while lookups ${fault}${hasTls ? ', with TLS' : ''}`, async (t) => {
    const { cluster, lookups, first } = await start(t, hasTls ? await withTls() : {});
    await first.cluster.keyspaces.create('single', { replicas: 1 });
    if (fault === 'fail') lookups.answerNew('EAI_AGAIN');
    else lookups.holdNew();
    for (const node of cluster.nodes.values()) {
      await node.keyspace('single').put(KEY, KEY);
      await node.keyspace('single').get(KEY);
      const { nodes } = await node.cluster.health();
      assert.deepEqual(
        nodes.flatMap(({ error }) => error ?? []),
        [],
      );
    }
    await first.cluster.keyspaces.alter('single', { replicas: 3 });
    for (const node of cluster.nodes.values()) {
      const copy = () => node.status().shards.find(({ keyspace, keys }) => keyspace === 'single' && keys === 1);
      await waitFor(copy, 'a copy of the keyspace', { timeoutMs: 30_000 });
    }
    await cluster.stop(3);
    const restarted = await cluster.start(3);
    await restarted.ready(15_000);
    await restarted.put(KEY, KEY);
    assert.ok(lookups.running() <= 2);
  });
}

test('a node of another cluster at the last address of a peer is not taken for it', async (t) => {
  const { cluster, lookups, listenOf, first } = await start(t);
  lookups.answerNew('EAI_AGAIN');
  const errorOfThird = async () => (await first.cluster.health()).nodes[2]?.error;
  assert.equal(await errorOfThird(), undefined);
  await cluster.stop(3);
  const peers = { 3: listenOf(3).peerAddress, 4: `127.0.0.1:${(await freePorts(1))[0]}` };
  const other = await startServer({
    nodeId: 3,
    peers,
    dataDir: cluster.dataDir(4),
    diskReserveBytes: 0,
    clientAddress: 'off',
  });
  cluster.nodes.set(4, other);
  assert.equal(await errorOfThird(), 'the DNS lookup of its name fails');
});
