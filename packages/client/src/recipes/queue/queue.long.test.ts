/**
 * What a queue guarantees, and what a job costs. Runs on a real node.
 *
 * Longer than 400 lines because all cases share that node and its helpers.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, test, type TestContext } from 'node:test';
import { requestBytesMax } from '@kvorum/protocol';
import { startServer } from '@kvorum/server';
import { testNode } from '@kvorum/server/internal/embedded/test-node.js';
import * as fc from 'fast-check';
import { Deferred } from '../../base/deferred.js';
import { connect } from '../../connect.js';
import { failure } from '../../testing/client-error.js';
import { type Tap, tappedClient } from '../../testing/tapped-client.js';
import type { Job } from './running/job.js';
import type { Queue } from './queue.js';

const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
const kv = await connect(node.clientAddress ?? '');
after(async () => {
  await kv.close();
  await node.close();
});

const nothing = { waiting: 0, delayed: 0, active: 0, dead: 0 };

/** `chooser` finds the free jobs. */
function program(t: TestContext, chooser: 'worker' | 'server' = 'server'): Tap {
  const tap = Object.assign(tappedClient(node.clientAddress ?? ''), { avoidsClaims: chooser === 'worker' });
  t.after(() => tap.client.close());
  return tap;
}

function numbers(length: number): number[] {
  return Array.from({ length }, (_, at) => at);
}

async function next<T>(queue: Queue<T>): Promise<Job<T>> {
  return (await queue.take({ wait: 0 })) ?? assert.fail('no job is free');
}

/** Works until `count` attempts have begun. Resolves with the errors. */
async function work<T>(queue: Queue<T>, count: number, run: (job: Job<T>) => unknown, concurrency = 1) {
  const stop = new AbortController();
  const errors: string[] = [];
  let left = count;
  const counted = (job: Job<T>): unknown => {
    left -= 1;
    if (left === 0) stop.abort();
    return run(job);
  };
  await queue.work(counted, { concurrency, signal: stop.signal, onError: (error) => errors.push(String(error)) });
  return errors;
}

/** Writes delayed jobs as 90546b2b does: before all later jobs, and without other keys. */
async function addOldDelayed(name: string, count: number): Promise<string[]> {
  const names = numbers(count).map((at) => `0${String(at).padStart(16, '0')}`);
  await Promise.all(names.map((job) => kv.set(`queues/${name}/marks/${job}`, '', { ttl: '1h' })));
  await Promise.all(names.map((job) => kv.json.set(`queues/${name}/jobs/${job}`, job)));
  return names;
}

const MANY = 1_500;
const surroundings: Readonly<Record<string, (queue: Queue, name: string) => Promise<unknown>>> = {
  waiting: (queue) => queue.addMany(numbers(MANY)),
  delayed: (queue) => queue.addMany(numbers(MANY), { delay: '1h' }),
  'being retried': async (queue) => {
    await queue.addMany(numbers(MANY));
    await work(queue, MANY, (job) => job.retry({ delay: '1h' }), 50);
    // The next take reads the worker's last 100 ms of changes once, so its cost depends on the machine's speed.
    assert.equal(await queue.take({ wait: 0 }), undefined);
  },
  done: async (queue) => {
    await queue.addMany(numbers(MANY));
    await work(queue, MANY, () => undefined, 50);
  },
  'delayed by an earlier version, once they have been read': async (queue, name) => {
    await addOldDelayed(name, MANY);
    assert.equal(await queue.take({ wait: 0 }), undefined);
  },
};

for (const [state, surround] of Object.entries(surroundings)) {
  for (const chooser of ['worker', 'server'] as const) {
    const name = `${state}, if the ${chooser} chooses`;
    test(`the cost of a job does not depend on 1,500 others that are ${name}`, async (t) => {
      const tap = program(t, chooser);
      await surround(tap.client.queue(name), name);
      const [bytes, calls] = [tap.bytes, tap.calls.length];
      for (const value of numbers(20)) {
        await tap.client.queue(name).add(value);
        await (await next(tap.client.queue(name))).done();
      }
      assert.ok(tap.bytes - bytes < 20 * 5_000, `${tap.bytes - bytes} bytes`);
      assert.ok(tap.calls.length - calls < 20 * 9, `${tap.calls.length - calls} calls`);
    });
  }
}

