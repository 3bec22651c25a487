/** `POST /txn` with the operation `add`, on real nodes. */
// A transaction's JSON has a field named `then`, but these objects are never awaited.
/* oxlint-disable unicorn/no-thenable */
import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { type TestContext, test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { requestBytesMax } from '@kvorum/protocol';
import { startNode } from '../../embedded/index.js';
import { startCluster } from '../../testing/cluster.js';
import { callerOf } from './testing/json-caller.js';

type Caller = ReturnType<typeof callerOf>;

const post = (call: Caller, txn: object | string, base = '') =>
  call(`POST ${base}/txn`, typeof txn === 'string' ? Buffer.from(txn, 'latin1') : JSON.stringify(txn));
const times = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));

async function start(t: TestContext) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0', peerAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const call = callerOf(node.clientAddress);
  assert.equal((await call('PUT /keyspaces/sharded?shards=4&replicas=1')).status, 200);
  return { node, call };
}

test('a job exists only if its branch commits, a duplicate drops only the job, and results keep their places', async (t) => {
  const { node, call } = await start(t);
  const queue = node.queue('q');
  const txn = {
    if: [{ key: 'order', version: 0 }],
    then: [
      { increment: 'zero', by: 0 },
      { add: 'q', job: { to: 'ann' }, id: 'a', priority: 3, attempts: 2, backoff: '5s', delay: '-1s' },
      { set: 'order', value: '7' },
      { add: 'q', job: null, delay: '1h' },
      { get: 'order' },
    ],
    else: [{ add: 'q', job: 'again', id: 'a' }, { increment: 'tries' }, { add: 'q', job: 'other', group: 'g' }],
  };
  const { succeeded, revision, results } = await post(call, txn);
  const written = { modRevision: revision, createRevision: revision, version: 1 };
  const generated = { id: results[3].id, added: true };
  assert.deepEqual(
    [succeeded, ...results],
    [true, { value: 0 }, { id: 'a', added: true }, written, generated, { key: 'order', value: '7', ...written }],
  );
  const { value, state, priority, attempts, backoff } = (await queue.get('a')) ?? assert.fail();
  assert.deepEqual([value, state, priority, attempts, backoff], [{ to: 'ann' }, 'waiting', 3, 2, 5_000]);
  assert.equal((await queue.get(generated.id))?.state, 'delayed');
  assert.deepEqual(await queue.counts(), { waiting: 1, delayed: 1, active: 0, dead: 0 });
  const again = await post(call, txn);
  assert.deepEqual([again.succeeded, ...again.results.slice(0, 2)], [false, { id: 'a', added: false }, { value: 1 }]);
  assert.equal((await queue.get(again.results[2].id))?.value, 'other');
  const refused = await post(call, {
    then: [
      { add: 'q', job: 1, id: 'b' },
      { increment: 'tries', max: 1 },
    ],
  });
  assert.deepEqual([refused.error.code, refused.error.mayHaveHappened], ['OUT_OF_BOUNDS', false]);
  assert.equal(await queue.get('b'), undefined);
  await (await queue.take())?.bury('no');
  const overLetter = await post(call, { then: [{ add: 'q', job: 1, id: 'a' }], else: [{ set: 'else', value: '' }] });
  assert.deepEqual([overLetter.results, await node.get('else')], [[{ id: 'a', added: true }], undefined]);
});

test('a job is stored as it was sent, however large or nested', async (t) => {
  const { node, call } = await start(t);
  for (const [name, json] of [
    ['"job"', '{"id": 18446744073709551615, "job": [1.10, 1e400], "a\\"}": "],\\\\"}'],
    ['"\\u006Ao\\u0062"', '0'],
    ['\n"job"\t', `[${'0,'.repeat(700_000)}0]`],
    ['"job"', '['.repeat(100_000) + ']'.repeat(100_000)],
    ['"job"', `"${'x'.repeat(requestBytesMax - 200)}"`],
  ]) {
    const body = `{"then": [{"set": "job", "value": "\\"job\\": ["}, {${name}: ${json} \r\n, "add": "q"}]}`;
    assert.equal((await post(call, body)).status, 200);
    assert.ok((await node.queue('q').take())?.json === json, json?.slice(0, 50));
  }
});

