import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLog } from '../../env/silent-log.js';
import { CallListener } from '../../transport/calls/call-listener.js';
import { PeerPort } from '../../transport/peer-port.js';
import { Cluster } from '../../transport/testing/cluster.js';
import { healthCall, runCall } from './call-table.js';
import { findRun } from './find-run.js';
import { type AnswerCall, answerCall, encodeBody, routeCalls } from './peer-calls.js';

const [OWN, OTHER] = ['1'.repeat(16), '2'.repeat(16)];

async function found(...calls: [string, AnswerCall][]): Promise<string | undefined> {
  const cluster = new Cluster(0);
  const env = { clock: cluster.clock, log: silentLog, network: cluster.network.host('a') };
  const port = await PeerPort.open(env.network, { host: 'a', port: 1 });
  new CallListener({ env, port, onCall: routeCalls(new Map(calls)) });
  return (await Promise.all([findRun(env, 'a:1', OWN), cluster.pass(1_100)]))[0];
}

function oldNode(incarnation: string): [string, AnswerCall] {
  const state = { isReady: true, role: 'leader', appliedIndex: 1, lastIndex: 1, warnings: [] };
  return [healthCall.name, async () => encodeBody({ nodeId: 1, incarnation, clusterId: OTHER, ...state })];
}

test('only a process with the same data directory counts', async () => {
  assert.equal(await found(answerCall(runCall, () => ({ incarnation: OWN, runId: 'x' }))), 'x');
  assert.equal(await found(answerCall(runCall, () => ({ incarnation: OTHER, runId: 'x' }))), undefined);
  assert.equal(await found([runCall.name, () => new Promise(() => {})]), undefined);
});

test('an older version is known by its health, but not while it only says that it is starting', async () => {
  assert.equal(await found(oldNode(OWN)), '');
  assert.equal(await found(oldNode(OTHER)), undefined);
  assert.equal(await found(), undefined);
});
