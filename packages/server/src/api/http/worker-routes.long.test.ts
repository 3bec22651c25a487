import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { callerOf } from './testing/json-caller.js';
import { layouts, startRecipeNode as start } from './testing/recipe-node.js';

const HELD = { status: 200, held: true };
const NOT_HELD = { status: 200, held: false };
const ENDINGS = ['done', 'fail', 'fail&delay=0', 'bury', 'postpone&delay=0', 'postpone&delay=1h', 'release'];

function workerOf(call: ReturnType<typeof callerOf>, keyspace = 'default', prefix = '') {
  const url = (route: string): string =>
    `POST /ks/${keyspace}/queues/q/${route.replace(/&|$/, `?prefix=${encodeURIComponent(prefix)}$&`)}`;
  return {
    take: (query = '') => call(url(`take${query.includes('wait=') ? '' : '&wait=0'}${query}`)),
    send: (route: string, job: { receipt: string }, body?: string) =>
      call(url(`${route}&receipt=${job.receipt}`), body),
  };
}

test('a job is taken, extended and done in each kind of keyspace, with all digits, and leaves only its result', async (t) => {
  const { node, call, untilNoLease } = await start(t);
  const json = '{"id": 18446744073709551615, "ä": [1.10]}';
  for (const { keyspace, prefix } of layouts) {
    const [kv, { take, send }] = [node.keyspace(keyspace).prefix(prefix), workerOf(call, keyspace, prefix)];
    const [queue, base] = [kv.queue('q'), `/ks/${keyspace}/queues/q`];
    assert.deepEqual(await take(), { status: 204 });
    const waiting = fetch(`http://${node.clientAddress}${base}/take?keep=1h&worker=a%2Fb.%25:ä&prefix=${prefix}`, {
      method: 'POST',
    });
    await call(`POST ${base}/jobs?id=7&group=g&prefix=${prefix}`, json);
    const text = await (await waiting).text();
    const job = JSON.parse(text);
    assert.equal(
      text,
      `{"id":"7","attempt":1,"group":"g","receipt":"${job.receipt}","timeoutMs":30000,"value":${json}}\n`,
    );
    assert.deepEqual(await send('extend', job, '50'), HELD);
    const { state, worker, progress } = (await queue.get('7')) ?? {};
    assert.deepEqual([state, worker, progress], ['active', { host: '127.0.0.1', name: 'a/b.%:ä' }, 50]);
    assert.deepEqual(await send('done', job, json), HELD);
    assert.equal(await queue.resultJson('7'), json);
    await untilNoLease(keyspace);
    const keys = (await kv.list({ prefix: 'queues/' }).toArray()).map((row) => row.keyText());
    assert.deepEqual(
      keys.filter((key) => !/\/(order|results)\//.test(key)),
      [],
    );
  }
});

test('after any ending, no other ending or extend of that attempt changes anything', async (t) => {
  const { node, call, untilNoLease } = await start(t);
  const [queue, { take, send }] = [node.queue('q'), workerOf(call)];
  const rows = async () => JSON.stringify((await node.list().toArray()).map((row) => [row.keyText(), row.modRevision]));
  for (const first of ENDINGS) {
    for (const attempt of [1, 2]) {
      await node.deletePrefix('queues/');
      await queue.add(1, { backoff: '1h' });
      if (attempt === 2) await send('fail&delay=0', await take());
      const job = await take('&keep=1h');
      const answers = await Promise.all([send(first, job), send(first, job)]);
      assert.deepEqual([job.attempt, answers.filter(({ held }) => held).length], [attempt, 1], first);
      await untilNoLease();
      for (const isTakenAgain of [false, true]) {
        const next = isTakenAgain ? await take() : undefined;
        const before = await rows();
        for (const second of ENDINGS) assert.deepEqual(await send(second, job), NOT_HELD, `${first}, then ${second}`);
        assert.equal((await send('extend', job, '1')).error.code, 'JOB_LOST');
        assert.equal(await rows(), before, first);
        if (next?.status === 200) assert.deepEqual(await send('done', next), HELD);
      }
    }
  }
});

test('the options of a take decide about attempts, backoff and dead letters, unless the job has its own', async (t) => {
  const { node, call } = await start(t);
  const [queue, { take, send }] = [node.queue('q'), workerOf(call)];
  const id = await queue.add({ to: 'ann' });
  const attempts: number[] = [];
  for (const ending of ['release', 'fail', 'release', 'postpone&delay=0', 'fail', 'fail']) {
    const job = await take('&attempts=2&backoff=0');
    attempts.push(job.attempt);
    await send(ending, job, ending === 'fail' ? '\uFEFFValueError: no\r\n  File "a.py"\n' : undefined);
  }
  assert.deepEqual(attempts, [1, 1, 2, 2, 1, 2]);
  const { state, value, error, stack } = (await queue.get(id)) ?? {};
  assert.deepEqual([state, value, error, stack], ['dead', { to: 'ann' }, 'ValueError: no', '  File "a.py"']);
  for (const [own, query, ending, seconds] of [
    [{}, '', 'fail', 1],
    [{}, '&backoff=1h', 'fail', 3_600],
    [{ backoff: '2h', attempts: 2 }, '&backoff=1h&attempts=1', 'fail', 7_200],
    [{ backoff: '2h' }, '', 'fail&delay=3h', 10_800],
  ] as const) {
    const [added, sentMs] = [await queue.add(1, own), Date.now()];
    await send(ending, await take(query));
    const { dueAtMs = 0, error: reason } = (await queue.get(added)) ?? {};
    assert.deepEqual([Math.round((dueAtMs - sentMs) / 1_000 / seconds), reason], [1, 'the worker gave no reason']);
    await queue.remove(added);
  }
});

test('a job that is not extended goes to the next worker, and after its last attempt to the dead letters', async (t) => {
  const { node, call } = await start(t);
  const [queue, { take, send }] = [node.queue('q'), workerOf(call)];
  const id = await queue.add(1);
  const first = await take('&timeout=100ms');
  const second = await take('&timeout=100ms&wait=10s');
  assert.deepEqual([second.id, second.attempt], [id, 2]);
  assert.deepEqual([(await send('extend', first)).status, await send('done', first)], [409, NOT_HELD]);
  const third = take('&attempts=2&wait=10s');
  await assert.rejects(queue.result(id), { code: 'JOB_FAILED', message: /attempt 2 left no result/ });
  const next = await queue.add(2);
  assert.equal((await third).id, next);
});

test('the whole timeout begins with the answer, also after a wait, and again with each extend', async (t) => {
  const { node, call } = await start(t);
  const [queue, { take, send }] = [node.queue('q'), workerOf(call)];
  const leftMs = async () => (await node.leases())[0]?.remainingMs ?? 0;
  const id = await queue.add(1, { delay: '1h' });
  const taking = take('&timeout=30s&wait=30s');
  await waitFor(async () => (await leftMs()) > 0 && (await leftMs()) < 29_000, 'an old lease');
  await queue.runNow(id);
  const job = await taking;
  assert.ok((await leftMs()) > 29_000);
  await waitFor(async () => (await leftMs()) < 29_000, 'an old lease');
  await send('extend', job);
  assert.ok((await leftMs()) > 29_000);
});

test('a cancelled job keeps its group waiting until its worker ends it, and its outcome is ignored', async (t) => {
  const { node, call, untilNoLease } = await start(t);
  const [queue, { take, send }] = [node.queue('q'), workerOf(call)];
  for (const ending of ENDINGS) {
    const [first = '', second] = await queue.addMany([1, 2], { group: 'g' });
    const job = await take('&keep=1h');
    await queue.remove(first, { force: true });
    const { status, error } = await send('extend', job, '1');
    assert.deepEqual([status, error.code, (await take()).status], [409, 'JOB_CANCELLED', 204]);
    assert.deepEqual(await send(ending, job), NOT_HELD, ending);
    const next = await take();
    assert.deepEqual([next.id, await send('done', next)], [second, HELD]);
    await assert.rejects(queue.result(first), { code: 'JOB_CANCELLED' });
    assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 0, active: 0, dead: 0 });
  }
  await untilNoLease();
});

