/** Adding, reading and retrying jobs. */
import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { test, type TestContext } from 'node:test';
import { startServer } from '@kvorum/server';
import { connect } from '../../connect.js';
import { failure } from '../../testing/client-error.js';
import { tappedClient } from '../../testing/tapped-client.js';
import { type JobState, jobStates } from './reading/job-lists.js';
import type { Queue } from './queue.js';
import { next, start, valuesIn } from '../../testing/queue-rig.js';

async function tapped(t: TestContext) {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  const tap = tappedClient(node.clientAddress ?? '');
  t.after(() => tap.client.close().then(() => node.close()));
  return { node, tap, queue: tap.client.queue('q') };
}

test('higher priorities come first, and each keeps its order while the clock runs backwards', async (t) => {
  const { tap, queue } = await tapped(t);
  for (const round of 'abc') {
    await Promise.all([0, 9, 4].map((priority) => queue.add(`${priority}${round}`, { priority })));
    tap.aheadMs -= 60_000;
  }
  assert.deepEqual(
    (await queue.list('waiting')).jobs.map(({ priority }) => priority),
    [9, 9, 9, 4, 4, 4, 0, 0, 0],
  );
  for (const value of '9a 9b 9c 4a 4b 4c 0a 0b 0c'.split(' ')) {
    const job = await next(queue);
    assert.equal(job.value, value);
    await job.done();
  }
});

test('the age is that of the oldest waiting job of any priority, without its delay', async (t) => {
  const { kv, queue } = await start(t);
  await queue.add('held');
  await next(queue);
  await queue.add('late', { priority: 5, delay: '10s', id: 'late' });
  await queue.add('much later', { priority: 9, delay: '3000d', id: 'later' });
  await kv.advance('1s');
  assert.equal(await queue.oldestWaitingMs(), 0);
  await queue.add('old', { id: 'old' });
  await kv.advance('14s');
  await queue.add('urgent', { priority: 9 });
  await kv.advance('1s');
  assert.equal(await queue.oldestWaitingMs(), 15_000);
  await queue.remove('old');
  assert.equal(await queue.oldestWaitingMs(), 6_000);
  await queue.remove('late');
  assert.equal(await queue.oldestWaitingMs(), 1_000);
  assert.equal((await queue.get('later'))?.priority, 9);
});

test('get follows a job through its states, and deleting it leaves no key', async (t) => {
  const { kv, queue } = await start(t);
  const own = { id: 'a/b', priority: 2, attempts: 3, backoff: 500 };
  await queue.add('v', { ...own, delay: '1s' });
  const dueAtMs = (await queue.get('a/b'))?.dueAtMs ?? assert.fail();
  const job = { ...own, value: 'v', dueAtMs };
  assert.deepEqual(await queue.get('a/b'), { ...job, state: 'delayed', attemptsMade: 0 });
  await kv.advance('1s');
  assert.deepEqual(await queue.get('a/b'), { ...job, state: 'waiting', attemptsMade: 0 });
  const taken = await next(queue);
  assert.deepEqual(await queue.get('a/b'), {
    ...job,
    state: 'active',
    attemptsMade: 1,
    startedAtMs: dueAtMs,
    worker: { host: hostname(), pid: process.pid },
  });
  await taken.retry({ delay: 70 });
  assert.deepEqual(await queue.get('a/b'), { ...job, state: 'delayed', attemptsMade: 1, dueAtMs: dueAtMs + 70 });
  await kv.advance(70);
  await (await next(queue)).bury('why');
  const [letter] = await queue.deadLetters();
  const failedAtMs = letter?.failedAtMs;
  assert.deepEqual({ failedAtMs, ...(await queue.get('a/b')) }, { ...job, state: 'dead', error: 'why', failedAtMs });
  await letter?.delete();
  await queue.remove(await queue.add('v', own));
  assert.deepEqual([await queue.get('a/b'), await kv.count()], [undefined, 0]);
});

