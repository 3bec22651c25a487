/** Clients with credentials, on real nodes. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { inspect } from 'node:util';
import { authMethods } from '@kvorum/protocol/kvorum/v1/auth.js';
import { restoreBackup, startServer } from '@kvorum/server';
import { createRealEnv } from '@kvorum/server/internal/env/real-env.js';
import { silentLog } from '@kvorum/server/internal/env/silent-log.js';
import { createRealRandom } from '@kvorum/server/internal/env/real-random.js';
import { cheapScrypt, hashPassword } from '@kvorum/server/internal/rights/passwords.js';
import type { RightsStore } from '@kvorum/server/internal/rights/rights-store.js';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { Deferred } from './base/deferred.js';
import type { Connections } from './base/deps.js';
import { type ClientOptions, resolveClientOptions } from './base/options.js';
import { connect, createClient } from './connect.js';
import { createNodeDeps } from './node/node-deps.js';
import { rightsOf } from './testing/guarded-node.js';
import { realCluster } from './testing/real-cluster.js';

const PASSWORD = 'a secret of ann';
const all = { access: 'readwrite', prefix: 'app/' } as const;

/** The first node of a cluster that hashes passwords cheaply. */
async function cheapNode(t: TestContext, size: number, onRights?: (store: RightsStore) => void) {
  const deps = () => ({
    env: { ...createRealEnv({ log: silentLog }), scrypt: cheapScrypt },
    inspect: (_: unknown, store: RightsStore) => onRights?.(store),
  });
  return (await realCluster(t, size, { heartbeatMs: 100, electionTimeoutMs: 2_000 }, deps)).nodeOf(1);
}

async function guarded(t: TestContext) {
  let store: RightsStore | undefined;
  const node = await cheapNode(t, 1, (found) => (store = found));
  const rights = rightsOf(t, node.clientAddress);
  await rights.enable();
  return { node, rights, store: store ?? assert.fail(), ann: await rights.addUser('ann', [all], PASSWORD) };
}

function counting(t: TestContext, address = '', options: ClientOptions = {}) {
  const deps = createNodeDeps({ ...resolveClientOptions(options), seeds: [address], tls: undefined });
  const seen = { signIns: 0, skippedMs: 0, onList: (): void => undefined };
  const open: Connections['open'] = (to, tokenFor) => {
    const channel = deps.connections.open(to, tokenFor);
    const unary = channel.unary.bind(channel);
    channel.unary = (path, request, attempt) => {
      if (path.endsWith('/GetServers')) seen.onList();
      if (path === authMethods.signIn.path) seen.signIns += 1;
      return unary(path, request, attempt);
    };
    return channel;
  };
  const clock = { ...deps.clock, nowMs: () => deps.clock.nowMs() + seen.skippedMs };
  const client = createClient(address, options, { ...deps, clock, connections: { open } });
  t.after(() => client.close());
  return { client, seen };
}

test('a client signs in once for many calls, and again when its token has ended', async (t) => {
  const { node, store, ann } = await guarded(t);
  const { client, seen } = counting(t, node.clientAddress, ann);
  const app = client.prefix('app/');
  const calls = () =>
    Promise.all(Array.from({ length: 1_000 }, (_, at) => (at % 2 ? app.increment('n') : app.get('n'))));
  const watch = app.watch({ key: 'signal' });
  const [lock] = await Promise.all([app.lock('l'), calls(), watch.started(), app.count()]);
  const job = app.queue('q').take();
  assert.equal(seen.signIns, 1);
  // A new hash ends all tokens, and the password is never wrong in between.
  const passwordHash = await hashPassword({ random: createRealRandom() }, PASSWORD);
  await store.change({ kind: 'setPassword', user: 'ann', passwordHash });
  await Promise.all([calls(), app.set('signal', '1'), app.queue('q').add('x')]);
  assert.equal((await watch.next()).value?.events.length, 1);
  assert.equal((await job)?.value, 'x');
  await lock.guard(app.txn()).commit();
  assert.deepEqual([seen.signIns, lock.signal.aborted, (await app.get('n'))?.text()], [2, false, '1000']);
  const shown = inspect([client, app, lock, watch], { depth: Number.POSITIVE_INFINITY, showHidden: true });
  assert.ok(!shown.includes(PASSWORD));
});

test('wrong credentials fail every kind of call, and only calls send a password again', async (t) => {
  const { node, rights, ann } = await guarded(t);
  for (const options of [
    {},
    { token: 'secret' },
    { user: 'bob', password: 'secret' },
    { ...ann, password: 'secret'.repeat(1_000) },
  ]) {
    const error: unknown = await connect(node.clientAddress, options).catch((cause: unknown) => cause);
    assert.match(inspect(error, { depth: 9 }), /^(?![^]*secret)[^]*code: 'UNAUTHENTICATED'/);
  }
  const beganMs = performance.now();
  const { client, seen } = counting(t, node.clientAddress, { ...ann, password: 'the next one', refreshMs: 100 });
  const kv = client.prefix('app/');
  const calls = [
    ...[kv.get('a'), kv.set('a', '1'), kv.set('a', '1', { ttl: '1m' }), kv.list().toArray(), kv.count()],
    ...[kv.watch().next(), kv.lock('l'), kv.queue('q').work(() => undefined), kv.keyspace('other').get('a')],
  ];
  await Promise.all(calls.map((call) => assert.rejects(call, { code: 'UNAUTHENTICATED', mayHaveHappened: false })));
  const { signIns } = seen;
  assert.ok(signIns <= 1 + (performance.now() - beganMs) / 1_000, `${signIns} attempts: more than one a second`);
  seen.skippedMs += 2_000;
  for (let round = 0; round < 2; round += 1)
    await new Promise<void>((resolve) => Object.assign(seen, { onList: resolve }));
  assert.equal(seen.signIns, signIns);
  await rights.post('users/ann/password', { password: 'the next one' });
  await kv.set('a', '1');
});

