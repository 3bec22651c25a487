import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { next, start } from '../../../testing/queue-rig.js';
import type { Queue } from '../queue.js';

async function drained(queue: Queue): Promise<{ id: string; value: unknown; group: string | undefined }[]> {
  const jobs = [];
  for (let job; (job = await queue.take({ wait: 0 })); await job.done()) jobs.push(job);
  return jobs;
}

test('groups run in the order of the commits, however these are prepared and overlap', async (t) => {
  const { kv } = await start(t);
  const draft = fc.record({
    groups: fc.array(fc.constantFrom('a', 'b'), { minLength: 1, maxLength: 3 }),
    holds: fc.boolean(),
    turn: fc.nat(4),
  });
  let runs = 0;
  const property = fc.asyncProperty(fc.array(draft, { maxLength: 12 }), async (drafts) => {
    const queue = kv.queue(`q${(runs += 1)}`);
    const prepared = [];
    for (const { groups, holds, turn } of drafts) {
      const txn = kv.txn().if('missing', 'version', '=', holds ? 0 : 1);
      const jobs = [];
      for (const branch of [true, false]) {
        txn.increment(`count/${runs}`);
        for (const group of groups) {
          const id = await queue.addTo(txn, branch, { group });
          if (branch === holds) jobs.push({ id, group });
        }
        txn.else();
      }
      prepared.push({ txn, jobs, holds, turn });
    }
    const commits: (typeof prepared)[number]['jobs'][] = [];
    for (const turn of [0, 1, 2, 3, 4]) {
      const now = prepared.filter((each) => each.turn === turn).reverse();
      const commit = async ({ txn, jobs, holds }: (typeof now)[number]): Promise<void> => {
        const { succeeded, results } = await txn.commit();
        assert.deepEqual([succeeded, results.length], [holds, 1]);
        commits[Number(Object(results.at(0)).value) - 1] = jobs;
      };
      await Promise.all(now.map(commit));
    }
    const idsByGroup = (jobs: { id: string; group: unknown }[]) =>
      ['a', 'b'].map((name) => jobs.filter(({ group }) => group === name).map(({ id }) => id));
    assert.deepEqual([commits.length, idsByGroup(await drained(queue))], [drafts.length, idsByGroup(commits.flat())]);
    assert.equal(await kv.count({ prefix: `queues/q${runs}/`, end: `queues/q${runs}/order/%groups` }), 0);
  });
  await fc.assert(property, { seed: 7, numRuns: 40 });
});

test('a commit gets behind a job whose time no order key tells, and later jobs get behind its jobs', async (t) => {
  const { kv, queue } = await start(t);
  await queue.add('head', { group: 'g' });
  const future = `${(Date.now() + 86_400_000).toString(36).padStart(9, '0')}${'z'.repeat(17)}00000`;
  await kv.set(`queues/q/parked/~g%:${future}:imported`, '"imported"');
  const txn = kv.txn();
  for (const value of ['committed', 'second']) await queue.addTo(txn, value, { group: 'g' });
  await txn.commit();
  await queue.add('added', { group: 'g' });
  assert.deepEqual(
    (await drained(queue)).map(({ value }) => value),
    ['head', 'imported', 'committed', 'second', 'added'],
  );
  assert.equal(await kv.count(), 1);
});

test('close waits for a commit that must be sent again, and a lost lock still stops it', async (t) => {
  const { kv, queue } = await start(t);
  const [view, lock] = [kv.prefix(''), await kv.lock('l')];
  const [late, guarded] = [view.txn(), lock.guard(kv.txn())];
  await queue.addTo(guarded, 'guarded', { group: 'g' });
  await view.queue('q').addTo(late, 'late', { group: 'g' });
  await kv.advance(1);
  await queue.addMany(['head', 'parked'], { group: 'g' });
  await Promise.all([late.commit(), view.close()]);
  await lock.release();
  await assert.rejects(guarded.commit(), { code: 'CONDITION_FAILED' });
  assert.deepEqual(
    (await drained(queue)).map(({ value }) => value),
    ['head', 'parked', 'late'],
  );
});

