/** `clear` and `runNow`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvView } from '../../../kv-view.js';
import { next, start, valuesIn } from '../../../testing/queue-rig.js';
import { numbers, setUp } from '../../../testing/queue-workers.js';
import { memoryNode } from '../../../testing/suite-node.js';
import { tappedClient } from '../../../testing/tapped-client.js';
import { clearStates } from './clear.js';

test('clear deletes one state with all its keys, and leaves held jobs, schedules and nested queues', async (t) => {
  const { kv, queue, keys } = await setUp(t);
  await queue.addMany(numbers(4), { id: String, attempts: 9 });
  const [held, dead, backedOff, retried] = await Promise.all(numbers(4).map(() => queue.take()));
  await Promise.all([dead?.bury('no'), backedOff?.retry({ delay: '1h' }), retried?.retry()]);
  await queue.addMany(numbers(300));
  await queue.addMany(numbers(260), { delay: '1h', priority: 2 });
  await queue.repeat('tick', 0, { every: '1h' });
  const nested = ['jobs', 'marks', 'dead'].map((part) => kv.queue(`q/${part}`));
  for (const each of nested) await each.add(0, { delay: '1h' });
  const counts = { waiting: 301, delayed: 261, active: 1, dead: 1 };
  for (const state of clearStates) {
    assert.equal(await queue.clear(state), counts[state]);
    counts[state] = 0;
    assert.deepEqual(await queue.counts(), counts);
  }
  await held?.done();
  for (const each of nested) assert.equal(await each.clear('delayed'), 1);
  assert.deepEqual(await keys(), ['repeat']);
  await assert.rejects(queue.clear('active' as never), {
    message: 'the state to clear is "active"; allowed: waiting, delayed, dead',
  });
});

for (const state of ['waiting', 'delayed'] as const) {
  test(`clear leaves ${state} jobs that are taken, replaced or added while it runs`, async (t) => {
    const node = await memoryNode(t);
    const tap = tappedClient(node.clientAddress ?? '');
    t.after(() => tap.client.close());
    const queue = node.queue('q');
    const delay = state === 'delayed' ? '1h' : 0;
    await queue.addMany(numbers(260), { id: String, delay });
    const disturb = async (): Promise<void> => {
      const [mark] = await node.list({ prefix: 'queues/q/marks/', limit: 1 }).toArray();
      if (mark !== undefined) await node.delete(mark.key);
      await queue.take();
      await queue.add('replaced', { id: '1', replace: true, delay });
      await queue.add('added', { delay });
    };
    let disturbed: Promise<void> | undefined;
    tap.onRequest = (method) => method === 'Txn' && (disturbed ??= disturb());
    assert.equal(await tap.client.queue('q').clear(state), 258);
    assert.deepEqual(
      (await queue.list(state)).jobs.map(({ value }) => value),
      ['replaced', 'added'],
    );
    assert.deepEqual([(await queue.get('0'))?.state, (await queue.get('1'))?.state], ['active', state]);
  });
}

test('clear ends while producers add more than it can list', async (t) => {
  const { kv, queue } = await setUp(t);
  await queue.addMany(numbers(250));
  const list = kv.list.bind(kv);
  let pages = 0;
  t.mock.method(KvView.prototype, 'list', (options: Parameters<typeof list>[0]) => {
    const rows = list(options);
    if (options?.limit !== 250 || options.start?.toString().includes('/parked/') === true) return rows;
    assert.ok((pages += 1) <= 3, 'it follows the producers');
    return { toArray: () => queue.addMany(numbers(250)).then(() => rows.toArray()) };
  });
  assert.deepEqual([await queue.clear('waiting'), pages], [250, 3]);
});

test('clear and runNow work beyond a quota', async (t) => {
  const { node } = await setUp(t);
  await node.cluster.keyspaces.create('full', { shards: 2, maxBytes: '128KiB' });
  const queue = node.keyspace('full').queue<string>('q');
  const id = await queue.add('', { delay: '1h' });
  let added = 0;
  for (const bytes of [5_000, 0]) while (await queue.add('x'.repeat(bytes)).catch(() => false)) added += 1;
  await queue.take();
  assert.deepEqual([await queue.runNow(id), await queue.clear('waiting')], [true, added]);
});

test('runNow puts a delayed job before later ones, with its id, priority and options', async (t) => {
  const { node, queue, start, runs, keys } = await setUp(t);
  const ids = [
    await queue.add(2, { delay: '3000d', attempts: 9 }),
    await queue.add(0, { delay: '1h', id: 'a/b', priority: 3 }),
  ];
  const results = Promise.all(ids.map((id) => queue.result(id)));
  await queue.add(1);
  await node.advance(1);
  for (const id of ids) assert.deepEqual([await queue.runNow(id), await queue.runNow(id)], [true, false]);
  await node.advance(1);
  await queue.add(3);
  const jobs = await Promise.all(ids.map((id) => queue.get(id)));
  assert.deepEqual(
    jobs.map((job) => [job?.id, job?.state, job?.priority, job?.attempts]),
    [
      [ids[0], 'waiting', 0, 9],
      ['a/b', 'waiting', 3, undefined],
    ],
  );
  start(({ id }) => id, { keep: '1s' });
  await node.advance('2s');
  assert.deepEqual([runs, await results, await keys()], [['0#1', '1#1', '2#1', '3#1'], ids, []]);
});

test('runNow ends a backoff, and leaves held jobs and dead letters', async (t) => {
  const { kv } = await setUp(t);
  const queue = kv.queue<string>('q');
  const id = await queue.add('x'.repeat(1_200_000));
  await (await queue.take())?.retry({ delay: '1h' });
  assert.equal(await queue.runNow(id), true);
  const job = await queue.take();
  assert.deepEqual([job?.attempt, await queue.runNow(id), await queue.runNow('none')], [2, false, false]);
  await job?.bury('no');
  assert.deepEqual([await queue.runNow(id), (await queue.get(id))?.state], [false, 'dead']);
});

test('clear also deletes a job that becomes the head of its group meanwhile, but none that is added meanwhile', async (t) => {
  for (let turns = 0; turns < 12; turns += 1) {
    const { kv, queue } = await start(t);
    await queue.addMany(['runs', 'moves', 'parked'], { group: 'leaves' });
    await queue.add('runs', { group: 'stays' });
    const running = [await next(queue), await next(queue)];
    const clearing = queue.clear('waiting');
    await queue.add('new', { group: 'stays' });
    for (let turn = 0; turn < turns; turn += 1) await kv.get('any');
    await Promise.all(running.map((job) => job.done()));
    assert.deepEqual([await clearing, await valuesIn(queue)], [2, ['new']]);
  }
});
