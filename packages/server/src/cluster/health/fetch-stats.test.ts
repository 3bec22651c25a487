import assert from 'node:assert/strict';
import { createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { createRealEnv } from '../../env/real-env.js';
import { silentLog } from '../../env/silent-log.js';
import { callPeer } from '../../transport/calls/call-peer.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import type { PeersPart } from '../cluster-parts.js';
import { fetchStats } from './fetch-stats.js';
import type { NodeAnswer } from './diagnose.js';

/** What node 1 learns about node 2 if its call ends like this. */
function ask(send: () => Promise<Uint8Array>): Promise<NodeAnswer> {
  const identity = { nodeId: 1, incarnation: '', clusterId: '', clusterName: 'test', epoch: 1 };
  const self = {
    ...identity,
    wantedVoters: 3,
    firstSettings: {},
    areRightsOn: () => false,
    hasRegistry: () => true,
    stats: () => assert.fail(),
    history: () => assert.fail(),
    metNodes: () => [],
  };
  const peers: PeersPart = {
    isConnected: () => false,
    gossipOf: () => undefined,
    featureLevelOf: () => undefined,
    call: async (_, call) => call.answer.decode(await send()),
  };
  return fetchStats({ self, peers }, { nodeId: 2, incarnation: '' }, 50);
}

test('a machine without a listening process is different from a silent one', async () => {
  const env = createRealEnv({ log: silentLog });
  const sockets: Socket[] = [];
  const silent = createServer((socket) => sockets.push(socket.on('error', () => undefined)));
  await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
  const address = silent.address();
  const port = typeof address === 'object' && address !== null ? address.port : assert.fail();
  const call = () => callPeer(env, { host: '127.0.0.1', port }, { name: 'health', body: new Uint8Array() }, 50);
  assert.deepEqual(await ask(call), { error: 'no answer in time', absence: 'unheard' });
  for (const socket of sockets) socket.destroy();
  await new Promise((resolve) => silent.close(resolve));
  assert.deepEqual(await ask(call), { error: 'connection refused', absence: 'stopped' });
});

test('why a node did not answer, in words', async () => {
  for (const [code, answer] of [
    ['UNREACHABLE', { error: 'unreachable', absence: 'unheard' }],
    ['CONNECTION_LOST', { error: 'connection lost' }],
    ['UNKNOWN_CALL', { error: 'its version is too old' }],
    ['BUSY', { error: 'as thrown' }],
  ] as const) {
    assert.deepEqual(await ask(() => Promise.reject(new PeerCallError(code, 'as thrown', false))), answer);
  }
});
