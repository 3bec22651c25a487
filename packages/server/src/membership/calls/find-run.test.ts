import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLog } from '../../env/silent-log.js';
import { CallListener } from '../../transport/calls/call-listener.js';
import { PeerPort } from '../../transport/peer-port.js';
import { Cluster } from '../../transport/testing/cluster.js';
import { runCall } from './call-table.js';
import { findRun } from './find-run.js';
import { type AnswerCall, answerCall, routeCalls } from './peer-calls.js';

const [OWN, OTHER] = ['1'.repeat(16), '2'.repeat(16)];

async function found(...calls: [string, AnswerCall][]): Promise<string | undefined> {
  const cluster = new Cluster(0);
  const env = { clock: cluster.clock, log: silentLog, network: cluster.network.host('a') };
  const port = await PeerPort.open(env.network, { host: 'a', port: 1 });
  new CallListener({ env, port, onCall: routeCalls(new Map(calls)) });
  return (await Promise.all([findRun(env, 'a:1', OWN), cluster.pass(1_100)]))[0];
}

test('only a process with the same data directory counts', async () => {
  assert.equal(await found(answerCall(runCall, () => ({ incarnation: OWN, runId: 'x' }))), 'x');
  assert.equal(await found(answerCall(runCall, () => ({ incarnation: OTHER, runId: 'x' }))), undefined);
  assert.equal(await found([runCall.name, () => new Promise(() => {})]), undefined);
  assert.equal(await found(), undefined);
});