test('list has the jobs of each state in pages, and none of nested queues', async (t) => {
  const { kv, queue } = await start(t);
  const many = Array.from({ length: 70 }, (_, at) => at);
  for (const part of ['jobs', 'marks', 'dead']) await kv.queue(`q/${part}/0`).addMany(many, { delay: '1h' });
  await queue.addMany(many, { delay: '1h', priority: 1, attempts: 1, id: String });
  await queue.addMany(['d1', 'a1', 'd2', 'a2', 'd3', 'a3', 'w1']);
  await queue.add('w2', { delay: 0 });
  await queue.add('w3', { delay: -0.5 });
  for (let round = 0; round < 3; round += 1) {
    await (await next(queue)).bury('why');
    await next(queue);
  }
  assert.deepEqual(await Promise.all(jobStates.map((state) => valuesIn(queue, state))), [
    ['w1', 'w2', 'w3'],
    many,
    ['a1', 'a2', 'a3'],
    ['d1', 'd2', 'd3'],
  ]);
});

test('retryAll returns each dead letter once, with its exact text', async (t) => {
  const { kv, queue } = await start(t);
  const json = '{"n":12345678901234567890,"error":"e"}';
  await kv.setMany(
    Array.from({ length: 300 }, (_, at) => [`queues/q/dead/${at}`, `{"value":${json},"error":"e","time":5}`] as const),
  );
  assert.equal((await queue.get('7'))?.failedAtMs, 5);
  assert.deepEqual([await queue.retry('7'), await queue.retry('7')], [true, false]);
  const [one, other] = await Promise.all([queue.retryAll(), queue.retryAll()]);
  assert.equal(one + other, 299);
  assert.deepEqual(await queue.counts(), { waiting: 300, delayed: 0, active: 0, dead: 0 });
  assert.equal((await kv.get('queues/q/jobs/99'))?.text(), json);
});

test('a job shows its last error and the stack, during a backoff and as a dead letter', async (t) => {
  const { kv, queue } = await start(t);
  const id = await queue.add('v', { attempts: 3 });
  const shown = async (state: JobState) => (await queue.list(state)).jobs.map(({ error, stack }) => [error, stack]);
  const long = Object.assign(new Error('x'.repeat(5_000)), { stack: 'at the bank' });
  await (await next(queue)).retry({ delay: '1s', error: long });
  assert.deepEqual(await shown('delayed'), [[`${'x'.repeat(4_095)}…`, 'at the bank']]);
  await kv.advance('1s');
  const second = await next(queue);
  assert.deepEqual(await shown('active'), [[undefined, undefined]]);
  await second.retry({ delay: '1s', error: 'second' });
  assert.equal((await queue.get(id))?.error, 'second');
  await kv.advance('1s');
  const error = new Error('third');
  await (await next(queue)).retry({ error });
  assert.deepEqual(await shown('dead'), [['third', error.stack]]);
  assert.equal((await queue.deadLetters())[0]?.stack, error.stack);
  await queue.retry(id);
  assert.equal((await queue.get(id))?.value, 'v');
  await (await next(queue)).done();
  assert.equal(await kv.count(), 0);
});

test('deleteDeadLetters leaves a letter whose job has died again in the meantime', async (t) => {
  const { node, tap, queue } = await tapped(t);
  const other = await connect(node.clientAddress ?? '', { session: false });
  t.after(() => other.close());
  await other.json.set('queues/q/dead/a', { value: 1, error: 'old', time: 5 });
  tap.onRequest = (method) =>
    method === 'Txn' && other.json.set('queues/q/dead/a', { value: 1, error: 'new', time: Date.now() });
  assert.deepEqual([await queue.deleteDeadLetters({ olderThan: '1d' }), (await queue.counts()).dead], [0, 1]);
});

