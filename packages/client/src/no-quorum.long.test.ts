/** The client against the last of three nodes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ignorePauses } from '@kvorum/grpc/internal/node/testing/ignore-pauses.js';
import { startServer } from '@kvorum/server';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { connect } from './connect.js';
import { failure } from './testing/client-error.js';

test('without a quorum, a write fails with the reason, and is reported as not done', async (t) => {
  ignorePauses(t);
  const [own, ...dead] = (await freePorts(5)).map((port) => `127.0.0.1:${port}`);
  const peers = { 1: own ?? '', 2: dead[0] ?? '', 3: dead[1] ?? '' };
  const node = await startServer({ nodeId: 1, peers, storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const target = [dead[2] ?? '', node.status().clientAddress ?? '', dead[3] ?? ''];
  for (const session of [true, false]) {
    const client = await connect(target, { session, timeoutMs: 1_500, attemptTimeoutMs: 600 });
    t.after(() => client.close());
    for (let at = 0; at < 3; at += 1) {
      const error = await failure(client.set('key', 'value'));
      assert.deepEqual([error.code, error.mayHaveHappened, error.retryable], ['TIMEOUT', false, true], error.message);
      assert.match(error.message, /no leader/);
    }
  }
});