const sizes = { small: 10, oversized: 1_200_000 };
for (const way of ['add', 'addTo after the death', 'addTo before the death', 'addTo before the first job']) {
  test(`${way} takes over the id of a dead letter, which stays whole under another`, async (t) => {
    for (const [group, size] of [
      [undefined, 'small'],
      [undefined, 'oversized'],
      ['g', 'small'],
    ] as const) {
      const { kv, queue } = await start(t);
      const [old, txn] = ['x'.repeat(sizes[size]), kv.txn().set('data', '1')];
      const options = { id: 'a/b', group, onDuplicate: assert.fail };
      const addIf = async (moment: string) => way === `addTo ${moment}` && queue.addTo(txn, 'new', options);
      await addIf('before the first job');
      await queue.add(old, { ...options, attempts: 7, priority: group === undefined ? 3 : 0 });
      await addIf('before the death');
      await (await next(queue)).bury('down');
      await addIf('after the death');
      const before = await queue.get('a/b');
      await (way === 'add' ? queue.add('new', options) : txn.commit());
      const [letter] = (await queue.list('dead')).jobs;
      const id = letter?.id ?? '';
      assert.deepEqual([letter, await queue.get(id)], [{ ...before, id, formerId: 'a/b' }, letter]);
      assert.deepEqual([(await queue.get('a/b'))?.value, (await queue.get('a/b'))?.attempts], ['new', undefined]);
      assert.equal(await queue.retry(id), true);
      const ran = (await drained(queue)).map((job) => `${job.id === id} ${job.value === old}`).sort();
      assert.deepEqual([ran, await kv.count({ prefix: 'queues/' })], [['false false', 'true true'], group ? 1 : 0]);
    }
  });
}

test('a dead letter keeps its id if the branch of the new job does not run', async (t) => {
  const { kv, queue } = await start(t);
  await queue.add('old', { id: 'a' });
  await (await next(queue)).bury('down');
  const txn = kv.txn().if('missing', 'version', '=', 1);
  await queue.addTo(txn, 'new', { id: 'a' });
  assert.deepEqual([(await txn.commit()).succeeded, (await queue.get('a'))?.state], [false, 'dead']);
});

test("a queue's explicit attempts and fixed backoff are stored with each job that it adds", async (t) => {
  const { kv } = await start(t);
  for (const [name, options, given, expected] of [
    ['defaults', {}, {}, [undefined, undefined]],
    ['explicit', { attempts: 1, backoff: '2s' }, {}, [1, 2_000]],
    ['function', { attempts: 5, backoff: () => 1 }, {}, [5, undefined]],
    ['overridden', { attempts: 1, backoff: '2s' }, { attempts: 3, backoff: undefined }, [3, 2_000]],
  ] as const) {
    const [queue, txn] = [kv.queue(name, options), kv.txn()];
    await Promise.all([queue.add(1, given), queue.addMany([2], { ...given, group: 'g' }), queue.addTo(txn, 3, given)]);
    await Promise.all([txn.commit(), queue.repeat('r', 4, { ...given, every: '1h' })]);
    const stored = [...(await queue.list('waiting')).jobs, ...(await queue.repeating())];
    assert.deepEqual(
      stored.map(({ attempts, backoff }) => [attempts, backoff]),
      Array(4).fill(expected),
      name,
    );
  }
});

test('calls for many groups share transactions, and those with one id keep their order', async (t) => {
  const { kv, queue } = await start(t);
  await Promise.all(Array.from({ length: 100 }, (_, at) => queue.add(at, { group: `g${at % 5}` })));
  const revisions = (await kv.list({ prefix: 'queues/q/ids/' }).toArray()).map(({ modRevision }) => modRevision);
  assert.equal(new Set(revisions).size, 2);
  const other = kv.queue('other');
  await Promise.all([
    other.add(0, { group: 'a' }),
    other.add(1, { group: 'b', id: 'x' }),
    other.add(2, { group: 'a', id: 'x' }),
  ]);
  assert.equal((await other.get('x'))?.value, 1);
});