test('the jobs of a request keep their order, in each kind of keyspace and below a prefix', async (t) => {
  const { node, call } = await start(t);
  for (const [keyspace, prefix, name] of [
    ['default', '', 'q'],
    ['default', 'app/', 'q/ä'],
    ['sharded', '', 'shop'],
    ['sharded', '', '{shop}/q'],
    ['sharded', '{shop}/', 'q'],
  ] as const) {
    for (const group of [undefined, 'g']) {
      const then = [{ set: '{shop}/a', value: '' }, ...times(20, (job) => ({ add: name, job, prefix, group }))];
      const { results } = await post(call, { then }, `/ks/${keyspace}`);
      for (let at = 0; at < 20; at += 1) {
        const job = (await node.keyspace(keyspace).prefix(prefix).queue(name).take()) ?? assert.fail();
        assert.deepEqual([job.id, job.value], [results[at + 1].id, at]);
        await job.done();
      }
    }
  }
});

test('wrong input names its place, and changes nothing', async (t) => {
  const { call } = await start(t);
  assert.equal((await call('PUT /keyspaces/cache?replicas=1&maxBytes=1MiB&whenFull=evict')).status, 200);
  const first = { add: 'q', job: 1, group: 'first' };
  const second = (fields: object) => ({ then: [first, { add: 'q', job: 1, ...fields }] });
  const withJob = (json: string) => `{"then":[${JSON.stringify(first)},{"add":"q","job":${json}}]}`;
  const withId = { ...first, id: 'a' };
  const revisions = () =>
    Promise.all(['', '/ks/sharded', '/ks/cache'].map(async (base) => call(`GET ${base}/kv/?count`)));
  const before = await revisions();
  const cases: [txn: object | string, field: string, code?: string, base?: string][] = [
    [second({ add: '' }), 'then[1].add'],
    [second({ add: 'q'.repeat(70_000) }), 'then[1].add', 'KEY_TOO_LARGE'],
    [second({ job: undefined }), 'then[1].job'],
    [second({ id: '' }), 'then[1].id'],
    [second({ id: 7 }), 'then[1].id'],
    [second({ id: '\ud800' }), 'then[1].id'],
    [second({ group: 'g'.repeat(257) }), 'then[1].group'],
    [second({ delay: 10 }), 'then[1].delay'],
    [second({ delay: '10' }), 'then[1].delay'],
    [second({ delay: '1s', group: 'g' }), 'then[1].delay'],
    [second({ priority: 10 }), 'then[1].priority'],
    [second({ attempts: 0 }), 'then[1].attempts'],
    [second({ backoff: {} }), 'then[1].backoff'],
    [second({ prefix: 1 }), 'then[1].prefix'],
    [second({ replace: true }), 'then[1].replace'],
    [{ then: [first], else: [{ get: 'a', job: 1 }] }, 'else[0].job'],
    [{ then: [withId, first] }, 'then[1].group'],
    [{ then: [withId, { add: 'q', job: 1, id: 'a' }] }, 'txn'],
    [{ then: [first, { delete: 'a' }, { set: 'a', value: '' }] }, 'txn'],
    [{ then: [first, ...times(125, () => ({ get: 'a' }))] }, 'txn'],
    [{ then: [first, { get: '' }] }, 'key'],
    ...['', '[1,]', '01', '"\xff"', '\xef\xbb\xbf1', '1\x00', '1 2'].map((json): [string, string] => [
      withJob(json),
      'then[1].job',
    ]),
    [withJob(`[${'[],'.repeat(1_000_000)}`), 'body'],
    [withJob(`1,"id":[${'0,'.repeat(1_000_000)}0]`), 'txn'],
    [second({ job: 'x'.repeat(requestBytesMax) }), 'then[1].job', 'REQUEST_TOO_LARGE'],
    [second({ job: 'x'.repeat(300_000), group: 'g' }), 'then[1].job', 'REQUEST_TOO_LARGE'],
    [{ then: [first, { set: 'a', value: 'x'.repeat(requestBytesMax - 9) }] }, 'operations', 'REQUEST_TOO_LARGE'],
    [{ then: [first, { get: 'a' }] }, 'key', 'CROSS_SLOT', '/ks/sharded'],
    [second({ add: 'q{' }), 'then[1].add', 'INVALID_ARGUMENT', '/ks/sharded'],
    [second({}), 'then[0].add', 'INVALID_ARGUMENT', '/ks/cache'],
  ];
  for (const [txn, field, code = 'INVALID_ARGUMENT', base] of cases) {
    const { error } = await post(call, txn, base);
    const shown = JSON.stringify([error, txn]).slice(0, 500);
    assert.deepEqual([error?.code, error?.field, error?.mayHaveHappened ?? false], [code, field, false], shown);
  }
  assert.deepEqual(await revisions(), before);
});

