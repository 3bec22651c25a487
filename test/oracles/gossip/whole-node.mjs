// A whole node, as started by `kvorum serve`, as a member of a mixed cluster.
import { startServer } from '../../../packages/server/dist/node/start.js';
import { freePorts } from '../../../packages/server/dist/testing/free-ports.js';

/** For news to reach another member. */
export const GOSSIP_WAIT = { timeoutMs: 30_000 };

/**
 * Starts it in memory, with its own cluster, and ends it with the test. `alive`: the number of living members that it
 * sees by gossip.
 */
export async function startWholeNode(t, gossipProtocol) {
  const [port] = await freePorts(1);
  const addresses = { peerAddress: '127.0.0.1:0', clientAddress: '127.0.0.1:0', gossipAddress: `127.0.0.1:${port}` };
  const node = await startServer({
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
