import assert from 'node:assert/strict';
import { test } from 'node:test';
import { next } from '../../../testing/queue-rig.js';
import { memoryNode } from '../../../testing/suite-node.js';
import { tappedClient } from '../../../testing/tapped-client.js';
import type { Job } from '../running/job.js';

test('runNow leaves a job that a worker has just taken, after a delay or a backoff', async (t) => {
  const node = await memoryNode(t);
  const tap = tappedClient(node.clientAddress ?? '');
  t.after(() => tap.client.close());
  const queue = node.queue('q');
  for (const delay of ['1h', 0]) {
    const id = await queue.add(1, { delay });
    if (delay === 0) await (await next(queue)).retry({ delay: '1h' });
    let held: Job | undefined;
    tap.onRequest = async (method) => {
      if (method !== 'Txn' || held !== undefined) return;
      // As when the delay ends.
      await node.delete(`queues/q/marks/${id}`);
      held = await next(queue);
    };
    assert.equal(await tap.client.queue('q').runNow(id), false);
    assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 0, active: 1, dead: 0 });
    await held?.done();
  }
});
