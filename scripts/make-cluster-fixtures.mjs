/**
 * Creates test/fixtures/clusters: the data directories of whole clusters, written by commit d51e668, one file for each
 * way to create a cluster. This was run once. Never repeat it to make a failing test pass. Some writes are in the
 * stores, others only in the logs, as after a crash.
 *
 * node scripts/make-cluster-fixtures.mjs
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MANAGED_COMMIT, prepareOldVersion } from '../test/cluster/lib/old-version.mjs';
import { readDataFiles, writeFixture } from './lib/fixtures.mjs';

const { folder, problem } = await prepareOldVersion(MANAGED_COMMIT);
if (problem !== undefined) throw new Error(problem);
const load = (path) => import(join(folder, 'packages', 'server', 'dist', path));
const { createRealEnv } = await load('env/real-env.js');
const { silentLog } = await load('env/silent-log.js');
const { MemoryNetwork } = await load('env/testing/memory-network.js');
const { startNode } = await load('node.js');

const common = {
  clusterName: 'fixture',
  clientAddress: 'off',
  diskReserveBytes: 0,
  walSegmentBytes: 16_384,
  heartbeatMs: 20,
  electionTimeoutMs: 200,
};
const addressOf = (id, port) => `10.0.0.${id}:${port}`;
const peers = Object.fromEntries([1, 2, 3].map((id) => [id, addressOf(id, 2380)]));

/** How each node is started, by name of the file. */
const ways = {
  alone: [{}],
  peers: [1, 2, 3].map((nodeId) => ({ nodeId, peers })),
  joined: [1, 2, 3].map((id) => ({
    ...(id === 1 ? { bootstrap: true } : { join: addressOf(1, 7946) }),
    nodeId: id,
    peerAddress: addressOf(id, 2380),
    gossipAddress: addressOf(id, 7946),
    gossipPreset: 'local',
  })),
};

const work = mkdtempSync(join(tmpdir(), 'kvorum-fixtures-'));
for (const [way, optionsOf] of Object.entries(ways)) {
  const network = new MemoryNetwork(createRealEnv({ log: silentLog }).clock);
  const start = (options, at) => {
    const env = { ...createRealEnv({ log: silentLog }), network: network.host(`10.0.0.${at + 1}`) };
    return startNode({ ...common, ...options, dataDir: join(work, way, `${at + 1}`) }, { env });
  };
  const startAll = async () => {
    const nodes = await Promise.all(optionsOf.map(start));
    await Promise.all(nodes.map((node) => node.ready(20_000)));
    while (nodes[0].status().members.filter(({ membership }) => membership === 'voter').length < nodes.length) {
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    return nodes;
  };
  const first = await startAll();
  for (let i = 0; i < 20; i += 1) await first[0].put(`key-${i % 10}`, `value-${i}`);
  await first[0].delete('key-7');
  const { id } = await first[0].kv.openSession();
  const text = new TextEncoder();
  const session = { id, sequence: 1, firstUnacknowledged: 1 };
  await first[0].kv.put(text.encode('once'), text.encode('x'), { session });
  await Promise.all(first.map((node) => node.close()));
  const nodes = await startAll();
  for (let i = 0; i < 5; i += 1) await nodes[0].put(`late-${i}`, `${i}`);
  writeFixture(join('clusters', way), { session: id, files: readDataFiles(join(work, way)) });
  await Promise.all(nodes.map((node) => node.close()));
}
rmSync(work, { recursive: true });
