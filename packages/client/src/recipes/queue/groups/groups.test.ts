import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readFixture } from '@kvorum/server/internal/testing/fixtures.js';
import { createClient } from '../../../connect.js';
import type { Kv } from '../../../kv-interface.js';
import { failure } from '../../../testing/client-error.js';
import { FakeCluster } from '../../../testing/fake-cluster.js';
import { next, start, valuesIn } from '../../../testing/queue-rig.js';
import { keysOf, POSITION_DIGITS } from '../formats/job-keys.js';
import type { Queue } from '../queue.js';
import { checkPosition } from '../managing/stored-jobs.js';

const GROUP = 'a/b%:c';
const range = (length: number) => Array.from({ length }, (_, at) => at);
const keysIn = async (kv: Kv) => (await kv.list({ keysOnly: true }).toArray()).map((row) => row.keyText());

/** Does the free jobs one by one, and resolves with their values. */
async function drain(queue: Queue): Promise<unknown[]> {
  const values: unknown[] = [];
  for (let job = await queue.take({ wait: 0 }); job !== undefined; job = await queue.take({ wait: 0 })) {
    values.push(job.value);
    await job.done();
  }
  return values;
}

test('a group runs one job at a time and in order, also through a backoff, and leaves one key', async (t) => {
  const { kv, queue } = await start(t);
  const ids = await Promise.all([1, 2, 3].map((value) => queue.add(value, { group: GROUP })));
  const first = await next(queue);
  assert.deepEqual([first.id, first.group, await queue.take({ wait: 0 })], [ids[0], GROUP, undefined]);
  await first.retry({ delay: '1m' });
  assert.deepEqual(await drain(queue), []);
  assert.deepEqual(await queue.counts(), { waiting: 2, delayed: 1, active: 0, dead: 0 });
  await kv.advance('1m');
  assert.deepEqual(await drain(queue), [1, 2, 3]);
  assert.deepEqual(await keysIn(kv), ['queues/q/order/%groups']);
});

test('a job that becomes the head keeps its time of adding, by which its old position still names it', async (t) => {
  const { kv, queue } = await start(t);
  for (const id of 'abc') {
    await queue.add(id, { id, group: GROUP });
    await kv.advance('1h');
  }
  const dueTimes = async () => (await queue.list('waiting')).jobs.map(({ id, dueAtMs }) => [id, dueAtMs]);
  const keysOfB = async () => keysOf('queues/q/', (await kv.get('queues/q/ids/b'))?.text() ?? '');
  const [before, position] = [await dueTimes(), (await keysOfB()).name.slice(0, POSITION_DIGITS)];
  await (await next(queue)).done();
  assert.deepEqual(await dueTimes(), before.slice(1));
  const head = await keysOfB();
  assert.ok(!head.name.startsWith(position));
  checkPosition(head, position);
  assert.equal(await queue.remove('b'), true);
  // Another job with this id becomes the head, too.
  await queue.add('again', { id: 'b', group: GROUP });
  await kv.advance('1h');
  await (await next(queue)).done();
  const other = await keysOfB();
  assert.throws(() => checkPosition(other, position), { code: 'CONDITION_FAILED' });
});

test('groups take turns with each other, and with jobs that have none', async (t) => {
  const { queue } = await start(t);
  await queue.addMany(['a1', 'a2', 'a3', 'a4'], { group: 'a' });
  await queue.addMany(['b1', 'b2'], { group: 'b' });
  await queue.add('none');
  assert.deepEqual(await drain(queue), ['a1', 'b1', 'none', 'a2', 'b2', 'a3', 'a4']);
});

test('many groups keep their order while calls share batches, and jobs are added and done at once', async (t) => {
  const { kv, queue } = await start(t);
  const done = range(70).map((): number[] => []);
  const stop = new AbortController();
  let left = 70 * 6;
  const working = kv.queue<number>('q').work(
    (job) => {
      done[Number(job.group)]?.push(job.value);
      left -= 1;
      if (left === 0) stop.abort();
    },
    { concurrency: 70, signal: stop.signal, onError: assert.ifError },
  );
  for (const from of [0, 3])
    await Promise.all(range(210).map((at) => queue.add(from + Math.floor(at / 70), { group: String(at % 70) })));
  await working;
  assert.deepEqual(new Set(done.map(String)), new Set(['0,1,2,3,4,5']));
  assert.deepEqual(await keysIn(kv), ['queues/q/order/%groups']);
});

