import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { processIn } from '@kvorum/protocol/internal/lock-value.js';
import { layouts, startRecipeNode as start } from './testing/recipe-node.js';

test('callers over HTTP and the client stand in one line, in each kind of keyspace', async (t) => {
  const { node, call } = await start(t);
  for (const { keyspace, prefix } of layouts) {
    const [kv, base] = [node.keyspace(keyspace).prefix(prefix), `/ks/${keyspace}`];
    const lock = (query = '') => call(`POST ${base}/locks/a/ä?prefix=${prefix}${query}`);
    const inLine = (count: number) => waitFor(async () => (await kv.count({ prefix: 'locks/' })) === count, 'the line');
    const first = await lock('&ttl=1m');
    assert.deepEqual([first.ttlMs, first.guard.createRevision], [60_000, first.token]);
    assert.equal(processIn((await node.keyspace(keyspace).get(first.guard.key))?.text() ?? ''), '127.0.0.1');
    await assert.rejects(kv.lock('a/ä', { wait: 0 }), { code: 'CONDITION_FAILED' });
    const second = kv.lock('a/ä');
    await inLine(2);
    const third = lock();
    await inLine(3);
    for (const wait of ['0', '50ms']) assert.equal((await lock(`&wait=${wait}`)).status, 412);
    const guarded = async () => (await call(`POST ${base}/txn`, JSON.stringify({ if: [first.guard] }))).succeeded;
    assert.deepEqual(
      [await guarded(), (await call(`POST ${base}/leases/${first.lease}/keep-alive`)).status],
      [true, 200],
    );
    await call(`DELETE ${base}/leases/${first.lease}`);
    const held = await second;
    assert.equal(await guarded(), false);
    await held.release();
    assert.ok(first.token < held.token && held.token < (await third).token);
    await call(`DELETE ${base}/leases/${(await third).lease}`);
    assert.equal((await kv.count({ prefix: 'lock' })) + (await kv.count({ prefix: 'locks/' })), 0);
  }
});

test('the node renews the lease of a waiter, but not that of a holder', async (t) => {
  const { node, call, untilNoLease } = await start(t);
  const first = await call('POST /locks/a?ttl=3s');
  const waiting = call('POST /locks/a?ttl=1s');
  const [, waiter] = await waitFor(async () => {
    const rows = await node.list({ prefix: 'locks/' }).toArray();
    return rows.length === 2 && rows.sort((a, b) => a.createRevision - b.createRevision);
  }, 'the waiter');
  assert.deepEqual([(await waiting).token, first.token < (await waiting).token], [waiter?.createRevision, true]);
  await untilNoLease();
});

test('a semaphore never has more holders than its limit, and each place has a lease of its own', async (t) => {
  const { node, call } = await start(t);
  let [holders, most] = [0, 0];
  const hold = async (): Promise<void> => {
    most = Math.max(most, (holders += 1));
    await node.increment('count');
    holders -= 1;
  };
  const overHttp = async (): Promise<void> => {
    const { lease } = await call('POST /locks/a?limit=3');
    await hold();
    await call(`DELETE /leases/${lease}`);
  };
  await Promise.all(
    Array.from({ length: 60 }, (_, at) => (at % 3 === 0 ? node.withLock('a', hold, { limit: 3 }) : overHttp())),
  );
  assert.deepEqual([most <= 3, (await node.get('count'))?.text()], [true, '60']);
  const answers = await Promise.all(Array.from({ length: 5 }, () => call('POST /locks/b?limit=3&wait=0')));
  assert.equal(new Set(answers.flatMap(({ lease }) => lease ?? [])).size, 3);
});

test('a caller that hangs up leaves the line, and no lease', async (t) => {
  const { node, call, untilNoLease, untilWaiting } = await start(t);
  const { lease } = await call('POST /locks/a?ttl=1h');
  const hangUp = new AbortController();
  const url = `http://${node.clientAddress}/locks/a?ttl=1h&wait=1h`;
  const waits = Array.from({ length: 50 }, () => fetch(url, { method: 'POST', signal: hangUp.signal }));
  await untilWaiting(50);
  hangUp.abort();
  await Promise.allSettled(waits);
  await untilWaiting(0);
  await call(`DELETE /leases/${lease}`);
  await untilNoLease();
  assert.equal(await node.count(), 0);
});

