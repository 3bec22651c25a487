/** Fills one node with keys until it refuses them, and restarts it: the figures for planning memory. */
import { createHash } from 'node:crypto';
import { connect } from '../../packages/client/dist/index.js';
import { LimitedNodes, ROOT } from './limited-nodes.mjs';

const MEBIBYTES = 512;
const VALUE = 'v'.repeat(100);

/** Resolves with whether the node stayed within its memory. */
export async function measureCapacity({ keyBytes, flags }, onStarted) {
  const cluster = new LimitedNodes();
  onStarted(() => cluster.close());
  await cluster.create(1, MEBIBYTES, flags);
  const kv = await connect(cluster.addresses, { ...ROOT, timeoutMs: 30_000 });
  // In random order, which fills the pages of the index least.
  const keyOf = (number) => createHash('sha1').update(String(number)).digest('hex').padEnd(keyBytes).slice(0, keyBytes);
  let keys = 0;
  try {
    for (; cluster.peak.own <= MEBIBYTES; keys += 1_000)
      await kv.setMany(Array.from({ length: 1_000 }, (_, at) => [keyOf(keys + at), VALUE]));
  } catch (error) {
    if (error.code !== 'NO_SPACE') throw error;
  } finally {
    await kv.close();
  }
  const [, counted] = /kvorum_memory_used_bytes\{part="data"\} (\d+)/.exec(await cluster.ask('GET', '/metrics'));
  await cluster.restart();
  await cluster.close();
  const { own } = cluster.peak;
  console.log(
    `${keys} keys fit into ${MEBIBYTES} MiB; each counts ${Math.round(counted / keys)} bytes; peak ${own} MiB`,
  );
  return own <= MEBIBYTES;
}
