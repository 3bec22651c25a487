import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { hostname } from 'node:os';
import { type TestContext, test } from 'node:test';
import { JsonText } from '@kvorum/client/internal/recipes/queue/formats/job-json.js';
import { requestBytesMax } from '@kvorum/protocol';
import { startNode } from '../../embedded/index.js';
import { callerOf } from './testing/json-caller.js';

const EMPTY = { waiting: 0, delayed: 0, active: 0, dead: 0, oldestWaitingMs: 0, paused: false };

async function start(t: TestContext) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0', peerAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const call = callerOf(node.clientAddress);
  for (const keyspace of ['plain?', 'sharded?shards=4&'])
    assert.equal((await call(`PUT /keyspaces/${keyspace}replicas=1`)).status, 200);
  return { node, call };
}

test('the routes and the client use the same queue, for each kind of keyspace, name and prefix', async (t) => {
  const { node, call } = await start(t);
  const json = '{"id": 18446744073709551615, "ä": [1.10, 1e400]}\n';
  for (const keyspace of ['default', 'plain', 'sharded']) {
    for (const [prefix, name] of [
      ['', 'q'],
      ['', 'q/jobs'],
      ['', '{shop}/ä ?'],
      ['app/', 'q'],
      ['{app}/', 'q'],
    ] as const) {
      const queue = node.keyspace(keyspace).prefix(prefix).queue(name);
      const path = `${keyspace === 'default' ? '' : `/ks/${keyspace}`}/queues/${encodeURIComponent(name)}`;
      const query = `?prefix=${encodeURIComponent(prefix)}`;
      assert.deepEqual(await call(`GET ${path}${query}`), { status: 200, name, ...EMPTY });
      const { id } = await call(`POST ${path}/jobs${query}`, json);
      await queue.addMany([2, 3]);
      await call(`POST ${path}/jobs${query}&delay=1h`, '4');
      const job = await queue.take();
      assert.deepEqual([job?.id, job?.json], [id, json]);
      await (await queue.take())?.bury('no');
      await queue.pause();
      const ageMs = await queue.oldestWaitingMs();
      const { oldestWaitingMs, ...rest } = await call(`GET ${path}${query}`);
      assert.deepEqual(rest, { status: 200, name, waiting: 1, delayed: 1, active: 1, dead: 1, paused: true });
      assert.ok(oldestWaitingMs >= ageMs && oldestWaitingMs < ageMs + 60_000, String(oldestWaitingMs));
    }
  }
});

test('a job has the options of add, and its id keeps a repeated request from adding it twice', async (t) => {
  const { node, call } = await start(t);
  const queue = node.queue('q');
  const post = (query: string, body = '1') => call(`POST /queues/q/jobs?${query}`, body);
  assert.deepEqual(await post('id=a%2Fb&priority=3&attempts=1&backoff=5s&delay=-0.5s'), {
    status: 200,
    id: 'a/b',
    added: true,
  });
  const { state, priority, attempts, backoff } = (await queue.get('a/b')) ?? assert.fail();
  assert.deepEqual(
    { state, priority, attempts, backoff },
    { state: 'waiting', priority: 3, attempts: 1, backoff: 5_000 },
  );
  assert.equal((await post('id=a%2Fb')).added, false);
  await (await queue.take())?.retry();
  assert.equal((await post('id=a%2Fb')).added, true, 'a new job takes over the id of a dead letter');
  await queue.remove('a/b');
  const answers = await Promise.all(Array.from({ length: 50 }, () => post('id=once', '\uFEFF"x"')));
  assert.deepEqual(
    [answers.filter(({ added }) => added === true).length, answers.filter(({ added }) => added === false).length],
    [1, 49],
  );
  const job = await queue.take();
  assert.equal(job?.json, '"x"');
  await job?.done();
  assert.equal((await post('id=once&delay=0')).added, true);
});

