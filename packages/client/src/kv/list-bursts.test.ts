/** Many lists and counts at once, against scripted servers. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { slotCount, slotOf } from '@kvorum/protocol';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import type { Channel } from '../base/deps.js';
import type { ClientOptions } from '../base/options.js';
import { createClient } from '../connect.js';
import { FakeCluster } from '../testing/fake-cluster.js';

const LISTING = ['ListPage', 'Count', 'Batch'];
const times = <T>(count: number, make: () => T): T[] => Array.from({ length: count }, make);
const codeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'ok',
    (error: { code: string }) => error.code,
  );

async function start(t: TestContext, options: ClientOptions = {}) {
  const cluster = new FakeCluster(['a:1']);
  const { clock } = cluster;
  const client = createClient(['a:1'], { attemptTimeoutMs: 5_000, timeoutMs: 1_000, ...options }, cluster.deps);
  t.after(() => clock.until(client.close()));
  await clock.until(Promise.all(['k1', 'k2'].map((key) => client.set(key, key))));
  const silence = (): void => {
    cluster.fate = ({ method }) => (LISTING.includes(method) ? 'silent' : 'ok');
  };
  const before = cluster.seen(...LISTING).length;
  return { cluster, clock, client, silence, sent: () => cluster.seen(...LISTING).length - before };
}

for (const [options, open] of [
  [{}, 4],
  [{ maxBatchesInFlight: 10 }, 10],
] as const) {
  test(`4,000 lists and counts share batches, ${open} at a time, and all succeed`, async (t) => {
    const { clock, client, sent } = await start(t, options);
    const calls = times(2_000, () => [
      client.count(),
      client
        .list()
        .toArray()
        .then((rows) => rows.length),
    ]).flat();
    await clock.settle();
    assert.equal(sent(), open);
    assert.deepEqual(new Set(await clock.until(Promise.all(calls))), new Set([2]));
  });
}

test('lists share no batch with gets', async (t) => {
  const { cluster, clock, client } = await start(t);
  const before = cluster.calls.length;
  await clock.until(Promise.all(times(2, () => [client.get('k1'), client.list().toArray(), client.count()]).flat()));
  const kinds = cluster.calls.slice(before).map(({ request }) =>
    kvMethods.batch.request
      .decode(request)
      .operations.map((item) => (item.get ? 'get' : item.count ? 'count' : 'list'))
      .sort(),
  );
  assert.deepEqual(kinds, [
    ['get', 'get'],
    ['count', 'count', 'list', 'list'],
  ]);
});

for (const latencyMs of [20, 50, 200]) {
  test(`2,000 counts at once end in time with a round trip of ${latencyMs} ms`, async (t) => {
    const { cluster, clock, client } = await start(t, { timeoutMs: 1_500 });
    cluster.latencyMs = latencyMs;
    const calls = times(2_000, () => codeOf(client.count()));
    assert.deepEqual(new Set(await clock.until(Promise.all(calls))), new Set(['ok']));
  });
}

test('after the line has become slower, 1,000 counts at once still end in time', async (t) => {
  const { cluster, clock, client } = await start(t, { timeoutMs: 1_500 });
  await clock.until(client.count());
  cluster.latencyMs = 200;
  const calls = times(1_000, () => codeOf(client.count()));
  assert.deepEqual(new Set(await clock.until(Promise.all(calls))), new Set(['ok']));
});

test('lists inside lists do not block each other', async (t) => {
  const { clock, client } = await start(t);
  const nested = async (): Promise<number> => {
    let rows = 0;
    for await (const _ of client.list()) rows += (await client.list().toArray()).length;
    return rows;
  };
  assert.deepEqual(new Set(await clock.until(Promise.all(times(50, nested)))), new Set([4]));
});

test('a waiting list ends with its time limit, its signal or its client, and is never sent', async (t) => {
  const { clock, client, silence, sent } = await start(t, { maxBatchesInFlight: 1 });
  silence();
  const open = times(16, () => codeOf(client.list().toArray()));
  await clock.settle();
  const stop = new AbortController();
  const [late, aborted, closed] = [{ timeoutMs: 50 }, { signal: stop.signal }, {}].map((options) =>
    codeOf(client.list(options).toArray()),
  );
  await clock.advance(50);
  stop.abort();
  assert.deepEqual(await Promise.all([late, aborted]), ['TIMEOUT', 'CANCELLED']);
  await clock.until(Promise.all([client.close(), closed, ...open]));
  assert.deepEqual([await closed, sent()], [await open[0], 1]);
});

test('lists that have failed do not delay later ones', async (t) => {
  const { cluster, clock, client, silence } = await start(t);
  silence();
  await clock.until(Promise.all(times(40, () => codeOf(client.list().toArray()))));
  cluster.fate = () => 'ok';
  const lists = await clock.until(Promise.all(times(40, () => client.list({ prefix: 'none' }).toArray())));
  assert.deepEqual(
    lists,
    times(40, () => []),
  );
});

test('lists that wait for a quorum do not delay those that need none', async (t) => {
  const { cluster, clock, client, silence } = await start(t);
  silence();
  const stalled = times(40, () => codeOf(client.list().toArray()));
  await clock.settle();
  cluster.fate = () => 'ok';
  assert.equal(await clock.until(client.count({ consistency: 'serializable', timeoutMs: 10 })), 2);
  await clock.until(Promise.all(stalled));
});

for (const isKnown of [true, false]) {
  test(`a silent shard delays no other, ${isKnown ? 'once' : 'also before'} the client knows the shards`, async () => {
    const cluster = new FakeCluster(['a:1']);
    const { clock } = cluster;
    cluster.term = 0;
    cluster.historyOf = () => 7;
    const half = slotCount / 2;
    const shards = [0, half].map((firstSlot, at) => ({
      ...{ id: at + 2, firstSlot, endSlot: firstSlot + half },
      ...{ term: 1, leader: '1', replicas: ['1'] },
    }));
    const open = (address: string): Channel => {
      const channel = cluster.open(address);
      const { getServers, getShards } = kvMethods;
      const unary: Channel['unary'] = async (path, request, options) => {
        if (path !== getShards.path) return channel.unary(path, request, options);
        const servers = getServers.response.decode(await channel.unary(getServers.path, request, options));
        return getShards.response.encode({ ...servers, isSharded: true, shards });
      };
      return { ...channel, unary };
    };
    const prefixes = ['{a}', '{b}', '{c}', '{d}'];
    const [silent = '', well = ''] = [true, false].map((isLow) =>
      prefixes.find((prefix) => slotOf(Buffer.from(prefix)) < half === isLow),
    );
    cluster.fate = ({ request }) => (Buffer.from(request).includes(silent) ? 'silent' : 'ok');
    const options = { keyspace: 'app', attemptTimeoutMs: 5_000, timeoutMs: 1_000 };
    const client = createClient(['a:1'], options, { ...cluster.deps, connections: { open } });
    if (isKnown) await clock.advance(10);
    const stalled = times(100, () => codeOf(client.count({ prefix: silent })));
    assert.equal(await clock.until(client.count({ prefix: well, timeoutMs: 20 })), 0);
    await clock.until(Promise.all([client.close(), ...stalled]));
  });
}
