/** A `Temporal.Duration` in each place that takes a time. */
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { createClient, type Duration, type Job, type WorkOptions } from '@kvorum/client';
import { KvorumRateLimitStore } from '@kvorum/client/internal/adapters/express-rate-limit.js';
import { kvorumStore } from '@kvorum/client/internal/adapters/express-session.js';
import { KeyvKvorum } from '@kvorum/client/internal/adapters/keyv.js';
import kvorumDriver from '@kvorum/client/internal/adapters/unstorage.js';
import { resolveOptions } from '../options/resolve-options.js';
import { type KvorumNode, startNode } from './node.js';
import { type TestNode, testNode } from './test-node.js';

const of = (text: string) => Temporal.Duration.from(text);
const key = new TextEncoder().encode('a');

async function withJob(kv: TestNode): Promise<Job<unknown>> {
  await kv.queue('q').add(1);
  return (await kv.queue('q').take()) ?? assert.fail();
}

/** Runs one job. */
async function work(kv: TestNode, options: WorkOptions): Promise<void> {
  const stop = new AbortController();
  await kv.queue('q').add(1);
  await kv.queue('q').work(() => stop.abort(), { ...options, signal: stop.signal });
}

type Use = (time: Temporal.Duration, kv: TestNode, node: KvorumNode) => unknown;

const each = (names: string, use: (name: string) => Use) => names.split(' ').map((name) => [name, use(name)] as const);

