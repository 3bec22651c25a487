// What the dashboard says about an action before it is confirmed.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { actionsFor, consequenceOf, questionOf } from '../../packages/dashboard/dist/node-actions.js';
import { fakeHealth, fakeMember } from '../../packages/server/dist/membership/testing/fake-cluster-service.js';

test('on Kubernetes, the dialog says what happens to the pod', () => {
  const nodes = [1, 2, 3].map((nodeId) => ({ ...fakeMember(nodeId), isAlive: true }));
  const textOf = (name, runner) => consequenceOf({ name, node: nodes[2] }, nodes, { runner, actions: [] });
  for (const [name, pod] of [
    ['stop', ' Kubernetes starts its pod again.'],
    ['kill', ' Kubernetes starts its pod again.'],
    ['remove', ' still exists, it then joins as a new node.'],
  ])
    assert.deepEqual(
      [textOf(name, 'kubernetes').includes(pod), textOf(name, 'demo').includes(pod)],
      [true, false],
      name,
    );
});

test('without a leader, a node can only be started, stopped and killed', () => {
  const runner = { runner: 'demo', actions: ['start', 'stop', 'kill', 'add'] };
  const offered = (leader) => {
    const nodes = [1, 2].map((nodeId) => ({ ...fakeMember(nodeId), isLeader: nodeId === leader, isAlive: true }));
    return actionsFor(nodes[1], nodes, runner);
  };
  assert.deepEqual(offered(1), ['transfer-leader', 'stop', 'kill', 'remove']);
  assert.deepEqual(offered(undefined), ['stop', 'kill']);
});

test('the dialog heading is a complete question', () => {
  const questions = ['transfer-leader', 'stop'].map((name) => questionOf({ name, node: fakeMember(3) }));
  assert.deepEqual(questions, ['Make node 3 the leader?', 'Stop node 3?']);
  assert.equal(questionOf({ name: 'add', node: undefined }), 'Add a node?');
});

test('the dialog promises a replacement only if the cluster would accept the learner', () => {
  const hung = { problems: [{ code: 'DISK_HUNG', message: '' }] };
  const withLearner = (member, health) => [
    ...[1, 2, 3].map((nodeId) => ({ ...fakeMember(nodeId), health: fakeHealth(nodeId) })),
    { ...fakeMember(4, { membership: 'learner', ...member }), health: fakeHealth(4, health) },
  ];
  for (const name of ['remove', 'retire']) {
    const textOf = (nodeId, nodes) => consequenceOf({ name, node: nodes[nodeId - 1] }, nodes, {});
    assert.match(textOf(3, withLearner()), /A learner becomes a voter in its place/);
    assert.match(textOf(4, withLearner()), /It is not a voter/);
    assert.match(textOf(3, withLearner({ pin: 'learner' })), /No learner can replace/);
    for (const health of [hung, { error: 'connection refused' }, { lagEntries: 5_000 }])
      assert.match(textOf(3, withLearner({}, health)), /No learner can replace/);
  }
});

test('the dialog counts the replicas that a removal moves', () => {
  const nodes = [1, 2, 3, 4].map((nodeId) => fakeMember(nodeId, { membership: nodeId < 4 ? 'voter' : 'learner' }));
  const shards = [[2, 3, 4], [4], [1]].map((replicas) => ({ replicas, hasMajority: true }));
  const said = consequenceOf({ name: 'remove', node: nodes[3] }, nodes, {}, [{ name: 'a', state: 'active', shards }]);
  assert.match(said, /First, other nodes take over its 2 replicas of keyspaces\.$/);
});
