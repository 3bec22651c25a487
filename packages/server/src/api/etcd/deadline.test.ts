import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Metadata, type ServerCall } from '@kvorum/grpc';
import { KvorumError } from '@kvorum/protocol';
import { createNodeMetrics } from '../../env/node-metrics.js';
import { createRealEnv } from '../../env/real-env.js';
import { silentLog } from '../../env/silent-log.js';
import type { Execute } from '../../service/execute.js';
import { noChecks } from '../../service/authorizer.js';
import { defaultLimits } from '../../service/request-limits.js';
import { FakeNodeInfo } from '../../service/testing/fake-node-info.js';
import { ServedCalls } from '../grpc/served-calls.js';
import { etcdRows } from './etcd-table.js';

test("a long deadline does not extend the node's request timeout, so that clients leave a node that is cut off", async () => {
  const timeouts: unknown[] = [];
  const execute: Execute = (_operation, _request, { timeoutMs }) => {
    timeouts.push(timeoutMs);
    return Promise.reject(new KvorumError('TIMEOUT', 'no quorum'));
  };
  const clock = Object.assign(Object.create(createRealEnv({ log: silentLog }).clock), { nowMs: () => 0 });
  const deps = {
    execute,
    authorizer: noChecks,
    limits: defaultLimits,
    info: new FakeNodeInfo(),
    clock,
    log: silentLog,
    metrics: createNodeMetrics().grpc,
  };
  const put = new ServedCalls(deps, 'remote').serve(etcdRows.find(({ name }) => name === 'Put') ?? assert.fail());
  assert.ok(put.kind === 'unary');
  for (const deadlineMs of [5_000, 5_001]) {
    const call = { deadlineMs, metadata: new Metadata() } as ServerCall;
    const answer = async () => put.handle(put.request.decode(Uint8Array.of(10, 1, 97)), call);
    await assert.rejects(answer, { message: 'etcdserver: request timed out' });
  }
  assert.deepEqual(timeouts, [5_000, undefined]);
});
