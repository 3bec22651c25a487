/** `replace` while a worker holds the job: races and limits. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requestBytesMax } from '@kvorum/protocol';
import { addUser, enable, startWithRights, tokenOf } from '@kvorum/server/internal/rights/testing/closed-node.js';
import { connect } from '../../../index.js';
import { next, start, valuesIn } from '../../../testing/queue-rig.js';
import { numbers } from '../../../testing/queue-workers.js';
import { replacing, withSecondJob } from '../../../testing/second-job.js';
import { memoryNode } from '../../../testing/suite-node.js';
import { tappedClient } from '../../../testing/tapped-client.js';
import { MEMBERS_MAX } from './chains.js';

test('a failure sees a second job that is removed or added before any of its writes', async (t) => {
  const node = await memoryNode(t);
  const tap = tappedClient(node.clientAddress ?? '');
  t.after(() => tap.client.close());
  for (const left of ['old', 'newer']) {
    for (const write of [1, 2, 3]) {
      const queue = node.queue(left + write);
      await queue.add('old', replacing);
      const first = await next(tap.client.queue(left + write));
      await queue.add('new', replacing);
      if (left === 'newer') await queue.clear('waiting');
      const change = () => (left === 'old' ? queue.clear('waiting') : queue.add(left, replacing));
      let writes = 0;
      tap.onRequest = (method) => method === 'Txn' && ++writes === write && change();
      await first.retry();
      assert.deepEqual(await valuesIn(queue), [left]);
    }
  }
});

test('a grant for each folder that 0.4.0 has is enough', async (t) => {
  const { node, rights } = await startWithRights(t, { clientAddress: '127.0.0.1:0' });
  const folders =
    'jobs marks tries dead oversized order ids active options uncounted pause repeat rate results progress look';
  await addUser(rights, 'app', ...folders.split(' ').map((folder) => ['readwrite', `queues/q/${folder}/`] as const));
  await enable(rights);
  const client = await connect(node.clientAddress ?? '', { token: tokenOf('app') });
  t.after(() => client.close());
  const queue = client.queue('q');
  for (const end of [() => queue.remove('a/1'), async () => (await next(queue)).done()]) {
    assert.equal(await queue.add('old', replacing), 'a/1');
    const first = await next(queue);
    for (const value of ['new', 'newer']) await queue.add(value, replacing);
    await first.retry();
    assert.equal((await queue.get('a/1'))?.value, 'newer');
    await end();
    assert.equal(await client.count({ prefix: 'queues/q/ids/' }), 0);
  }
  assert.equal(await queue.oldestWaitingMs(), 0);
  await queue.addMany([1, 2, 3]);
  assert.deepEqual(await queue.counts(), { waiting: 3, delayed: 0, active: 0, dead: 0 });
  assert.deepEqual([await valuesIn(queue), await queue.clear('waiting')], [[1, 2, 3], 3]);
  await assert.rejects(client.queue('other').counts(), { code: 'PERMISSION_DENIED' });
});

test('chains cost an ordinary add no request, and dropped jobs cost none each', async (t) => {
  const node = await memoryNode(t);
  const { client, calls } = tappedClient(node.clientAddress ?? '');
  t.after(() => client.close());
  const queue = client.queue('q');
  await client.queue('opens the session').add(1);
  calls.length = 0;
  await queue.add('old', { id: 'a/1' });
  // The end of the queue, the id, and the write. The client asks for the servers at times of its own.
  assert.equal(calls.filter((method) => method !== 'GetServers').length, 3, calls.join());
  for (const round of numbers(40)) {
    const job = await next(queue);
    calls.splice(0);
    await queue.add(round, replacing);
    await job.retry();
    assert.ok(calls.length < 45, calls.join());
  }
});

test('a chain at its limit forgets its oldest job, which is then tried again', async (t) => {
  const { kv, queue, first } = await withSecondJob(t);
  const held = [first];
  while (held.length < MEMBERS_MAX) {
    held.push(await next(queue));
    await queue.add(held.length, replacing);
  }
  await Promise.all(held.map((job) => job.retry()));
  assert.deepEqual(await valuesIn(queue), ['new', MEMBERS_MAX]);
  for (const job of [await next(queue), await next(queue)]) await job.done();
  assert.equal(await kv.count(), 0);
});

test('many held jobs are replaced at once and in order, and dropped in a full, sharded keyspace', async (t) => {
  const { kv: node } = await start(t);
  await node.cluster.keyspaces.create('full', { shards: 1, maxBytes: '256KiB' });
  const kv = node.keyspace('full');
  const queue = kv.queue('q');
  const all = numbers(70);
  const replaceAll = () => Promise.all(all.map((at) => queue.add(at, { id: `${at}`, replace: true, attempts: 3 })));
  await replaceAll();
  const held = await Promise.all(all.map(() => next(queue)));
  assert.deepEqual(await replaceAll(), await replaceAll());
  let fillers = 0;
  for (const bytes of [20_000, 500, 0]) while (await kv.set(`x${fillers++}`, 'x'.repeat(bytes)).catch(() => false));
  await Promise.all(held.map((job) => job.retry()));
  const ran: unknown[] = [];
  void queue.work(({ value }) => ran.push(value), { concurrency: 40 });
  await node.advance('1s');
  assert.deepEqual([ran, await kv.count({ prefix: 'queues/' })], [all, 0]);
});

test('a job that leaves no room for a chain is still added beside the held one', async (t) => {
  const { queue, id } = await withSecondJob(t);
  const refusal = await queue.add('x'.repeat(requestBytesMax), replacing).catch(String);
  const largest = Number(/up to (\d+) bytes/.exec(refusal)?.[1]) - 2;
  assert.equal(await queue.add('x'.repeat(largest - 8_000), replacing), id);
  const other = await queue.add('x'.repeat(largest), replacing);
  assert.equal(String((await queue.get(other))?.value).length, largest);
});

test('over HTTP, callers replace, cancel and await the second job by the first id', async (t) => {
  const node = await memoryNode(t);
  const queue = node.queue('q');
  const call = (method: string, path: string, body: string | null = null) =>
    fetch(`http://${node.clientAddress}/queues/q/${path}`, { method, body });
  const replace = async (value: number) => (await call('POST', 'jobs?id=a&replace', `${value}`)).text();
  await replace(0);
  const first = await next(queue);
  const answers = await Promise.all(numbers(10).map(replace));
  const second = await next(queue);
  assert.deepEqual(new Set(answers.map((text) => JSON.parse(text).id)), new Set([second.id]));
  await first.done();
  await replace(10);
  for (const hasDeleted of [true, false]) {
    const refusal = await call('DELETE', 'job?id=a');
    const { message, mayHaveHappened } = JSON.parse(await refusal.text()).error;
    assert.deepEqual([refusal.status, mayHaveHappened, /was deleted/.test(message)], [409, hasDeleted, hasDeleted]);
  }
  await replace(11);
  await second.retry();
  assert.equal((await call('GET', 'result?id=a&wait=1ms')).status, 202);
  const result = call('GET', 'result?id=a');
  const stop = new AbortController();
  const working = queue.work(({ value }) => value, { keep: '1m', signal: stop.signal });
  assert.deepEqual(await (await result).json(), { id: 'a', done: true, result: 11 });
  stop.abort();
  await working;
});
