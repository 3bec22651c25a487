/** Lists against scripted servers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { toText } from '../base/bytes.js';
import type { Client } from '../client.js';
import { createClient } from '../connect.js';
import { failure } from '../testing/client-error.js';
import { FakeCluster, type Fate } from '../testing/fake-cluster.js';
import type { KeyValue } from '../base/key-value.js';
import type { ListOptions } from './list.js';

const keys = Array.from({ length: 10 }, (_, at) => `k${at}`);

async function start(): Promise<{ readonly cluster: FakeCluster; readonly client: Client }> {
  const addresses = ['a:1', 'b:1', 'c:1'];
  const cluster = new FakeCluster(addresses);
  cluster.store.pageRows = 3;
  const client = createClient(addresses, { attemptTimeoutMs: 100, timeoutMs: 1_000 }, cluster.deps);
  await cluster.clock.until(Promise.all(keys.map((key) => client.set(key, key))));
  return { cluster, client };
}

async function rows(client: Client, options: ListOptions): Promise<string[]> {
  const found: string[] = [];
  for await (const row of client.list(options)) found.push(`${row.keyText()}@${row.revision}`);
  return found;
}

async function rest(list: AsyncIterable<KeyValue>): Promise<string[]> {
  const found: string[] = [];
  for await (const row of list) found.push(row.keyText());
  return found;
}

const requests = ({ calls }: FakeCluster) =>
  calls.filter(({ method }) => method === 'ListPage').map(({ request }) => kvMethods.listPage.request.decode(request));

/** @param numbers of the requests for pages, from 1 */
function failPages(cluster: FakeCluster, fate: Fate, numbers: readonly number[]): void {
  cluster.fate = ({ method }) => (method === 'ListPage' && numbers.includes(requests(cluster).length) ? fate : 'ok');
}

for (const fate of ['lost', 'silent', new KvorumError('STOPPED', 'the node stops')] as const) {
  test(`after a failure, a list continues on another server after its last row, at its revision: ${String(fate)}`, async () => {
    const { cluster, client } = await start();
    failPages(cluster, fate, [2]);
    const found = await cluster.clock.until(rows(client, { limit: 8, keysOnly: true, consistency: 'serializable' }));
    assert.deepEqual(
      found,
      keys.slice(0, 8).map((key) => `${key}@11`),
    );
    assert.deepEqual(
      requests(cluster).map(({ start, limit, revision, consistency, keysOnly }) => [
        Buffer.from(start).toString(),
        limit,
        revision,
        consistency,
        keysOnly,
      ]),
      [
        ['', 8, 0, 1, true],
        ['k3', 5, 11, 1, true],
        ['k3', 5, 11, 1, true],
        ['k6', 2, 11, 1, true],
      ],
    );
    const servers = cluster.seen('ListPage');
    assert.deepEqual(
      servers.map((server) => servers.indexOf(server)),
      [0, 0, 2, 2],
      'it leaves only a server that fails',
    );
    await cluster.clock.until(client.close());
  });
}

test('throw and return end a list as they end a generator', async () => {
  const { cluster, client } = await start();
  const [thrown, returned] = [client.list(), client.list()];
  await cluster.clock.until(Promise.all([thrown.next(), returned.next()]));
  await cluster.clock.until(assert.rejects(thrown.throw(new Error('enough')), /enough/));
  assert.deepEqual(await cluster.clock.until(returned.return(7)), { done: true, value: 7 });
  assert.deepEqual(await cluster.clock.until(Promise.all([thrown, returned].map(rest))), [[], []]);
  await cluster.clock.until(client.close());
});

test('a list that has reached its limit sends no further request', async () => {
  const { cluster, client } = await start();
  assert.equal((await cluster.clock.until(rows(client, { limit: 3 }))).length, 3);
  assert.equal(requests(cluster).length, 1);
  await cluster.clock.until(client.close());
});

test('an abandoned list does not keep the process alive once the client is closed', async () => {
  const { cluster, client } = await start();
  const { clock } = cluster;
  assert.equal((await clock.until(client.list().next())).value?.keyText(), 'k0');
  await clock.until(client.close());
  await clock.advance(cluster.latencyMs);
  assert.equal(clock.timers, 0);
});

