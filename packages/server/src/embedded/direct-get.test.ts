/** The `get` of an embedded node needs no message and no turn of the event loop, and still behaves like a client's. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers';
import type { Kv } from '@kvorum/client';
import { Client } from '@kvorum/client/internal/client.js';
import { createRealEnv } from '../env/real-env.js';
import { silentLog } from '../env/silent-log.js';
import type { LoadReport } from '../membership/load-report.js';
import { executeOf, gateOf } from '../node/server.js';
import { startServer } from '../node/start.js';
import { AuditLines } from '../service/audit/testing/audit-lines.js';
import type { Execute } from '../service/execute.js';
import { notWritten } from '../service/public-errors.js';
import { READS_AT_ONCE_MAX } from '../shard/reads/reads-at-once.js';
import { type KvorumNode, startNode } from './node.js';
import { ADDRESS, ownClientDeps, ownClientOptions } from './own-client.js';
import { testNode } from './test-node.js';

async function memoryNode(t: TestContext): Promise<KvorumNode> {
  const node = await startNode({ storage: 'memory' });
  t.after(() => node.close());
  await node.ready();
  return node;
}

/** A node's own client. Each get first awaits `rig.before`, and `rig.methods` has the method of each message. */
async function tappedNode(t: TestContext) {
  const node = await startServer({ storage: 'memory', clientAddress: 'off' });
  const rig = { before: (): Promise<void> | undefined => undefined, methods: [] as string[] };
  const execute: Execute = async (operation, request, call) => {
    if (operation.name === 'get') await rig.before();
    return executeOf(node)(operation, request, call);
  };
  const deps = ownClientDeps({ execute, gate: gateOf(node), info: node, env: createRealEnv({ log: silentLog }) });
  const channel = deps.connections.open(ADDRESS);
  const unary = channel.unary.bind(channel);
  channel.unary = (path, ...rest) => {
    rig.methods.push(path.replace(/.*\//, ''));
    return unary(path, ...rest);
  };
  const kv = new Client({ ...deps, connections: { open: () => channel } }, [ADDRESS], ownClientOptions({}));
  t.after(async () => {
    await kv.close({ timeoutMs: 0 });
    await node.close();
  });
  await kv.set('k', 'old');
  await kv.servers();
  rig.methods.length = 0;
  return { kv, rig, gate: gateOf(node) };
}

/** Reads without a pause until the key is there that a timer writes. */
async function pollForTimer(kv: Kv, read: (kv: Kv) => Promise<unknown>): Promise<void> {
  const written = new Promise((resolve) => setTimeout(() => resolve(kv.set('k', 'v')), 0));
  for (let reads = 0; !(await read(kv)); reads += 1) assert.ok(reads < 1_000 * READS_AT_ONCE_MAX, 'nothing else ran');
  await written;
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

test('a get ends before the next turn of the event loop', async (t) => {
  const node = await memoryNode(t);
  await node.cluster.keyspaces.create('sharded', { shards: 2 });
  for (const kv of [node, node.keyspace('sharded')]) {
    await kv.set('k', 'v');
    await nextTurn();
    assert.equal(await Promise.race([kv.get('k').then((row) => row?.text()), nextTurn()]), 'v');
  }
});

for (const [what, read] of [
  ['gets', (kv) => kv.get('k')],
  ['serializable gets', (kv) => kv.get('k', { consistency: 'serializable' })],
  ['lists', async (kv) => (await kv.list({ prefix: 'k' }).toArray())[0]],
  ['serializable lists', async (kv) => (await kv.list({ prefix: 'k', consistency: 'serializable' }).toArray())[0]],
  ['counts', async (kv) => (await kv.count({ prefix: 'k' })) > 0],
] satisfies [string, (kv: Kv) => Promise<unknown>][]) {
  test(`a loop of ${what} lets timers and writes run`, async (t) => {
    await pollForTimer(await memoryNode(t), read);
  });

  test(`a loop of ${what} also lets them run on a test node, whose clock stands still`, async () => {
    await using node = await testNode();
    await pollForTimer(node, read);
  });
}

test('a test node serves a burst that is larger than its gate lets run, without advance', async () => {
  await using node = await testNode();
  const keys = Array.from({ length: 5_000 }, (_, at) => `k${at}`);
  for (const value of ['first', 'second']) {
    const calls = keys.map((key) => Promise.all([node.set(key, value), node.count({ prefix: 'none' })]));
    await Promise.all([...calls, node.advance('1h')]);
    const rows = await Promise.all(keys.map((key) => node.get(key)));
    assert.deepEqual(new Set(rows.map((row) => row?.text())), new Set([value]));
  }
});

test('a get sees the writes that were called before it, and none of those after it', async (t) => {
  const node = await memoryNode(t);
  await node.set('k', '0');
  const calls = [node.get('k'), node.set('k', '1'), node.get('k'), node.delete('k'), node.get('k')] as const;
  const [first, , second, , third] = await Promise.all(calls);
  assert.deepEqual([first?.text(), second?.text(), third], ['0', '1', undefined]);
});

test('a write does not pass a get that has to wait', async (t) => {
  const { kv, rig } = await tappedNode(t);
  const held = Promise.withResolvers<void>();
  rig.before = () => held.promise;
  const [got, written] = [kv.get('k'), kv.set('k', 'new')];
  await kv.set('other', 'v');
  held.resolve();
  assert.equal((await got)?.text(), 'old');
  await written;
});

test('a row has its own bytes, its time to live, and the key without the prefix', async (t) => {
  const kv = (await memoryNode(t)).prefix('app/');
  const { revision } = await kv.set('k', 'value', { ttl: '1h' });
  const key = Buffer.from('k');
  const reading = kv.get(key);
  key.fill(0);
  const row = (await reading) ?? assert.fail();
  const { ttlMs = 0, ...fields } = row.toJSON();
  assert.deepEqual(fields, {
    key: 'k',
    value: 'value',
    createRevision: revision,
    modRevision: revision,
    version: 1,
    revision,
  });
  assert.ok(ttlMs > 3_000_000 && ttlMs <= 3_600_000);
  assert.deepEqual([row.key.buffer.byteLength, row.value.buffer.byteLength], [1, 5]);
  row.value.fill(0);
  await kv.set('k', 'later');
  assert.equal((await kv.get('k', { revision }))?.text(), 'value');
});

test('only a burst of gets needs messages, and later gets do not keep it waiting', async (t) => {
  const { kv, rig, gate } = await tappedNode(t);
  await Promise.all(Array.from({ length: 256 }, () => kv.get('k')));
  assert.equal(rig.methods.join(), '');
  let isOver = false;
  const reader = async (): Promise<void> => {
    for (let reads = 0; !isOver; reads += 1) assert.ok((await kv.get('k')) && reads < 1_000, 'the burst still waits');
  };
  const readers = Array.from({ length: 100 }, reader);
  const rows = await Promise.all(Array.from({ length: 2_000 }, () => kv.get('k')));
  isOver = true;
  await Promise.all(readers);
  assert.ok(rows.every((row) => row?.text() === 'old'));
  assert.ok(rig.methods.includes('Batch'));
  assert.equal(gate.runningOperations, 0);
});

test('a signal, a timeout and close end a get that waits', async (t) => {
  const { kv, rig } = await tappedNode(t);
  await assert.rejects(kv.get('k', { signal: AbortSignal.abort() }), { code: 'CANCELLED' });
  rig.before = () => new Promise(() => undefined);
  const stop = new AbortController();
  const cancelled = kv.get('k', { signal: stop.signal });
  stop.abort();
  await assert.rejects(cancelled, { code: 'CANCELLED' });
  await assert.rejects(kv.get('k', { timeoutMs: 1 }), { code: 'TIMEOUT' });
  // Those gets no longer hold up the writes of their key.
  await kv.set('k', 'new');
  await Promise.all([assert.rejects(kv.get('k'), { code: 'CANCELLED' }), kv.close()]);
  await assert.rejects(kv.get('k'), { code: 'CANCELLED' });
});

test('a get is repeated after a passing failure, but not after a wrong request, and each attempt is counted', async (t) => {
  const { kv, rig, gate } = await tappedNode(t);
  const failures = [notWritten('UNAVAILABLE', 'there is no leader')];
  rig.before = () => failures.splice(0).map((error) => Promise.reject(error))[0];
  assert.equal((await kv.get('k'))?.text(), 'old');
  await assert.rejects(kv.get('k', { revision: 1_000 }), { name: 'ClientError', code: 'FUTURE_REVISION' });
  const { retries, servers } = kv.stats();
  assert.deepEqual([retries, servers.reduce((sum, { reads }) => sum + reads, 0), gate.runningOperations], [1, 3, 0]);
});

test('a get follows a keyspace that is dropped and created again', async (t) => {
  const node = await memoryNode(t);
  await node.cluster.keyspaces.create('app');
  const kv = node.keyspace('app');
  await kv.set('k', 'v');
  assert.deepEqual([(await kv.get('k'))?.text(), await node.get('k')], ['v', undefined]);
  await node.cluster.keyspaces.drop('app');
  await assert.rejects(kv.get('k'), { code: 'KEYSPACE_NOT_FOUND' });
  await node.cluster.keyspaces.create('app');
  assert.equal(await kv.get('k'), undefined);
});

test('with rights on, a get needs no user, and counts in the load and the audit log, but not as a gRPC call', async (t) => {
  const lines = new AuditLines();
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0', audit: 'all', log: lines.log });
  t.after(() => node.close());
  await node.ready();
  const url = `http://${node.clientAddress}`;
  const password = 'root-password';
  assert.ok((await fetch(`${url}/auth/enable`, { method: 'POST', body: JSON.stringify({ password }) })).ok);
  assert.equal(await node.get('secret'), undefined);
  assert.equal((await fetch(`${url}/kv/other`)).status, 401);
  const headers = { authorization: `Basic ${btoa(`root:${password}`)}` };
  const load = (await (await fetch(`${url}/cluster/load?by=caller`, { headers })).json()) as LoadReport;
  assert.ok(load.rows.some(({ user, readsPerS }) => user === 'node:embedded' && readsPerS > 0));
  assert.doesNotMatch(await node.metricsText(), /^kvorum_grpc.*method="[^"]*Get".* [1-9]\d*$/m);
  await node.close();
  const logged = (await lines.take()).filter(({ key }) => key === 'secret');
  assert.deepEqual(
    logged.map(({ user, operation }) => [user, operation]),
    [['node:embedded', 'get']],
  );
});