test('a worker takes many jobs in a round trip, in order and with one lease, and leaves no keys', async (t) => {
  await kv.queue('bulk').addMany(numbers(1_000));
  const { client, calls } = program(t);
  const values: unknown[] = [];
  assert.deepEqual(await work(client.queue('bulk'), 1_000, ({ value }) => values.push(value), 50), []);
  assert.deepEqual(values, numbers(1_000));
  assert.equal(calls.filter((method) => method === 'GrantLease').length, 1);
  assert.ok(calls.length < 250, `${calls.length} calls`);
  assert.equal(await kv.count({ prefix: 'queues/bulk/' }), 0);
});

test('a worker that stops leaves no keys, whatever the size of its last round', async () => {
  for (const count of [1, 24, 25, 26, 50, 51, 75, 100, 125]) {
    const queue = kv.queue(`last-${count}`);
    await queue.addMany(numbers(count));
    await work(queue, count, () => undefined, 50);
    assert.equal(await kv.count({ prefix: `queues/last-${count}/` }), 0, `${count} jobs`);
  }
});

test('jobs are stored in the order of their adds, even if the clocks of the producers differ by hours', async (t) => {
  const producers = [0, 7_200_000, -7_200_000].map((aheadMs) => Object.assign(program(t), { aheadMs }).client);
  for (const value of numbers(30)) await producers[value % 3]?.queue('order').add(value);
  await Promise.all(numbers(300).map((at) => kv.queue('order').add(30 + at)));
  await producers[2]?.queue('order').addMany([330, 331], { id: (value) => `${1_000 - Number(value)}` });
  const stored = await kv.json.list({ prefix: 'queues/order/jobs/' }).toArray();
  assert.deepEqual(
    stored.map(({ value }) => value),
    numbers(332),
  );
});

const departures: Readonly<Record<string, (queue: Queue, job: Job) => Promise<unknown>>> = {
  done: (_, job) => job.done(),
  buried: (_, job) => job.bury('no'),
  retried: (_, job) => job.retry({ delay: '1h' }),
  removed: (queue, job) => job.retry().then(() => queue.remove(job.id)),
};

for (const [name, depart] of Object.entries(departures)) {
  test(`a slow clock cannot overtake an addMany whose last job was ${name} first`, async (t) => {
    const queue = kv.queue(`overtake-${name}`);
    await kv.queue(`overtake-${name}/order`).add('of another queue');
    await queue.addMany(['first', 'last']);
    const [first, last] = [await next(queue), await next(queue)];
    await first.retry();
    await depart(queue, last);
    const slow = Object.assign(program(t), { aheadMs: -7_200_000 }).client;
    await slow.queue(`overtake-${name}`).add('later');
    const jobs = [await next(queue), await next(queue)];
    assert.deepEqual(
      jobs.map(({ value }) => value),
      ['first', 'later'],
    );
    await Promise.all(jobs.map((job) => job.done()));
    await queue.remove(last.id);
    assert.equal(await kv.count({ prefix: `queues/overtake-${name}/order/z` }), 0);
  });
}

for (const when of ['before', 'after']) {
  test(`jobs that end together spare a job that was put between them ${when} they were taken`, async () => {
    const queue = kv.queue(`between-${when}`);
    const ids = await queue.addMany(numbers(20));
    const put = (kind: string) => kv.json.set(`queues/between-${when}/${kind}/${ids[9]}x`, 0);
    if (when === 'before') await Promise.all([put('marks'), put('jobs')]);
    const jobs = await Promise.all(ids.map(() => next(queue)));
    if (when === 'after') await Promise.all([put('marks'), put('jobs')]);
    await Promise.all(jobs.map((job) => job.done()));
    assert.deepEqual(await queue.counts(), { ...nothing, delayed: 1 });
  });
}