test('a list fails if no row arrives in time, if its revision is compacted, when its signal aborts, and when the client closes', async () => {
  const { cluster, client } = await start();
  const { clock } = cluster;
  cluster.fate = ({ method }) => (method === 'ListPage' ? 'lost' : 'ok');
  const late = await clock.until(failure(rows(client, {})));
  assert.deepEqual([late.code, late.mayHaveHappened], ['TIMEOUT', false]);
  // The pause after its last attempt ends.
  await clock.advance(1_000);
  cluster.fate = ({ method }) =>
    method === 'ListPage' ? new KvorumError('COMPACTED', 'gone', { compactRevision: 9 }) : 'ok';
  assert.equal((await clock.until(failure(rows(client, { revision: 2 })))).compactRevision, 9);
  cluster.fate = ({ method }) => (method === 'ListPage' ? 'silent' : 'ok');
  const controller = new AbortController();
  const aborted = failure(rows(client, { signal: controller.signal }));
  await clock.advance(10);
  controller.abort();
  assert.equal((await clock.until(aborted)).code, 'CANCELLED');
  const closed = failure(rows(client, {}));
  await clock.advance(10);
  await clock.until(client.close());
  assert.equal((await clock.until(closed)).message, 'the client is closed');
  assert.equal(clock.timers, 0);
});

test('a silent server is replaced, also after the reader has paused for long', async () => {
  const { cluster, client } = await start();
  const { clock } = cluster;
  const list = client.list();
  cluster.fate = ({ method }) => (method === 'ListPage' && requests(cluster).length > 1 ? 'silent' : 'ok');
  assert.equal((await clock.until(list.next())).done, false);
  await clock.advance(10_000);
  const before = requests(cluster).length;
  failPages(cluster, 'silent', [before + 1]);
  const found = await clock.until(rest(list));
  assert.deepEqual(found, keys.slice(1));
  assert.deepEqual(
    requests(cluster)
      .slice(before)
      .map(({ start }) => toText(start)),
    ['k3', 'k3', 'k6', 'k9'],
  );
  await clock.until(client.close());
});

test('the time limit of the list also limits an attempt', async () => {
  const { cluster, client } = await start();
  const { clock } = cluster;
  cluster.fate = ({ method }) => (method === 'ListPage' ? 'silent' : 'ok');
  const fromMs = clock.nowMs();
  const error = await clock.until(failure(rows(client, { timeoutMs: 30 })));
  assert.deepEqual([error.code, clock.nowMs() - fromMs], ['TIMEOUT', 30]);
  await clock.until(client.close());
});

test('the revision of a list is known before its rows, which are all of that revision', async () => {
  const { cluster, client } = await start();
  const { clock } = cluster;
  failPages(cluster, 'lost', [2]);
  const list = client.list();
  assert.equal(await clock.until(list.revision()), 11);
  await clock.until(client.set('k0', 'later'));
  const found = await clock.until(list.toArray());
  assert.deepEqual([found.length, new Set(found.map(({ revision }) => revision))], [10, new Set([11])]);
  assert.deepEqual(
    requests(cluster).map(({ revision }) => revision),
    [0, 11, 11, 11, 11],
  );
  await clock.until(client.close());
});

test('concurrent calls of next() get rows in order, and nothing after the last one', async () => {
  const { cluster, client } = await start();
  const list = client.list();
  const asked = Array.from({ length: 12 }, () => list.next());
  assert.deepEqual(
    (await cluster.clock.until(Promise.all(asked))).map(({ value }) => value?.keyText()),
    [...keys, undefined, undefined],
  );
  await cluster.clock.until(client.close());
});

test('an error of a list rejects both revision() and next()', async () => {
  const { cluster, client } = await start();
  const { clock } = cluster;
  const wrong = client.list({ revision: -1 });
  const revision = failure(wrong.revision());
  assert.deepEqual([(await failure(wrong.toArray())).field, (await revision).field], ['revision', 'revision']);
  const closed = client.list();
  await closed.return();
  assert.equal((await failure(closed.revision())).code, 'CANCELLED');
  assert.deepEqual(await closed.toArray(), []);
  await clock.until(client.close());
});