test('the largest jobs of many groups are added and moved, and a larger one is refused', async (t) => {
  const { queue } = await start(t);
  const value = 'x'.repeat(256 * 1024 - 2);
  await Promise.all(range(6).map((at) => queue.addMany(['first', value], { group: String(at) })));
  const heads = await Promise.all(range(6).map(() => next(queue)));
  await Promise.all(heads.map((job) => job.done()));
  assert.equal((await drain(queue)).filter((each) => each === value).length, 6);
  await assert.rejects(queue.add(`${value}x`, { group: GROUP }), {
    code: 'REQUEST_TOO_LARGE',
    message: /^the job has 262145 bytes as JSON; allowed: up to 262144 bytes in a group/,
  });
});

test('what would change the order is refused', async (t) => {
  const { queue } = await start(t);
  for (const [field, options] of Object.entries({
    delay: { delay: 1 },
    priority: { priority: 1 },
    replace: { id: 'x', replace: true },
  })) {
    const message = `${field} would change the order of a group; leave out ${field} or group`;
    await assert.rejects(queue.add(0, { group: GROUP, ...options }), { code: 'INVALID_ARGUMENT', field, message });
  }
  for (const name of ['', 'g'.repeat(257)]) await assert.rejects(queue.add(0, { group: name }), { field: 'group' });
  await queue.add(1, { group: 'g'.repeat(256), id: 'x', delay: 0, priority: 0 });
  await assert.rejects(queue.add(2, { id: 'x', replace: true }), { field: 'replace', message: /"x" is in a group/ });
  assert.deepEqual(await drain(queue), [1]);
});

test('a parked job is read, counted and aged as a waiting one, and keeps its id and options', async (t) => {
  const { kv, queue } = await start(t);
  await queue.add(1, { group: GROUP });
  await queue.addMany([2, 3, 2], { group: GROUP, id: (value) => `id/${value}`, attempts: 1 });
  await queue.add(5, { id: 'id/3' });
  await queue.add(4);
  assert.deepEqual(await valuesIn(queue), [1, 4, 2, 3]);
  const { dueAtMs: _, ...parked } = (await queue.get('id/3')) ?? {};
  assert.deepEqual(parked, {
    id: 'id/3',
    state: 'waiting',
    value: 3,
    priority: 0,
    group: GROUP,
    attemptsMade: 0,
    attempts: 1,
  });
  const [head] = [await next(queue), await drain(queue)];
  await kv.advance('7s');
  assert.equal(await queue.oldestWaitingMs(), 7_000);
  await head.done();
  await (await next(queue)).retry();
  assert.deepEqual([await valuesIn(queue, 'dead'), await valuesIn(queue)], [[2], [3]]);
});

test('a caller gets the result of a job that was parked when it began to wait', async (t) => {
  const { kv, queue } = await start(t);
  const results = (await queue.addMany([1, 2, 3], { group: GROUP })).map((id) => queue.result(id));
  await kv.advance(0);
  const stop = new AbortController();
  const working = queue.work(({ value }) => 10 * Number(value), { keep: '1m', signal: stop.signal });
  assert.deepEqual(await Promise.all(results), [10, 20, 30]);
  stop.abort();
  await working;
});

for (const [kind, reason] of [
  ['a dead letter', 'bad'],
  ['one with a huge reason', 'x'.repeat(1_100_000)],
]) {
  test(`${kind} lets its group go on, and is retried at its end`, async (t) => {
    const { kv, queue } = await start(t);
    await queue.addMany([1, 2, 3, 4], { group: GROUP, id: String });
    for (const _ of range(3)) await (await next(queue)).bury(reason);
    const [, , third] = await queue.deadLetters();
    assert.equal(third?.group, GROUP);
    await third.retry();
    assert.equal(await queue.retryAll(), 2);
    assert.deepEqual(await drain(queue), [4, 3, 1, 2]);
    await queue.add(5, { group: GROUP, id: '5' });
    await (await next(queue)).bury(reason);
    assert.deepEqual([await queue.retry('5'), await queue.retry('5'), await drain(queue)], [true, false, [5]]);
    assert.deepEqual(await keysIn(kv), ['queues/q/order/%groups']);
  });
}

