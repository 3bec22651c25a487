import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wantedVotersFor } from '../options/voters.js';
import { firstRegistry, minimumVotersOf } from './first-registry.js';

const rowOf = (nodeId: number) => {
  const introduction = { peerAddress: `n${nodeId}:2380`, clientAddress: '', zone: '', version: '1' };
  return { nodeId, incarnation: `${nodeId}`.padStart(16, '0'), ...introduction };
};

test('the first registry has all initial nodes, which are its first voters', () => {
  const { cluster, nodes } = firstRegistry({
    name: 'kvorum',
    wantedVoters: 5,
    expectedNodes: 1,
    nodes: [1, 2, 3, 4].map(rowOf),
  });
  assert.deepEqual(cluster, {
    format: 1,
    name: 'kvorum',
    wantedVoters: 5,
    firstVoters: [1, 2, 3, 4],
    minimumVoters: 0,
  });
  assert.deepEqual(nodes[1], { ...rowOf(2), state: 'active' });
  assert.equal(nodes.length, 4);
});

test('at least as many voters are wanted as create the cluster, up to the limit', () => {
  assert.deepEqual([1, 2, 3, 4, 5, 7, 9].map(wantedVotersFor), [1, 3, 3, 5, 5, 7, 7]);
});

test('clients can write when an odd number of the expected nodes votes; a single node does not wait', () => {
  const expected = [1, 2, 3, 4, 5].map((nodes) => minimumVotersOf(nodes, 3));
  assert.deepEqual(expected, [0, 0, 3, 3, 3]);
});
