/** Listing jobs, groups and cancelling over HTTP. */
import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { type TestContext, test } from 'node:test';
import { connect } from '@kvorum/client';
import { BACKLOG_GROUPS_MAX } from '@kvorum/client/internal/recipes/queue/reading/backlog.js';
import { startNode } from '../../embedded/index.js';
import { callerOf } from './testing/json-caller.js';

async function start(t: TestContext) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0', peerAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  return { node, queue: node.queue('q'), call: callerOf(node.clientAddress) };
}

const idsOf = ({ jobs }: { jobs: { id: string }[] }): string => jobs.map(({ id }) => id).join(' ');

test('a list has the stored values, and its cursor outlasts a compaction', async (t) => {
  const { node, queue, call } = await start(t);
  const json = '{"n": 18446744073709551615}';
  const read = async (query: string) => {
    const answer = await fetch(`http://${node.clientAddress}/queues/q/jobs?state=waiting${query}`);
    return (await answer.text()).replaceAll(/"dueAtMs":\d+,/g, '');
  };
  assert.equal(await read(''), '{"jobs":[]}\n');
  for (const id of ['a', 'b', 'c']) await call(`POST /queues/q/jobs?id=${id}&group=%25%2F%2B%C3%A4`, json);
  await node.set('queues/q/jobs/~text', 'no "JSON"');
  const job = `{"id":"a","state":"waiting","priority":0,"group":"%/+ä","attemptsMade":0,"value":${json}}`;
  const text = '{"id":"~text","state":"waiting","priority":0,"attemptsMade":0,"value":"no \\"JSON\\""}';
  assert.equal((await read('&limit=2')).replace(/"cursor":".+"/, '…'), `{"jobs":[${job},${text}],…}\n`);
  await node.delete('queues/q/jobs/~text');
  const first = await call('GET /queues/q/jobs?state=waiting&limit=1');
  await queue.remove('a');
  assert.equal((await call(`POST /compact?revision=${(await node.set('other', '')).revision}`)).status, 200);
  const second = await call(`GET /queues/q/jobs?state=waiting&cursor=${encodeURIComponent(first.cursor)}`);
  assert.deepEqual([idsOf(first), idsOf(second), second.cursor], ['a', 'c b', undefined]);
});

test('wrong parameters of a list or a group are refused', async (t) => {
  const { call } = await start(t);
  for (const [request, field] of [
    ['GET /queues/q/jobs', 'state'],
    ['GET /queues/q/jobs?state=done', 'state'],
    ['GET /queues/q/jobs?state=dead&limit=0', 'limit'],
    ['GET /queues/q/jobs?state=dead&limit=1001', 'limit'],
    ['GET /queues/q/jobs?state=dead&cursor=a%2Fb', 'cursor'],
    ['GET /queues/q/jobs?state=dead&group=', 'group'],
    [`GET /queues/q?group=${'g'.repeat(257)}`, 'group'],
    ['POST /queues/q/clear?state=waiting&group=', 'group'],
  ] as const) {
    const { status, error } = await call(request);
    assert.deepEqual([status, error.field], [400, field], request);
  }
});

test('a page of large jobs ends early, and the pages have each job once', async (t) => {
  const { queue, call } = await start(t);
  const ids = Array.from({ length: 10 }, (_, at) => `${at}`);
  for (const id of ids) await queue.add('x'.repeat(1_500_000), { id });
  const pages: string[] = [];
  for (let cursor: string | undefined = ''; cursor !== undefined;) {
    const page = await call(`GET /queues/q/jobs?state=waiting&limit=1000&cursor=${encodeURIComponent(cursor)}`);
    pages.push(idsOf(page));
    ({ cursor } = page);
  }
  assert.deepEqual(pages, ['0 1 2 3', '4 5 6 7', '8 9']);
});

