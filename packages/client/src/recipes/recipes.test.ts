/** What recipes guarantee when programs die, are slow, or compete. Runs on real nodes. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { startServer } from '@kvorum/server';
import type { Client } from '../client.js';
import { connect } from '../connect.js';
import { failure } from '../testing/client-error.js';

const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
const kv = await connect(node.clientAddress ?? '');
after(async () => {
  await kv.close();
  await node.close();
});

/** A separate program. Closing it without releasing anything is like killing it. */
function program(): Promise<Client> {
  return connect(node.clientAddress ?? '');
}

test('a lock is granted in order of arrival, with increasing tokens', async () => {
  const first = await kv.lock('fair');
  const order: number[] = [];
  const tokens = [first.token];
  const waiting: Promise<void>[] = [];
  for (const place of [1, 2, 3, 4, 5]) {
    waiting.push(
      kv.withLock('fair', ({ token }) => {
        order.push(place);
        tokens.push(token);
      }),
    );
    while ((await kv.count({ prefix: 'locks/fair/' })) <= place);
  }
  await first.release();
  await Promise.all(waiting);
  assert.deepEqual(order, [1, 2, 3, 4, 5]);
  assert.deepEqual(
    tokens,
    tokens.toSorted((a, b) => a - b),
  );
  assert.equal(await kv.count({ prefix: 'locks/' }), 0);
});

test('a lock moves on when its holder has died, and late writes by the old holder are refused', async () => {
  const dying = await program();
  const lost = await dying.lock('dead', { ttl: 300 });
  const startMs = performance.now();
  await dying.close();
  assert.equal(lost.signal.aborted, true);
  const lock = await kv.lock('dead');
  assert.ok(performance.now() - startMs > 150);
  assert.equal((await failure(lost.guard(kv.txn()).set('result', 'late').commit())).code, 'CONDITION_FAILED');
  await lock.guard(kv.txn()).set('result', 'in time').commit();
  assert.equal((await kv.get('result'))?.text(), 'in time');
  await lock.release();
});

test("a program that stops waiting leaves the lock's queue at once", async () => {
  const lock = await kv.lock('busy');
  const giveUp = new AbortController();
  const waiting = kv.lock('busy', { signal: giveUp.signal });
  while ((await kv.count({ prefix: 'locks/busy/' })) < 2);
  giveUp.abort();
  assert.equal((await failure(waiting)).code, 'CANCELLED');
  assert.equal((await failure(kv.lock('busy', { wait: 20 }))).code, 'CONDITION_FAILED');
  assert.equal(await kv.count({ prefix: 'locks/busy/' }), 1);
  await lock.release();
});

test('names that share a prefix are different locks', async () => {
  await using _ = await kv.lock('a');
  await using __ = await kv.lock('a/b', { wait: 0 });
});

test('a job whose worker died goes to another one, and becomes a dead letter after the last attempt', async () => {
  const options = { timeout: 200, attempts: 2 };
  const jobs = kv.queue<string>('crashes', options);
  const id = await jobs.add('dangerous');
  for (const attempt of [1, 2]) {
    const worker = await program();
    const job = await worker.queue<string>('crashes', options).take();
    assert.deepEqual([job?.id, job?.value, job?.attempt], [id, 'dangerous', attempt]);
    await worker.close();
    assert.equal(job?.signal.aborted, true);
  }
  const harmless = jobs.add('harmless', { delay: 500 });
  const next = await jobs.take();
  assert.equal(next?.id, await harmless);
  const [letter, ...others] = await jobs.deadLetters();
  assert.deepEqual([letter?.id, letter?.value, others], [id, 'dangerous', []]);
  assert.match(letter?.error ?? '', /crashed/);
  await letter?.retry();
  const again = await jobs.take({ wait: 0 });
  assert.deepEqual([again?.id, again?.attempt], [id, 1]);
  await again?.retry({ error: new Error('no') });
  assert.equal((await jobs.take({ wait: 0 }))?.attempt, 2);
});

