import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EMPTY_REGISTRY } from '../registry/registry.js';
import { NodePeers } from './peers.js';
import { version } from './version.js';

test('each node is listed with zone, version and role in the keyspace, if known', () => {
  const addresses = new Map([4, 3, 2].map((nodeId) => [nodeId, { host: `n${nodeId}`, port: 1 }]));
  const introduction = { clientAddress: 'b:2', zone: 'south', version: '9.9.9', protocolMax: 3 };
  const peers = new NodePeers({
    data: { nodeId: 1, peerAddress: 'n1:1' },
    options: { zone: 'north', advertiseClientAddress: undefined },
    directory: { peers: () => addresses, lookup: () => undefined },
    registry: { local: () => EMPTY_REGISTRY },
    ports: {
      clientAddress: 'a:2',
      transport: {
        isConnected: (nodeId) => nodeId === 2,
        introductionOf: (nodeId) => (nodeId === 2 ? introduction : undefined),
        obstacleTo: () => undefined,
        roundTripMs: () => undefined,
      },
    },
  });
  const members = peers.members(2, {
    voters: [2],
    votersOutgoing: [1],
    learners: [3],
    learnersNext: [1],
    autoLeave: true,
  });
  const shown = members.map(({ nodeId, zone, version: of, membership, isLeader }) => [
    nodeId,
    zone,
    of,
    membership,
    isLeader,
  ]);
  assert.deepEqual(shown, [
    [1, 'north', version, 'voter', false],
    [2, 'south', '9.9.9', 'voter', true],
    [3, '', '', 'learner', false],
    [4, '', '', 'none', false],
  ]);
});