test('with a group, a count, a list and clear apply only to its jobs', async (t) => {
  const { queue, call } = await start(t);
  for (const group of ['a', 'ab']) await queue.addMany([1, 2, 3], { group, id: (value) => `${group}${value}` });
  await (await queue.take())?.bury('no');
  const { oldestWaitingMs: _, ...counts } = await call('GET /queues/q?group=a');
  const rest = { delayed: 0, active: 0, dead: 1, paused: false };
  assert.deepEqual(counts, { status: 200, name: 'q', group: 'a', waiting: 2, ...rest });
  assert.equal(idsOf(await call('GET /queues/q/jobs?state=waiting&group=a')), 'a2 a3');
  assert.deepEqual(await call('POST /queues/q/clear?state=dead&group=ab'), { status: 200, deleted: 0 });
  assert.deepEqual(await call('POST /queues/q/clear?state=waiting&group=a'), { status: 200, deleted: 2 });
  assert.equal((await call('GET /queues/q?group=a')).oldestWaitingMs, 0);
  assert.equal(idsOf(await call('GET /queues/q/jobs?state=waiting')), 'ab1 ab2 ab3');
});

test('a queue says that its age is partial only above the limit of groups', async (t) => {
  const { node, queue, call } = await start(t);
  await queue.add(1);
  const keys = Array.from({ length: BACKLOG_GROUPS_MAX }, (_, at) => `queues/q/groups/${at}`);
  await node.setMany(keys.map((key) => [key, 'head'] as const));
  assert.equal((await call('GET /queues/q')).oldestWaitingIsPartial, undefined);
  await queue.add(2, { group: 'z' });
  assert.equal((await call('GET /queues/q')).oldestWaitingIsPartial, true);
});

test("another user than the worker's cancels a running job with force", async (t) => {
  const { node, call } = await start(t);
  const post = (path: string, body: object) => call(`POST /auth/${path}`, JSON.stringify(body));
  const tokenOf = async (name: string, access: string): Promise<string> => {
    await post('roles', { name });
    await post(`roles/${name}/grant`, { access, prefix: 'queues/q/' });
    await post('users', { name, roles: [name] });
    return (await post('tokens', { name, user: name })).token;
  };
  const token = await tokenOf('worker', 'readwrite');
  const admin = callerOf(node.clientAddress, await tokenOf('admin', 'readwrite'));
  const reader = callerOf(node.clientAddress, await tokenOf('reader', 'read'));
  await post('enable', { password: 'secret-root' });
  const kv = await connect(node.clientAddress ?? '', { token });
  t.after(() => kv.close());
  const queue = kv.queue('q');
  for (const group of [undefined, 'g']) {
    await queue.add('hangs', { id: 'a', group });
    const job = (await queue.take()) ?? assert.fail();
    const active = async () => (await reader(`GET /queues/q/jobs?state=active${group ? '&group=g' : ''}`)).jobs;
    const [running] = await active();
    assert.deepEqual(running.worker, { host: hostname(), pid: process.pid });
    assert.ok(running.startedAtMs >= running.dueAtMs - 1_000 && running.startedAtMs <= Date.now());
    assert.equal((await admin('DELETE /queues/q/job?id=a')).error.code, 'JOB_ACTIVE');
    assert.equal((await reader('DELETE /queues/q/job?id=a&force=true')).status, 403);
    assert.deepEqual(await admin('DELETE /queues/q/job?id=a&force=true'), { status: 200, id: 'a' });
    const { attemptsMade: _, ...rest } = running;
    assert.deepEqual(await active(), [{ ...rest, cancelled: true }]);
    assert.equal((await admin('DELETE /queues/q/job?id=a&force=true')).status, 404);
    const { status, error } = await reader('GET /queues/q/result?id=a');
    assert.deepEqual([status, error.code], [409, 'JOB_CANCELLED']);
    await job.done();
    assert.deepEqual(await active(), []);
  }
});

test('a done job whose result was dropped gives 409', async (t) => {
  const { queue, call } = await start(t);
  await queue.add(1, { id: 'a' });
  const stop = new AbortController();
  const result = call('GET /queues/q/result?id=a');
  const working = queue.work(() => 'x'.repeat(2_000_000), {
    keep: '1h',
    signal: stop.signal,
    onError: () => undefined,
  });
  const { status, error } = await result;
  stop.abort();
  await working;
  assert.deepEqual([status, error.code], [409, 'RESULT_DROPPED']);
});

test('a listed dead letter shows the id that a new job has taken over', async (t) => {
  const { queue, call } = await start(t);
  await queue.add(1, { id: 'a' });
  await (await queue.take())?.bury('no');
  await queue.add(2, { id: 'a' });
  const [{ formerId, error, value }] = (await call('GET /queues/q/jobs?state=dead')).jobs;
  assert.deepEqual({ formerId, error, value }, { formerId: 'a', error: 'no', value: 1 });
});
