/** `replace` while a worker holds the job: races and limits. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requestBytesMax } from '@kvorum/protocol';
import { next, start, valuesIn } from '../../testing/queue-rig.js';
import { numbers } from '../../testing/queue-workers.js';
import { replacing, withSecondJob } from '../../testing/second-job.js';
import { memoryNode } from '../../testing/suite-node.js';
import { tappedClient } from '../../testing/tapped-client.js';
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
  assert.equal((await call('DELETE', 'job?id=a')).status, 409);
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