test('onDuplicate gets the ids that were dropped', async (t) => {
  const { queue } = await start(t);
  const dropped: string[] = [];
  const onDuplicate = (id: string) => dropped.push(id);
  assert.deepEqual(await Promise.all([1, 2].map((value) => queue.add(value, { id: 'a', onDuplicate }))), ['a', 'a']);
  assert.deepEqual(await queue.addMany(['b', 'a', 'b'], { id: String, onDuplicate }), ['b', 'a', 'b']);
  assert.deepEqual(
    [dropped, await valuesIn(queue)],
    [
      ['a', 'a', 'b'],
      [1, 'b'],
    ],
  );
});

test('addTo adds the jobs of the branch that runs, in order, and leaves the results alone', async (t) => {
  const { kv, queue } = await start(t);
  const lock = await kv.lock('l');
  for (const expected of [true, false]) {
    const txn = lock.guard(kv.txn()).if('order', 'version', '=', 0);
    for (const value of [1, 2, 3, 4, 5]) await queue.addTo(txn, value);
    await queue.addTo(txn.set('order', 'o').else(), 'else', { delay: '1s' });
    const { succeeded, results } = await txn.commit();
    assert.deepEqual([succeeded, results.length], [expected, expected ? 1 : 0]);
  }
  assert.deepEqual([await valuesIn(queue), await valuesIn(queue, 'delayed')], [[1, 2, 3, 4, 5], ['else']]);
});

test('addTo checks an id at the commit, and a duplicate does not change the branch', async (t) => {
  const { kv, queue } = await start(t);
  await queue.addMany(['stays', 'ends'], { id: String });
  await kv.set('queues/q/ids/left', 'by-an-earlier-worker');
  const dropped: string[] = [];
  const txn = kv.txn().set('order', 'o');
  for (const id of ['stays', 'ends', 'comes', 'left'])
    await queue.addTo(txn, `${id} 2`, { id, onDuplicate: () => dropped.push(id) });
  await queue.remove('ends');
  await queue.add('comes', { id: 'comes' });
  assert.equal((await txn.commit()).succeeded, true);
  assert.deepEqual(
    [dropped, await valuesIn(queue)],
    [
      ['stays', 'comes'],
      ['stays', 'ends 2', 'left 2', 'comes'],
    ],
  );
});

test('addTo needs an await, the same keyspace and the same tag', async (t) => {
  const { kv, queue } = await start(t);
  const early = kv.txn().set('order', 'o');
  const adding = queue.addTo(early, 1);
  assert.match((await failure(early.commit())).message, /await it before commit/);
  await adding;
  await kv.cluster.keyspaces.create('s', { shards: 2 });
  const sharded = kv.keyspace('s');
  assert.equal((await failure(queue.addTo(sharded.txn(), 1))).field, 'txn');
  const mails = sharded.prefix('app/').queue('mails');
  const order = async (key: string) => {
    const txn = sharded.txn();
    await mails.addTo(txn, key);
    await txn.set(key, 'o').commit();
  };
  await order('{mails}/1');
  assert.equal((await failure(order('other'))).code, 'CROSS_SLOT');
  assert.deepEqual([await valuesIn(mails), await kv.count()], [['{mails}/1'], 0]);
});

test('a cancelled add says whether it may have happened, and the others of its batch go on', async (t) => {
  const { tap, queue } = await tapped(t);
  const [before, during] = [new AbortController(), new AbortController()];
  tap.onRequest = (method) => method === 'Txn' && during.abort();
  const signals = [AbortSignal.abort(), before.signal, during.signal];
  const cancelled = signals.map((signal, at) => failure(queue.add(at, { signal })));
  const kept = queue.add('kept');
  queueMicrotask(() => before.abort());
  await kept;
  const errors = (await Promise.all(cancelled)).map(({ code, mayHaveHappened }) => `${code} ${mayHaveHappened}`);
  assert.deepEqual(errors, ['CANCELLED false', 'CANCELLED false', 'CANCELLED true']);
  assert.deepEqual(await valuesIn(queue), [2, 'kept']);
});