test('a group goes on after remove and clear', async (t) => {
  const { kv, queue } = await start(t);
  await queue.addMany([1, 2, 3, 4, 5], { group: GROUP, id: String });
  assert.deepEqual([await queue.remove('2'), await queue.remove('1')], [true, true]);
  await (await next(queue)).postpone('1h');
  assert.deepEqual([await queue.clear('delayed'), await valuesIn(queue)], [1, [4, 5]]);
  assert.equal(await queue.clear('waiting'), 2);
  assert.deepEqual(await keysIn(kv), ['queues/q/order/%groups']);
});

test('addTo adds to a group in each branch, but not behind a job that may be a duplicate', async (t) => {
  const { kv, queue } = await start(t);
  const txn = kv.txn().if('missing', 'version', '>', 0);
  await queue.addTo(txn, 0, { group: GROUP });
  txn.else();
  await Promise.all([1, 2, 3].map((value) => queue.addTo(txn, value, { group: GROUP })));
  await txn.commit();
  assert.deepEqual(await drain(queue), [1, 2, 3]);
  const second = kv.txn();
  await queue.addTo(second, 1, { group: GROUP, id: 'x' });
  await assert.rejects(queue.addTo(second, 2, { group: GROUP }), { code: 'INVALID_ARGUMENT', field: 'group' });
});

test('a second else() does not make addTo forget the first job of a group', async (t) => {
  const { kv, queue } = await start(t);
  const txn = kv.txn().if('missing', 'version', '>', 0);
  for (const value of [1, 2]) await queue.addTo(txn.else(), value, { group: GROUP });
  await txn.commit();
  assert.deepEqual(await drain(queue), [1, 2]);
});

test('at a quota, groups go on and are repaired', async (t) => {
  const { kv: node } = await start(t);
  await node.cluster.keyspaces.create('small', { maxBytes: 1 << 20 });
  const kv = node.keyspace('small');
  const queue = kv.queue('q');
  await queue.addMany([1, 2, 3], { group: GROUP });
  await kv.deletePrefix('queues/q/jobs/');
  for (let at = 0, bytes = 100_000; bytes >= 1; at += 1)
    await kv.set(`fill/${at}`, 'x'.repeat(bytes)).catch(() => (bytes = Math.floor(bytes / 2)));
  await assert.rejects(queue.add(4, { group: GROUP }), { code: 'NO_SPACE' });
  await (await queue.take())?.bury('bad');
  assert.deepEqual([await valuesIn(queue, 'dead'), await drain(queue)], [[2], [3]]);
});

test('a head that is deleted by hand is followed by the next job, but not while it runs', async (t) => {
  const { kv, queue } = await start(t);
  await queue.addMany([1, 2, 3], { group: GROUP, attempts: 9 });
  const head = await next(queue);
  await kv.deletePrefix('queues/q/jobs/');
  await kv.advance('25s');
  assert.equal(await queue.take({ wait: 0 }), undefined);
  await kv.advance(0);
  await head.retry({ delay: '1h' });
  assert.deepEqual(await drain(queue), []);
  await kv.advance('25s');
  await (await queue.take())?.done();
  assert.deepEqual(await drain(queue), [3]);
  assert.deepEqual(await keysIn(kv), ['queues/q/order/%groups']);
});

test('a group whose own key is missing goes on', async (t) => {
  const { kv, queue } = await start(t);
  await queue.addMany([1, 2, 3], { group: GROUP });
  await kv.deletePrefix('queues/q/groups/');
  assert.deepEqual(await drain(queue), [1, 2, 3]);
});