test('the checks for dead letters never push a transaction beyond its limit of comparisons', async (t) => {
  const { kv, queue } = await start(t);
  await queue.add('waits', { id: 'a' });
  const txn = kv.txn();
  for (let at = 0; at < 127; at += 1) txn.if(`k${at}`, 'version', '=', 0);
  await queue.addTo(txn, 'duplicate', { id: 'a' });
  assert.equal((await txn.commit()).succeeded, true);
});

test('an add and a replace in one batch end, also with the generated id of a dead letter', async (t) => {
  const { queue } = await start(t);
  const id = await queue.add('old');
  await (await next(queue)).bury('down');
  await Promise.all([queue.add('added', { id }), queue.add('replaced', { id, replace: true })]);
  assert.deepEqual([(await queue.get(id))?.value, (await queue.deadLetters())[0]?.formerId], ['replaced', id]);
});

for (const replacesBefore of [0, 1, 2]) {
  test(`an id that stands for its second job at the commit is a duplicate, after ${replacesBefore} earlier replaces`, async (t) => {
    const { kv, queue } = await start(t);
    const [txn, duplicates] = [kv.txn(), [] as string[]];
    await queue.add(0, { id: 'x' });
    for (const round of [0, 1]) {
      const prepare = () => queue.addTo(txn, 'late', { id: 'x', onDuplicate: (id) => duplicates.push(id) });
      const held = await next(queue);
      if (round === 0 && replacesBefore === 0) await prepare();
      await queue.add(round + 1, { id: 'x', replace: true });
      if (round + 1 === replacesBefore) await prepare();
      await held.retry();
    }
    await txn.commit();
    assert.deepEqual([duplicates, (await drained(queue)).map(({ value }) => value)], [['x'], [2]]);
  });
}

test('a job does not inherit the cancel of one that had its id between addTo and the commit', async (t) => {
  const { kv, queue } = await start(t);
  const txn = kv.txn();
  await queue.addTo(txn, 'second', { id: 'x' });
  await queue.add('first', { id: 'x' });
  const first = await next(queue);
  await queue.remove('x', { force: true });
  await first.done();
  await txn.commit();
  await drained(queue);
  await assert.rejects(queue.result('x'), { code: 'JOB_NOT_FOUND' });
});

test('dead letters that have got other ids keep their order, and can be retried and deleted as they were read', async (t) => {
  for (const group of [undefined, 'g']) {
    for (const way of ['retryAll', 'retry', 'delete'] as const) {
      const { kv, queue } = await start(t);
      const values = [0, 1, 2, 3];
      await queue.addMany(values, { group, id: String });
      for (const _ of values) {
        await kv.advance('1s');
        await (await next(queue)).bury('down');
      }
      const letters = await queue.deadLetters();
      await queue.addMany([2, 0], { id: String });
      await drained(queue);
      if (way === 'retryAll') await queue.retryAll();
      else for (const letter of letters) await letter[way]();
      const ran = (await drained(queue)).map(({ value }) => value);
      const left = await kv.count({ prefix: 'queues/q/', end: 'queues/q/order/' });
      assert.deepEqual([ran, left], [way === 'delete' ? [] : values, 0], `${way} in group ${group}`);
    }
  }
});

test('a transaction that is full of jobs can lose races for their group, and then reads once for all of them', async (t) => {
  const { kv, queue } = await start(t);
  await queue.add('head', { group: 'g' });
  const future = `${(Date.now() + 86_400_000).toString(36).padStart(9, '0')}${'z'.repeat(17)}00000`;
  await kv.set(`queues/q/parked/~g%:${future}:imported`, '"imported"');
  const [txn, values] = [kv.txn(), Array.from({ length: 41 }, (_, at) => at)];
  for (const value of values) await queue.addTo(txn, value, { group: 'g' });
  const before = await kv.set('before', '');
  // Each of the two reads writes the latest time of the groups.
  assert.equal((await txn.commit()).revision, before.revision + 3);
  assert.deepEqual(
    (await drained(queue)).map(({ value }) => value),
    ['head', 'imported', ...values],
  );
});
