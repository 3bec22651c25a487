// What the dashboard says about an action before it is confirmed.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { actionsFor, consequenceOf, questionOf } from '../../packages/dashboard/dist/actions.js';
import { fakeMember } from '../../packages/server/dist/membership/testing/fake-cluster-service.js';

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

test('the dialog says what a removal does to the quorum', () => {
  const voters = [1, 2, 3].map((nodeId) => ({ ...fakeMember(nodeId), isAlive: nodeId !== 3 }));
  const all = [...voters, { ...fakeMember(4, { membership: 'learner' }), isAlive: true }];
  for (const name of ['remove', 'retire']) {
    const textOf = (nodeId, nodes) => consequenceOf({ name, node: nodes[nodeId - 1] }, nodes, {});
    assert.match(textOf(3, voters), /has 2 of 3 voters running, and needs 2\. No learner can replace/);
    assert.match(textOf(2, all), /then has 2 of 3 voters running, and needs 2/);
    assert.match(textOf(3, all), /then has 3 of 3 voters running, and needs 2/);
    assert.match(textOf(4, all), /still has 2 of 3 voters running, and needs 2/);
  }
});

test('the dialog counts the replicas that a removal moves', () => {
  const nodes = [1, 2, 3, 4].map((nodeId) => fakeMember(nodeId, { membership: nodeId < 4 ? 'voter' : 'learner' }));
  const shards = [[2, 3, 4], [4], [1]].map((replicas) => ({ replicas }));
  const said = consequenceOf({ name: 'remove', node: nodes[3] }, nodes, {}, [{ name: 'a', state: 'active', shards }]);
  assert.match(said, /First, other nodes take over its 2 replicas of keyspaces\.$/);
});
