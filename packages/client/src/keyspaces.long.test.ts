/** The keyspaces of one client, against scripted servers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { KvorumError } from '@kvorum/protocol';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { ServerRole } from '@kvorum/protocol/kvorum/v1/servers.js';
import { resolveClientOptions } from './base/options.js';
import { createClient } from './connect.js';
import { Keyspaces, KEYSPACES_BEFORE_SWEEP } from './keyspaces.js';
import { KvView } from './kv-view.js';
import { failure } from './testing/client-error.js';
import { type FakeCall, FakeCluster } from './testing/fake-cluster.js';
import { keyspacesOf } from './testing/requested-keys.js';

const notFound = new KvorumError('KEYSPACE_NOT_FOUND', 'no such keyspace');

function keyspaceOf({ path, request }: FakeCall): string | undefined {
  const method = Object.values(kvMethods).find((each) => each.path === path);
  return keyspacesOf(method?.request.decode(request))[0];
}

/** All keyspaces have the same store and history id, since a client cannot tell. */
async function connected() {
  const cluster = new FakeCluster(['a:1', 'b:1', 'c:1', 'd:1']);
  cluster.historyOf = () => 1;
  const client = createClient(['d:1'], {}, cluster.deps);
  await cluster.clock.until(client.servers());
  const askedFor = (name: string): FakeCall[] => cluster.calls.filter((call) => keyspaceOf(call) === name);
  return { cluster, client, clock: cluster.clock, askedFor };
}

test('keyspace() sends nothing and starts no timer', async () => {
  const { cluster, client, clock } = await connected();
  await clock.advance(100);
  const before = [cluster.calls.length, clock.timers];
  for (let at = 0; at < 1_000; at += 1) client.keyspace(`k${at}`);
  await clock.advance(100);
  assert.deepEqual([cluster.calls.length, clock.timers], before);
});

test('idle keyspaces share the connections and one round of polling, and close with their client', async () => {
  const { cluster, client, clock } = await connected();
  const all = Array.from({ length: 300 }, (_, at) => client.keyspace(`k${at}`));
  await clock.until(Promise.all(all.map((kv) => kv.get('a'))));
  await clock.advance(20_000);
  assert.equal(clock.timers, 1);
  const before = cluster.seen('GetServers').length;
  await clock.advance(45_000);
  assert.equal(cluster.seen('GetServers').length - before, 20);
  await clock.until(Promise.all(all.slice(0, 10).map((kv) => kv.set('a', '1'))));
  await clock.until(client.close());
  assert.deepEqual([cluster.seen('OpenSession').length, cluster.seen('CloseSession').length], [10, 10]);
  assert.deepEqual(cluster.opened.sort(), ['a:1', 'b:1', 'c:1', 'd:1']);
  for (const kv of [...all.slice(0, 1), client.keyspace('new')]) {
    for (const call of [kv.get('a'), kv.set('a', '1'), kv.count(), kv.watch().next()].map(failure)) {
      assert.equal((await clock.until(call)).code, 'CANCELLED');
    }
  }
  assert.deepEqual([clock.timers, cluster.opened.length, cluster.closed.length], [0, 4, 4]);
});

test('names that do not exist are forgotten, and a Kv for one works once it exists', async () => {
  const cluster = new FakeCluster(['a:1']);
  const { clock, deps } = cluster;
  cluster.historyOf = () => 1;
  cluster.fate = (call) => (keyspaceOf(call)?.startsWith('no') === true ? notFound : 'ok');
  const keyspaces = new Keyspaces(deps, deps, ['a:1'], resolveClientOptions({}));
  const kv = new KvView(keyspaces.main, keyspaces.main.verbs);
  const early = kv.keyspace('not-yet');
  await clock.until(kv.keyspace('real').set('a', '1'));
  for (let round = 0; round < 10; round += 1) {
    const calls = Array.from({ length: 50 }, (_, at) => kv.keyspace(`no-${round}-${at}`)).flatMap((each) => [
      failure(each.get('a')),
      failure(each.set('a', '1')),
    ]);
    const startMs = clock.nowMs();
    for (const { code } of await clock.until(Promise.all(calls))) assert.equal(code, 'KEYSPACE_NOT_FOUND');
    assert.ok(clock.nowMs() - startMs < 10);
    assert.ok(keyspaces.all.length <= KEYSPACES_BEFORE_SWEEP + 1 && clock.timers <= KEYSPACES_BEFORE_SWEEP + 5);
  }
  cluster.fate = () => 'ok';
  await clock.until(Promise.all([early.set('a', '2'), kv.keyspace('real').set('a', '2')]));
  await clock.until(keyspaces.close(5_000));
  assert.deepEqual([cluster.seen('OpenSession').length, cluster.seen('CloseSession').length], [2, 2]);
  assert.equal(clock.timers, 0);
});

test('nothing keeps a forgotten name in memory', async () => {
  const { deps, clock } = new FakeCluster(['a:1']);
  const keyspaces = new Keyspaces(deps, deps, ['a:1'], resolveClientOptions({}));
  const { partsOf } = keyspaces.main.client;
  const all = Array.from({ length: 4 * KEYSPACES_BEFORE_SWEEP }, (_, at) => new WeakRef(partsOf(`k${at}`)));
  await clock.settle();
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
  assert.equal(all.filter((each) => each.deref() !== undefined).length, KEYSPACES_BEFORE_SWEEP);
  await keyspaces.close(0);
});

