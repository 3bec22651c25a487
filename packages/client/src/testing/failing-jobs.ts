/** Fills a keyspace with jobs, and lets all of them fail. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setUp } from './queue-workers.js';

export function testAllJobsFail(maxBytes: string, attempts: number, repeats: number): void {
  test(`in a full keyspace of ${maxBytes}, all of its small jobs can fail ${attempts} times, with ${repeats} lines of errors`, async (t) => {
    const { node } = await setUp(t);
    await node.cluster.keyspaces.create('full', { shards: 1, maxBytes });
    const queue = node.keyspace('full').queue<number>('q', { attempts });
    let added = 0;
    const producer = node.keyspace('full').queue<number>('q');
    while (await producer.addMany(Array(40).fill(0)).catch(() => false)) added += 40;
    let runs = 0;
    const run = (): never => {
      runs += 1;
      throw new Error('the service is down\n'.repeat(repeats));
    };
    void queue.work(run, { concurrency: 50, onError: () => undefined });
    for (let waits = 0; waits < 60 && runs < attempts * added; waits += 1) await node.advance('1s');
    await node.advance('1s');
    assert.deepEqual(
      [runs, await queue.counts()],
      [attempts * added, { waiting: 0, delayed: 0, active: 0, dead: added }],
    );
    const { error, stack } = (await queue.deadLetters()).at(-1) ?? assert.fail();
    assert.deepEqual([error, stack], ['the service is down\nthe service is d…', undefined]);
    await assert.rejects(queue.add(0), { code: 'NO_SPACE' });
    assert.equal(await queue.deleteDeadLetters(), added);
    await queue.add(0);
  });
}