test('wrong arguments fail, and write nothing', async (t) => {
  const { kv, queue } = await start(t);
  const every = { every: 100 };
  const rows: (readonly [field: string, method: keyof Queue, ...args: unknown[]])[] = [
    ['options', 'add', 'name', { id: 'u7' }, { delay: 5 }],
    ...[-1, 10, 0.5, '1'].map((priority) => ['priority', 'add', 1, { priority }] as const),
    ['attempts', 'addMany', [1], { attempts: 0 }],
    ['backoff', 'add', 1, { backoff: { type: 'exponential', delay: 5 } }],
    ['delay', 'add', 1, { delay: Number.NaN }],
    ['onDuplicate', 'add', 1, { onDuplicate: true }],
    ['timeoutMs', 'add', 1, { timeoutMs: 'soon' }],
    ['txn', 'addTo', {}, 1],
    ['id', 'get', 7],
    ['id', 'retry'],
    ['state', 'list', 'completed'],
    ['limit', 'list', 'dead', { limit: 1_001 }],
    ...[1, 'name/x', 'name/1/x'].map((cursor) => ['cursor', 'list', 'dead', { cursor }] as const),
    ...['', 7, null, 'g'.repeat(257)].flatMap((group) => [
      ['group', 'list', 'waiting', { group }] as const,
      ['group', 'counts', { group }] as const,
      ['group', 'clear', 'waiting', { group }] as const,
    ]),
    ['groups', 'clear', 'waiting', { groups: 'a' }],
    ['options', 'pause', true],
    ['count', 'retryAll', { count: 1 }],
    ['age', 'deleteDeadLetters', { age: '1d' }],
    ...[-1, Number.NaN, null, new Date()].map(
      (olderThan) => ['olderThan', 'deleteDeadLetters', { olderThan }] as const,
    ),
    ['name', 'repeat', 'n'.repeat(257), 1, every],
    ['value', 'repeat', 'r', 'v'.repeat(65_535), every],
    ['options', 'repeat', 'r', every],
    ...[false, 'Skip', null].map((overlap) => ['overlap', 'repeat', 'r', 1, { ...every, overlap }] as const),
    ...[{}, { every: 99 }, { ...every, cron: '@daily' }].map(
      (options) => ['every', 'repeat', 'r', 1, options] as const,
    ),
    ...[
      '',
      '* * *',
      '61 * * * *',
      '0 0 30 2 *',
      '2099-01-01T00:00:00',
      '2099-01-01',
      '@reboot',
      '* * * * * * 2099',
      5,
    ].map((cron) => ['cron', 'repeat', 'r', 1, { cron }] as const),
    ...['Berlin', '', 1].map((timeZone) => ['timeZone', 'repeat', 'r', 1, { cron: '@daily', timeZone }] as const),
  ];
  for (const [field, method, ...args] of rows) {
    await assert.rejects(
      Reflect.apply(queue[method], queue, args) as Promise<unknown>,
      { field },
      JSON.stringify(args),
    );
  }
  assert.equal(await kv.count(), 0);
  await queue.repeat('n'.repeat(256), 'v'.repeat(65_534), every);
  await queue.list('dead', { limit: 1_000 });
});

test('strictJson covers all ways to add a job', async (t) => {
  const { node } = await tapped(t);
  const kv = await connect(node.clientAddress ?? '', { session: false, strictJson: true });
  t.after(() => kv.close());
  const [queue, value] = [kv.queue('q'), { to: new Set([1]) }];
  const calls = [
    queue.add(value),
    queue.addMany([value]),
    queue.addTo(kv.txn(), value),
    queue.repeat('r', value, { every: '1h' }),
  ];
  await Promise.all(calls.map((call) => assert.rejects(call, { code: 'INVALID_ARGUMENT' })));
});