test('a write is not refused by an answer that was asked for before it began', async () => {
  const { cluster, client, clock } = await connected();
  cluster.fate = () => notFound;
  const first = failure(client.keyspace('app').set('a', '1'));
  await clock.settle();
  cluster.fate = () => 'ok';
  const second = client.keyspace('app').set('a', '2');
  assert.equal((await clock.until(second)).version, 1);
  assert.equal((await first).code, 'KEYSPACE_NOT_FOUND');
});

test('a keyspace with a full window of stalled writes delays no other', async () => {
  const { cluster, client, clock } = await connected();
  const stalled = client.keyspace('stalled');
  await clock.until(Promise.all([stalled.set('a', '1'), client.set('a', '1'), client.keyspace('app').set('a', '1')]));
  cluster.fate = (call) => (keyspaceOf(call) === 'stalled' ? 'silent' : 'ok');
  const writes = Promise.allSettled(Array.from({ length: 1_100 }, () => stalled.set('a', '2')));
  await clock.advance(4_000);
  const [startMs, before] = [clock.nowMs(), cluster.calls.length];
  await clock.until(Promise.all([client.set('b', '1'), client.keyspace('app').set('b', '1')]));
  assert.equal(clock.nowMs() - startMs, 1);
  assert.deepEqual(
    cluster.calls.slice(before).flatMap(({ address, method }) => (method === 'Set' ? [address] : [])),
    ['a:1', 'a:1'],
  );
  await clock.until(Promise.all([client.close(), writes]));
});

test('calls go to the replicas, follow them, and use any node if they cannot be reached', async () => {
  const { cluster, client, clock } = await connected();
  const app = client.keyspace('app');
  const place = (leader: string, follower: string): void => {
    cluster.leader = leader;
    cluster.term += 1;
    cluster.roleOf = (address) => (address === follower ? ServerRole.FOLLOWER : ServerRole.NO_REPLICA);
  };
  const used = async (): Promise<string[]> => {
    // The first read makes the client probe a new replica, and the second makes it measure the distance.
    for (let at = 0; at < 2; at += 1) {
      await clock.until(app.set('a', '1').then(() => app.get('a')));
      await clock.advance(300);
    }
    const before = cluster.seen('Set', 'Get').length;
    for (let at = 0; at < 4; at += 1) await clock.until(app.set('a', '1').then(() => app.get('a')));
    return [...new Set(cluster.seen('Set', 'Get').slice(before))];
  };
  place('b:1', 'c:1');
  assert.deepEqual(await used(), ['b:1 Set', 'c:1 Get']);
  place('c:1', 'a:1');
  await clock.advance(5_000);
  assert.deepEqual(await used(), ['c:1 Set', 'a:1 Get']);
  cluster.fate = ({ address }) => (address === 'd:1' ? 'ok' : 'notSent');
  assert.deepEqual(await used(), ['d:1 Set', 'd:1 Get']);
});

test('a keyspace is found after all servers that it knew were replaced', async () => {
  const { cluster, client, clock } = await connected();
  const app = client.keyspace('app');
  await clock.until(app.set('a', '1'));
  cluster.addresses = ['d:1', 'e:1'];
  cluster.leader = 'e:1';
  await clock.until(client.servers());
  cluster.fate = ({ address }) => (address === 'e:1' ? 'ok' : 'notSent');
  assert.equal((await clock.until(app.set('a', '2'))).version, 2);
});

test('a write for a dropped keyspace never reaches its successor, which works at once although a server is down', async () => {
  const { cluster, client, clock, askedFor } = await connected();
  const app = client.keyspace('app');
  await clock.until(app.set('a', '1'));
  cluster.historyOf = () => 2;
  cluster.fate = ({ address }) => (address === 'c:1' ? 'notSent' : 'ok');
  const startMs = clock.nowMs();
  const error = await failure(clock.until(app.set('a', '2')));
  assert.equal(
    error.message,
    'the keyspace "app" was dropped and created again, restored or recovered, so this write, which may be meant for the old keyspace, is not sent to the new one. Later calls work: read the key, and write it again if that is still right',
  );
  assert.equal((await clock.until(app.set('a', '3'))).version, 2);
  assert.ok(clock.nowMs() - startMs < 300);
  assert.equal(askedFor('app').filter(({ method }) => method === 'OpenSession').length, 2);
});

test('a server that still has an older id does not end the history', async () => {
  const { cluster, client, clock, askedFor } = await connected();
  const app = client.keyspace('app');
  await clock.until(app.set('a', '1'));
  // Each server is behind until a request with an id makes it read the registry.
  let requests = 0;
  cluster.fate = (call) => {
    if (keyspaceOf(call) === 'app' && call.method === 'GetServers') requests += 1;
    cluster.historyOf = () => (keyspaceOf(call) === 'app' && requests === 1 ? 7 : 1);
    return 'ok';
  };
  await clock.advance(20_000);
  await clock.until(app.set('a', '2'));
  assert.ok(requests > 2);
  assert.equal(askedFor('app').filter(({ method }) => method === 'OpenSession').length, 1);
});

test('the client notices by itself that an unused keyspace was replaced', async () => {
  const { cluster, client, clock } = await connected();
  const app = client.keyspace('app');
  await clock.until(app.set('a', '1'));
  cluster.historyOf = () => 2;
  await clock.advance(15_000);
  assert.equal((await clock.until(app.set('a', '2'))).version, 2);
});