test('a request has the rights of its caller, and needs only the grants of a producer', async (t) => {
  const { node, call } = await start(t);
  const auth = (path: string, body: object) => call(`POST /auth/${path}`, JSON.stringify(body));
  const user = async (name: string, grants: Record<string, string>) => {
    await auth('roles', { name });
    for (const [prefix, access] of Object.entries(grants))
      for (const keyspace of ['default', 'sharded']) await auth(`roles/${name}/grant`, { access, prefix, keyspace });
    await auth('users', { name, roles: [name] });
    return callerOf(node.clientAddress, (await auth('tokens', { name, user: name })).token);
  };
  const owner = await user('owner', { 'queues/{q}/': 'readwrite', '{q}/': 'write' });
  const noKey = await user('no-key', { 'queues/{q}/': 'readwrite' });
  const reader = await user('reader', { 'queues/{q}/': 'read', '{q}/': 'write' });
  const producer = await user('producer', {
    'queues/{q}/jobs/': 'readwrite',
    'queues/{q}/order/': 'readwrite',
    '{q}/': 'write',
  });
  await auth('enable', { password: 'secret-root' });
  const txn = (group?: string) => ({
    then: [
      { set: '{q}/a', value: '' },
      { add: '{q}', job: 1, group },
    ],
  });
  for (const base of ['', '/ks/sharded']) {
    const statuses = (group?: string) =>
      Promise.all([owner, noKey, reader, call, producer].map(async (by) => (await post(by, txn(group), base)).status));
    assert.deepEqual(await statuses(), [200, 403, 403, 401, 200]);
    assert.deepEqual(await statuses('g'), [200, 403, 403, 401, 403]);
    assert.equal((await owner(`GET ${base}/queues/%7Bq%7D`)).waiting, 3);
  }
});

test('a burst on two groups at three nodes ends in the order of the commits, with few lost races', async (t) => {
  const cluster = await startCluster(3, { clientAddress: '127.0.0.1:0', electionTimeoutMs: 2_000 });
  t.after(() => cluster.close());
  const leader = await cluster.leader();
  const callers = [...cluster.nodes.values()].map((node) => callerOf(node.clientAddress));
  for (const call of callers)
    await waitFor(async () => (await call('POST /queues/r/jobs?group=a', '1')).status === 200, 'the level for groups');
  const entries = () => leader.status().shards.find(({ keyspace }) => keyspace === 'default')?.commitIndex ?? 0;
  const [count, before, beganMs] = [300, entries(), performance.now()];
  const answers = await Promise.all(
    times(count, (job) => {
      const adds = (job % 2 === 0 ? ['a', 'b'] : ['b', 'a']).map((group) => ({ add: 'q', job, group }));
      const txn = { then: [...adds, { increment: 'place' }], else: [{ set: 'else', value: '' }] };
      return post(callers[job % 3] ?? assert.fail(), txn);
    }),
  );
  const used = entries() - before;
  t.diagnostic(`${count} requests took ${used} entries of the log, and ${Math.round(performance.now() - beganMs)} ms`);
  assert.deepEqual(
    answers.filter(({ succeeded }) => succeeded !== true),
    [],
  );
  // A node's requests take turns, so each commit makes at most one of each other node lose. A try has three entries.
  assert.ok(used <= count * 3 * 3, String(used));
  const committed = times(count, (job) => job).sort(
    (a, b) => answers[a].results[2].value - answers[b].results[2].value,
  );
  for (const group of ['a', 'b']) {
    const { jobs } = await (callers[0] ?? assert.fail())(`GET /queues/q/jobs?state=waiting&group=${group}&limit=1000`);
    assert.deepEqual(
      jobs.map(({ value }: { value: number }) => value),
      committed,
    );
  }
});
