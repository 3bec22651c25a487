/** `GET /cluster/load` on real nodes. Quiet callers are counted exactly, so rates show the true numbers as ratios. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '@kvorum/client';
import type { LoadReport } from '../../membership/load-report.js';
import type { Server } from '../../node/server.js';
import { addUser, bytes, enable, give, startWithRights, tokenOf } from '../../rights/testing/closed-node.js';
import { startCluster } from '../../testing/cluster.js';

const open = { clientAddress: '127.0.0.1:0' };
const LARGE = 'x'.repeat(100_000);

async function send(node: Server, request: string, user?: string, body: string | null = null) {
  const [method = '', path] = request.split(' ');
  const headers = user === undefined ? {} : { authorization: `Bearer ${tokenOf(user)}` };
  const response = await fetch(`http://${node.status().clientAddress}${path}`, { method, headers, body });
  return { status: response.status, text: await response.text() };
}

async function loadOf(node: Server, by: string, user?: string): Promise<LoadReport> {
  const { status, text } = await send(node, `GET /cluster/load?by=${by}`, user);
  assert.equal(status, 200, text);
  return JSON.parse(text);
}

/** Reads, writes and large values of each prefix. `unit/` has had one write of a large value. */
async function countsOf(node: Server): Promise<Record<string, number[]>> {
  const { rows } = await loadOf(node, 'prefix');
  const perS = (rows.find(({ prefix }) => prefix === 'unit/')?.bytesPerS ?? 0) / LARGE.length;
  return Object.fromEntries(
    rows.map(({ prefix, readsPerS, writesPerS, bytesPerS }) => [
      prefix,
      [readsPerS, writesPerS, bytesPerS / LARGE.length].map((rate) => Math.round(rate / perS)),
    ]),
  );
}

test('each kind of call counts once, also if it is forwarded, and a node that is down is named', async (t) => {
  for (const keyspace of ['default', 'shop']) {
    const cluster = await startCluster(3, { ...open, storage: 'memory', electionTimeoutMs: 1_000 });
    t.after(() => cluster.close());
    const [node = assert.fail(), other = assert.fail()] = await cluster.followers();
    await node.ready();
    if (keyspace === 'shop') await node.cluster.keyspaces.create('shop', { shards: 4, replicas: 1 });
    const kv = node.keyspace(keyspace);
    const watch = await kv.watch({ prefix: bytes('watch/') });
    for (const key of ['unit/a', 'get/a', 'get/b', 'get/c', 'list/a', 'list/b', 'watch/a'])
      await kv.put(bytes(key), bytes(LARGE));
    for await (const { events } of watch.batches) if (events.length > 0) break;
    for (const key of 'abcd') await send(node, `GET /ks/${keyspace}/kv/get/${key}`);
    await send(node, `GET /ks/${keyspace}/kv/?prefix=list/`);
    await kv.batch(['a', 'b', 'c'].map((name) => ({ kind: 'delete', key: bytes(`batch/${name}`) })));
    const put = (key: string) =>
      ({ kind: 'put', key: bytes(key), value: bytes(LARGE), lease: 0n, ttlMs: undefined }) as const;
    const get = { kind: 'get', key: bytes('txn/{a}'), rangeEnd: undefined, limit: 0, keysOnly: false } as const;
    await kv.txn({ compares: [], success: [put('txn/{a}'), get], failure: [put('never/{a}')] });
    assert.deepEqual(await countsOf(other), {
      'unit/': [0, 1, 1],
      'get/': [4, 3, 6],
      'list/': [1, 2, 4],
      'watch/': [1, 1, 2],
      'batch/': [0, 3, 0],
      'txn/': [1, 1, 2],
    });
    const { nodeId } = node.status();
    const callers = (await loadOf(other, 'caller')).rows.map(({ user, address }) => [user, address]);
    assert.deepEqual(callers, [
      ['node:embedded', `node ${nodeId}`],
      [undefined, '127.0.0.1'],
    ]);
    await cluster.stop(nodeId);
    const { rows, notCounted } = await loadOf(other, 'key');
    assert.deepEqual([rows, notCounted], [[], [{ nodeId, reason: 'connection refused' }]]);
  }
});