test('of many jobs that end together, only the one that another worker holds is refused', async (t) => {
  const queue = kv.queue('one-lost');
  const ids = await queue.addMany(numbers(20));
  const jobs = await Promise.all(ids.map(() => next(queue)));
  await kv.delete(`queues/one-lost/marks/${ids[9]}`);
  await next(program(t).client.queue('one-lost'));
  const results = await Promise.allSettled(jobs.map((job) => job.done()));
  const refused = ids.filter((_, at) => results[at]?.status === 'rejected');
  assert.deepEqual([refused, await queue.counts()], [[ids[9]], { ...nothing, active: 1 }]);
});

test('a worker starts a job only when its last one is deleted, and not if it has lost the job by then', async (t) => {
  const tap = program(t, 'worker');
  await kv.queue('overlap').addMany([0, 1]);
  const events: string[] = [];
  const holdBack = async (method: string): Promise<void> => {
    if (method !== 'Txn') return;
    tap.onAnswer = () => undefined;
    while ((await kv.queue('overlap').counts()).waiting > 0);
    const [mark] = await kv.list({ prefix: 'queues/overlap/marks/' }).toArray();
    await node.kv.revokeLease(BigInt(mark?.text().split('.')[0] ?? ''), {});
    // A second caller finds out that the lease is gone.
    await tap.client.queue('overlap').take({ wait: 0 });
    events.push('deleted');
  };
  const errors = await work(tap.client.queue('overlap'), 2, ({ value, signal }) => {
    events.push(`run ${value}, lost: ${signal.aborted}`);
    if (value === 0) tap.onAnswer = holdBack;
  });
  assert.deepEqual([events, errors], [['run 0, lost: false', 'deleted', 'run 1, lost: false'], []]);
});

for (const [delayed, chooser] of [
  [3, 'worker'],
  [300, 'worker'],
  [200, 'server'],
] as const) {
  test(`behind ${delayed} delayed jobs, take() gives the first job without a mark, whoever changed the keys`, async (t) => {
    const name = `model-${delayed}`;
    const prefix = `queues/${name}/`;
    const old = await addOldDelayed(name, delayed);
    const queue = program(t, chooser).client.queue(name, { attempts: 1_000 });
    const held: Job[] = [];
    const names = async (kind: string) =>
      (await kv.list({ prefix: `${prefix}${kind}/` }).toArray()).map((row) => row.keyText().split('/')[3]);
    const steps: readonly ((at: number) => Promise<unknown> | undefined)[] = [
      () => kv.queue(name).add(0),
      () => kv.queue(name).add(0, { delay: '1h' }),
      (at) => kv.json.set(`${prefix}jobs/0${at}x`, 0),
      (at) => kv.delete(`${prefix}marks/${old[at % delayed]}`),
      (at) => kv.delete(`${prefix}jobs/${old[at % delayed]}`),
      () => kv.queue(`${name}/jobs`).add(0),
      () => held.pop()?.retry(),
      () => held.pop()?.retry({ delay: '1h' }),
      () => held.shift()?.done(),
    ];
    const all = fc.array(fc.tuple(fc.nat(steps.length - 1), fc.nat(999), fc.boolean()), {
      minLength: 150,
      maxLength: 150,
    });
    for (const [step, at, isTaking] of (await fc.sample(all, { seed: 28, numRuns: 1 })).flat()) {
      if (step !== 3 || !held.some(({ id }) => id === old[at % delayed])) await steps[step]?.(at);
      if (!isTaking) continue;
      const unavailable = new Set([...(await names('marks')), 'jobs', 'order']);
      const first = (await names('jobs')).find((job) => !unavailable.has(job));
      const job = await queue.take({ wait: 0 });
      assert.equal(job?.id, first);
      if (job !== undefined) held.push(job);
    }
  });
}

test('a waiting worker gets a burst of any size in order, and a job whose mark is deleted', async (t) => {
  const [freed] = await addOldDelayed('burst', 2_000);
  const queue = program(t, 'worker').client.queue('burst');
  assert.equal(await queue.take({ wait: 0 }), undefined);
  await kv.queue('burst').addMany(numbers(6_000));
  const values: unknown[] = [];
  const run = async ({ value }: Job): Promise<void> => {
    if (values.push(value) === 6_000) await kv.delete(`queues/burst/marks/${freed}`);
  };
  assert.deepEqual(await work(queue, 6_001, run, 50), []);
  assert.deepEqual(values, [...numbers(6_000), freed]);
});