test('after a failure, a reverse list continues below its last row, at its revision', async () => {
  const { cluster, client } = await start();
  failPages(cluster, 'lost', [2]);
  const found = await cluster.clock.until(rows(client, { start: 'k1', end: 'k9', limit: 7, reverse: true }));
  assert.deepEqual(found, ['k8@11', 'k7@11', 'k6@11', 'k5@11', 'k4@11', 'k3@11', 'k2@11']);
  assert.deepEqual(
    requests(cluster).map(({ start, end, limit, revision }) => [toText(start), toText(end), limit, revision]),
    [
      ['k1', 'k9', 7, 0],
      ['k1', 'k5\0', 4, 11],
      ['k1', 'k5\0', 4, 11],
      ['k1', 'k2\0', 1, 11],
    ],
  );
  await cluster.clock.until(client.close());
});

for (const [count, expected] of [
  [3, ['page 0', 'close 1 k3']],
  [4, ['page 0', 'page 1 k3', 'page 2 k6', 'close 3 k9']],
] as const) {
  test(`a list reads ahead only after its first rows, and is closed on its server if it is left early: ${count} rows`, async () => {
    const { cluster, client } = await start();
    const list = client.list();
    for (let row = 0; row < count; row += 1) await cluster.clock.until(list.next());
    await cluster.clock.until(list.return());
    await cluster.clock.advance(10);
    assert.deepEqual(
      requests(cluster).map(({ start, pageToken, close }) =>
        `${close ? 'close' : 'page'} ${pageToken} ${toText(start)}`.trim(),
      ),
      expected,
    );
    assert.equal(new Set(cluster.seen('ListPage')).size, 1);
    await cluster.clock.until(client.close());
  });
}

test('a count takes one call, and no list', async () => {
  const { cluster, client } = await start();
  const cases: readonly (readonly [ListOptions, number])[] = [
    [{}, 10],
    [{ start: 'k2', end: 'k5' }, 3],
    [{ limit: 4, reverse: true }, 4],
    [{ limit: 11 }, 10],
    [{ start: 'x' }, 0],
  ];
  for (const [options, count] of cases) assert.equal(await cluster.clock.until(client.count(options)), count);
  assert.deepEqual([cluster.seen('Count').length, cluster.seen('ListPage').length], [5, 0]);
  await cluster.clock.until(client.close());
});

test('a count is repeated with more time until its time limit, and ends with its signal or its client', async () => {
  const { cluster, client } = await start();
  const { clock } = cluster;
  cluster.fate = ({ method }) => (method === 'Count' || method === 'Batch' ? 'silent' : 'ok');
  assert.equal((await clock.until(failure(client.count()))).code, 'TIMEOUT');
  const attempts = cluster.calls.filter(({ method }) => method === 'Count').map(({ timeoutMs }) => timeoutMs);
  assert.deepEqual(attempts.slice(0, 3), [100, 200, 300]);
  const controller = new AbortController();
  const [aborted, closed] = [failure(client.count({ signal: controller.signal })), failure(client.count())];
  await clock.advance(10);
  const fromMs = clock.nowMs();
  controller.abort();
  assert.deepEqual([(await clock.until(aborted)).code, clock.nowMs()], ['CANCELLED', fromMs]);
  await clock.until(client.close());
  assert.equal((await clock.until(closed)).message, 'the client is closed');
});

test('a list that is read slowly shows the server that it advances, and one that pauses does not', async () => {
  for (const [msPerRow, pauseMs, expected] of [
    [10, 0, []],
    [10, 60_000, ['k6']],
    // After the first rows, the request for the second page shows it.
    [1_500, 0, ['k6', 'k9']],
  ] as const) {
    const { cluster, client } = await start();
    const sleep = (ms: number) => new Promise<void>((resolve) => void cluster.clock.schedule(ms, resolve));
    const read = async (): Promise<void> => {
      for await (const row of client.list({})) await sleep(msPerRow + (row.keyText() === 'k5' ? pauseMs : 0));
    };
    await cluster.clock.until(read());
    const further = requests(cluster).filter(({ limit }) => limit > 0);
    assert.deepEqual(
      further.map(({ start, limit, revision, keysOnly }) => [toText(start), limit, revision, keysOnly]),
      expected.map((key) => [key, 1, 11, true]),
    );
  }
});
