import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { startTestApi } from './testing/test-api.js';

test('GET /cluster/members and /cluster/health return what the service reports', async (t) => {
  const api = await startTestApi(t);
  const members = await api.call('GET', '/cluster/members');
  assert.equal(members.status, 200);
  assert.equal(members.headers['content-type'], 'application/json');
  assert.equal(members.headers['cache-control'], 'no-store');
  assert.deepEqual(JSON.parse(members.text), api.cluster.view);
  const health = await api.call('GET', '/cluster/health?timeout=700');
  assert.deepEqual(JSON.parse(health.text), JSON.parse(JSON.stringify(api.cluster.report)));
  assert.deepEqual(api.cluster.asked, [['health', 700]]);
  const head = await api.call('HEAD', '/cluster/members');
  assert.deepEqual([head.status, head.text], [200, '']);
});

test('each change is a PUT with a node id, and returns the new state', async (t) => {
  const api = await startTestApi(t);
  for (const [path, asked, answer] of [
    ['demote?node=2&timeout=900', ['demote', 2, 900], { nodeId: 2, membership: 'learner' }],
    ['promote?node=2', ['promote', 2, undefined], { nodeId: 2, membership: 'voter' }],
    ['unpin?node=2', ['unpin', 2, undefined], { nodeId: 2 }],
    ['transfer-leader?node=3', ['transferLeader', 3, undefined], { leader: 3 }],
    ['remove?node=2', ['remove', 2, undefined], { nodeId: 2, membership: 'none' }],
    ['leave?node=3', ['leave', 3, undefined], { nodeId: 3, membership: 'none' }],
    ['leave', ['leave', 1, undefined], { nodeId: 1, membership: 'none' }],
    ['wanted-voters?voters=5', ['setWantedVoters', 5], { wantedVoters: 5 }],
  ] as const) {
    const { status, text } = await api.call('PUT', `/cluster/${path}`);
    assert.deepEqual([status, JSON.parse(text)], [200, answer], path);
    assert.deepEqual(api.cluster.asked.at(-1), asked);
  }
  assert.equal(api.metrics.http.routes.get('cluster')?.answers[2], 8);
});

