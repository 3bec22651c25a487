/** The list of servers over time, against scripted servers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { createClient } from '../connect.js';
import { failure } from '../testing/client-error.js';
import { FakeCluster, type Fate } from '../testing/fake-cluster.js';

test('one server is enough to find the others; new ones are used, removed ones closed', async () => {
  const cluster = new FakeCluster(['a:1', 'b:1', 'c:1']);
  const client = createClient('a:1', {}, cluster.deps);
  const { clock } = cluster;
  await clock.advance(10);
  await clock.until(client.get('k'));
  cluster.addresses = ['a:1', 'c:1', 'd:1'];
  await clock.advance(5_000);
  for (let at = 0; at < 4; at += 1) await clock.until(client.get('k'));
  assert.deepEqual(
    client.stats().servers.map(({ address }) => address),
    ['a:1', 'c:1', 'd:1'],
  );
  assert.ok(cluster.seen('Get').includes('d:1 Get'));
  assert.deepEqual(
    (await clock.until(client.servers())).map(({ address, role }) => [address, role]),
    [
      ['a:1', 'leader'],
      ['c:1', 'follower'],
      ['d:1', 'follower'],
    ],
  );
  await clock.until(client.close());
});

test('if the only known server of a starting cluster is lost, the others are still found', async () => {
  const cluster = new FakeCluster(['a:1', '', '']);
  const client = createClient('a:1', { refreshMs: 60_000 }, cluster.deps);
  const { clock } = cluster;
  await clock.until(client.set('k', '1'));
  cluster.addresses = ['a:1', 'b:1', 'c:1'];
  await clock.advance(200);
  cluster.fate = ({ address }) => (address === 'a:1' ? 'notSent' : 'ok');
  cluster.leader = 'b:1';
  cluster.term = 2;
  await clock.until(client.set('k', '2'));
  await clock.until(client.close());
});

test('unknown addresses are requested less and less often', async () => {
  const cluster = new FakeCluster(['a:1', 'b:1', '']);
  const client = createClient('a:1', { refreshMs: 5_000 }, cluster.deps);
  const { clock } = cluster;
  await clock.advance(10_000);
  assert.equal(cluster.seen('GetServers').length, 6);
  cluster.calls.length = 0;
  await clock.advance(45_000);
  assert.equal(cluster.seen('GetServers').length, 10);
  await clock.until(client.close());
});

test('after a failure the list is fetched at once, at most every 100 ms, from healthy servers first', async () => {
  const cluster = new FakeCluster(['a:1', 'b:1', 'c:1']);
  const client = createClient(['a:1', 'b:1', 'c:1'], { refreshMs: 60_000 }, cluster.deps);
  const { clock } = cluster;
  await clock.advance(180_000);
  cluster.calls.length = 0;
  cluster.fate = ({ address }) => (address === 'a:1' ? 'notSent' : 'ok');
  cluster.leader = 'b:1';
  cluster.term = 2;
  await clock.until(client.set('k', '1'));
  await clock.advance(50);
  assert.equal(cluster.seen('GetServers').length, 1);
  cluster.calls.length = 0;
  await clock.until(client.set('k', '2'));
  assert.deepEqual(cluster.seen('Set'), ['b:1 Set']);
  await clock.until(client.close());
});

test('an unreachable cluster is asked less and less often, and found when it is back', async () => {
  const cluster = new FakeCluster(['a:1']);
  cluster.fate = () => 'notSent';
  const client = createClient('a:1', {}, cluster.deps);
  const { clock } = cluster;
  await clock.advance(10_000);
  const asked = cluster.seen('GetServers').length;
  assert.ok(asked > 10 && asked < 60, `${asked}`);
  const error = await clock.until(failure(client.servers({ timeoutMs: 100 })));
  assert.deepEqual([error.code, error.mayHaveHappened], ['UNAVAILABLE', false]);
  cluster.fate = () => 'ok';
  await clock.advance(600);
  assert.equal((await clock.until(client.servers())).length, 1);
  await clock.until(client.close());
});

test('a list from another cluster at an old address is ignored', async () => {
  const cluster = new FakeCluster(['a:1', 'b:1']);
  const client = createClient('a:1', {}, cluster.deps);
  const { clock } = cluster;
  await clock.advance(10);
  cluster.clusterId = 2n;
  cluster.addresses = ['x:1'];
  await clock.advance(20_000);
  assert.deepEqual(
    client.stats().servers.map(({ address }) => address),
    ['a:1', 'b:1'],
  );
  await clock.until(client.close());
});

test("reads stay in the client's zone", async () => {
  const cluster = new FakeCluster(['a:1', 'b:1', 'c:1']);
  cluster.zones = { 'b:1': 'north', 'c:1': 'south' };
  const client = createClient('a:1', { zone: 'south' }, cluster.deps);
  const { clock } = cluster;
  await clock.advance(10);
  for (let at = 0; at < 3; at += 1) await clock.until(client.get('k'));
  assert.deepEqual(cluster.seen('Get'), ['c:1 Get', 'c:1 Get', 'c:1 Get']);
  await clock.until(client.close());
});

test('a missing keyspace is reported at once', async () => {
  const cluster = new FakeCluster(['a:1']);
  cluster.fate = () => new KvorumError('KEYSPACE_NOT_FOUND', 'there is no keyspace "nope"');
  const client = createClient(['a:1'], { keyspace: 'nope' }, cluster.deps);
  const error = await cluster.clock.until(failure(client.servers()));
  assert.deepEqual([error.code, error.retryable, cluster.clock.nowMs()], ['KEYSPACE_NOT_FOUND', false, 1]);
  await cluster.clock.until(client.close());
});

test('an error from a server is reported rather than unreachable addresses, and a missing keyspace ends the search', async () => {
  const answers = { KEYSPACE_NOT_FOUND: 'there is no such keyspace', UNAVAILABLE: 'not yet' } as const;
  for (const code of ['KEYSPACE_NOT_FOUND', 'UNAVAILABLE'] as const) {
    const cluster = new FakeCluster(['a:1']);
    const { clock } = cluster;
    cluster.fate = ({ address }) => (address === 'b:1' ? new KvorumError(code, answers[code]) : 'notSent');
    const client = createClient(['a:1', 'b:1', 'c:1'], { keyspace: 'other' }, cluster.deps);
    const error = await clock.until(failure(client.servers({ timeoutMs: 1_000 })));
    assert.equal(error.code, code);
    assert.ok(error.message.includes(answers[code]), error.message);
    assert.equal(clock.nowMs() < 100, code === 'KEYSPACE_NOT_FOUND');
    await clock.until(client.close());
  }
});

test('a write that needs a feature level says what kept it from learning the level', async () => {
  const cases: readonly (readonly [fate: Fate, timeoutMs: number, code: string, message: string])[] = [
    ['notSent', 2_000, 'TIMEOUT', 'nothing was written: no server answered within 2000 ms; last error: refused'],
    ['silent', 2_000, 'TIMEOUT', 'nothing was written: no server answered within 2000 ms; addresses: a:1'],
    ['silent', 500, 'TIMEOUT', 'nothing was written: no server answered within 500 ms; addresses: a:1'],
    [
      new KvorumError('UNAVAILABLE', 'this node is starting'),
      2_000,
      'TIMEOUT',
      'nothing was written: no server was ready within 2000 ms; last error: a:1 is starting',
    ],
    [new KvorumError('KEYSPACE_NOT_FOUND', 'unknown keyspace'), 2_000, 'KEYSPACE_NOT_FOUND', 'unknown keyspace'],
  ];
  for (const [fate, timeoutMs, code, message] of cases) {
    const cluster = new FakeCluster(['a:1']);
    const { clock } = cluster;
    cluster.fate = () => fate;
    const client = createClient('a:1', {}, cluster.deps);
    const error = await clock.until(failure(client.txn().if('k', 'value', '>', 1).commit({ timeoutMs })));
    assert.deepEqual([error.code, error.message, error.mayHaveHappened], [code, message, false]);
    assert.equal(Math.floor(clock.nowMs()), code === 'TIMEOUT' ? timeoutMs : 1);
    await clock.until(client.close());
  }
});

test('writes that wait for the description of their keyspace share requests, but not time limits or signals', async () => {
  const cluster = new FakeCluster(['a:1']);
  const { clock } = cluster;
  cluster.fate = () => 'silent';
  const client = createClient('a:1', { keyspace: 'named' }, cluster.deps);
  const patient = Array.from({ length: 1_000 }, () => client.increment('k', { timeoutMs: 60_000 }));
  assert.equal((await clock.until(failure(client.increment('k', { timeoutMs: 300 })))).code, 'TIMEOUT');
  assert.equal(clock.nowMs(), 300);
  const stop = new AbortController();
  const cancelled = failure(client.increment('k', { signal: stop.signal }));
  stop.abort();
  assert.equal((await clock.until(cancelled)).code, 'CANCELLED');
  assert.deepEqual([clock.nowMs(), cluster.seen('GetServers').length], [300, 2]);
  cluster.fate = () => 'ok';
  const results = await clock.until(Promise.all(patient));
  assert.equal(new Set(results.map(({ value }) => value)).size, 1_000);
  await clock.until(client.close());
});

test('a list of a silent server names it, and a failed list of leases is not called a write', async () => {
  const cluster = new FakeCluster(['a:1']);
  const { clock } = cluster;
  cluster.fate = ({ method }) => (method === 'GetServers' ? 'ok' : 'silent');
  const client = createClient('a:1', { timeoutMs: 500 }, cluster.deps);
  await clock.until(client.servers());
  const list = await clock.until(failure(client.list().toArray()));
  assert.equal(list.message, 'no answer within 500 ms; last error: a:1 did not answer in time');
  const leases = await clock.until(failure(client.leases()));
  assert.deepEqual([leases.message, leases.mayHaveHappened], ['no answer within 500 ms', false]);
  await clock.until(client.close());
});

test('an attempt that the time limit cuts short does not hide the error of earlier ones', async () => {
  for (const silentFromMs of [1, 50, 100]) {
    const cluster = new FakeCluster(['a:1']);
    const { clock } = cluster;
    cluster.fate = () => (clock.nowMs() < silentFromMs ? 'notSent' : 'silent');
    const client = createClient('a:1', {}, cluster.deps);
    const { message } = await clock.until(failure(client.servers({ timeoutMs: 300 })));
    assert.equal(message, 'no server answered within 300 ms; last error: refused');
    await clock.until(client.close());
  }
});