test('what has lost its right ends with a denial', async (t) => {
  const { rights, ann } = await guarded(t);
  const bob = await rights.addUser('bob', [all]);
  for (const [options, revoke, code] of [
    [ann, () => rights.post('roles/ann/revoke', all), 'PERMISSION_DENIED'],
    [bob, () => rights.remove('users/bob'), 'UNAUTHENTICATED'],
  ] as const) {
    const kv = (await rights.connect(options)).prefix(`app/${code}/`);
    const lock = await kv.lock('l', { ttl: '6s' });
    const watch = kv.watch({ key: 'a' });
    await watch.started();
    const reported = new Deferred<string>();
    await kv.config('c/', { size: 1 }, { onInvalid: (text) => reported.resolve(text) });
    const ending = [watch.next(), kv.lock('l'), kv.queue('q').work(() => undefined, { concurrency: 3 })];
    const ended = Promise.all([once(lock.signal, 'abort'), ...ending.map((call) => assert.rejects(call, { code }))]);
    await revoke();
    await ended;
    assert.equal(lock.signal.reason.code, code);
    assert.match(await reported.promise, /keep their last values/);
    await lock.release();
  }
});

test('a client signs in to its restored cluster, and its workers go on', async (t) => {
  const root = await temporaryDirectory();
  const [clientAddress, peerAddress] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const small = { clientAddress, peerAddress, diskReserveBytes: 0, walSegmentBytes: 1 << 20, drainTimeoutMs: 0 };
  let node = await startServer({ ...small, dataDir: join(root, 'old') });
  const rights = rightsOf(t, clientAddress);
  await rights.enable();
  const kv = (await rights.connect(await rights.addUser('ann', [all], PASSWORD))).prefix('app/');
  t.after(() => node.close().then(() => rm(root, { recursive: true })));
  await kv.set('a', 'kept');
  const chunks: Uint8Array[] = [];
  for await (const chunk of (await node.kv.backup()).chunks) chunks.push(chunk.slice());
  const restored = { ...small, dataDir: join(root, 'new') };
  await restoreBackup(() => Readable.from(chunks), restored);
  const watch = kv.watch({ key: 'a' });
  await watch.started();
  const stop = new AbortController();
  const working = kv.queue('q').work(() => stop.abort(), { signal: stop.signal, onError: () => undefined });
  await node.close();
  node = await startServer(restored);
  await assert.rejects(watch.next(), { code: 'HISTORY_CHANGED' });
  assert.equal((await kv.get('a'))?.text(), 'kept');
  await assert.rejects(rights.connect({}), { code: 'UNAUTHENTICATED' });
  await Promise.all([kv.queue('q').add(1), working]);
});

test('a denied lock names the grants that it needs', async (t) => {
  const { rights, ann } = await guarded(t);
  const message =
    /^user "ann" may not [^;]+; to allow it, grant readwrite on the prefixes "x\/locks\/l\/" and "x\/lock-order\/l\/"$/;
  await assert.rejects((await rights.connect(ann)).prefix('x/').lock('l'), { code: 'PERMISSION_DENIED', message });
});

test('no call fails while rights are turned on and off in a cluster under load', async (t) => {
  const rights = rightsOf(t, (await cheapNode(t, 3)).clientAddress);
  // Before the user exists.
  const early = await rights.connect({ user: 'ann', password: PASSWORD });
  const clients = [early, await rights.connect(await rights.addUser('ann', [all], PASSWORD))];
  clients.push(await rights.connect(await rights.addUser('bob', [all])));
  let isOver = false;
  const loads = clients.map(async (client, at) => {
    const kv = client.prefix(`app/${at}/`);
    const [lock, watch] = [await kv.lock('held'), kv.watch({ key: 'n' })];
    await watch.started();
    let count = 0;
    while (!isOver) {
      const work = [kv.increment('n'), kv.increment('n'), kv.get('n'), kv.list().toArray(), kv.withLock('l', () => 0)];
      await Promise.all(work);
      count += 2;
    }
    let expected = 0;
    for await (const event of watch.events()) {
      expected += 1;
      assert.equal(event.kv?.text(), String(expected));
      if (expected === count) break;
    }
    await lock.guard(kv.txn()).commit();
    await lock.release();
  });
  const switching = async (): Promise<void> => {
    for (const change of [rights.enable, () => rights.post('disable'), rights.enable]) {
      await change();
      await Promise.all(clients.map((client) => client.set('app/step', '')));
    }
  };
  await Promise.all([...loads, switching().finally(() => (isOver = true))]);
});