/** Each row begins with the name that the time has in the reference. */
const places: readonly (readonly [name: string, use: Use])[] = [
  ['ttl', (ttl, kv) => kv.set('a', '1', { ttl })],
  ['ttl of setMany', (ttl, kv) => kv.setMany({ a: '1' }, { ttl })],
  ['ttl of json.set', (ttl, kv) => kv.json.set('a', 1, { ttl })],
  ['ttl of update', (ttl, kv) => kv.update('a', () => '1', { ttl })],
  ['ttl of increment', (ttl, kv) => kv.increment('a', { ttl })],
  ['ttl of expire', (ttl, kv) => kv.expire('a', ttl)],
  ['ttl of a transaction', (ttl, kv) => kv.txn().set('a', '1', { ttl }).increment('b', { ttl }).commit()],
  ['ttl of lease', (ttl, kv) => kv.lease({ ttl })],
  ['maxStalenessMs', (maxStalenessMs, kv) => kv.get('a', { consistency: { maxStalenessMs } })],
  ...each('ttl wait', (name) => (time, kv) => kv.lock('a', { [name]: time })),
  ...each('ttl wait', (name) => (time, kv) => kv.elect('a', 'me', { [name]: time })),
  ['per', (per, kv) => kv.rateLimit('a', { limit: 1, per })],
  ...each('timeout backoff', (name) => (time, kv) => kv.queue('q', { [name]: time })),
  ...each('delay backoff timeoutMs', (name) => (time, kv) => kv.queue('q').add(1, { [name]: time })),
  ...each('delay backoff timeoutMs', (name) => (time, kv) => kv.queue('q').addMany([1], { [name]: time })),
  ...each('delay backoff', (name) => (time, kv) => kv.queue('q').addTo(kv.txn(), 1, { [name]: time })),
  ...each('every backoff', (name) => (time, kv) => kv.queue('q').repeat('r', 1, { every: '1h', [name]: time })),
  ...each('wait timeoutMs', (name) => async (time, kv) => {
    await kv.queue('q').add(1);
    await kv.queue('q').take({ [name]: time });
  }),
  ...each('timeLimit keep', (name) => (time, kv) => work(kv, { [name]: time })),
  ['per of a worker', (per, kv) => work(kv, { rate: { limit: 1, per } })],
  ['delay of retry', async (delay, kv) => (await withJob(kv)).retry({ delay })],
  ['delay of postpone', async (delay, kv) => (await withJob(kv)).postpone(delay)],
  ['olderThan', (olderThan, kv) => kv.queue('q').deleteDeadLetters({ olderThan })],
  ['timeoutMs of get', (timeoutMs, kv) => kv.get('a', { timeoutMs })],
  ['timeoutMs of list', (timeoutMs, kv) => kv.list({ timeoutMs }).toArray()],
  ['timeoutMs of commit', (timeoutMs, kv) => kv.txn().set('a', '1').commit({ timeoutMs })],
  ['timeoutMs of lease', (timeoutMs, kv) => kv.lease({ ttl: '1m', timeoutMs })],
  ['timeoutMs of mirror', async (timeoutMs, kv) => (await kv.mirror('a', { timeoutMs })).sync({ timeoutMs })],
  ['timeoutMs of rateLimit', (timeoutMs, kv) => kv.rateLimit('a', { limit: 1, per: '1s', timeoutMs })],
  ['timeoutMs of a job', async (timeoutMs, kv) => (await withJob(kv)).done({ timeoutMs })],
  ['duration', (time, kv) => kv.advance(time)],
  ['waitForJobs', (waitForJobs, kv) => kv.advance(0, { waitForJobs })],
  ...each(
    'timeoutMs attemptTimeoutMs connectTimeoutMs dialTimeoutMs keepaliveMs refreshMs',
    (name) => (time, _, node) => createClient(node.clientAddress, { [name]: time }).close(),
  ),
  ...each(
    'heartbeatMs electionTimeoutMs requestTimeoutMs connectTimeoutMs drainTimeoutMs deadNodeGraceMs storeCheckIntervalMs backupEvery',
    (name) => (time) => {
      const options = resolveOptions({ electionTimeoutMs: 100_000, backupDir: 'b', [name]: time });
      assert.equal(Reflect.get(options, name), time.total('milliseconds'));
    },
  ),
  ['timeoutMs of ready', (time, _, node) => node.ready(time)],
  ['timeoutMs of health', (time, _, node) => node.cluster.health(time)],
  ['timeoutMs of transferLeader', (time, _, node) => node.cluster.transferLeader(1, time)],
  ['timeoutMs of a keyspace', (timeoutMs, _, node) => node.cluster.keyspaces.create('k', { timeoutMs })],
  ['timeoutMs of node.kv', (timeoutMs, _, node) => node.kv.put(key, key, { timeoutMs })],
  ['ttlMs of a put', (ttlMs, _, node) => node.kv.put(key, key, { ttlMs })],
  ['ttlMs of expire', (ttlMs, _, node) => node.kv.expire(key, ttlMs)],
  ['ttlMs of a lease', (ttlMs, _, node) => node.kv.grantLease(ttlMs)],
  ['ttlMs of an increment', (ttlMs, _, node) => node.kv.increment(Uint8Array.of(1), { ttlMs })],
  [
    'ttlMs in a nested transaction',
    (ttlMs, _, node) => {
      const put = { kind: 'put', key, value: key, ttlMs, lease: 0n } as const;
      const transaction = { compares: [], success: [put], failure: [] };
      return node.kv.txn({ compares: [], success: [{ kind: 'transaction', transaction }], failure: [] });
    },
  ],
  [
    'maxStalenessMs of node.kv',
    (maxStalenessMs, _, node) => node.kv.count({ consistency: 'maxStaleness', maxStalenessMs }),
  ],
  ['history', (history, _, node) => node.cluster.changeSettings({ history })],
  ['ttl of express-session', (ttl, kv) => kvorumStore({ Store: EventEmitter }, kv, { ttl })],
  ['windowMs', (windowMs, kv) => new KvorumRateLimitStore(kv).init({ windowMs })],
  ['ttl of Keyv', (ttl, kv) => new KeyvKvorum(kv).set('a', '1', ttl)],
  ['ttl of many in Keyv', (ttl, kv) => new KeyvKvorum(kv).setMany([{ key: 'a', value: '1', ttl }])],
  ['ttl of unstorage', (ttl, kv) => kvorumDriver({ kv, base: 'b', ttl })],
  ['ttl of an item', (ttl, kv) => kvorumDriver({ kv, base: 'b' }).setItem('a', '1', { ttl })],
];

