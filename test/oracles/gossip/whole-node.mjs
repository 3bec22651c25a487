// A whole node, as started by `kvorum serve`, as a member of a mixed cluster.
import assert from 'node:assert/strict';
import { startNode } from '../../../packages/server/dist/node/start.js';
import { freePorts } from '../../../packages/server/dist/testing/free-ports.js';
import { until as pollUntil } from '../../lib/cluster.mjs';

/**
 * Starts it in memory, with its own cluster, and ends it with the test. `alive`: the number of living members that it
 * sees by gossip.
 */
export async function startWholeNode(t, gossipProtocol) {
  const [port] = await freePorts(1);
  const addresses = { peerAddress: '127.0.0.1:0', clientAddress: '127.0.0.1:0', gossipAddress: `127.0.0.1:${port}` };
  const node = await startNode({
    ...addresses,
    storage: 'memory',
    bootstrap: true,
    gossipPreset: 'local',
    gossipProtocol,
  });
  t.after(() => node.close());
  await node.ready();
  const alive = async () => {
    const text = await (await fetch(`http://${node.clientAddress}/metrics`)).text();
    return Number(/kvorum_gossip_members\{state="alive"\} (\d+)/.exec(text)?.[1]);
  };
  return { node, alive, port };
}

/** Waits until `probe` returns `wanted`. */
export async function until(probe, wanted, what) {
  const isSo = await pollUntil(30_000, async () => ((await probe()) === wanted ? true : undefined));
  assert.ok(isSo, `waited in vain for ${what}`);
}