test('many workers do each job once, in order, and a failed job comes back', async () => {
  const done: string[] = [];
  const errors: unknown[] = [];
  const stop = new AbortController();
  const total = 60;
  const workers = await Promise.all([program(), program(), program()]);
  const jobs = kv.queue<number>('many');
  const working = workers.map((worker) =>
    worker.queue<number>('many').work(
      async ({ id, value, attempt }) => {
        if (value === 7 && attempt === 1) throw new Error('not yet');
        done.push(`${value}`);
        assert.ok(id);
        if (done.length === total) stop.abort();
      },
      { concurrency: 4, signal: stop.signal, onError: (error) => errors.push(String(error)) },
    ),
  );
  for (let value = 0; value < total; value += 1) await jobs.add(value);
  await Promise.all(working);
  assert.deepEqual(
    done.map(Number).toSorted((a, b) => a - b),
    Array.from({ length: total }, (_, value) => value),
  );
  assert.deepEqual(errors, ['Error: not yet']);
  assert.equal(await kv.count({ prefix: 'queues/many/' }), 0);
  await Promise.all(workers.map((worker) => worker.close()));
});

test('a job with invalid JSON becomes a dead letter and does not block the others', async () => {
  const jobs = kv.queue('typed');
  await kv.set('queues/typed/jobs/0', 'hello');
  await jobs.add('good');
  const job = await jobs.take();
  assert.equal(job?.value, 'good');
  assert.deepEqual(
    (await jobs.deadLetters()).map(({ id, value }) => [id, value]),
    [['0', 'hello']],
  );
});

test('work() stops cleanly if its signal aborts during a job that another worker has taken over', async () => {
  const worker = await program();
  const jobs = worker.queue<number>('ending');
  await jobs.add(1);
  const stop = new AbortController();
  const errors: unknown[] = [];
  await jobs.work(
    async ({ id }) => {
      stop.abort();
      await kv.set(`queues/ending/marks/${id}`, '');
    },
    { signal: stop.signal, concurrency: 3, onError: (error) => errors.push(String(error)) },
  );
  assert.match(String(errors), /^ClientError: another worker has taken job/);
  await worker.close();
});

test('a worker that fails to report a job does not keep it', async () => {
  const jobs = kv.queue('unreported');
  await jobs.add(1);
  const worker = await program();
  const job = await worker.queue('unreported', { timeout: '1h' }).take();
  // The report is refused before it is sent, as when no server can be reached.
  const tooLong = 'x'.repeat(11_000_000);
  assert.equal((await failure(job?.bury(tooLong) ?? Promise.resolve())).code, 'REQUEST_TOO_LARGE');
  assert.equal((await jobs.take())?.attempt, 2);
  await worker.close();
});

test('settings follow every change, and an invalid value is reported and ignored', async () => {
  const warnings: string[] = [];
  const defaults = { limit: 10, currency: 'EUR', open: true, days: ['mon'], note: null as unknown };
  const config = await kv.config('shop/', defaults, { onInvalid: (message) => warnings.push(message) });
  const changes: unknown[] = [];
  const stopListening = config.onChange(({ name, value, old }) => changes.push([name, value, old]));
  assert.deepEqual(config.values, defaults);
  await kv.set('shop/limit', ' 20\n');
  await kv.set('shop/currency', '007');
  await kv.set('shop/open', 'no');
  await kv.set('shop/days', '["tue"]');
  await kv.set('shop/theme', 'null');
  await kv.set('shop/unknown', '1');
  await kv.delete('shop/limit');
  await config.set('note', { a: 1 });
  assert.deepEqual(config.values, { limit: 10, currency: '007', open: true, days: ['tue'], note: { a: 1 } });
  assert.deepEqual(changes, [
    ['limit', 20, 10],
    ['currency', '007', 'EUR'],
    ['days', ['tue'], ['mon']],
    ['limit', 10, 20],
    ['note', { a: 1 }, null],
  ]);
  assert.deepEqual(warnings, [
    'shop/open is "no"; allowed: a boolean. The value is ignored; this program still uses true',
  ]);
  assert.equal((await failure(config.set('limit', Number.NaN))).field, 'value');
  stopListening();
  config.close();
  await config.set('limit', 5);
  assert.equal(config.values.limit, 10);
});

test('all programs share a rate limit', async () => {
  const other = await program();
  const ask = (client: Client) => client.rateLimit('sms', { limit: 3, per: '1h' });
  const answers = [await ask(kv), await ask(other), await ask(kv), await ask(other)];
  assert.deepEqual(
    answers.map(({ allowed, remaining }) => [allowed, remaining]),
    [
      [true, 2],
      [true, 1],
      [true, 0],
      [false, 0],
    ],
  );
  await other.close();
});
