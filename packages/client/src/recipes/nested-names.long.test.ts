/** A recipe named `m/X` has its keys among those of `m`. Neither may see or change the other's, whatever X is. */
import assert from 'node:assert/strict';
import { after, test, type TestContext } from 'node:test';
import { startServer } from '@kvorum/server';
import { connect } from '../connect.js';
import { type Tap, tappedClient } from '../testing/tapped-client.js';

const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
const kv = await connect(node.clientAddress ?? '');
after(async () => {
  await kv.close();
  await node.close();
});

const KINDS = [
  'jobs',
  'marks',
  'tries',
  'dead',
  'oversized',
  'active',
  'order',
  'ids',
  'look',
  'options',
  'uncounted',
  'rate',
  'results',
  'progress',
];
const nothing = { waiting: 0, delayed: 0, active: 0, dead: 0 };
const numbers = (length: number): number[] => Array.from({ length }, (_, at) => at);

function program(t: TestContext): Tap {
  const tap = tappedClient(node.clientAddress ?? '');
  t.after(() => tap.client.close());
  return tap;
}

/** Gives the queues below `name` a job in each state. `id` is that of a job of `name`. */
async function nest(name: string, id: string): Promise<void> {
  const names = KINDS.flatMap((kind) => ['', '/0k', '/v', `/${id}`].map((rest) => `${name}/${kind}${rest}`));
  const fill = async (nested: string): Promise<void> => {
    const queue = kv.queue(nested, { timeout: '1h' });
    await queue.addMany(['dead', 'active', 'waiting'], { id: String });
    const [dead] = await Promise.all([queue.take(), queue.take()]);
    await dead?.bury('no');
  };
  await Promise.all(names.map(fill));
}

async function nestedKeys(name: string): Promise<string[]> {
  const rows = await kv.list({ prefix: `queues/${name}/` }).toArray();
  return rows.filter((row) => row.keyText().split('/').length > 4).map((row) => `${row.keyText()}@${row.modRevision}`);
}

for (const when of ['before', 'after']) {
  test(`a queue neither counts nor changes the queues that were nested in it ${when} it took its jobs`, async () => {
    const queue = kv.queue(when);
    const ids = await queue.addMany(numbers(12));
    if (when === 'before') await nest(when, ids[4] ?? '');
    const jobs = await Promise.all(numbers(10).map(() => queue.take()));
    if (when === 'after') await nest(when, ids[4] ?? '');
    const keys = await nestedKeys(when);
    assert.deepEqual(await queue.counts(), { ...nothing, waiting: 2, active: 10 });
    await Promise.all(jobs.map(async (job) => job?.done()));
    await (await queue.take())?.bury('no');
    assert.deepEqual(await queue.counts(), { ...nothing, waiting: 1, dead: 1 });
    const letters = await queue.deadLetters();
    assert.deepEqual([jobs.map((job) => job?.value), letters.map(({ value }) => value)], [numbers(10), [10]]);
    const removed = [];
    for (const id of [ids[10], ids[11], ids[4], '0k', 'waiting', 'ids/waiting'])
      removed.push(await queue.remove(id ?? ''));
    assert.deepEqual(removed, [true, true, false, false, false, false]);
    assert.deepEqual([await queue.take({ wait: 0 }), await queue.counts()], [undefined, nothing]);
    assert.deepEqual(await nestedKeys(when), keys);
  });
}

for (const kind of ['jobs', 'marks', 'tries']) {
  test(`jobs that end together spare a queue whose name sorts between their ${kind}`, async () => {
    const queue = kv.queue(`run-${kind}`);
    const ids = await queue.addMany(numbers(10));
    const jobs = await Promise.all(ids.map(() => queue.take()));
    const nested = kv.queue(`run-${kind}/${kind}/${ids[4]}`);
    await nested.add(0);
    await Promise.all(jobs.map(async (job) => job?.done()));
    assert.deepEqual([await queue.counts(), await nested.counts()], [nothing, { ...nothing, waiting: 1 }]);
  });
}

test('a nested queue does not let a producer with a slow clock overtake', async (t) => {
  for (const rest of ['', '/v', '/x/y', '/z']) await kv.queue(`slow/order${rest}`).add(0);
  const first = await kv.queue('slow').add(0);
  const later = await Object.assign(program(t), { aheadMs: -7_200_000 }).client.queue('slow').add(0);
  assert.ok(first < later, `${later} is before ${first}`);
});

test('a worker that looks past many delayed jobs writes no key that is a job of a shorter name', async (t) => {
  const queue = Object.assign(program(t), { avoidsClaims: true }).client.queue('far/jobs');
  await queue.addMany(numbers(200), { delay: '1h' });
  const { revision } = await kv.set('start', '');
  for (const _ of numbers(2)) await queue.take({ wait: 0 });
  await kv.set('queues/far/jobs/end', '');
  const written: string[] = [];
  for await (const { events } of kv.watch({ prefix: 'queues/far/', fromRevision: revision })) {
    written.push(...events.filter(({ type }) => type === 'put').map((event) => event.keyText()));
    if (written.includes('queues/far/jobs/end')) break;
  }
  assert.deepEqual(written, ['queues/far/jobs/look/now', 'queues/far/jobs/end']);
});

test('counts() receives the same bytes for any number of jobs, also below a prefix', async (t) => {
  const tap = program(t);
  const view = tap.client.prefix('app/');
  await view.queue('wire').addMany(numbers(1_000));
  await view.queue('wire/jobs/0x').addMany(numbers(1_000));
  const { bytes } = tap;
  assert.deepEqual(await view.queue('wire').counts(), { ...nothing, waiting: 1_000 });
  assert.ok(tap.bytes - bytes < 1_000, `${tap.bytes - bytes} bytes`);
});

test('a lock or an election neither waits for nor releases those that are nested in it', async () => {
  const names = ['new', 'at', 'at/0', '0', '~', '~0/x'].map((rest) => `m/${rest}`);
  await Promise.all(names.flatMap((name) => [kv.lock(name, { ttl: '1h' }), kv.elect(name, name, { ttl: '1h' })]));
  const keys = async () => (await kv.list({ start: 'election', end: 'm' }).toArray()).map((row) => row.keyText());
  const before = await keys();
  const leadership = await kv.elect('m', 'outer');
  for await (const leader of kv.leaders('m')) {
    assert.equal(leader?.value, 'outer');
    break;
  }
  await leadership.resign();
  await Promise.all(numbers(3).map(() => kv.withLock('m', () => undefined)));
  assert.deepEqual(
    (await keys()).filter((key) => before.includes(key)),
    before,
  );
});