test('settings: GET returns all, PUT changes the given ones, and an invalid value is refused with what is allowed', async (t) => {
  const api = await startTestApi(t);
  const call = async (method: string, query = ''): Promise<unknown> =>
    JSON.parse((await api.call(method, `/cluster/settings${query}`)).text);
  assert.deepEqual(await call('GET'), { history: '1h', historyBytes: '64MiB' });
  assert.deepEqual(await call('PUT', '?history=10s'), { history: '10s', historyBytes: '64MiB' });
  assert.deepEqual(await call('PUT', '?historyBytes=1GiB&history=everything'), {
    history: 'everything',
    historyBytes: '1GiB',
  });
  const refused = await api.call('PUT', '/cluster/settings?history=soon');
  assert.equal(refused.status, 400);
  assert.match(refused.text, /"history is \\"soon\\"; allowed: a time from 1s/);
  const inBody = await api.call('PUT', '/cluster/settings', { body: '{"history":"1s"}' });
  assert.match(inBody.text, /"INVALID_ARGUMENT","message":"no setting to change; give it in the query/);
  const posted = await api.call('POST', '/cluster/settings?history=1s');
  assert.deepEqual([posted.status, posted.headers.allow], [405, 'GET, HEAD, PUT']);
  assert.equal((await api.call('GET', '/cluster/settings?history=1s')).status, 400);
});

test('nothing can be changed by GET or by pages of other sites', async (t) => {
  const api = await startTestApi(t);
  for (const name of ['promote', 'demote', 'unpin', 'remove', 'leave', 'transfer-leader', 'wanted-voters']) {
    for (const method of ['GET', 'HEAD', 'POST']) {
      const { status, headers } = await api.call(method, `/cluster/${name}?node=2&voters=1`);
      assert.deepEqual([status, headers.allow], [405, 'PUT'], `${method} ${name}`);
    }
  }
  assert.equal((await api.call('PUT', '/cluster/members')).headers.allow, 'GET, HEAD');
  assert.deepEqual(api.cluster.asked, []);
});

test('an invalid request names the problem', async (t) => {
  const api = await startTestApi(t);
  for (const [path, status, code, field] of [
    ['promote', 400, 'INVALID_ARGUMENT', 'node'],
    ['promote?node=0', 400, 'INVALID_ARGUMENT', 'node'],
    ['promote?node=65536', 400, 'INVALID_ARGUMENT', 'node'],
    ['promote?node=2&voters=3', 400, 'INVALID_ARGUMENT', 'voters'],
    ['wanted-voters', 400, 'INVALID_ARGUMENT', 'voters'],
    ['demote?node=9', 404, 'NODE_NOT_FOUND', 'node'],
    ['promotes?node=2', 404, 'ROUTE_NOT_FOUND', undefined],
    ['constructor', 404, 'ROUTE_NOT_FOUND', undefined],
  ] as const) {
    const answer = await api.call('PUT', `/cluster/${path}`);
    assert.deepEqual([answer.status, answer.error['code'], answer.error['field']], [status, code, field], path);
  }
  api.cluster.failure = new KvorumError('MEMBERSHIP_REFUSED', 'nobody can take its seat', { mayHaveHappened: false });
  const refused = await api.call('PUT', '/cluster/leave?node=1');
  assert.equal(refused.status, 409);
  assert.deepEqual(refused.error, {
    code: 'MEMBERSHIP_REFUSED',
    message: 'nobody can take its seat',
    mayHaveHappened: false,
  });
});

const asDashboard = { headers: { 'X-Kvorum-Dashboard': '1' } };

test('the actions of a runner need the header of the dashboard', async (t) => {
  const act = t.mock.fn(() => Promise.resolve());
  const api = await startTestApi(t, {}, { kind: 'test', start: act, stop: act, kill: act, add: act, retire: act });
  for (const path of ['start?node=2', 'stop?node=2', 'kill?node=2', 'retire?node=2', 'add']) {
    const { status, error } = await api.call('PUT', `/cluster/${path}`);
    assert.deepEqual([status, error['field']], [400, 'X-Kvorum-Dashboard'], path);
  }
  assert.equal(act.mock.callCount(), 0);
});

test('a runner gets the actions that it has', async (t) => {
  const none = await startTestApi(t);
  assert.deepEqual(JSON.parse((await none.call('GET', '/cluster/runner')).text), { runner: null, actions: [] });
  assert.match(
    (await none.call('PUT', '/cluster/kill?node=2', asDashboard)).text,
    /the Helm value dashboard\.actions=true/,
  );
  const asked: string[] = [];
  const api = await startTestApi(
    t,
    {},
    {
      kind: 'test',
      stop: (nodeId) => Promise.reject(new KvorumError('MEMBERSHIP_REFUSED', `node ${nodeId} must stay`)),
      kill: async (nodeId) => void asked.push(`kill ${nodeId}`),
      add: async () => void asked.push('add'),
    },
  );
  const shown = JSON.parse((await api.call('GET', '/cluster/runner')).text);
  assert.deepEqual(shown, { runner: 'test', actions: ['stop', 'kill', 'add'] });
  for (const [path, status, text] of [
    ['add', 200, /^\{\}/],
    ['kill?node=2', 200, /"nodeId":2/],
    ['stop?node=2', 409, /node 2 must stay/],
    ['start?node=1', 404, /start.* is not available for nodes that are run by .*test/],
    ['start?node=2', 404, /start.* is not available for nodes that are run by .*test/],
  ] as const) {
    const answer = await api.call('PUT', `/cluster/${path}`, asDashboard);
    assert.equal(answer.status, status, path);
    assert.match(answer.text, text);
  }
  assert.deepEqual(asked, ['add', 'kill 2']);
});

test('a node that ends itself answers before its runner does, unless the runner can answer in time', async (t) => {
  const refuse = () => Promise.reject(new KvorumError('MEMBERSHIP_REFUSED', 'it must stay'));
  const runner = { kind: 'test', stop: refuse, kill: refuse, add: refuse };
  for (const action of ['stop', 'kill']) {
    const first = await startTestApi(t, {}, runner);
    const { status } = await first.call('PUT', `/cluster/${action}?node=1`, asDashboard);
    assert.deepEqual([status, first.logged], [200, [`could not ${action} this node as requested; it keeps running`]]);
    const last = await startTestApi(t, {}, { ...runner, resolvesBeforeEnd: true });
    const { error } = await last.call('PUT', `/cluster/${action}?node=1`, asDashboard);
    assert.deepEqual([error['message'], last.logged], ['it must stay', []]);
  }
});
