/** Deleting hundreds of dead letters. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Queue } from '../queue.js';
import { next, start, valuesIn } from '../../../testing/queue-rig.js';

test('deleteDeadLetters deletes the older ones or all, frees their ids, and leaves everything else', async (t) => {
  const { kv, queue } = await start(t);
  const bury = async (into: Queue, ...ids: string[]) => {
    await into.addMany(ids, { id: String, attempts: 2 });
    for (const _ of ids) await (await next(into)).bury('why');
  };
  await bury(queue, ...Array.from({ length: 300 }, (_, at) => `old ${at}`));
  await queue.add('x'.repeat(1_200_000));
  await (await next(queue)).bury('too large for its letter');
  await bury(kv.queue('q/dead'), 'nested');
  await kv.json.set('queues/q/dead/0', { value: 'of an earlier version', error: 'why' });
  await kv.advance('1h');
  await bury(queue, 'new');
  await queue.add('waiting', { id: 'waiting' });
  assert.equal(await queue.deleteDeadLetters({ olderThan: '61m' }), 0);
  const [one, other] = await Promise.all([1, 2].map(() => queue.deleteDeadLetters({ olderThan: '1h' })));
  assert.deepEqual([(one ?? 0) + (other ?? 0), await valuesIn(queue, 'dead')], [301, ['of an earlier version', 'new']]);
  assert.deepEqual([await queue.deleteDeadLetters(), await queue.remove('waiting')], [2, true]);
  assert.deepEqual([await kv.queue('q/dead').deleteDeadLetters(), await kv.count()], [1, 0]);
});
