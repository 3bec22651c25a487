import assert from 'node:assert/strict';
import { createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { createRealEnv } from '../../env/real-env.js';
import { silentLog } from '../../env/silent-log.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { callPeer } from '../../transport/calls/call-peer.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import type { PeersPart } from '../cluster-parts.js';
import { fetchStats, fetchWithClock } from './fetch-stats.js';
import type { NodeAnswer } from './diagnose.js';

const identity = { nodeId: 1, incarnation: '', clusterId: '', clusterName: 'test', epoch: 1 };
const self = {
  ...identity,
  wantedVoters: 3,
  firstSettings: {},
  deadNodeGraceMs: 600_000,
  areRightsOn: () => false,
  hasRegistry: () => true,
  stats: () => assert.fail(),
  history: () => assert.fail(),
  metNodes: () => [],
};

/** What node 1 learns about node 2 if its call ends like this. */
function ask(send: () => Promise<Uint8Array>): Promise<NodeAnswer> {
  const peers: PeersPart = {
    isConnected: () => false,
    gossipOf: () => undefined,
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

test('health waits longer for a node only while it is connected, and never beyond a given limit', async () => {
  const never = Number.POSITIVE_INFINITY;
  for (const [timeoutMs, connectedMs, answerMs, expected] of [
    [undefined, never, 5_900, '5900: its answer'],
    [undefined, never, 6_100, '6000: no answer in time'],
    [undefined, 3_000, never, '3000: no answer in time'],
    [undefined, 500, 1_900, '1900: its answer'],
    [undefined, 500, never, '2000: no answer in time'],
    [undefined, 0, 2_100, '2000: no answer in time'],
    [2_000, never, 2_100, '2000: no answer in time'],
  ] as const) {
    const clock = new ManualClock();
    const peers: PeersPart = {
      isConnected: () => clock.nowMs() < connectedMs,
      gossipOf: () => undefined,
      async call(_nodeId, _call, _request, limitMs) {
        await new Promise<void>((resolve) => clock.setTimer(Math.min(answerMs, limitMs), resolve));
        throw new PeerCallError(answerMs < limitMs ? 'BUSY' : 'TIMEOUT', 'its answer', true);
      },
    };
    const outcome = fetchWithClock({ clock, self, peers }, { nodeId: 2, incarnation: '' }, timeoutMs).then(
      (answer) => `${clock.nowMs()}: ${'error' in answer ? answer.error : 'stats'}`,
    );
    while (clock.nowMs() < 7_000) {
      clock.advance(100);
      await new Promise(setImmediate);
    }
    assert.deepEqual([await outcome, clock.timerCount], [expected, 0]);
  }
});