test('the end of a second head advances nothing', async (t) => {
  const { kv, queue } = await start(t);
  await queue.addMany([1, 2, 3], { group: GROUP });
  await (await next(queue)).bury('bad');
  // As a command of 0.6.0 retries it.
  const [letter] = await kv.list({ prefix: 'queues/q/dead/' }).toArray();
  const key = letter?.keyText() ?? '';
  await kv.txn().delete(key).set(key.replace('/dead/', '/jobs/'), '1').commit();
  const [stray, head] = [await next(queue), await next(queue)];
  await stray.done();
  assert.deepEqual([stray.value, head.value, await drain(queue)], [1, 2, []]);
  await head.done();
  assert.deepEqual(await drain(queue), [3]);
});

test('below feature level 8, a group is refused with the reason, and nothing is written', async () => {
  const cluster = new FakeCluster(['a:1']);
  cluster.featureLevel = 7;
  const client = createClient(['a:1'], { timeoutMs: 2_000, session: false }, cluster.deps);
  const queue = client.queue('q');
  const calls = [queue.add(1, { group: GROUP }), queue.addTo(client.txn(), 1, { group: GROUP })].map(failure);
  for (const { code, message, mayHaveHappened } of await cluster.clock.until(Promise.all(calls))) {
    assert.deepEqual([code, mayHaveHappened, cluster.seen('Txn')], ['TIMEOUT', false, []]);
    assert.match(message, /upgrade older nodes.* It needs feature level 8, and the cluster has reported 7$/);
  }
  await cluster.clock.until(client.close());
});

test('the stored groups of the fixture keep their meaning', async (t) => {
  const { kv, queue } = await start(t);
  await kv.setMany(JSON.parse(await readFixture('groups.json.gz')) as [string, string][]);
  assert.deepEqual(await queue.counts(), { waiting: 4, delayed: 0, active: 0, dead: 1 });
  const { group: tenant, attempts } = (await queue.get('id/a3')) ?? {};
  assert.deepEqual([tenant, attempts, await queue.retry('id/a1')], ['tenant/a', 7, true]);
  await queue.add('b3', { group: 'b%' });
  assert.deepEqual(await drain(queue), ['a2', 'b1', 'a3', 'b2', 'a1', 'b3']);
});

test('many groups end together, also if a fast clock has placed one of their heads in the future', async (t) => {
  const { kv, queue } = await start(t);
  for (let group = 0; group < 9; group += 1) await queue.addMany([1, 2], { group: `g${group}` });
  const future = `${(Date.now() + 3_600_000).toString(36).padStart(9, '0')}${'0'.repeat(22)}:late%:fast`;
  await kv.txn().set(`queues/q/jobs/${future}`, '1').set('queues/q/groups/fast', future).commit();
  const [values, errors] = [[] as unknown[], [] as unknown[]];
  void queue.work(({ value }) => void values.push(value), { concurrency: 10, onError: (error) => errors.push(error) });
  await kv.advance(0);
  assert.deepEqual([values.length, errors], [19, []]);
});

test('the end of a second head advances nothing, also if an import wrote it with the key of its group', async (t) => {
  const { kv, queue } = await start(t);
  await queue.addMany(['head', 'parked'], { group: 'g' });
  const [second, key] = [`${'0'.repeat(31)}:second%:g`, 'queues/q/groups/g'];
  await kv
    .txn()
    .set(`queues/q/jobs/${second}`, '"second"')
    .set(key, (await kv.get(key))?.value ?? '')
    .commit();
  const [first, head] = [await next(queue), await next(queue)];
  await first.done();
  assert.deepEqual([first.value, await queue.take({ wait: 0 })], ['second', undefined]);
  await head.done();
  assert.equal((await next(queue)).value, 'parked');
});

test('groups go on if their keys were written after their heads, as by an import', async (t) => {
  const { kv, queue } = await start(t);
  for (const group of range(9)) await queue.addMany([1, 2, 3], { group: `g${group}` });
  for (const _ of range(9)) await (await next(queue)).done();
  for (const row of await kv.list({ prefix: 'queues/q/groups/' }).toArray()) await kv.set(row.key, row.value);
  const [values, errors] = [[] as unknown[], [] as unknown[]];
  void queue.work(({ value }) => void values.push(value), { concurrency: 10, onError: (error) => errors.push(error) });
  await kv.advance(0);
  assert.deepEqual([values.length, errors, await kv.count()], [18, [], 1]);
});