test('a pause and a rate hold back takes, and the rate is shared with workers of the client', async (t) => {
  const { node, call } = await start(t);
  const [queue, { take }] = [node.queue('q'), workerOf(call)];
  await queue.addMany(Array.from({ length: 30 }, (_, at) => at));
  await queue.pause();
  assert.equal((await take()).status, 204);
  const waiting = take('&wait=30s&rate=10/1h');
  await queue.resume();
  assert.equal((await waiting).value, 0);
  const stop = new AbortController();
  await queue.work(() => stop.abort(), { rate: { limit: 10, per: '1h' }, signal: stop.signal });
  const takes = await Promise.all(Array.from({ length: 20 }, (_, at) => take(`&rate=10/1h&wait=${at % 2}s`)));
  assert.equal(takes.filter(({ status }) => status === 200).length, 8);
  assert.equal(takes.filter(({ status }) => status === 204).length, 12);
  for (const value of [10, 11, 12]) assert.equal((await take('&rate=1/100ms&wait=30s')).value, value);
});

test('takes that wait for a rate cost no more when there are many', async (t) => {
  const { node, call, untilWaiting } = await start(t);
  const [queue, { take }] = [node.queue('q'), workerOf(call)];
  await queue.addMany([1, 2, 3]);
  await take('&rate=1/1h&timeout=1h');
  const hangUp = new AbortController();
  const url = `http://${node.clientAddress}/queues/q/take?wait=60s&rate=1/1h`;
  const takes = Array.from({ length: 200 }, () => fetch(url, { method: 'POST', signal: hangUp.signal }));
  await untilWaiting(200);
  assert.equal((await take('&rate=1/1h&wait=100ms')).status, 204);
  // Each take that tries has a lease. One with another rate does not wait behind them.
  assert.ok((await node.leases()).length <= 17);
  assert.equal((await take('&rate=2/1h')).value, 2);
  hangUp.abort();
  await Promise.allSettled(takes);
});

