import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { ignorePauses } from '@kvorum/grpc/internal/node/testing/ignore-pauses.js';
import { KvorumError } from '@kvorum/protocol';
import { fakeMember } from '@kvorum/server/internal/membership/testing/fake-cluster-service.js';
import { startTestApi } from '@kvorum/server/internal/api/http/testing/test-api.js';
import { ordinalOf } from '@kvorum/server/internal/membership/pods.js';
import { votersOf } from '../client/pods.js';
import { exitCodes } from '../exit-codes.js';
import { type Ran, run } from '../testing/run.js';

/** A cluster of five pods. `given` changes the node of a pod. Node ids are one higher than the pods' ordinals. */
async function fivePods(context: TestContext, given: Readonly<Record<number, object>> = {}, wantedVoters = 5) {
  const api = await startTestApi(context);
  const members = [0, 1, 2, 3, 4].map((pod) =>
    fakeMember(pod + 1, { peerAddress: `kvorum-${pod}.kvorum-peers.shop.svc:2380`, ...given[pod] }),
  );
  api.cluster.view = { ...api.cluster.view, wantedVoters, members };
  const scale = (...args: string[]): Promise<Ran> => run(['scale', ...args, '-e', `127.0.0.1:${api.port}`]);
  return { scale, asked: api.cluster.asked, cluster: api.cluster };
}

test('scale: lowers the number of voters first, then replaces voters; learners are pinned before that', async (t) => {
  const { scale, asked } = await fivePods(t, { 4: { membership: 'learner' } });
  const { code, out } = await scale('3', '--voters', '5');
  assert.deepEqual([code, out], [0, 'voters: 3\nnode 5 is now a learner\nnode 4 is now a learner\n']);
  assert.deepEqual(asked, [
    ['setWantedVoters', 3],
    ['demote', 5, 60_000],
    ['demote', 4, 60_000],
  ]);
});

test('scale with keyspaces pins all surplus nodes first, then waits for as long as replicas move', async (t) => {
  ignorePauses(t);
  const { scale, asked, cluster } = await fivePods(t, {}, 3);
  const size = { keys: 0, bytes: 0, historyBytes: 0, movesLeft: 0, toleratedFailures: 1, isSharded: false, shards: [] };
  cluster.keyspaces.list = async () => [{ name: 'a', state: 'active', wantedReplicas: 3, ...size }];
  cluster.demote = async (nodeId, timeoutMs) => {
    asked.push([nodeId, timeoutMs]);
    if (asked.length < 5) throw new KvorumError('TIMEOUT', 'moving', { field: 'timeout', mayHaveHappened: true });
  };
  const { code, out } = await scale('3');
  assert.deepEqual([code, out], [0, 'voters: 3\nnode 4 is now a learner\nnode 5 is now a learner\n']);
  assert.deepEqual(asked.map(String), ['4,1', '5,1', '4,60000', '4,60000', '4,60000', '5,60000']);
  asked.length = 0;
  assert.equal((await scale('3', '--timeout', '900')).code, exitCodes.outcomeUnknown.code);
  assert.deepEqual(asked.map(String), ['4,1', '5,1', '4,900']);
});

test('scale changes nothing without room for all surplus nodes, but goes on with --gone, and for a user who may not ask', async (t) => {
  const gone = { isConnected: false };
  const { scale, asked, cluster } = await fivePods(t, { 3: gone, 4: gone });
  cluster.roomWithout = async (...ids: unknown[]) => ({ hasRoom: false, summary: `no room for ${ids}`, notes: [] });
  const { code, err } = await scale('3');
  assert.deepEqual([code, asked], [exitCodes.failed.code, []]);
  assert.equal(
    err,
    'kvorum: nothing was changed, because no room for 4,5. Keep more pods, or first give them more room\n',
  );
  cluster.roomWithout = () => Promise.reject(new KvorumError('PERMISSION_DENIED', 'denied'));
  assert.equal((await scale('3')).code, 0);
  cluster.roomWithout = () => assert.fail();
  assert.equal((await scale('3', '--gone')).code, 0);
});

