/** The long requests of queues, when a step fails, the caller leaves or the node stops. */
import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { type TestContext, test } from 'node:test';
import { ignorePauses } from '@kvorum/grpc/internal/node/testing/ignore-pauses.js';
import { turnLoopUntil } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { type ErrorCode, KvorumError } from '@kvorum/protocol';
import { defaultLimits } from '../../service/request-limits.js';
import type { HttpApiOptions } from './options.js';
import { startTestApi, type TestApi } from './testing/test-api.js';

const RESULT = '/queues/q/result?id=0';
const CLEAR = '/queues/q/clear?state=waiting';

/** The ids of the jobs count from 0. */
async function start(t: TestContext, jobs: number, options?: HttpApiOptions): Promise<TestApi> {
  const api = await startTestApi(t, options);
  const put = (_: unknown, id: number) => api.node.kv.put(Buffer.from(`queues/q/jobs/${id}`), Buffer.from('1'));
  await Promise.all(Array.from({ length: jobs }, put));
  return api;
}

function failOnce(api: TestApi, step: string, nth: number, code: ErrorCode): void {
  let seen = 0;
  api.node.gate = (each) => {
    if (each !== step) return undefined;
    seen += 1;
    return seen === nth ? Promise.reject(new KvorumError(code, 'it failed')) : undefined;
  };
}

test('a wait counts as a watch until its time is over, its caller leaves, or the node stops', async (t) => {
  ignorePauses(t);
  const api = await start(t, 1, { watchStreamsMax: 1 });
  const watches = (count: number) =>
    turnLoopUntil(() => api.node.openWatches === count && api.metrics.http.openWatches === count);
  for (const wait of ['30', '60001ms'])
    assert.equal((await api.call('GET', `${RESULT}&wait=${wait}`)).error['field'], 'wait');
  assert.equal((await api.call('GET', `${RESULT}&wait=50ms`)).status, 202);
  await watches(0);
  const socket = await api.open();
  socket.write(`GET ${RESULT}&wait=60s HTTP/1.1\r\nHost: localhost\r\n\r\n`);
  await watches(1);
  for (const path of [RESULT, '/kv/?watch']) assert.equal((await api.call('GET', path)).status, 429);
  socket.destroy();
  await watches(0);
  const waiting = api.call('GET', RESULT);
  await watches(1);
  await api.clientPort.close();
  assert.equal((await waiting).error['code'], 'STOPPED');
  await watches(0);
  assert.deepEqual(api.logged, []);
});

test('a wait repeats a failed step only if that can help, and while it has time', async (t) => {
  const api = await start(t, 1);
  for (const [step, code, wait, status] of [
    ['get', 'COMPACTED', '0', 202],
    ['watch', 'COMPACTED', '100ms', 202],
    ['watch', 'UNAVAILABLE', '1s', 202],
    ['get', 'UNAVAILABLE', '0', 503],
    ['get', 'HISTORY_CHANGED', '60s', 409],
    ['watch', 'PERMISSION_DENIED', '60s', 403],
  ] as const) {
    failOnce(api, step, 1, code);
    assert.equal((await api.call('GET', `${RESULT}&wait=${wait}`)).status, status, `${step} ${code}`);
  }
});

test('clear goes on after a compaction, and says whether it has deleted jobs before a failure', async (t) => {
  const api = await start(t, 300);
  failOnce(api, 'list', 2, 'UNAVAILABLE');
  assert.deepEqual((await api.call('POST', CLEAR)).error, {
    code: 'UNAVAILABLE',
    message: 'it failed',
    mayHaveHappened: false,
  });
  failOnce(api, 'list', 6, 'UNAVAILABLE');
  assert.deepEqual((await api.call('POST', CLEAR)).error, {
    code: 'UNAVAILABLE',
    message: 'at least 250 waiting jobs were deleted; repeat the call for the others. The step that failed: it failed',
    mayHaveHappened: true,
  });
  failOnce(api, 'page', 3, 'COMPACTED');
  assert.equal((await api.call('POST', CLEAR)).text, '{"deleted":50}\n');
});

