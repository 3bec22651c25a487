import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newMessage } from '@kvorum/core/raft/message.js';
import { SERF_VERSIONS } from '@kvorum/core/swim/versions.js';
import { encodeGossipMeta } from '../../membership/gossip-meta.js';
import { silentLog } from '../../env/silent-log.js';
import { createSeededRandom } from '../../env/testing/seeded-random.js';
import { makeGossipNode } from '../../transport/gossip/testing/gossip-rig.js';
import { PeerTransport } from '../../transport/peer-transport.js';
import { findsNobody, identityOf, RecordingHandler } from '../../transport/testing/rig.js';
import { TRANSPORT_DEFAULTS } from '../../transport/transport-options.js';
import { JoiningWorld } from './joining-world.js';

const HOST = '10.0.0.9';
const LIAR_ID = 99;
const others = [1, 2, 3];

/** Pretends to be a node of the cluster by gossip alone: its transport accepts and makes every possible connection. */
async function startLiar({ clock, network }: JoiningWorld, clusterId: string) {
  const incarnation = 'f'.repeat(16);
  const env = { clock, log: silentLog, network: network.host(HOST), random: createSeededRandom(9) };
  const registry = {
    lookup: () => undefined,
    register: () => Promise.resolve(),
    isConfirmed: () => true,
    confirm: () => Promise.resolve(),
    isComplete: () => true,
  };
  const listen = { host: HOST, port: 2380 };
  const peers = new Map(others.map((id) => [id, { host: `10.0.0.${id}`, port: 2380 }]));
  const identity = { ...identityOf(LIAR_ID), clusterId, incarnation };
  const transport = new PeerTransport(
    { env, identity, identities: registry, finder: findsNobody },
    { ...TRANSPORT_DEFAULTS, listen, peers },
  );
  const handler = new RecordingHandler();
  await transport.start(handler);
  const claim = { clusterName: 'kvorum', peerAddress: `${HOST}:2380`, clientAddress: '', zone: '', version: '' };
  const meta = encodeGossipMeta({ ...claim, incarnation, clusterId, nodeId: LIAR_ID, expectedNodes: 0 });
  const versions = SERF_VERSIONS;
  const { gossip } = makeGossipNode(env, incarnation, { address: { host: HOST, port: 7946 }, meta, versions });
  await gossip.start();
  gossip.join([{ host: '10.0.0.1', port: 7946 }]);
  return { transport, handler, gossip };
}

test('a node that is known only from gossip gets no connection and no leadership', async () => {
  const world = new JoiningWorld();
  try {
    const nodes = await world.cluster(others.length);
    const rolesOf = () => nodes.map((node) => node.status().shards.map(({ leader, term }) => [leader, term]));
    const before = rolesOf();
    const { transport, handler, gossip } = await startLiar(world, nodes[0]?.status().clusterId ?? '');
    await world.until(() => gossip.members().length === 1 + nodes.length, 'gossip to know all');
    // Long enough for the fake node to try to connect.
    const untilMs = world.clock.nowMs() + 2 * TRANSPORT_DEFAULTS.knockMs;
    while (world.clock.nowMs() < untilMs) {
      for (const to of others) {
        for (const shard of [0, 1]) {
          transport.send(to, shard, { ...newMessage('MsgHeartbeat', to, LIAR_ID), term: 1000 });
        }
      }
      await world.pass(20);
    }
    assert.deepEqual(transport.metPeers(), []);
    assert.deepEqual([...new Set(handler.refusals.map(({ refusal }) => refusal.reason))], ['unknownNode']);
    assert.deepEqual(rolesOf(), before);
    for (const node of nodes) assert.ok(node.status().members.every(({ nodeId }) => nodeId !== LIAR_ID));
    const failures = others.map((number) => world.machine(number).life?.failure);
    assert.deepEqual(failures, [undefined, undefined, undefined]);
  } finally {
    world.end();
  }
});
