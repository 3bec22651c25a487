import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fakeMember } from '../../membership/testing/fake-cluster-service.js';
import { FakeCluster } from '../testing/fake-cluster.js';
import { ReplicaReports } from './replica-reports.js';

const members = [1, 2, 3].map((nodeId) => fakeMember(nodeId));

test('callers that arrive during a call share the next one', async () => {
  const cluster = new FakeCluster([1, 2, 3]);
  const reports = new ReplicaReports(cluster.partsOf(1));
  const answers = await Promise.all(Array.from({ length: 100 }, () => reports.ask(members)));
  assert.ok(answers.every(({ size }) => size === 3));
  assert.equal(cluster.calls, 4);
  await reports.ask(members);
  assert.equal(cluster.calls, 6);
});

test('a node without a connection is not asked', async () => {
  const cluster = new FakeCluster([1, 2, 3]);
  cluster.dead.add(3);
  const answers = await new ReplicaReports(cluster.partsOf(1)).ask(members);
  assert.deepEqual([[...answers.keys()], cluster.calls], [[1, 2], 1]);
});