test("the client's batches and etcd's ranges and transactions count", async (t) => {
  const { node } = await startWithRights(t, open);
  const client = await connect(node.status().clientAddress);
  t.after(() => client.close());
  await Promise.all(['unit/a', 'pods/a', 'pods/b'].map((key) => client.set(key, LARGE)));
  const range = { key: btoa('pods/'), range_end: btoa('pods0') };
  await send(node, 'POST /v3/kv/range', undefined, JSON.stringify(range));
  const success = [{ request_range: range }, { request_delete_range: range }];
  await send(node, 'POST /v3/kv/txn', undefined, JSON.stringify({ success }));
  assert.deepEqual(await countsOf(node), { 'unit/': [0, 1, 1], 'pods/': [2, 3, 6] });
});

test('a user sees only the keys and prefixes that they may read now', async (t) => {
  const { node, rights } = await startWithRights(t, open);
  const long = `long/${'k'.repeat(300)}`;
  await addUser(rights, 'app', ['readwrite', '']);
  await addUser(rights, 'watcher', 'observe', ['write', '']);
  await addUser(rights, 'clerk', 'observe', ['read', 'orders/'], ['read', 'users/a'], ['read', long]);
  await give(rights, 'anonymous', 'observe', ['read', '']);
  await enable(rights);
  for (const key of ['orders/1', 'users/ann', 'users/bob', 'flat', long])
    await send(node, `PUT /kv/${key}`, 'app', 'v');
  const seen = async (by: string, user: string) =>
    (await loadOf(node, by, user)).rows.map(({ key, prefix }) => key ?? `${prefix}*`).sort();
  assert.deepEqual(await seen('key', 'clerk'), ['orders/1', 'users/ann']);
  assert.deepEqual(await seen('prefix', 'clerk'), ['orders/*']);
  for (const by of ['key', 'prefix']) {
    const { rows, others } = await loadOf(node, by, 'watcher');
    assert.deepEqual([rows, others.share], [[], 1]);
  }
  for (const by of ['caller', 'prefix', 'key']) {
    assert.equal((await send(node, `GET /cluster/load?by=${by}`)).status, 401);
    assert.equal((await send(node, `GET /cluster/load?by=${by}`, 'app')).status, 403);
  }
  await give(rights, 'watcher', ['read', 'long/']);
  assert.deepEqual(await seen('key', 'watcher'), [`${long.slice(0, 256)}*`]);
  for (const path of ['/metrics', '/health', '/cluster/health'])
    assert.doesNotMatch((await send(node, `GET ${path}`, 'watcher')).text, /orders|\bapp\b/, path);
});

test('a denied call counts for its user, and a failed sign-in only for its address', async (t) => {
  const { node, rights } = await startWithRights(t, open);
  await addUser(rights, 'ann', 'observe');
  await enable(rights);
  await send(node, 'GET /kv/a', 'ann');
  await send(node, 'GET /kv/a', 'mistyped');
  await assert.rejects(connect(node.status().clientAddress, { user: 'mistyped', password: 'wrong password' }));
  const { rows } = await loadOf(node, 'caller', 'ann');
  assert.deepEqual(
    rows.map(({ user, token, address, readsPerS, refusedPerS }) => [user, token, address, readsPerS, refusedPerS > 0]),
    [
      [undefined, undefined, '127.0.0.1', 0, true],
      ['ann', 'test', '127.0.0.1', 0, true],
    ],
  );
});

test("a failed sign-in by etcd's API counts", async (t) => {
  const { node, rights } = await startWithRights(t, open);
  await addUser(rights, 'ann', 'observe');
  await enable(rights);
  await send(node, 'POST /v3/auth/authenticate', undefined, '{"name":"ann","password":"wrong"}');
  const { rows } = await loadOf(node, 'caller', 'ann');
  assert.deepEqual(
    rows.map(({ user, refusedPerS }) => [user, refusedPerS > 0]),
    [[undefined, true]],
  );
});

test('the keys of a dropped keyspace are not shown for a new one of its name', async (t) => {
  const { node } = await startWithRights(t, open);
  await node.cluster.keyspaces.create('shop');
  await node.keyspace('shop').put(Uint8Array.of(0xff, 0x20), bytes('v'));
  assert.equal((await loadOf(node, 'key')).rows[0]?.keyBase64, '/yA=');
  await node.cluster.keyspaces.drop('shop');
  await node.cluster.keyspaces.create('shop');
  assert.deepEqual((await loadOf(node, 'key')).rows, []);
});