test('each place takes a Temporal.Duration, and explains why it refuses months or an Instant', async () => {
  await using node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  for (const [name, use] of places) {
    await using kv = await testNode();
    await assert.doesNotReject(async () => use(of('PT10S'), kv, node), name);
    for (const [time, message] of [
      [of('P1M'), /"?P1M"?.*Months and years have no fixed length, so use days$/],
      [Temporal.Now.instant(), /pass Temporal\.Now\.instant\(\)\.until\(moment\)$/],
    ] as const) {
      const code = /^INVALID_(ARGUMENT|OPTION)$/;
      await assert.rejects(async () => use(time as Temporal.Duration, kv, node), { code, message }, name);
    }
  }
});

test('the table has each name that is a Duration in the reference', () => {
  const page = (name: string) =>
    readFileSync(new URL(`../../../../docs/reference/${name}.md`, import.meta.url), 'utf8');
  const text = ['client', 'recipes', 'node'].map(page).join();
  const names = new Set(
    Array.from(text.matchAll(/(\w+)\??: (?:\w+ \\\| )?(?:Temporal)?Duration\b/g), ([, name]) => name),
  );
  // The reference shows neither the adapters nor the members of a schedule.
  assert.deepEqual(names.add('windowMs').add('every'), new Set(places.map(([name]) => name.split(' ')[0])));
});

test('a Temporal.Duration lasts as long as its text, from any realm', async () => {
  await using kv = await testNode();
  // As a number, this would be taken for a timestamp.
  const nowMs = Date.now();
  const ttlOf = (ttl: unknown) =>
    kv.set('a', '1', { ttl: ttl as Duration }).then(
      async () => (await kv.get('a'))?.ttlMs,
      ({ code }) => code,
    );
  for (const [ttl, expected] of [
    [Temporal.Duration.from({ minutes: 9, seconds: 90 }), 630_000],
    [of('P1W1DT1H'), 193 * 3_600_000],
    [of('PT0.0026S'), 3],
    [of('PT0.000000001S'), 1],
    [Temporal.Duration.from({ milliseconds: nowMs }), nowMs],
    [runInNewContext('Temporal.Duration.from("PT1M")'), 60_000],
    ...[of('PT0S'), of('-PT1S'), of('P1Y'), of('P36526D'), { minutes: 1 }, new Date()].map((one) => [
      one,
      'INVALID_ARGUMENT',
    ]),
  ])
    assert.equal(await ttlOf(ttl), expected, String(ttl));
  // @ts-expect-error The type refuses other objects, too.
  await assert.rejects(kv.set('a', '1', { ttl: { minutes: 1 } }), /pass Temporal\.Duration\.from\(object\)$/);
  // @ts-expect-error An Instant is no Duration.
  await assert.rejects(kv.expire('a', Temporal.Now.instant()));
  // unstorage counts numbers in seconds, and takes 0 for never.
  const driver = kvorumDriver({ kv, base: 'b', ttl: of('PT1M') });
  await driver.setItem('a', '1');
  await driver.setItem('b', '1', { ttl: of('PT0S') });
  assert.deepEqual([await driver.getMeta('a'), await driver.getMeta('b')], [{ ttl: 60 }, null]);
});

test('jobs keep their times as milliseconds, and a delay that has passed means now', async () => {
  await using kv = await testNode();
  const queue = kv.queue('q', { backoff: () => of('PT3M') });
  await queue.repeat('r', 'tick', { every: of('PT1H'), backoff: of('PT1S') });
  assert.partialDeepStrictEqual(await queue.repeating(), [{ every: 3_600_000, backoff: 1_000 }]);
  await queue.add('own', { delay: of('PT1M'), backoff: of('PT1M') });
  await queue.add('late', { delay: of('-PT1M') });
  const runs: unknown[] = [];
  const stop = new AbortController();
  const run = ({ value, attempt }: Job<unknown>) => {
    runs.push(value);
    assert.equal(attempt, 2);
  };
  const working = queue.work(run, { signal: stop.signal, onError: () => undefined });
  for (const time of ['PT30S', 'PT1M', 'PT1M', 'PT1M']) {
    await kv.advance(of(time));
    runs.push('|');
  }
  assert.equal(runs.join(' '), 'late | own | own | late |');
  stop.abort();
  await working;
});
