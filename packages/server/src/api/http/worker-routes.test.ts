/** Workers and locks over HTTP when a step fails, the caller leaves or the node stops. */
import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { KvorumError } from '@kvorum/protocol';
import { startTestApi, type TestApi } from './testing/test-api.js';

const TAKE = '/queues/q/take?wait=10s';

async function start(t: TestContext): Promise<TestApi> {
  const api = await startTestApi(t, { watchStreamsMax: 2 });
  await api.node.kv.put(Buffer.from('queues/q/jobs/0'), Buffer.from('1'));
  return api;
}

const post = async (api: TestApi, path: string) => JSON.parse((await api.call('POST', path)).text);

test('after an ending or extend that fails, the worker still holds its job, and can send it again', async (t) => {
  const api = await start(t);
  for (const [route, step] of [
    ['extend?', 'keepLease'],
    ['release?', 'txn'],
    ['postpone?delay=0&', 'txn'],
    ['fail?delay=0&', 'txn'],
    ['done?', 'txn'],
  ] as const) {
    const path = `/queues/q/${route}receipt=${(await post(api, TAKE)).receipt}`;
    const outage = new KvorumError('TIMEOUT', 'no answer', { mayHaveHappened: true });
    api.node.gate = (each) => (each === step ? Promise.reject(outage) : undefined);
    const { status, error } = await api.call('POST', path);
    api.node.gate = () => undefined;
    assert.deepEqual([status, error['mayHaveHappened']], [503, true], route);
    assert.equal((await api.call('POST', '/queues/q/take?wait=0')).status, 204, route);
    assert.deepEqual(await post(api, path.replace('extend', 'release')), { held: true }, route);
  }
  assert.deepEqual(api.logged, []);
});

test('a caller that hangs up while its job or lock is being taken costs no attempt, and leaves no lease', async (t) => {
  const api = await start(t);
  for (const path of [`${TAKE}&timeout=1h`, '/locks/a?ttl=1h']) {
    for (const step of ['grantLease', 'txn']) {
      const [socket, reached, passing] = [
        await api.open(),
        Promise.withResolvers<void>(),
        Promise.withResolvers<void>(),
      ];
      api.node.gate = (each) => (each === step ? (reached.resolve(), passing.promise) : undefined);
      socket.write(`POST ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
      await reached.promise;
      socket.destroy();
      await waitFor(() => api.metrics.http.openWatches === 0, 'the hang-up');
      passing.resolve();
      await api.node.kv.put(Buffer.from('a-later-write'), Buffer.from(''));
      await waitFor(async () => (await api.call('GET', '/leases')).text === '{"leases":[]}\n', `${path} ${step}`);
    }
  }
  assert.equal((await post(api, TAKE)).attempt, 1);
  assert.deepEqual(api.logged, []);
});

test('a busy worker takes its next job without a read, and an idle one writes nothing', async (t) => {
  const api = await start(t);
  await api.node.kv.put(Buffer.from('queues/q/jobs/1'), Buffer.from('1'));
  const socket = await api.open();
  const stepsOfTake = async (): Promise<string[]> => {
    const steps: string[] = [];
    api.node.gate = (step) => void steps.push(step);
    socket.write('POST /queues/q/take?wait=0 HTTP/1.1\r\nHost: localhost\r\n\r\n');
    await once(socket, 'data');
    return steps.filter((step) => ['list', 'grantLease', 'txn'].includes(step));
  };
  await stepsOfTake();
  assert.deepEqual(await stepsOfTake(), ['grantLease', 'txn']);
  for (const id of [0, 1]) await api.node.kv.delete(Buffer.from(`queues/q/jobs/${id}`));
  await stepsOfTake();
  assert.deepEqual(await stepsOfTake(), ['list']);
});

test('waiting takes and locks count as watches, and end when the node stops', async (t) => {
  const api = await start(t);
  const { receipt } = await post(api, TAKE);
  await post(api, '/locks/a');
  const waiting = [TAKE, '/locks/a'].map((path) => api.call('POST', path));
  await waitFor(() => api.metrics.http.openWatches === 2, 'the waits');
  for (const path of [TAKE, '/locks/a'])
    assert.equal((await api.call('POST', path)).error['code'], 'TOO_MANY_REQUESTS');
  assert.deepEqual(await post(api, `/queues/q/done?receipt=${receipt}`), { held: true });
  await api.clientPort.close();
  for (const answer of await Promise.all(waiting)) assert.equal(answer.error['code'], 'STOPPED');
  await waitFor(() => api.node.openWatches === 0, 'the end of all watches');
  assert.deepEqual(api.logged, []);
});

test('the repeating jobs of a queue are read once for many takes, and no longer followed 30 s after the last', async (t) => {
  const api = await start(t);
  let watches = 0;
  api.node.gate = (step) => void (watches += Number(step === 'watch'));
  for (let takes = 0; takes < 5; takes += 1) await api.call('POST', '/queues/r/take?wait=0');
  await waitFor(() => api.node.openWatches === 1, 'the watch');
  assert.equal(watches, 1);
  api.skippedMs = 30_000;
  await waitFor(() => (api.beat(1_000), api.node.openWatches === 0), 'the end of the watch');
});

test('a job or lock whose lease runs out before the answer is not handed over', async (t) => {
  for (const path of [`${TAKE}&timeout=3s`, '/locks/a?ttl=3s']) {
    for (const outcome of ['late', 'expired']) {
      const api = await start(t);
      const [revoking, answered] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
      api.node.gate = (step, { timeoutMs }) => {
        if (step === 'txn') api.skippedMs += 100;
        if (step === 'revokeLease') return (revoking.resolve(), answered.promise);
        // Only the last keep-alive before the answer has no time limit of its own.
        if (step !== 'keepLease' || timeoutMs !== undefined) return undefined;
        if (outcome === 'expired') throw new KvorumError('LEASE_NOT_FOUND', 'no such lease');
        api.skippedMs += 3_000;
        return revoking.promise;
      };
      const { status, text } = await api.call('POST', path);
      answered.resolve();
      assert.deepEqual([status, /lease ran out/.test(text)], [503, true], `${path} ${outcome}: ${text}`);
    }
  }
});

test('a take or lock gives up if no lease is granted within its short ttl', async (t) => {
  const api = await start(t);
  for (const path of ['/queues/q/take?wait=0&timeout=100ms', '/locks/a?wait=0&ttl=100ms']) {
    let grants = 0;
    api.node.gate = (step) => {
      if (step !== 'grantLease') return undefined;
      api.skippedMs += 1_000;
      return (grants += 1) > 50 ? Promise.reject(new KvorumError('CORRUPT', 'too many grants')) : undefined;
    };
    assert.equal((await api.call('POST', path)).error['code'], 'TIMEOUT', path);
  }
});

test('a rate limit that fails after it has counted does not say that nothing has happened', async (t) => {
  const api = await start(t);
  await post(api, '/rate-limits/a?limit=5&per=1h');
  let hasCounted = false;
  api.node.gate = (step) => {
    hasCounted ||= step === 'increment';
    return hasCounted && step === 'get' ? Promise.reject(new KvorumError('TIMEOUT', 'no answer')) : undefined;
  };
  const { status, error } = await api.call('POST', '/rate-limits/a?limit=5&per=1m');
  assert.deepEqual([status, error['mayHaveHappened']], [503, true]);
});
