/** When a client moves to another history, against scripted servers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createClient } from '../connect.js';
import { failure } from '../testing/client-error.js';
import { FakeCluster } from '../testing/fake-cluster.js';

async function connected(seeds: readonly string[], historyId = 1) {
  const cluster = new FakeCluster(['a:1', 'b:1', 'c:1']);
  cluster.historyOf = () => historyId;
  const client = createClient(seeds, { timeoutMs: 10_000 }, cluster.deps);
  await cluster.clock.until(client.set('k', '1'));
  return { cluster, client, clock: cluster.clock };
}

test('a write whose answer was lost is not sent again into another history', async () => {
  const { cluster, client, clock } = await connected(['a:1']);
  cluster.fate = ({ method }) => {
    if (method !== 'Set') return 'ok';
    cluster.fate = () => 'ok';
    cluster.historyOf = () => 2;
    return 'answerLost';
  };
  const startMs = clock.nowMs();
  const error = await failure(clock.until(client.set('k', '2')));
  assert.deepEqual([error.code, error.mayHaveHappened, error.retryable], ['HISTORY_CHANGED', true, false]);
  assert.ok(clock.nowMs() - startMs < 500, 'nothing to wait for if every server has the new history');
  const before = cluster.calls.length;
  await clock.advance(10_000);
  await clock.until(client.set('k', '3'));
  const sent = cluster.calls.slice(before).flatMap(({ method }) => (method === 'GetServers' ? [] : [method]));
  assert.deepEqual(sent, ['OpenSession', 'Set']);
  await clock.until(client.close());
});

test('the first id of an upgraded cluster is no change, and the next one is', async () => {
  const { cluster, client, clock } = await connected(['a:1'], 0);
  cluster.historyOf = () => 1;
  await clock.advance(6_000);
  await clock.until(client.set('k', '2'));
  assert.equal(cluster.seen('OpenSession').length, 1);
  cluster.historyOf = () => 2;
  assert.equal((await failure(clock.until(client.set('k', '3')))).code, 'HISTORY_CHANGED');
  await clock.until(client.close());
});

test('if only the cluster id changes, the client keeps its session and still learns of a new leader', async () => {
  const { cluster, client, clock } = await connected(['a:1']);
  cluster.clusterId = 2n;
  cluster.leader = 'b:1';
  cluster.term = 2;
  await clock.advance(6_000);
  await clock.until(client.set('k', '2'));
  assert.equal(cluster.seen('OpenSession').length, 1);
  assert.equal(cluster.seen('Set').at(-1), 'b:1 Set');
  await clock.until(client.close());
});

test('one server with another history is avoided, also during an election', async () => {
  const { cluster, client, clock } = await connected(['a:1', 'b:1', 'c:1']);
  cluster.historyOf = (address) => (address === 'a:1' ? 2 : 1);
  cluster.leader = undefined;
  cluster.term = 2;
  clock.schedule(2_000, () => (cluster.leader = 'b:1'));
  for (let second = 0; second < 20; second += 1) {
    await clock.until(client.set('k', '2'));
    await clock.advance(1_000);
  }
  assert.equal(cluster.seen('OpenSession').length, 1);
  assert.equal(cluster.seen('Set').at(-1), 'b:1 Set');
  await clock.until(client.close());
});

for (const [name, seed, clusterId, code] of [
  ['restored at an address that the user gave', 'a:1', 2n, 'HISTORY_CHANGED'],
  ['recovered at any of its addresses', 'b:1', 1n, 'HISTORY_CHANGED'],
  ['of somebody else, at an address that only the servers gave,', 'b:1', 2n, 'TIMEOUT'],
] as const) {
  test(`if the other servers stay silent, a cluster ${name} ends a write with ${code}`, async () => {
    const { cluster, client, clock } = await connected([seed]);
    cluster.historyOf = () => 2;
    cluster.clusterId = clusterId;
    cluster.fate = ({ address }) => (address === 'a:1' ? 'ok' : 'notSent');
    const startMs = clock.nowMs();
    assert.equal((await failure(clock.until(client.set('k', '2')))).code, code);
    assert.ok(clock.nowMs() - startMs >= 3_000);
    if (code === 'HISTORY_CHANGED') await clock.until(client.set('k', '3'));
    await clock.until(client.close());
  });
}

test('a client that connected before there was an id sends not even its first write into another history', async () => {
  const cluster = new FakeCluster(['a:1', 'b:1', 'c:1']);
  const client = createClient(['a:1'], { timeoutMs: 10_000 }, cluster.deps);
  await cluster.clock.until(client.get('k'));
  await cluster.clock.advance(1_000);
  cluster.fate = ({ method }) => {
    // Only the session can tell the first id.
    if (method === 'GetServers') return 'silent';
    if (method === 'OpenSession') cluster.historyOf = () => 1;
    if (method !== 'Set') return 'ok';
    cluster.fate = () => 'ok';
    cluster.historyOf = () => 2;
    return 'answerLost';
  };
  const error = await failure(cluster.clock.until(client.set('k', '1')));
  assert.deepEqual([error.code, error.mayHaveHappened], ['HISTORY_CHANGED', true]);
  await cluster.clock.until(client.close());
});