test('with only HTTP workers, repeating jobs tick and a group without its head goes on', async (t) => {
  const { node, call } = await start(t);
  for (const [keyspace, tag] of [
    ['default', 'q'],
    ['sharded', '{q}'],
  ] as const) {
    const [kv, { take, send }, path] = [
      node.keyspace(keyspace),
      workerOf(call, keyspace),
      `/ks/${keyspace}/queues/q/repeating`,
    ];
    const { nextAtMs } = await call(`PUT ${path}?name=a%2Fb&every=100ms&overlap=skip&attempts=2`, '[9007199254740993]');
    const listed = await (await fetch(`http://${node.clientAddress}${path}`)).text();
    const fields = `"name":"a/b","every":100,"priority":0,"attempts":2,"overlap":"skip","nextAtMs":${nextAtMs}`;
    assert.equal(listed, `{"repeating":[{${fields},"value":[9007199254740993]}]}\n`);
    await waitFor(() => Date.now() > nextAtMs + 50, 'the tick');
    // A worker that does not wait finds the tick that is due.
    const first = await take();
    assert.equal(first.id, `a/b@${new Date(nextAtMs).toISOString()}`);
    await send('done', first);
    const second = await take('&wait=30s');
    assert.deepEqual(await call(`DELETE ${path}?name=a%2Fb`), { status: 200, name: 'a/b' });
    assert.deepEqual([second.id > first.id, (await call(`DELETE ${path}?name=a%2Fb`)).status], [true, 404]);
    await kv.prefix('other/').queue('q').addMany([1, 2], { group: 'g' });
    await kv.deletePrefix(`other/queues/${tag}/jobs/`);
    assert.equal((await workerOf(call, keyspace, 'other/').take('&wait=30s')).value, 2);
  }
});

