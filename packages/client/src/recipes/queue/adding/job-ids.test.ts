/** Jobs that replace others, and ids that have a result. In virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requestBytesMax } from '@kvorum/protocol';
import { TxnBuilder } from '../../../kv/txn.js';
import { memoryNode } from '../../../testing/suite-node.js';
import { numbers, setUp } from '../../../testing/queue-workers.js';
import { tappedClient } from '../../../testing/tapped-client.js';

const replacing = { id: 'a', replace: true };

test('replace leaves nothing of a waiting, delayed or dead job, and has fresh attempts', async (t) => {
  const { node, kv, keys } = await setUp(t);
  const queue = kv.queue<string>('q');
  const states: [string, () => Promise<unknown>][] = [
    ['', async () => undefined],
    ['', async () => (await queue.take())?.retry()],
    ['', async () => (await queue.take())?.retry({ delay: '1h', error: 'no' })],
    ['', async () => (await queue.take())?.bury('no')],
    ['x'.repeat(1_200_000), async () => (await queue.take())?.bury('no')],
  ];
  for (const given of ['a', undefined]) {
    for (const [value, change] of states) {
      const id = await queue.add(value, { id: given, attempts: 7 });
      await change();
      const before = await kv.set('look', '');
      assert.equal(await queue.add('new', { id, replace: true, onDuplicate: assert.fail }), id);
      assert.equal((await kv.delete('look')).revision, before.revision + 2, 'one transaction');
      const job = await queue.take();
      assert.deepEqual([job?.id, job?.value, job?.attempt], [id, 'new', 1]);
      await job?.done();
      await node.advance(1);
      assert.deepEqual(await keys(), []);
    }
  }
});

test('the last of many replacements runs, after its own delay, and who waits gets its result', async (t) => {
  const { node, queue, start, runs, keys } = await setUp(t);
  await queue.add(-1, { ...replacing, delay: '10s' });
  const result = queue.result('a');
  start(({ value }) => value, { keep: '1s' });
  for (const priorities of [1, 3]) {
    await node.advance('9s');
    const adds = numbers(29).map((value) =>
      queue.add(value, { ...replacing, delay: '10s', priority: value % priorities }),
    );
    assert.deepEqual([new Set(await Promise.all(adds)), (await queue.get('a'))?.value], [new Set(['a']), 28]);
  }
  await node.advance(9_999);
  assert.deepEqual(runs, []);
  await node.advance('2s');
  assert.deepEqual([await result, runs, await keys()], [28, ['28#1'], []]);
});

for (const when of ['before', 'during']) {
  test(`a job that a worker takes ${when} replace stays, and the update gets a generated id`, async (t) => {
    const node = await memoryNode(t);
    const tap = tappedClient(node.clientAddress ?? '');
    t.after(() => tap.client.close());
    const queue = node.queue('q');
    await queue.add('old', { id: 'a' });
    let held = when === 'before' ? await queue.take() : undefined;
    tap.onRequest = async (method) => method === 'Txn' && (held ??= await queue.take());
    const id = await tap.client.queue('q').add('new', replacing);
    const update = await queue.take();
    assert.match(id, /^[0-9a-z]{31}$/);
    assert.deepEqual([held?.value, update?.id, update?.value], ['old', id, 'new']);
    await Promise.all([held?.done(), update?.done()]);
    assert.equal(await node.count(), 0);
  });
}

test('a replacement shares its write with the other jobs of its priority', async (t) => {
  const { kv, queue } = await setUp(t);
  await Promise.all(numbers(100).map((at) => queue.add(at, { priority: at % 2, ...(at === 50 && replacing) })));
  assert.equal(new Set((await kv.list().toArray()).map(({ modRevision }) => modRevision)).size, 2);
});

test('only add takes replace, and only with an id', async (t) => {
  const { kv, queue } = await setUp(t);
  const calls = [
    queue.add(1, { replace: true }),
    queue.add(1, { id: 'a', replace: 'yes' as never }),
    queue.addMany([1], { replace: true } as never),
    queue.addTo(kv.txn(), 1, replacing),
  ];
  await Promise.all(calls.map((call) => assert.rejects(call, { code: 'INVALID_ARGUMENT', field: 'replace' })));
});

test('a job of the size that the refusal names can be added, and can replace another', async (t) => {
  const { kv } = await setUp(t);
  const queue = kv.queue<string>('q');
  for (const options of [{ id: 'a' }, replacing]) {
    const refusal = await queue.add('x'.repeat(requestBytesMax), options).catch(String);
    const value = 'x'.repeat(Number(/up to (\d+) bytes/.exec(refusal)?.[1]) - 2);
    await queue.add(value, options);
    assert.equal((await queue.get('a'))?.value.length, value.length);
  }
});

test('each way to add an id deletes its result, and no other', async (t) => {
  const { kv, queue } = await setUp(t);
  await kv.setMany(numbers(204).map((id) => [`queues/q/results/${id}`, '1'] as const));
  await queue.addMany(numbers(200), { id: String });
  await queue.add(0, { id: '200' });
  await queue.add(0, { id: '201', replace: true });
  const txn = kv.txn();
  await queue.addTo(txn, 0, { id: '202' });
  await txn.commit();
  const left = await kv.list({ prefix: 'queues/q/results/' }).toArray();
  assert.deepEqual([left.map((row) => row.keyText()), (await queue.counts()).waiting], [['queues/q/results/203'], 203]);
});

test('without results, one write still adds 63 jobs with ids', async (t) => {
  const { kv, queue } = await setUp(t);
  await queue.addMany(numbers(126), { id: String });
  assert.equal(new Set((await kv.list().toArray()).map(({ modRevision }) => modRevision)).size, 2);
});

test('a transaction that addTo fills to a limit commits, also with a guard', async (t) => {
  const { kv, queue } = await setUp(t);
  const lock = await kv.lock('l');
  const commit = async (others: number, bytes: number, isGuarded = false): Promise<boolean> => {
    await queue.remove('a');
    await kv.set('queues/q/results/a', '1');
    const txn = kv.txn().set('v', new Uint8Array(bytes));
    for (const key of numbers(others - 1)) txn.delete(`k${key}`);
    await queue.addTo(txn, 0, { id: 'a' });
    await (isGuarded ? lock.guard(txn) : txn).commit();
    return (await kv.get('queues/q/results/a')) === undefined;
  };
  assert.deepEqual([await commit(123, 0), await commit(124, 0)], [true, false]);
  assert.deepEqual([await commit(122, 0, true), await commit(123, 0, true)], [true, false]);
  // The bytes of `app/v`, and of the job's keys and values.
  const room = requestBytesMax - 5 - 166;
  assert.deepEqual([await commit(1, room - 100), await commit(1, room)], [true, false]);
  await assert.rejects(commit(1, room + 1), { code: 'REQUEST_TOO_LARGE' });
});

test('views that are made for each request share their round trips, and close() ends only its own calls', async (t) => {
  const node = await memoryNode(t);
  await node.cluster.keyspaces.create('own');
  const tap = tappedClient(node.clientAddress ?? '');
  t.after(() => tap.client.close());
  const view = (prefix = 'a/') => tap.client.keyspace('own').prefix(prefix);
  const first = view();
  await first.queue('q').add(0);
  await view().queue('q').add(0);
  await first.close();
  await assert.rejects(first.queue('q').addTo(view().txn(), 0), { code: 'CANCELLED' });
  tap.calls.length = 0;
  const refused = assert.rejects(first.queue('q').add(0), { code: 'CANCELLED', mayHaveHappened: false });
  await Promise.all([refused, ...numbers(10).map((value) => view().queue('q').add(value))]);
  await view().queue('q').add(0);
  assert.deepEqual(
    tap.calls.filter((call) => call !== 'GetServers'),
    ['Txn', 'Txn'],
  );
  await view('b/').queue('q').add(0);
  const counts = await Promise.all(['a/', 'b/'].map((prefix) => view(prefix).queue('q').counts()));
  assert.deepEqual(
    counts.map(({ waiting }) => waiting),
    [13, 1],
  );
});

test('of calls that share a write without room, those that fit are added, and the others cost few writes', async (t) => {
  const { node } = await setUp(t);
  await node.cluster.keyspaces.create('full', { maxBytes: '64KiB' });
  const add = (bytes: number) =>
    node
      .keyspace('full')
      .queue('q')
      .add('x'.repeat(bytes))
      .then(
        () => 'added',
        ({ code }) => code,
      );
  await add(0);
  const { mock } = t.mock.method(TxnBuilder.prototype, 'commit');
  const outcomes = await Promise.all([70_000, ...numbers(10).map(() => 25_000), 10].map(add));
  assert.deepEqual(outcomes, ['NO_SPACE', 'added', 'added', ...numbers(8).map(() => 'NO_SPACE'), 'added']);
  assert.deepEqual([mock.callCount(), (await node.keyspace('full').queue('q').counts()).waiting], [6, 4]);
});

test('a duplicate needs no room, also beside calls that are refused', async (t) => {
  const { node } = await setUp(t);
  await node.cluster.keyspaces.create('full', { maxBytes: '64KiB' });
  const queue = node.keyspace('full').queue('q');
  await queue.add('', { id: 'old' });
  const calls: [id: string, bytes: number, outcome: string][] = [
    ['a', 70_000, 'NO_SPACE'],
    ['old', 70_000, 'old'],
    ['b', 70_000, 'NO_SPACE'],
    ['c', 10, 'c'],
    ['c', 70_000, 'c'],
    ['a', 70_000, 'NO_SPACE'],
  ];
  const { mock } = t.mock.method(TxnBuilder.prototype, 'commit');
  assert.deepEqual(
    await Promise.all(calls.map(([id, bytes]) => queue.add('x'.repeat(bytes), { id }).catch(({ code }) => code))),
    calls.map(([, , outcome]) => outcome),
  );
  assert.deepEqual([mock.callCount(), (await queue.counts()).waiting], [3, 2]);
});

test('duplicates that span several writes are not refused with the job behind them', async (t) => {
  const { node } = await setUp(t);
  await node.cluster.keyspaces.create('full', { maxBytes: '128KiB' });
  const queue = node.keyspace('full').queue('q');
  const ids = await queue.addMany(numbers(100), { id: String });
  const again = queue.addMany(numbers(100), { id: String });
  await assert.rejects(queue.add('x'.repeat(130_000)), { code: 'NO_SPACE' });
  assert.deepEqual(await again, ids);
});