test('competing workers do each job once', async (t) => {
  const stop = new AbortController();
  const done: number[] = [];
  const run = ({ value }: Job<number>): void => void (done.push(value) === 2_000 && stop.abort());
  const working = [1, 7, 50, 50].map((concurrency, at) =>
    program(t, at % 2 === 0 ? 'worker' : 'server')
      .client.queue<number>('race')
      .work(run, { concurrency, signal: stop.signal, onError: assert.ifError }),
  );
  await kv.queue('race').addMany(numbers(2_000));
  await Promise.all(working);
  assert.deepEqual(
    done.toSorted((a, b) => a - b),
    numbers(2_000),
  );
});

test('a job that outlasts its lease counts as done, and its own worker does not start it again', async (t) => {
  const queue = program(t).client.queue<string>('long');
  await queue.add('long');
  const runs: string[] = [];
  const second = new Deferred<void>();
  const run = async ({ id, value }: Job<string>): Promise<void> => {
    runs.push(value);
    if (value !== 'long') return second.resolve();
    const mark = await kv.get(`queues/long/marks/${id}`);
    await node.kv.revokeLease(BigInt(mark?.text().split('.')[0] ?? ''), {});
    await queue.add('second');
    await second.promise;
  };
  assert.deepEqual(await work(queue, 2, run, 2), []);
  assert.deepEqual(runs, ['long', 'second']);
  assert.deepEqual(await queue.counts(), nothing);
});

test('a job that another worker has taken cannot be ended, but those that end with it can', async (t) => {
  const queue = kv.queue('lost');
  await queue.addMany([0, 1]);
  const [lost, kept] = await Promise.all([next(queue), next(queue)]);
  await kv.delete(`queues/lost/marks/${lost.id}`);
  await (await next(program(t).client.queue('lost'))).retry();
  const aborted = once(kept.signal, 'abort');
  const [error] = await Promise.all([failure(lost.done()), kept.done(), aborted]);
  assert.equal(error.message, `another worker has taken job ${lost.id}, or it was removed`);
  assert.equal(
    (await failure(kept.retry())).message,
    `done(), retry() or bury() was already called for job ${kept.id}`,
  );
  assert.deepEqual(await queue.counts(), { ...nothing, waiting: 1 });
});

test('if the answer to taking a job is lost, the job is given back, and the other jobs of the worker stay', async (t) => {
  const tap = program(t);
  const queue = tap.client.queue('unanswered', { timeout: '1h' });
  await queue.addMany(['kept', 'unanswered']);
  const kept = await next(queue);
  tap.onAnswer = (method) => {
    if (method !== 'Txn') return;
    tap.onAnswer = () => undefined;
    throw Object.assign(new Error('lost'), { code: 3, delivery: 'unknown' });
  };
  assert.equal((await failure(queue.take())).mayHaveHappened, true);
  assert.equal((await kv.queue('unanswered').take())?.value, 'unanswered');
  assert.equal(kept.signal.aborted, false);
  await kept.done();
});

test('a worker that is stopped while it takes a job still runs that job', async (t) => {
  const tap = program(t);
  await kv.queue('stopping').addMany([0, 1]);
  const stop = new AbortController();
  tap.onAnswer = (method) => method === 'Txn' && stop.abort();
  const values: unknown[] = [];
  await tap.client.queue('stopping').work(({ value }) => values.push(value), { signal: stop.signal });
  assert.deepEqual([values, await kv.queue('stopping').counts()], [[0], { ...nothing, waiting: 1 }]);
});

