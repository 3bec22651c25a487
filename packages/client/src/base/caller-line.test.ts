import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createClient } from '../connect.js';
import { failure } from '../testing/client-error.js';
import { FakeCluster } from '../testing/fake-cluster.js';
import { STACKS_PER_SECOND_MAX } from './caller-line.js';

test('a hundred timeouts a second get a stack; the others differ in nothing else', async () => {
  const cluster = new FakeCluster(['a:1']);
  const client = createClient(['a:1'], { timeoutMs: 1_000 }, cluster.deps);
  const { stackTraceLimit } = Error;
  cluster.fate = ({ method }) => (method === 'GetServers' ? 'ok' : 'silent');
  for (let round = 0; round < 2; round += 1) {
    const calls = Array.from({ length: STACKS_PER_SECOND_MAX + 50 }, () => failure(client.get('k')));
    const errors = await cluster.clock.until(Promise.all(calls));
    assert.equal(errors.filter(({ stack }) => stack?.includes('\n    at ')).length, STACKS_PER_SECOND_MAX);
    assert.equal(new Set(errors.map(({ code, message }) => `${code} ${message}`)).size, 1);
  }
  assert.equal(Error.stackTraceLimit, stackTraceLimit);
});