test('scale: new pods change nothing before they exist, and get votes afterwards', async (t) => {
  const { scale, asked } = await fivePods(t, {}, 3);
  assert.equal((await scale('5', '--voters', '5')).code, 0);
  assert.deepEqual(asked, []);
  assert.equal((await scale('5', '--voters', '5', '--gone')).out, 'voters: 5\n');
  assert.deepEqual(asked, [['setWantedVoters', 5]]);
});

test('scale keeps auto, also after a refusal, and changes it only when asked', async (t) => {
  const { scale, asked, cluster } = await fivePods(t);
  const votersSetBy = async (...args: string[]) => {
    asked.length = 0;
    await scale(...args);
    return asked.flatMap(([name, value]) => (name === 'setWantedVoters' ? [value] : []));
  };
  assert.deepEqual(await votersSetBy('5', '--voters', 'auto'), []);
  assert.deepEqual(await votersSetBy('5', '--voters', 'auto', '--gone'), [5, 'auto']);
  assert.deepEqual(await votersSetBy('5', '--gone'), []);
  assert.deepEqual(await votersSetBy('3'), [3, 'auto']);
  cluster.demote = () => Promise.reject(new KvorumError('MEMBERSHIP_REFUSED', 'no'));
  assert.deepEqual(await votersSetBy('1'), [1, 'auto']);
  assert.deepEqual(await votersSetBy('5', '--voters', '1', '--gone'), [1]);
});

test('scale --gone removes members without pods, but none that is only down', async (t) => {
  const gone = { isConnected: false, gossip: 'dead', membership: 'learner' };
  const { scale, asked } = await fivePods(t, { 1: { isConnected: false }, 3: gone, 4: gone }, 3);
  const { out } = await scale('3', '--gone', '--timeout', '5000', '--json');
  assert.deepEqual(JSON.parse(out), { wantedVoters: 3, demoted: [], removed: [4, 5] });
  assert.deepEqual(asked, [
    ['remove', 4, 5000],
    ['remove', 5, 5000],
  ]);
});

test('scale --gone does not remove a running node, which would join again', async (t) => {
  const { scale, asked } = await fivePods(t);
  const { code, err } = await scale('4', '--gone', '--timeout', '100');
  assert.equal(code, exitCodes.failed.code);
  assert.match(err, /node 5 \(kvorum-4\.kvorum-peers\.shop\.svc:2380\) still runs/);
  assert.deepEqual(asked, []);
});

test('scale 0 changes nothing, so the cluster can start again', async () => {
  const { code, out } = await run(['scale', '0', '-e', '127.0.0.1:1']);
  assert.deepEqual(
    [code, out],
    [0, 'nothing to prepare for 0 pods: the cluster keeps all members, and continues when the pods start again\n'],
  );
});

test('scale refuses a wrong name of the StatefulSet', async (t) => {
  const { scale, asked } = await fivePods(t);
  const { code, err } = await scale('3', '--statefulset', 'kv');
  assert.equal(code, exitCodes.usage.code);
  assert.match(err, /no member belongs to the StatefulSet kv: check --statefulset; the members are kvorum-0\./);
  assert.deepEqual(asked, []);
});

test('the number of voters for a number of pods, and the pod of a node', () => {
  const of = (pods: number, voters: number): number => votersOf({ name: 'kvorum', pods, voters });
  assert.deepEqual([of(1, 3), of(2, 3), of(3, 3), of(4, 5), of(5, 5), of(9, 3)], [1, 1, 3, 3, 5, 3]);
  const ordinals = ['kvorum-12.peers:2380', 'kvorum-0:2380', 'kvorum-peers:2380', 'kvorum-1x.a:1', '10.0.0.1:2380', ''];
  assert.deepEqual(
    ordinals.map((peerAddress) => ordinalOf({ peerAddress }, 'kvorum')),
    [12, 0, undefined, undefined, undefined, undefined],
  );
});