test('jobs of any size are delivered, become whole dead letters, and can be retried or deleted', async () => {
  const queue = kv.queue<string>('large', { attempts: 1 });
  const key = 'queues/large/jobs/0';
  const largest = 'x'.repeat(requestBytesMax - key.length - 2);
  const notJson = '\u0001'.repeat(300_000);
  const allowed = 'y'.repeat(requestBytesMax - 8 * 1024 - 2);
  await kv.json.set(key, largest);
  await kv.set('queues/large/jobs/00', notJson);
  assert.equal((await failure(queue.addMany(['not added', largest]))).code, 'REQUEST_TOO_LARGE');
  await queue.add(allowed, { id: '/'.repeat(100) });
  await queue.add('small');
  await work(queue, 3, () => Promise.reject(new Error('z'.repeat(2_000_000))), 4);
  const letters = await queue.deadLetters();
  const expected = [largest, notJson, allowed, 'small'];
  assert.deepEqual(
    letters.map(({ value, error }, at) => [value === expected[at], error.slice(0, 9)]),
    ['zzzzzzzzz', 'the value', 'zzzzzzzzz', 'zzzzzzzzz'].map((error) => [true, error]),
  );
  assert.deepEqual(await queue.counts(), { ...nothing, dead: 4 });
  for (const [at, letter] of letters.entries()) await (at === 0 ? letter.retry() : letter.delete());
  const again = await next(queue);
  assert.deepEqual([again.value === largest, again.attempt], [true, 1]);
  await again.done();
  assert.equal(await kv.count({ prefix: 'queues/large/' }), 0);
});

test('a job can fill a request up to the last byte, and a larger one fails no other call', async () => {
  const bytesOf = (...keys: string[]): number => Buffer.byteLength(keys.map((key) => `ü/queues/full/${key}`).join(''));
  // The first two are the limits of 90546b2b, whose names have 17 characters.
  for (const [options, keyBytes] of [
    [{}, bytesOf('jobs/') + 17],
    [{ delay: 1 }, bytesOf('jobs/', 'marks/') + 2 * 17],
    [{ id: 'a' }, bytesOf('jobs/', 'order/', 'ids/a', 'ids/a') + 2 * 33 + 26],
  ] as const) {
    const queue = kv.prefix('ü/').queue<string>('full', { attempts: 1 });
    const [producer, value] = [kv.prefix('ü/').queue<string>('full'), 'x'.repeat(requestBytesMax - keyBytes - 2)];
    const [error, id] = await Promise.all([failure(producer.add(`${value}x`, options)), producer.add(value, options)]);
    assert.deepEqual([error.code, error.field], ['REQUEST_TOO_LARGE', 'value']);
    await (await queue.take())?.retry();
    await (await queue.deadLetters())[0]?.retry();
    const job = await next(queue);
    assert.deepEqual([job.id, job.value === value], [id, true]);
    await job.done();
    assert.deepEqual(await queue.counts(), nothing);
  }
});

test('jobs that fill a request keep their place, also before a producer whose clock is behind', async (t) => {
  await Object.assign(program(t), { aheadMs: 7_200_000 }).client.queue('places').add('a');
  const queue = kv.queue<string>('places');
  const full = (letter: string): string => letter.repeat(requestBytesMax - 50);
  const ids = await queue.addMany(['b', full('c'), 'd', full('e'), full('f'), 'removed']);
  await queue.remove(ids[5] ?? '');
  for (const value of ['g', full('h'), 'i']) await queue.add(value);
  let letters = '';
  await work(queue, 9, ({ value }) => (letters += value[0]));
  assert.equal(letters, 'abcdefghi');
});

test('a dead letter has the value as it was added, and a job may bury itself', async () => {
  const queue = kv.queue<number[]>('changed');
  await queue.add([1, 2]);
  assert.deepEqual(await work(queue, 1, (job) => job.bury({ left: job.value.splice(1) })), []);
  const [letter] = await queue.deadLetters();
  assert.deepEqual([letter?.value, letter?.error], [[1, 2], '{"left":[2]}']);
});

test('a job whose own bury() has failed is not done', async () => {
  const queue = kv.queue('unburied');
  await queue.add(0);
  await work(queue, 1, (job) => failure(job.bury('x'.repeat(2_000_000))));
  assert.equal((await queue.take({ wait: '10s' }))?.attempt, 2);
});