test("etcd's lock with the name locks/NAME excludes the others, and they exclude it", async (t) => {
  const { node, call } = await start(t);
  const etcdLock = async () => {
    const { ID } = await call('POST /v3/lease/grant', '{"TTL":60}');
    await call('POST /v3/lock/lock', JSON.stringify({ name: btoa('locks/a'), lease: ID }));
    return ID;
  };
  const first = await etcdLock();
  assert.equal((await call('POST /locks/a?wait=0')).status, 412);
  await assert.rejects(node.lock('a', { wait: 0 }), { code: 'CONDITION_FAILED' });
  await call(`DELETE /leases/${first}`);
  const { lease } = await call('POST /locks/a?wait=0');
  const events: string[] = [];
  const second = etcdLock().then(() => events.push('locked'));
  await waitFor(async () => (await node.count({ prefix: 'locks/' })) === 2, 'the waiter');
  await node.set('a-later-write', '');
  events.push('released');
  await Promise.all([call(`DELETE /leases/${lease}`), second]);
  assert.deepEqual(events, ['released', 'locked']);
});

test('a rate limit counts together with the client, and its refusal has a code of its own', async (t) => {
  const { node, call } = await start(t);
  for (const { keyspace, prefix } of layouts) {
    const kv = node.keyspace(keyspace).prefix(prefix);
    const path = `/ks/${keyspace}/rate-limits/login/ann?limit=20&per=1h&prefix=${prefix}`;
    const calls = Array.from({ length: 40 }, (_, at) =>
      at % 2 === 0 ? call(`POST ${path}`) : kv.rateLimit('login/ann', { limit: 20, per: '1h' }),
    );
    const left = (await Promise.all(calls)).flatMap(({ allowed, remaining }) => (allowed ? remaining : []));
    assert.deepEqual(
      left.sort((a, b) => a - b),
      [...Array(20).keys()],
    );
    const answer = await fetch(`http://${node.clientAddress}${path}`, { method: 'POST' });
    const { error, allowed, retryAfterMs } = JSON.parse(await answer.text());
    assert.deepEqual([answer.status, error.code, allowed], [429, 'RATE_LIMITED', false]);
    assert.equal(answer.headers.get('retry-after'), String(Math.ceil(retryAfterMs / 1_000)));
    assert.ok(retryAfterMs > 3_000_000 && retryAfterMs <= 3_600_000);
  }
  assert.equal((await call('POST /rate-limits/b?limit=20&per=1h&cost=5')).remaining, 15);
});

test('locks and rate limits refuse wrong input, and need the grants of the client', async (t) => {
  const { node, call, addUser, enableRights } = await start(t);
  for (const [request, field, body] of [
    ['locks/', 'name'],
    ['locks/%ff', 'name'],
    ['locks/a?ttl=10', 'ttl'],
    ['locks/a?ttl=99ms', 'ttl'],
    ['locks/a?wait=2h', 'wait'],
    ['locks/a?limit=0', 'limit'],
    ['locks/a', 'body', '{"ttl":"1m"}'],
    ['ks/sharded/locks/a{', 'name'],
    ['rate-limits/?limit=1&per=1s', 'name'],
    ['rate-limits/a?per=1s', 'limit'],
    ['rate-limits/a?limit=1', 'per'],
    ['rate-limits/a?limit=1&per=60', 'per'],
    ['rate-limits/a?limit=1&per=1s&cost=2', 'cost'],
  ]) {
    const { status, error } = await call(`POST /${request}`, body);
    assert.deepEqual([status, error.field], [400, field], request);
  }
  assert.deepEqual([await node.count(), await node.leases()], [0, []]);
  const prefixes = ['locks/a/', 'lock-order/a/', 'limits/a', 'limit-periods/first/a', 'limit-periods/1000/a'];
  const user = await addUser(
    'user',
    prefixes.map((prefix) => ({ access: 'readwrite', prefix })),
  );
  await enableRights();
  for (const [name, status] of [
    ['a', 200],
    ['b', 403],
  ] as const)
    for (const path of [`locks/${name}`, `rate-limits/${name}?limit=1&per=1s`])
      assert.equal((await user(`POST /${path}`)).status, status, path);
  assert.match(
    (await user('POST /locks/b')).error.message,
    /grant readwrite on the prefixes "locks\/b\/" and "lock-order\/b\/"/,
  );
});
