/** Groups and `addTo` with real connections: wrong clocks, races, and the number of requests. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { next, valuesIn } from '../../../testing/queue-rig.js';
import { numbers } from '../../../testing/queue-workers.js';
import { memoryNode } from '../../../testing/suite-node.js';
import { tappedClient } from '../../../testing/tapped-client.js';

async function start(t: TestContext) {
  const node = await memoryNode(t);
  const tap = tappedClient(node.clientAddress ?? '');
  t.after(() => tap.client.close());
  return { node, tap, queue: node.queue('q'), tapped: tap.client.queue('q') };
}

test('a slow clock puts no job ahead in its group, and no group ahead in the queue', async (t) => {
  const { tap, queue, tapped } = await start(t);
  await queue.add('a1', { group: 'a' });
  tap.aheadMs = 3_600_000;
  await tapped.add('a2', { group: 'a' });
  await tapped.add('b1', { group: 'b' });
  await tapped.add('none');
  tap.aheadMs = 7_200_000;
  await tapped.add('a3', { group: 'a' });
  await queue.add('a4', { group: 'a' });
  await (await next(queue)).done();
  assert.deepEqual(await valuesIn(queue), ['b1', 'none', 'a2', 'a3', 'a4']);
});

test('a job that is added or removed between the read and the end of a head is noticed', async (t) => {
  const { tap, queue, tapped } = await start(t);
  const endDuring = async (change: () => Promise<unknown>): Promise<void> => {
    const job = await next(tapped);
    tap.onAnswer = (method) => {
      if (method !== 'Txn') return undefined;
      tap.onAnswer = () => undefined;
      return change();
    };
    await job.done();
  };
  await queue.add(1, { group: 'a' });
  await endDuring(() => queue.addMany([2, 3, 4], { group: 'a', id: String }));
  await endDuring(() => queue.remove('3'));
  assert.equal((await next(queue)).value, 4);
});

test('a waiting take repairs 1,500 groups among other jobs, and tells other clients that it has', async (t) => {
  const { node, queue } = await start(t);
  await queue.addMany(numbers(100));
  await Promise.all(numbers(1_500).map((at) => queue.addMany(['first', 'second'], { group: String(at) })));
  const heads = (await node.list({ prefix: 'queues/q/jobs/', keysOnly: true }).toArray()).slice(100, -10);
  await Promise.all(heads.map(({ key }) => node.delete(key)));
  const watch = node.watch({ key: 'queues/q/look/groups' });
  await watch.started();
  await queue.pause();
  const stop = new AbortController();
  const taking = queue.take({ signal: stop.signal });
  for await (const _ of watch) break;
  stop.abort();
  await assert.rejects(taking, { code: 'CANCELLED' });
  const counts = ['jobs', 'parked', 'ids'].map((part) => node.count({ prefix: `queues/q/${part}/` }));
  assert.deepEqual(await Promise.all(counts), [1_600, 10, 1_510]);
});

test('a burst of addTo shares one read, keeps its order, and each caller has its own signal', async (t) => {
  const { tap, queue, tapped } = await start(t);
  const stop = new AbortController();
  const cancelled = tapped.addTo(tap.client.txn(), 'cancelled', { signal: stop.signal });
  const txns = numbers(200).map(() => tap.client.txn());
  const adding = txns.map((txn, at) => tap.client.prefix('').queue('q').addTo(txn, at));
  stop.abort();
  await assert.rejects(cancelled, { code: 'CANCELLED' });
  await Promise.all(adding);
  assert.equal(tap.calls.filter((method) => method === 'ListPage').length, 1);
  await Promise.all(txns.reverse().map((txn) => txn.commit()));
  assert.deepEqual(await valuesIn(queue, 'waiting', 1_000), numbers(200));
});

test('a job in a group takes about one entry of the log, at any concurrency', async (t) => {
  const { node, queue } = await start(t);
  const entries = async (): Promise<number> => {
    const metrics = await (await fetch(`http://${node.clientAddress}/metrics`)).text();
    return Number(/^kvorum_shard_last_index\{[^}]*shard="1"[^}]*\} (\d+)/m.exec(metrics)?.[1]);
  };
  for (const concurrency of [1, 10]) {
    await Promise.all(numbers(200).map((at) => queue.add(at, { group: `g${at % 40}` })));
    const [before, stop] = [await entries(), new AbortController()];
    let done = 0;
    await queue.work(() => void (++done === 200 && stop.abort()), { concurrency, signal: stop.signal });
    const perRound = (((await entries()) - before) / 200) * concurrency;
    assert.ok(perRound >= 1 && perRound <= 1.3, `${perRound} entries for ${concurrency} jobs`);
  }
});