test('counts() and remove() know each state, and a held job cannot be removed', async () => {
  const queue = kv.queue('states');
  const ids = await queue.addMany(['dead', 'retried', 'active', 'waiting']);
  ids.push(await queue.add('delayed', { delay: '1h', id: 'a/b%2F' }));
  await (await next(queue)).bury('no');
  await (await next(queue)).retry({ delay: '1h' });
  const active = await next(queue);
  assert.deepEqual(await queue.counts(), { waiting: 1, delayed: 2, active: 1, dead: 1 });
  const removed = [];
  for (const id of [...ids, 'a/b%2F', 'unknown']) removed.push(await queue.remove(id));
  assert.deepEqual(removed, [true, true, false, true, true, false, false]);
  await active.done();
  assert.equal(await kv.count({ prefix: 'queues/states/' }), 0);
});

test('counts() leaves out the queues whose names continue its own', async () => {
  const queue = kv.queue('m');
  for (const kind of ['jobs', 'marks', 'dead', 'oversized', 'active', 'jobs/0', 'jobs/01/x', 'dead/7']) {
    await kv.queue(`m/${kind}`).addMany(numbers(260), { delay: '1h' });
  }
  assert.deepEqual(await queue.counts(), nothing);
  await addOldDelayed('m', 300);
  await kv.json.set('queues/m/jobs/made by hand', 0);
  await queue.addMany(['dead', 'active', 'waiting']);
  await (await next(queue)).bury('no');
  const active = await next(queue);
  assert.deepEqual(await queue.counts(), { waiting: 2, delayed: 300, active: 1, dead: 1 });
  assert.deepEqual(await kv.queue('m/dead').counts(), { ...nothing, delayed: 260 });
  await active.done();
});

test('an id is added once, until its job has ended', async (t) => {
  const queue = kv.queue<string>('ids');
  const racing = [kv, program(t).client, program(t).client].map((client) =>
    client.queue<string>('ids').addMany(['a', 'b', 'a'], { id: (value) => value }),
  );
  for (const ids of await Promise.all(racing)) assert.deepEqual(ids, ['a', 'b', 'a']);
  const [a, b] = [await next(queue), await next(queue)];
  await b.bury('no');
  assert.equal(await queue.add('duplicate', { id: 'a' }), 'a');
  assert.deepEqual([a.id, b.id, await queue.counts()], ['a', 'b', { ...nothing, active: 1, dead: 1 }]);
  await a.done();
  // As an earlier version deletes a dead letter.
  await kv.deletePrefix('queues/ids/dead/');
  await queue.addMany(['a', 'b'], { id: (value) => value });
  assert.deepEqual(await queue.counts(), { ...nothing, waiting: 2 });
  await queue.add('longest', { id: 'x'.repeat(512) });
  for (const id of ['', 'x'.repeat(513), 7])
    assert.equal((await failure(queue.add('', { id: id as string }))).field, 'id');
});

test('a job that is tried again without a delay is the next one', async (t) => {
  const stepped = await testNode();
  t.after(() => stepped.close());
  const queue = stepped.queue('again', { backoff: 0 });
  await queue.addMany(['rejects', 'retries', 'last']);
  const values: unknown[] = [];
  await work(queue, 5, (job) => {
    values.push(job.value);
    if (job.attempt > 1) return undefined;
    return job.value === 'rejects' ? Promise.reject(new Error('no')) : job.retry();
  });
  assert.deepEqual(values, ['rejects', 'rejects', 'retries', 'retries', 'last']);
});

test('backoff sets the delay after a failed attempt', async () => {
  const cases = [
    ['1h', 60],
    [(attempt: number, error: unknown) => `${attempt + (error as Error).message.length}h`, 180],
    [0, undefined],
  ] as const;
  for (const [backoff, minutes] of cases) {
    const queue = kv.queue(`backoff-${minutes}`, { backoff });
    const id = await queue.add(0);
    await work(queue, 1, () => Promise.reject(new Error('no')));
    const mark = await kv.get(`queues/backoff-${minutes}/marks/${id}`);
    assert.equal(mark?.ttlMs && Math.round(mark.ttlMs / 60_000), minutes);
  }
  const broken = kv.queue('backoff', { backoff: () => Number.NaN });
  await broken.add(0);
  assert.match(
    String(await work(broken, 1, () => Promise.reject(new Error('no')))),
    /^Error: no,ClientError: backoff is NaN/,
  );
  assert.equal((await broken.counts()).active, 0);
  assert.throws(() => kv.queue('backoff', { backoff: 'soon' }), { field: 'backoff' });
});