test('takes that hang up leave no lease or key, and cost no attempt', async (t) => {
  const { node, call, untilNoLease, untilWaiting } = await start(t);
  const [queue, { take }] = [node.queue('q'), workerOf(call)];
  const ids = await queue.addMany([1, 2, 3], { delay: '1h' });
  const hangUp = new AbortController();
  const url = `http://${node.clientAddress}/queues/q/take?wait=60s`;
  const takes = Array.from({ length: 50 }, () => fetch(url, { method: 'POST', signal: hangUp.signal }));
  await untilWaiting(50);
  hangUp.abort();
  await Promise.allSettled(takes);
  await untilWaiting(0);
  await untilNoLease();
  assert.equal(await node.count({ prefix: 'queues/q/active/' }), 0);
  for (const id of ids) await queue.runNow(id);
  for (const _ of ids) assert.equal((await take()).attempt, 1);
});

test('a result that cannot be stored does not make the job run again, and the answer says so', async (t) => {
  const { node, call } = await start(t);
  const [queue, { take, send }] = [node.queue('q'), workerOf(call)];
  const [large = '', unkept = ''] = await queue.addMany([1, 2]);
  const job = await take('&keep=1h');
  assert.equal((await send('done', job, `"${'x'.repeat(2_000_000)}"`)).status, 413);
  assert.match(
    (await send('done', job, `"${'x'.repeat(1_100_000)}"`)).dropped,
    /result was not stored: it has 1100002/,
  );
  await assert.rejects(queue.result(large), { code: 'RESULT_DROPPED' });
  assert.match((await send('done', await take(), '1')).dropped, /its take had no keep/);
  assert.equal(await queue.get(unkept), undefined);
});

test('a worker that cannot send its result says why, and the caller learns that', async (t) => {
  const { node, call } = await start(t);
  const [queue, { take, send }] = [node.queue('q'), workerOf(call)];
  const id = await queue.add(1);
  const job = await take('&keep=1h');
  assert.equal((await send('done&dropped=no', job, '1')).status, 400);
  const dropped = 'the job is done, but its result was not stored: it is a set';
  assert.deepEqual(await send('done&dropped=it+is+a+set', job), { ...HELD, dropped });
  await assert.rejects(queue.result(id), { code: 'RESULT_DROPPED', message: new RegExp(dropped) });
});

test('workers empty a full keyspace, without progress or results, and bury the largest job', async (t) => {
  const { node, call } = await start(t);
  await call('PUT /keyspaces/small?replicas=1&maxBytes=4MiB');
  const [queue, { take, send }] = [node.keyspace('small').queue('q'), workerOf(call, 'small')];
  const value = 'x'.repeat(1_500_000);
  const largest = await queue.add(value);
  let count = 0;
  for (const bytes of [200_000, 10_000, 100])
    while (await queue.add('x'.repeat(bytes), { group: `${count % 3}` }).catch(() => false)) count += 1;
  const first = await take();
  assert.match((await send('extend', first, `"${'p'.repeat(9_000)}"`)).dropped, /progress was not stored/);
  assert.deepEqual(await send('bury', first, 'no'), HELD);
  for (; count > 0; count -= 1) assert.equal((await send('done', await take('&keep=1h'), '1')).held, true);
  assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 0, active: 0, dead: 1 });
  assert.equal((await queue.get(largest))?.value, value);
});

