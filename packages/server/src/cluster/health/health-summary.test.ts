import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fakeHealth } from '../../membership/testing/fake-cluster-service.js';
import { summaryOf } from './health-summary.js';

const [one, two, three] = [fakeHealth(1), fakeHealth(2), fakeHealth(3)];
const starting = fakeHealth(3, { isReady: false });

for (const [status, toleratedFailures, nodes, voters, summary] of [
  ['ok', 1, [one, two, three], 3, 'The cluster is healthy. It keeps working if one voter fails.'],
  ['ok', 2, [one, two, three], 5, 'The cluster is healthy. It keeps working if up to 2 voters fail.'],
  ['ok', 1, [one, two, starting], 3, 'The cluster works. It keeps working if one voter fails.'],
  [
    'ok',
    0,
    [one],
    1,
    'The cluster is healthy. The cluster has only one voter. With three voters, it would survive the failure of one.',
  ],
  [
    'ok',
    0,
    [one, two],
    1,
    'The cluster is healthy. The cluster has only one voter. With three voters, it would survive the failure of one.',
  ],
  [
    'degraded',
    0,
    [one, two, starting],
    3,
    'The cluster works, but needs attention. If one more voter fails, the cluster goes down.',
  ],
  ['degraded', 1, [one, two, three], 3, 'The cluster works, but needs attention. It keeps working if one voter fails.'],
  ['down', 0, [one], 3, 'The cluster is down: it serves no reads or writes.'],
] as const) {
  test(`summary: ${summary}`, () => assert.equal(summaryOf({ status, toleratedFailures, nodes }, voters), summary));
}