test('clear ends with its count when the node stops', async (t) => {
  const api = await start(t, 1_000);
  api.node.gate = (step) => void (step === 'txn' && api.clientPort.close());
  const { error } = await api.call('POST', CLEAR);
  assert.deepEqual([error['code'], error['mayHaveHappened']], ['STOPPED', true]);
  assert.match(String(error['message']), new RegExp(`^at least ${1_000 - (await api.node.kv.count()).count} `));
});

test('requests that replace one job at once write once each, and keep their own time limit', async (t) => {
  const api = await start(t, 0);
  const replace = (more = '') => api.call('POST', `/queues/q/jobs?id=a&replace${more}`, { body: '1' });
  let writes = 0;
  let isBlocked = true;
  api.node.gate = (step) => {
    if (step !== 'txn') return undefined;
    writes += 1;
    return turnLoopUntil(() => !isBlocked);
  };
  const answers = Array.from({ length: 40 }, () => replace());
  await turnLoopUntil(() => writes > 0 && api.metrics.http.openRequests === 40);
  const { error } = await replace('&timeout=20');
  isBlocked = false;
  assert.deepEqual([error['code'], error['mayHaveHappened']], ['TIMEOUT', false]);
  for (const { text } of await Promise.all(answers)) assert.equal(text, '{"id":"a","added":true}\n');
  assert.equal(writes, 40);
});

test('replacements wait up to a limit, and one whose caller hangs up frees its share and is not written', async (t) => {
  const api = await start(t, 0);
  const path = '/queues/q/jobs?replace&id=';
  // 44 of these fit.
  const body = '1'.padEnd(1_500_000);
  const probe = async () => (await api.call('POST', `${path}a&timeout=20`, { body })).error;
  let writes = 0;
  let unblock: (() => void) | undefined;
  api.node.gate = (step) => {
    if (step !== 'txn') return undefined;
    writes += 1;
    return writes === 1 ? new Promise<void>((resolve) => (unblock = resolve)) : undefined;
  };
  const first = api.call('POST', `${path}a`, { body: '1' });
  await turnLoopUntil(() => writes === 1);
  const sockets = await Promise.all(Array.from({ length: 45 }, () => api.open()));
  const request = `POST ${path}a HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  const refusals = () => [...api.metrics.http.routes.values()].reduce((sum, { answers }) => sum + (answers[4] ?? 0), 0);
  for (const socket of sockets) socket.write(request);
  await turnLoopUntil(() => refusals() > 0);
  assert.equal(api.metrics.http.openRequests, 1 + 44);
  assert.deepEqual(await probe(), {
    code: 'TOO_MANY_REQUESTS',
    message: 'too many requests wait for their turn at a job or group; try again later',
    mayHaveHappened: false,
  });
  assert.equal((await api.call('POST', `${path}other`, { body })).status, 200);
  for (const socket of sockets) socket.destroy();
  await turnLoopUntil(() => api.metrics.http.openRequests === 1);
  assert.equal((await probe())['code'], 'TIMEOUT');
  const last = api.call('POST', `${path}a`, { body: '2' });
  unblock?.();
  assert.deepEqual([(await first).status, (await last).status, writes], [200, 200, 3]);
});

test('a group is refused until all nodes know it', async (t) => {
  const api = await start(t, 0);
  t.mock.method(defaultLimits, 'featureLevel', () => 7);
  assert.deepEqual((await api.call('POST', '/queues/q/jobs?group=a', { body: '1' })).error, {
    code: 'UNAVAILABLE',
    message:
      'this request works only after every node has reported a version of kvorum that supports it: upgrade older nodes, and start those that are down',
    mayHaveHappened: false,
  });
});