test('wrong input names its parameter, and changes nothing', async (t) => {
  const { node, call } = await start(t);
  await node.queue('q').addMany([1, 2]);
  const { receipt } = await workerOf(call).take();
  const other = Buffer.from(Buffer.from(receipt, 'base64url').toString().replace('30000', '30001')).toString(
    'base64url',
  );
  const revision = async () => (await node.get('queues/q/x'), await node.list({ limit: 1 }).revision());
  const before = await revision();
  for (const [request, field, body] of [
    ...['wait=61s', 'wait=5', 'timeout=99ms', 'timeout=30', 'attempts=0', 'backoff=x', 'keep=0', 'rate=10', 'rate=0/1s']
      .concat('rate=1/1', 'worker=', `worker=${'w'.repeat(129)}`, 'worker=%ff', 'concurrency=2')
      .map((query) => [`q/take?${query}`, query.split('=')[0]]),
    ['q/take', 'body', 'wait=10s'],
    ['q/done', 'receipt'],
    ...['', 'x', receipt.slice(0, -2), other, `${receipt}&prefix=a/`].map((text) => [
      `q/done?receipt=${text}`,
      'receipt',
    ]),
    [`r/done?receipt=${receipt}`, 'receipt'],
    [`q/done?receipt=${receipt}`, 'body', 'sent'],
    [`q/extend?receipt=${receipt}`, 'body', '{'],
    [`q/extend?receipt=${receipt}&timeout=1m`, 'timeout'],
    [`q/postpone?receipt=${receipt}`, 'delay'],
    [`q/postpone?receipt=${receipt}&delay=5`, 'delay'],
    [`q/release?receipt=${receipt}`, 'body', 'later'],
  ]) {
    const { status, error } = await call(`POST /queues/${request}`, body);
    assert.deepEqual([status, error.field], [400, field], request);
  }
  for (const [query, field, body = '1'] of [
    ['every=1s', 'name'],
    ['name=a', 'every'],
    ['name=a&every=10ms', 'every'],
    ['name=a&cron=never', 'cron'],
    ['name=a&cron=*+*+*+*+*&timeZone=Mars', 'timeZone'],
    ['name=a&every=1s&overlap=no', 'overlap'],
    ['name=a&every=1s', 'body', ''],
  ]) {
    const { status, error } = await call(`PUT /queues/q/repeating?${query}`, body);
    assert.deepEqual([status, error.field], [400, field], query);
  }
  assert.equal(await revision(), before);
});

test('a worker needs the grant of its queue, and a receipt is no right', async (t) => {
  const { node, addUser, enableRights } = await start(t);
  const grants = (access: string, name: string) => [
    { access, prefix: `queues/${name}/` },
    { access, prefix: `queues/{${name}}/`, keyspace: 'sharded' },
  ];
  const owner = await addUser('owner', grants('readwrite', 'q'));
  const strangers = [await addUser('reader', grants('read', 'q')), await addUser('other', grants('readwrite', 'r'))];
  await enableRights();
  for (const keyspace of ['default', 'sharded']) {
    const [queue, own] = [node.keyspace(keyspace).queue('q'), workerOf(owner, keyspace)];
    await owner(`PUT /ks/${keyspace}/queues/q/repeating?name=a&every=100ms&overlap=skip`, '1');
    const job = await own.take('&wait=30s&keep=1h&rate=10/1s');
    for (const stranger of strangers) {
      const { take, send } = workerOf(stranger, keyspace);
      assert.equal((await take()).status, 403);
      for (const route of [...ENDINGS, 'extend']) assert.equal((await send(route, job)).status, 403, route);
      assert.equal((await stranger(`DELETE /ks/${keyspace}/queues/q/repeating?name=a`)).status, 403);
    }
    assert.deepEqual([await own.send('extend', job, '1'), await own.send('done', job, '2')], [HELD, HELD]);
    assert.equal(await queue.result(job.id), 2);
  }
});

test('repeating jobs go on when the token of an earlier take is deleted', async (t) => {
  const { node, call, addUser, enableRights } = await start(t);
  const old = await addUser('worker', [{ access: 'readwrite', prefix: 'queues/q/' }]);
  const { token } = await call('POST /auth/tokens', '{"name":"new","user":"worker"}');
  const current = callerOf(node.clientAddress, token);
  await enableRights();
  assert.equal((await workerOf(old).take()).status, 204);
  const asRoot = { authorization: `Basic ${btoa('root:secret-root')}` };
  assert.equal((await call('DELETE /auth/tokens/worker', null, asRoot)).status, 204);
  await current('PUT /queues/q/repeating?name=a&every=100ms', '1');
  assert.equal((await workerOf(current).take('&wait=10s')).status, 200);
});

test('a job whose key was deleted by hand leaves a dead letter that can be read', async (t) => {
  const { node, call } = await start(t);
  const [queue, { take, send }] = [node.queue('q'), workerOf(call)];
  for (const ending of ['bury', 'fail']) {
    const id = await queue.add(1);
    const job = await take('&attempts=1');
    await node.deletePrefix('queues/q/jobs/');
    await send(ending, job, 'no');
    assert.equal((await queue.get(id))?.error, 'no', ending);
  }
});