test('wrong requests are refused, and add nothing', async (t) => {
  const { node, call } = await start(t);
  await call('PUT /keyspaces/cache?replicas=1&maxBytes=1MiB&whenFull=evict');
  for (const [path, body, status, field] of [
    ['/queues/q/jobs', '', 400, 'body'],
    ['/queues/q/jobs', 'to=ann', 400, 'body'],
    ['/queues/q/jobs', '1,"error":"x"', 400, 'body'],
    ['/queues/q/jobs', Buffer.from('"\xe4"', 'latin1'), 400, 'body'],
    ['/queues/q/jobs', `"${'x'.repeat(requestBytesMax)}"`, 413, 'body'],
    ['/queues/q/jobs', `"${'x'.repeat(requestBytesMax - 10)}"`, 413, 'value'],
    ['/queues/q/jobs?delay=30', '1', 400, 'delay'],
    ['/queues/q/jobs?priority=10', '1', 400, 'priority'],
    ['/queues/q/jobs?attempts=0', '1', 400, 'attempts'],
    ['/queues/q/jobs?id=', '1', 400, 'id'],
    ['/queues/q/jobs?id=%FF', '1', 400, 'id'],
    [`/queues/q/jobs?id=${'x'.repeat(513)}`, '1', 400, 'id'],
    ['/queues/q/jobs?jobId=1', '1', 400, 'jobId'],
    ['/queues/q/jobs?replace', '1', 400, 'replace'],
    ['/queues/q/clear', '', 400, 'state'],
    ['/queues/q/clear?state=active', '', 400, 'state'],
    ['/queues/q/run-now', '', 400, 'id'],
    ['/queues/q/run-now?id=a', '', 404, 'id'],
    ['/queues/%FF/jobs', '1', 400, 'name'],
    ['/ks/sharded/queues/a%7Bb/jobs', '1', 400, 'name'],
    ['/ks/cache/queues/q/jobs', '1', 400, 'keyspace'],
    ['/ks/missing/queues/q/jobs', '1', 404, 'keyspace'],
    ['/queues/a/b/jobs', '1', 404, undefined],
    ['/queues/q', '1', 405, undefined],
  ] as const) {
    const answer = await call(`POST ${path}`, body);
    assert.deepEqual([answer.status, answer.error.field], [status, field], path);
    assert.notEqual(answer.error.mayHaveHappened, true);
  }
  assert.equal((await call('GET /queues/')).status, 404);
  assert.equal(await node.count(), 0);
});

test('the largest jobs keep their place, and a full keyspace says that nothing was added', async (t) => {
  const { node, call } = await start(t);
  const jobs = ['1', `"${'x'.repeat(requestBytesMax - 40)}"`, '3'];
  for (const json of jobs) assert.equal((await call('POST /ks/plain/queues/q/jobs', json)).status, 200);
  for (const json of jobs) assert.ok((await node.keyspace('plain').queue('q').take())?.json === json);
  await call('PUT /keyspaces/small?replicas=1&maxBytes=1MiB');
  const { status, error } = await call('POST /ks/small/queues/q/jobs', jobs[1]);
  assert.deepEqual([status, error.code, error.mayHaveHappened], [507, 'NO_SPACE', false]);
});

