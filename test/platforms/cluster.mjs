/** Three nodes and the command on another platform keep every write through `kill -9`, a backup and a restore. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@kvorum/client';
import { mustRun } from '../../scripts/lib/run.mjs';
import { Cluster } from '../lib/cluster.mjs';
import { loopbackPlaces } from '../lib/places.mjs';

const KEYS_PER_ROUND = 100;
/** An emulated node is many times slower. */
const PATIENCE_MS = 60_000;
const SLOW = ['--heartbeat-ms', '500', '--election-timeout-ms', '3000'];

/** `folder` has the installed package. Resolves with a summary. */
export async function runCluster(platform, node, folder) {
  const script = join(folder, 'node_modules/kvorum/lib/bin.js');
  const kvorum = (...args) => mustRun(node, [script, ...args], { cwd: folder, timeout: 5 * PATIENCE_MS });
  const ended = [];
  const cluster = new Cluster({ root: folder, onEnded: (text) => ended.push(text) });
  const command = [node, script];
  const nodes = await cluster.addStatic({ flags: SLOW, optionsOf: () => ({ command }) });
  const start = (some) => Promise.all(some.map(async (one) => assert.ok(await one.start(), ended.join('\n'))));
  const written = new Map();
  try {
    await start(nodes);
    await writeAndVerify(nodes, written);
    assert.match(readFileSync(`/proc/${nodes[0].pid}/maps`, 'utf8'), new RegExp(`@lmdb/.*${platform}`));
    const leader = await leaderOf(nodes);
    await leader.kill();
    await writeAndVerify(nodes, written);

    await cluster.kill();
    await start(nodes);
    await writeAndVerify(nodes, written);
    await kvorum('backup', 'backup', '--endpoints', leader.address, '--timeout', `${PATIENCE_MS}ms`);
    assert.deepEqual(await Promise.all(nodes.map((one) => one.stop())), [0, 0, 0]);

    const [place] = await loopbackPlaces(1);
    const restored = cluster.add({ id: 'restored', place, flags: SLOW, command });
    await kvorum('restore', 'backup', '--data-dir', cluster.dataDir(restored.id));
    // The second start shows that the directory can move to this machine's platform.
    for (const change of [{}, { command: undefined }]) {
      restored.change(change);
      await start([restored]);
      await writeAndVerify([restored], written);
      assert.equal(await restored.stop(), 0);
    }
    assert.deepEqual(ended, []);
  } finally {
    await cluster.close({ keepsData: true });
  }
  const version = (await mustRun(node, ['--version'])).trim();
  return `${platform}, Node.js ${version}: no write is lost after kill -9 of the leader and of all nodes, and a restore`;
}

/** Writes more keys, of up to several pages. Then each running node must have exactly all written keys. */
async function writeAndVerify(nodes, written) {
  const addresses = nodes.flatMap(({ address }) => address ?? []);
  const client = await connect(addresses, { timeoutMs: PATIENCE_MS, connectTimeoutMs: PATIENCE_MS });
  const added = Array.from({ length: KEYS_PER_ROUND }, (_, at) => [`k${written.size + at}`, `${at}é`.repeat(at * 30)]);
  await Promise.all(added.map(([key, value]) => client.set(key, value))).finally(() => client.close());
  for (const [key, value] of added) written.set(key, value);
  for (const address of addresses) {
    const lines = await get(address, `/kv/?prefix=k&limit=1000&timeout=${PATIENCE_MS}`);
    const items = lines.split('\n').map((line) => JSON.parse(line));
    assert.deepEqual(new Map(items.map(({ key, value }) => [key, value])), written);
  }
}

async function leaderOf(nodes) {
  const { members } = JSON.parse(await get(nodes[0].address, '/cluster/members'));
  return nodes[members.find(({ isLeader }) => isLeader).nodeId - 1];
}

async function get(address, path) {
  const response = await fetch(`http://${address}${path}`);
  const text = await response.text();
  assert.ok(response.ok, text);
  return text.trim();
}
