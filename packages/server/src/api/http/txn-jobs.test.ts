/** `POST /txn` with the operation `add`, when it loses a race, a step fails, or the caller leaves. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { turnLoopUntil } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { KvorumError } from '@kvorum/protocol';
import { defaultLimits } from '../../service/request-limits.js';
import { startTestApi, type TestApi } from './testing/test-api.js';

const BODY = '{"then":[{"add":"q","job":"mine","group":"g"},{"increment":"n"}],"else":[{"set":"else","value":""}]}';

const post = (api: TestApi, query = '') => api.call('POST', `/txn${query}`, { body: BODY });
const addOther = (api: TestApi) => api.call('POST', '/queues/q/jobs?group=g', { body: '"other"' });

async function valuesOf(api: TestApi): Promise<string[]> {
  const { jobs } = JSON.parse((await api.call('GET', '/queues/q/jobs?state=waiting&group=g')).text);
  return jobs.map(({ value }: { value: string }) => value);
}

/** Holds the first commit until `meanwhile` has ended. The transaction before it writes the `order` key. */
function beforeCommit(api: TestApi, meanwhile: () => Promise<unknown>): () => number {
  let writes = 0;
  api.node.gate = async (step) => {
    if (step !== 'txn') return;
    writes += 1;
    if (writes === 2) await meanwhile();
  };
  return () => writes;
}

test('a commit that loses a race is sent again, and does not run else', async (t) => {
  const api = await startTestApi(t);
  await addOther(api);
  beforeCommit(api, () => addOther(api));
  const { succeeded, results } = JSON.parse((await post(api)).text);
  assert.deepEqual([succeeded, results[0].added, results[1]], [true, true, { value: 1 }]);
  assert.deepEqual(await valuesOf(api), ['other', 'other', 'mine']);
  assert.equal((await api.call('GET', '/kv/else')).status, 404);
});

test('the timeout counts for all tries together', async (t) => {
  const api = await startTestApi(t);
  await addOther(api);
  beforeCommit(api, () => addOther(api).then(() => (api.skippedMs = 20_000)));
  const { error } = await post(api, '?timeout=20s');
  assert.deepEqual([error['code'], error['mayHaveHappened']], ['TIMEOUT', false]);
  assert.deepEqual(await valuesOf(api), ['other', 'other']);
});

test('a caller that has hung up gets no further try, and frees the turn of its group', async (t) => {
  const api = await startTestApi(t);
  await addOther(api);
  const socket = await api.open();
  let hasLeft = false;
  beforeCommit(api, async () => {
    await addOther(api);
    socket.destroy();
    await turnLoopUntil(() => api.metrics.http.openRequests === 0);
    hasLeft = true;
  });
  socket.write(`POST /txn HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${BODY.length}\r\n\r\n${BODY}`);
  await turnLoopUntil(() => hasLeft);
  assert.deepEqual(JSON.parse((await post(api)).text).results[1], { value: 1 });
  assert.deepEqual([await valuesOf(api), api.logged], [['other', 'other', 'mine'], []]);
});

test('requests for one group take turns, so none is sent twice', async (t) => {
  const api = await startTestApi(t);
  const writes = beforeCommit(api, () => turnLoopUntil(() => api.metrics.http.openRequests === 50));
  const answers = await Promise.all(Array.from({ length: 50 }, () => post(api)));
  assert.deepEqual([answers.filter(({ status }) => status === 200).length, writes()], [50, 2 * 50]);
});

test('only a failed commit may have happened', async (t) => {
  const api = await startTestApi(t);
  for (const [step, nth, mayHaveHappened] of [
    ['list', 1, false],
    ['txn', 1, false],
    ['txn', 2, true],
  ] as const) {
    let seen = 0;
    api.node.gate = async (each) => {
      seen += Number(each === step);
      if (seen === nth) throw new KvorumError('TIMEOUT', 'late', step === 'txn' ? { mayHaveHappened: true } : {});
    };
    const { error } = await post(api);
    assert.deepEqual([error['code'], error['mayHaveHappened'], seen], ['TIMEOUT', mayHaveHappened, nth]);
  }
});

test('a group is refused until all nodes know it', async (t) => {
  const api = await startTestApi(t);
  t.mock.method(defaultLimits, 'featureLevel', () => 7);
  const { error } = await post(api);
  assert.deepEqual([error['code'], error['mayHaveHappened'], await api.node.revision()], ['UNAVAILABLE', false, 1]);
  assert.equal((await api.call('POST', '/txn', { body: '{"then":[{"add":"q","job":1}]}' })).status, 200);
});