test('a user reaches only the queues that they have rights for', async (t) => {
  const { node, call } = await start(t);
  const post = (path: string, body: object) => call(`POST /auth/${path}`, JSON.stringify(body));
  const user = async (name: string, access: string, queue: string) => {
    await post('roles', { name });
    await post(`roles/${name}/grant`, { access, prefix: `queues/${queue}/` });
    await post(`roles/${name}/grant`, { access, prefix: `queues/{${queue}}/`, keyspace: 'sharded' });
    await post('users', { name, roles: [name] });
    return callerOf(node.clientAddress, (await post('tokens', { name, user: name })).token);
  };
  const [owner, reader, other] = [
    await user('owner', 'readwrite', 'q'),
    await user('reader', 'read', 'q'),
    await user('other', 'readwrite', 'q2'),
  ];
  const producer = await user('producer', 'readwrite', 'q/order');
  await post('roles/producer/grant', { access: 'write', prefix: 'queues/q/jobs/' });
  await post('enable', { password: 'secret-root' });
  for (const base of ['', '/ks/sharded']) {
    const statuses = async (caller: typeof call) => [
      (await caller(`POST ${base}/queues/q/jobs`, '1')).status,
      (await caller(`POST ${base}/queues/q/jobs?id=a&delay=1h&attempts=1`, '1')).status,
      (await caller(`GET ${base}/queues/q`)).status,
    ];
    assert.deepEqual(await statuses(reader), [403, 403, 200]);
    assert.deepEqual(await statuses(owner), [200, 200, 200]);
    // It does not even learn that the id is taken.
    assert.deepEqual(await statuses(other), [403, 403, 403]);
    assert.deepEqual(await statuses(call), [401, 401, 401]);
    assert.equal((await other(`POST ${base}/queues/q2/jobs`, '1')).status, 200);
    const all = await Promise.all(
      [owner, other, owner, other].map((caller) => caller(`POST ${base}/queues/q/jobs`, '1')),
    );
    assert.deepEqual(
      all.map(({ status }) => status),
      [200, 403, 200, 403],
    );
    const { waiting, delayed } = await owner(`GET ${base}/queues/q`);
    assert.deepEqual([waiting, delayed], [3, 1]);
    for (const [method, rest, expected] of [
      ['GET', 'job?id=a', [401, 403, 200, 200]],
      ['GET', 'jobs?state=delayed', [401, 403, 200, 200]],
      ['GET', 'result?id=a&wait=50ms', [401, 403, 202, 202]],
      ['POST', 'run-now?id=a', [401, 403, 403, 200]],
      ['DELETE', 'job?id=a', [401, 403, 403, 200]],
      ['DELETE', 'job?id=none', [401, 403, 403, 404]],
      ['POST', 'clear?state=dead', [401, 403, 403, 200]],
      ['POST', 'clear?state=waiting', [401, 403, 403, 200]],
    ] as const) {
      const answers = [call, other, reader, owner].map(
        async (caller) => (await caller(`${method} ${base}/queues/q/${rest}`)).status,
      );
      assert.deepEqual(await Promise.all(answers), expected, rest);
    }
  }
  for (const [path, flags] of [
    ['/queues/q/jobs', '--prefix queues/q/'],
    ['/queues/q/jobs?prefix=app/', '--prefix app/queues/q/'],
    ['/ks/sharded/queues/q/jobs', "--keyspace sharded --prefix 'queues/{q}/'"],
    ['/ks/plain/queues/q/jobs', '--keyspace plain --prefix queues/q/'],
  ]) {
    const answer = JSON.stringify(await reader(`POST ${path}`, 'no JSON'));
    assert.equal(/to allow it: ([^"]*)/.exec(answer)?.[1], `kvorum role grant reader readwrite ${flags}`, answer);
  }
  assert.equal((await producer('POST /queues/q/jobs', '1')).status, 200, 'narrower grants are enough');
  assert.equal((await owner('POST /ks/plain/queues/q/jobs', '1')).status, 403);
  assert.equal((await owner('POST /queues/q/jobs?prefix=app/', '1')).status, 403);
});

test('a job is replaced, run now, read with its progress, and gives its result with all digits', async (t) => {
  const { node, call } = await start(t);
  const json = '{"n": 18446744073709551615}';
  const worker = JSON.stringify({ host: hostname(), pid: process.pid });
  for (const keyspace of ['default', 'plain', 'sharded']) {
    const queue = node.keyspace(keyspace).prefix('app/').queue('q', { attempts: 1 });
    const at = (route: string) => `/ks/${keyspace}/queues/q/${route}?prefix=app/&id=a%2Fb`;
    const read = async (path: string) => (await fetch(`http://${node.clientAddress}${path}`)).text();
    for (const route of ['job', 'result']) assert.equal((await call(`GET ${at(route)}`)).error.code, 'JOB_NOT_FOUND');
    await call(`POST ${at('jobs')}`, '1');
    const result = read(at('result'));
    assert.deepEqual(await call(`GET ${at('result')}&wait=20ms`), { status: 202, id: 'a/b', done: false });
    assert.deepEqual(await call(`POST ${at('jobs')}&replace&delay=1h`, json), { status: 200, id: 'a/b', added: true });
    assert.equal((await call(`GET ${at('job')}`)).state, 'delayed');
    assert.deepEqual(await call(`POST ${at('run-now')}`), { status: 200, id: 'a/b' });
    const stop = new AbortController();
    let active = '';
    const working = queue.work(
      async (job) => {
        if (job.value === 'fail') throw new Error('no paper');
        if (job.value === 'nothing') return undefined;
        void job.progress({ page: 2 });
        for await (const _ of queue.progress(job.id)) break;
        active = await read(at('job'));
        return new JsonText(job.json);
      },
      { keep: '1h', signal: stop.signal, onError: () => undefined },
    );
    t.after(() => stop.abort());
    assert.equal(await result, `{"id":"a/b","done":true,"result":${json}}\n`);
    assert.equal(await read(`${at('result')}&wait=0`), await result);
    assert.equal(
      active.replaceAll(/"(?:dueAtMs|startedAtMs)":\d+,/g, ''),
      `{"id":"a/b","state":"active","priority":0,"attemptsMade":1,"worker":${worker},"progress":{"page":2},"value":${json}}\n`,
    );
    await call(`POST ${at('jobs')}`, '"nothing"');
    assert.deepEqual(await call(`GET ${at('result')}`), { status: 200, id: 'a/b', done: true });
    await call(`POST ${at('jobs')}`, '"fail"');
    const { status, error } = await call(`GET ${at('result')}`);
    assert.deepEqual([status, error.code, error.message], [409, 'JOB_FAILED', 'job a/b failed: no paper']);
    stop.abort();
    await working;
  }
});

test('DELETE removes one job in any state but active, and leaves no key of it', async (t) => {
  const { node, call } = await start(t);
  for (const keyspace of ['default', 'sharded']) {
    const kv = node.keyspace(keyspace).prefix('app/');
    const queue = kv.queue('q');
    const remove = async (id: string) => {
      const answer = await call(`DELETE /ks/${keyspace}/queues/q/job?prefix=app/&id=${encodeURIComponent(id)}`);
      return `${answer.status} ${answer.id ?? answer.error.code}`;
    };
    await queue.addMany(['dead', 'active', 'a/b &?'], { id: String });
    await (await queue.take())?.bury('no');
    const active = await queue.take();
    for (const id of ['dead', 'a/b &?', await queue.add(1, { delay: '1h' })])
      assert.deepEqual([await remove(id), await remove(id)], [`200 ${id}`, '404 JOB_NOT_FOUND']);
    assert.equal(await remove(''), '400 INVALID_ARGUMENT');
    assert.equal(await remove('active'), '409 JOB_ACTIVE');
    await active?.retry({ delay: '1h' });
    assert.equal(await remove('active'), '200 active');
    assert.deepEqual(
      (await kv.list().toArray()).map((row) => row.keyText()),
      [],
    );
  }
});

test('clear deletes one state, and leaves no key of its jobs', async (t) => {
  const { node, call } = await start(t);
  const queue = node.keyspace('sharded').queue('q');
  await queue.addMany(['small', 'x'.repeat(1_400_000)], { id: (value) => String(value).slice(0, 5), attempts: 1 });
  for (const reason of ['one', 'two']) await (await queue.take())?.bury(reason);
  await queue.addMany(Array.from({ length: 600 }, () => 1));
  await queue.add(1, { delay: '1h' });
  for (const [state, deleted] of Object.entries({ dead: 2, waiting: 600, delayed: 1 }))
    assert.deepEqual(await call(`POST /ks/sharded/queues/q/clear?state=${state}`), { status: 200, deleted });
  assert.deepEqual(
    (await node.keyspace('sharded').list().toArray()).map((row) => row.keyText()),
    [],
  );
});

test('a wait ends when its keyspace is dropped', async (t) => {
  const { node, call } = await start(t);
  await call('POST /ks/plain/queues/q/jobs?id=a', '1');
  const waiting = call('GET /ks/plain/queues/q/result?id=a&wait=60s');
  await call('GET /ks/plain/queues/q/result?id=a&wait=20ms');
  await node.cluster.keyspaces.drop('plain');
  await node.cluster.keyspaces.create('plain', { replicas: 1 });
  assert.match((await waiting).error.code, /^(KEYSPACE_NOT_FOUND|HISTORY_CHANGED)$/);
});

test('a wait for a large job holds none of the memory for answers, and sees its dead letter', async (t) => {
  const { node, call } = await start(t);
  await node.queue('q').add('x'.repeat(1_400_000), { id: 'a' });
  const waiting = call('GET /queues/q/result?id=a');
  await call('GET /queues/q/result?id=a&wait=200ms');
  const metrics = await (await fetch(`http://${node.clientAddress}/metrics`)).text();
  assert.equal(/^kvorum_memory_used_bytes\{part="answers"\} (\d+)/m.exec(metrics)?.[1], '0');
  await (await node.queue('q').take())?.bury('no');
  assert.equal((await waiting).status, 409);
});

test('jobs of a group are added, counted, read and retried', async (t) => {
  const { node, call } = await start(t);
  const queue = node.queue('q');
  for (const id of [1, 2]) await call(`POST /queues/q/jobs?group=a%2Fb&id=${id}`, String(id));
  assert.equal((await call('POST /queues/q/jobs?group=a&delay=1s', '1')).status, 400);
  const { state, group } = await call('GET /queues/q/job?id=2');
  assert.deepEqual([state, group, (await call('GET /queues/q')).waiting], ['waiting', 'a/b', 2]);
  await (await queue.take())?.bury('no');
  assert.deepEqual(await call('POST /queues/q/retry?id=1'), { status: 200, id: '1' });
  assert.equal((await call('POST /queues/q/retry?id=1')).status, 404);
  assert.deepEqual([(await queue.take())?.id, await queue.take({ wait: 0 })], ['2', undefined]);
});
