import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred } from '../../../base/deferred.js';
import { start, valuesIn } from '../../../testing/queue-rig.js';
import { IdOrder } from './id-order.js';

test('calls with one id take effect in their order, through any view and queue object', async (t) => {
  const { kv } = await start(t);
  const queues = [kv.queue('q'), kv.prefix('').queue('q'), kv.queue('q', { timeout: '1s' })] as const;
  const valueOf = async (at: 0 | 1 | 2) => (await queues[at].get('x'))?.value;
  const answers = await Promise.all([
    queues[0].add(1, { id: 'x', delay: '1h' }),
    queues[1].runNow('x'),
    valueOf(2),
    queues[1].remove('x'),
    valueOf(0),
    queues[2].add(2, { id: 'x', group: 'g' }),
    queues[0].add(3, { id: 'x', timeoutMs: 1_000 }),
    valueOf(1),
    queues[2].remove('x'),
    queues[0].add(4, { id: 'x' }),
    queues[0].add(5, { id: 'x', priority: 9 }),
    valueOf(1),
  ]);
  assert.deepEqual(answers, ['x', true, 1, true, undefined, 'x', 'x', 2, true, 'x', 'x', 4]);
});

test('later adds do not pass one that waits for its id', async (t) => {
  const { queue } = await start(t);
  await Promise.all([queue.remove('x'), queue.add(1, { id: 'x' }), queue.add(2)]);
  assert.deepEqual(await valuesIn(queue), [1, 2]);
});

test('the order holds while more queues are used than a client remembers', async (t) => {
  const { kv } = await start(t);
  const adding = kv.queue('q').add(1, { id: 'x' });
  for (let at = 0; at < 300; at += 1) kv.queue(`other-${at}`);
  assert.deepEqual(await Promise.all([adding, kv.queue('q').remove('x')]), ['x', true]);
});

test('a call that gives up while it waits lets no later one pass', async (t) => {
  const { queue } = await start(t);
  const stop = new AbortController();
  const adding = queue.add(1, { id: 'x' });
  const removing = queue.remove('x', { signal: stop.signal });
  stop.abort();
  const reading = queue.get('x');
  await assert.rejects(removing, { code: 'CANCELLED' });
  assert.deepEqual([(await reading)?.value, await adding], [1, 'x']);
});

test('reads, other ids and adds of one lane do not wait for each other', async () => {
  const [order, lane, end] = [new IdOrder(), {}, new Deferred<void>()];
  const calls = [
    ['a', 'read'],
    ['a', 'read'],
    ['b', lane],
    ['b', lane],
    ['b', {}],
    ['a', 'write'],
  ] as const;
  const waits = calls.map(([id, kind]) => order.enter([id], kind, end.promise) !== undefined);
  assert.deepEqual(waits, [false, false, false, false, true, true]);
  end.resolve();
  await order.writesOf('a');
  assert.equal(order.writesOf('a'), undefined);
});
