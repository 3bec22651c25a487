import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import * as fc from 'fast-check';
import { failure } from '../../../testing/client-error.js';
import { memoryNode } from '../../../testing/suite-node.js';
import { type Tap, tappedClient } from '../../../testing/tapped-client.js';
import type { Queue } from '../queue.js';

/** The clocks of all producers stand still, so that jobs have equal times. */
async function start(t: TestContext, options = {}) {
  const taps: Tap[] = [];
  t.after(() => Promise.all(taps.map(({ client }) => client.close())));
  const node = await memoryNode(t);
  await node.cluster.keyspaces.create('jobs', options);
  const stoppedAtMs = Date.now();
  const producer = () => {
    const tap = tappedClient(node.clientAddress ?? '', { keyspace: 'jobs' });
    taps.push(tap);
    return Object.assign(tap, { stoppedAtMs, queue: tap.client.queue('q') });
  };
  return { keyspaces: node.cluster.keyspaces, a: producer(), b: producer() };
}

const valuesOf = async (queue: Queue) => (await queue.list('waiting')).jobs.map(({ value }) => value);
/** Since the last time. */
const requestsOf = ({ calls }: Tap) => calls.splice(0).filter((method) => /Txn|List|Batch|Get$/.test(method));

for (const [kind, options, other] of [
  ['plain', {}, { shards: 2 }],
  ['sharded', { shards: 2 }, {}],
] as const) {
  test(`${kind}: after the first add, each is one request, with any priority`, async (t) => {
    const { a } = await start(t, options);
    await a.queue.add('first');
    requestsOf(a);
    for (const priority of [0, 9, 0, 4, 9]) {
      await a.queue.addMany([1, 2], { priority });
      await a.queue.add(3, { priority });
      assert.deepEqual(requestsOf(a), ['Txn', 'Txn']);
    }
  });

  test(`${kind}: jobs keep their order, whichever producer adds them at whatever time`, async (t) => {
    const { a, b } = await start(t, options);
    const step = fc.tuple(fc.boolean(), fc.constantFrom(0, 0, 1, -60_000), fc.constantFrom(0, 0, 3));
    let runs = 0;
    const property = fc.property(fc.array(step, { minLength: 8, maxLength: 8 }), async (steps) => {
      runs += 1;
      const added = [];
      for (const [at, [isFirst, aheadMs, priority]] of steps.entries()) {
        const { client } = Object.assign(isFirst ? a : b, { aheadMs });
        await client.queue(`q${runs}`).add({ at, priority }, { priority });
        added.push({ at, priority });
      }
      assert.deepEqual(
        await valuesOf(a.client.queue(`q${runs}`)),
        added.sort((x, y) => y.priority - x.priority),
      );
    });
    await fc.assert(property, { numRuns: 20 });
  });

  test(`${kind}: a producer goes on, in order, when its keyspace is created again`, async (t) => {
    const { keyspaces, a, b } = await start(t, options);
    for (const [round, next] of [options, options, other].entries()) {
      await a.client.deletePrefix('queues/');
      for (let count = 0; count < 5; count += 1) await a.queue.add('old');
      await keyspaces.drop('jobs');
      await keyspaces.create('jobs', next);
      // In the other rounds, the add is the first call that meets the new history.
      if (round === 0) await a.client.get('any');
      await a.queue.add(1);
      await b.queue.add(2);
      assert.deepEqual(await valuesOf(a.queue), [1, 2]);
    }
  });
}

test('after a wrong guess, a producer reads first for 100 adds', async (t) => {
  const { a, b } = await start(t);
  await a.queue.add(0);
  await b.queue.add(0);
  requestsOf(a);
  const counts = [];
  while (counts.length < 102) counts.push(await a.queue.add(0).then(() => requestsOf(a).length));
  assert.deepEqual(counts, [3, ...Array.from({ length: 100 }, () => 2), 1]);
});

test('an add beyond the quota is refused once, and the next one works', async (t) => {
  const { a } = await start(t, { maxBytes: '1MiB' });
  const large = 'x'.repeat(600_000);
  await a.queue.add(large);
  requestsOf(a);
  assert.equal((await failure(a.queue.add(large))).mayHaveHappened, false);
  await a.queue.add('small');
  assert.deepEqual(requestsOf(a), ['Txn', 'Txn']);
});

for (const code of ['CANCELLED', 'TIMEOUT']) {
  test(`an add that ends with ${code} holds its id until its batch has ended`, async (t) => {
    const { a } = await start(t);
    await a.queue.add('first');
    const stop = new AbortController();
    const [own, other] = code === 'TIMEOUT' ? [{ timeoutMs: 500 }, { timeoutMs: 60_000 }] : [{ signal: stop.signal }];
    const adding = failure(a.queue.add(1, { id: 'x', ...own }));
    a.onRequest = async (method) => {
      if (method !== 'Txn') return;
      a.onRequest = () => undefined;
      stop.abort();
      await adding;
      // A `remove` that does not wait has ended after these round trips.
      for (const key of ['a', 'b', 'c', 'd', 'e']) await a.client.get(key);
    };
    const [, removed] = await Promise.all([a.queue.add(2, { id: 'other', ...other }), a.queue.remove('x')]);
    assert.deepEqual([(await adding).code, removed, await valuesOf(a.queue)], [code, true, ['first', 2]]);
  });
}
