/** A client, an embedded node, a prefix and a keyspace must all return exactly the same. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { startServer } from '@kvorum/server';
import { type KvorumNode, startNode } from '@kvorum/server/internal/embedded/index.js';
import type { ClientClock } from './base/deps.js';
import { resolveClientOptions } from './base/options.js';
import type { Client } from './client.js';
import { connect, createClient } from './connect.js';
import type { Kv } from './kv-interface.js';
import { createNodeDeps } from './node/node-deps.js';
import { failure } from './testing/client-error.js';
import { follow } from './testing/kv-steps.js';
import { inspected, keyspacesOf, reportEscapes } from './testing/requested-keys.js';

test('the client implements the interface', async (t) => {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const client = await connect(node.clientAddress ?? '');
  t.after(() => client.close());
  await follow(client);
});

test('the embedded node returns the same', async (t) => {
  const node = await startNode({ storage: 'memory', clientAddress: 'off' });
  t.after(() => node.close());
  await follow(node);
});

test('the result of prefix() returns the same, and none of its requests reaches a key outside the prefix', async (t) => {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const seeds = [node.clientAddress ?? ''];
  const deps = createNodeDeps({ ...resolveClientOptions({}), seeds, tls: undefined });
  const escapes: string[] = [];
  const connections = reportEscapes(deps.connections, 'app/', (escape) => escapes.push(escape));
  const client = createClient(seeds, {}, { ...deps, connections });
  t.after(() => client.close());
  await follow(client.prefix('app/'));
  assert.deepEqual(escapes, []);
  await client.list({ start: 'app/' }).toArray();
  await client.txn().get('app/a').else().delete('a').commit();
  assert.deepEqual(escapes, ['/kvorum.v1.KV/ListPage {"start":"app/"}', '/kvorum.v1.KV/Txn {"key":"a"}']);
});

test('so does the result of prefix() on an embedded node', async (t) => {
  const node = await startNode({ storage: 'memory', clientAddress: 'off' });
  t.after(() => node.close());
  await follow(node.prefix('app/'));
  assert.equal(await node.count(), await node.count({ prefix: 'app/' }));
});

test('the result of keyspace() returns the same, and each of its requests names the keyspace and its id', async (t) => {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  await node.cluster.keyspaces.create('app');
  const seeds = [node.clientAddress ?? ''];
  const deps = createNodeDeps({ ...resolveClientOptions({}), seeds, tls: undefined });
  const unused = new Set(Object.values(kvMethods).map(({ path }) => path));
  const wrong: string[] = [];
  const connections = inspected(deps.connections, (path, request, { historyId = 0 }) => {
    const names = [...new Set(keyspacesOf(request))].join();
    unused.delete(path);
    if (path === kvMethods.getServers.path || names === 'missing') return;
    if (names !== 'app' || historyId === 0) wrong.push(`${path} ${names} ${historyId}`);
  });
  const keepAlives: (() => void)[] = [];
  const schedule: ClientClock['schedule'] = (delayMs, run) => {
    if (delayMs > 600_000) keepAlives.push(run);
    return delayMs > 600_000 ? { cancel: () => undefined } : deps.clock.schedule(delayMs, run);
  };
  const client = createClient(seeds, {}, { ...deps, connections, clock: { ...deps.clock, schedule } });
  t.after(() => client.close());
  await follow(client.keyspace('app'));
  await client.keyspace('app').lease({ ttl: '1h' });
  for (const run of keepAlives.splice(0)) run();
  await client.keyspace('app').leases();
  await client.close();
  assert.deepEqual(wrong, []);
  // Only a worker that finds no job calls this.
  unused.delete(kvMethods.waitUnclaimed.path);
  // The first two are for sharded keyspaces, and the last is for other clients.
  const neverCalled = [kvMethods.streamBatch, kvMethods.getShards, kvMethods.getLease, kvMethods.list].map(
    ({ path }) => path,
  );
  assert.deepEqual(unused, new Set(neverCalled), 'the steps reach every method that the client uses');
  assert.equal((await node.kv.count({})).revision, 1, 'nothing was written to `default`');
});

test('so does a prefix in a keyspace of an embedded node', async (t) => {
  const node = await startNode({ storage: 'memory', clientAddress: 'off' });
  t.after(() => node.close());
  await node.cluster.keyspaces.create('app');
  await follow(node.prefix('a/').keyspace('app'));
  const app = node.keyspace('app');
  assert.notEqual(await app.count(), 0);
  assert.equal(await app.count(), await app.count({ prefix: 'a/' }));
  assert.equal(await app.keyspace('default').count(), 0);
});

test('a promise that may be ignored causes no unhandled rejection', async () => {
  const node = await startNode({ storage: 'memory', clientAddress: 'off' });
  const list = node.list({ revision: 99 });
  const watch = node.watch({ signal: AbortSignal.abort() });
  const unasked = [list.revision(), watch.started(), watch.next()];
  assert.equal((await failure(list.next())).code, 'FUTURE_REVISION');
  await node.close();
  // The test runner fails a test if a rejection is still unhandled at the end of a turn.
  await new Promise(setImmediate);
  for (const call of unasked) assert.match((await failure(call)).stack ?? '', /at /);
});

/**
 * What only the client or only the embedded node has. A new function does not compile until it is listed here or in
 * `Kv`.
 */
type Same<A, B> = [A] extends [B] ? ([B] extends [A] ? true : false) : false;
const ofClient: Same<Exclude<keyof Client, keyof Kv>, 'servers' | 'stats'> = true;
type OfNode =
  | 'put'
  | 'kv'
  | 'restoreKeyspace'
  | 'cluster'
  | 'status'
  | 'metricsText'
  | 'ready'
  | 'closed'
  | 'clientAddress'
  | 'peerAddress';
const ofNode: Same<Exclude<keyof KvorumNode, keyof Kv>, OfNode> = true;

test('the members that only the client or only the node has are unrelated to keys', () => {
  assert.ok(ofClient && ofNode);
});
