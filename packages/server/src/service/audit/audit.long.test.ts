import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { once } from 'node:events';
import { createConnection } from 'node:net';
import { test, type TestContext } from 'node:test';
import { post } from '../../api/etcd/testing/gateway-client.js';
import { type Kv, type StartOptions, startNode } from '../../embedded/index.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { addUser, enable, startWithRights, tokenOf } from '../../rights/testing/closed-node.js';
import { connect } from '@kvorum/client';
import {
  AuditLog,
  LARGE_LINES_MAX,
  LARGE_LINES_PER_SOURCE,
  PERIOD_MS,
  REFUSED_LINES_PER_SOURCE,
  SOURCES_MAX,
} from './audit-log.js';
import { newLine, SHOWN_BYTES_MAX, shownBytes } from './line.js';
import { AuditLines, essentials } from './testing/audit-lines.js';
import { STEPS_MAX } from './txn-steps.js';

async function start(t: TestContext, options: StartOptions = {}) {
  const lines = new AuditLines();
  const kv = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0', log: lines.log, ...options });
  t.after(() => kv.close());
  await kv.ready();
  const take = async (count = 0) => (await lines.take(count)).map(essentials);
  return { kv, lines, take };
}

function fill(kv: Kv, prefix: string, count: number): Promise<unknown> {
  return Promise.all(Array.from({ length: count }, (_, at) => kv.set(`${prefix}${at}`, 'value')));
}

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const ok = { keyspace: 'default', outcome: 'ok' };

test('while it is off, deletes of 100 keys or more are logged, with a position that shows the keys', async (t) => {
  const { kv, lines } = await start(t, { peerAddress: '127.0.0.1:0' });
  await kv.cluster.keyspaces.create('s', { replicas: 1, shards: 4 });
  const sharded = kv.keyspace('s');
  const etcdRange = { key: base64('a/'), range_end: base64('a0') };
  const overHttp = async (keys: Kv, path: string) => {
    await (await fetch(`http://${kv.clientAddress}${path}/kv/?keys&limit=10&prefix=a/&forDelete`)).text();
    await Promise.all(Array.from({ length: 100 }, (_, at) => keys.delete(`a/${at}`)));
  };
  const ways: [Kv, string, () => Promise<unknown>][] = [
    [kv, 'a/', () => kv.deletePrefix('a/')],
    [kv, 'a/', () => kv.prefix('a/').deletePrefix('')],
    [kv, 'a/', () => kv.txn().deletePrefix('a/').commit()],
    [kv, 'a/', () => post(kv, 'kv/deleterange', etcdRange)],
    [kv, 'a/', () => post(kv, '/txn', '{"then":[{"deletePrefix":"a/"}]}')],
    [kv, 'a/', () => overHttp(kv, '')],
    [sharded, 'a/', () => overHttp(sharded, '/ks/s')],
    [sharded, 'a/', () => sharded.deletePrefix('a/')],
    [sharded, '{a}/', () => sharded.deletePrefix('{a}/')],
    [sharded, '{a}/', () => sharded.txn().deletePrefix('{a}/').commit()],
  ];
  for (const [keys, prefix, remove] of ways) {
    for (const count of [99, 100]) {
      await fill(keys, prefix, count);
      await remove();
    }
    const [line = assert.fail(), ...more] = await lines.take(1);
    assert.deepEqual([line.prefix, line.count ?? line.deleted, line.hasPriority, more], [prefix, 100, true, []]);
    const at = typeof line.before === 'string' ? { cursor: line.before } : { revision: line.before };
    assert.equal((await keys.list({ prefix, ...at }).toArray()).length, 100, String(remove));
  }
});

test('while it is off, the line of a large delete names no single key', async (t) => {
  const { kv, take } = await start(t);
  await Promise.all([fill(kv, 'a/', 50), fill(kv, 'b/', 50)]);
  const { revision } = await kv.txn().set('one', '').deletePrefix('a/').delete('two').deletePrefix('b/').commit();
  const steps = ['a/', 'b/'].map((prefix) => ({ operation: 'delete', prefix, deleted: 50 }));
  assert.deepEqual(await take(1), [{ operation: 'txn', ...ok, branch: 'success', steps, before: revision - 1 }]);
});

test('a deletePrefix names its user, says if they may write only some keys, and has no line if none', async (t) => {
  const lines = new AuditLines();
  const { node, rights } = await startWithRights(t, { clientAddress: '127.0.0.1:0', log: lines.log });
  await addUser(rights, 'ann', ['readwrite', 'a/']);
  await addUser(rights, 'bob', ['read', 'a/'], ['write', 'a/x']);
  await addUser(rights, 'eve', ['read', 'a/'], ['write', 'a0']);
  await Promise.all([enable(rights), ...Array.from({ length: 100 }, (_, at) => node.put(`a/${at}`, ''))]);
  for (const user of ['eve', 'bob', 'ann']) {
    const kv = await connect(node.clientAddress, { token: tokenOf(user) });
    await Promise.allSettled([kv.deletePrefix('a/')]);
    await kv.close();
  }
  assert.deepEqual(
    (await lines.take(2)).map((line) => [line.user, line.token, line.address, line.outcome, line.error]),
    [
      ['bob', 'test', '127.0.0.1', 'unknown', 'PERMISSION_DENIED'],
      ['ann', 'test', '127.0.0.1', 'started', undefined],
    ],
  );
});

test('a drop by the embedding program has a line while it is off, and one over HTTP has only its own', async (t) => {
  const { kv, lines } = await start(t, { peerAddress: '127.0.0.1:0' });
  await Promise.all(['a', 'b'].map((name) => kv.cluster.keyspaces.create(name, { replicas: 1 })));
  await assert.rejects(kv.cluster.keyspaces.drop('missing'), { code: 'KEYSPACE_NOT_FOUND' });
  await kv.cluster.keyspaces.drop('a');
  await (await fetch(`http://${kv.clientAddress}/keyspaces/b`, { method: 'DELETE' })).text();
  assert.deepEqual(
    (await lines.take(2)).map((line) => [line.user, line.operation, line.keyspace, line.outcome]),
    [
      ['node:embedded', 'dropKeyspace', 'a', 'ok'],
      ['anonymous', 'DELETE /keyspaces/{name}', 'b', 'ok'],
    ],
  );
});

test('a drop whose client leaves while its password is checked has failed', async (t) => {
  const lines = new AuditLines();
  const { node, rights } = await startWithRights(t, { clientAddress: '127.0.0.1:0', audit: 'admin', log: lines.log });
  await enable(rights);
  const [host = '', port] = (node.clientAddress ?? '').split(':');
  const socket = createConnection(Number(port), host).resume();
  socket.end(`DELETE /keyspaces/a HTTP/1.1\r\nHost: ${host}\r\nAuthorization: Basic ${base64('eve:wrong')}\r\n\r\n`);
  await once(socket, 'close');
  const [line] = await lines.take(1);
  assert.deepEqual([line?.outcome, line?.error, line?.hasPriority], ['failed', 'CANCELLED', false]);
});

test('callers without the right get a limited number of lines, and others keep theirs', async (t) => {
  const lines = new AuditLines();
  const { node, rights } = await startWithRights(t, { clientAddress: '127.0.0.1:0', audit: 'writes', log: lines.log });
  await addUser(rights, 'eve', ['readwrite', 'own/']);
  await enable(rights);
  const kv = await connect(node.clientAddress, { token: tokenOf('eve') });
  const count = REFUSED_LINES_PER_SOURCE + 10;
  await Promise.allSettled(Array.from({ length: count }, (_, at) => kv.set(`other/${at}`, '')));
  await kv.set('own/1', '');
  await kv.close();
  const requests = ['POST /auth/sign-out', 'POST /auth/sign-in', 'POST /txn', 'POST /v3/kv/put', 'DELETE /keyspaces/a'];
  const [host = '', port] = (node.clientAddress ?? '').split(':');
  const socket = createConnection(Number(port), host);
  for (let at = 0; at < count; at += 1) {
    socket.write(`${requests[at % requests.length]} HTTP/1.1\r\nHost: ${host}\r\n\r\n`);
    await once(socket, 'data');
  }
  socket.destroy();
  await node.close();
  const found = await lines.take();
  for (const user of ['eve', 'anonymous']) {
    const own = found.filter((line) => line.user === user && line.key !== 'own/1');
    assert.deepEqual([own.length, own.at(-1)?.omitted], [REFUSED_LINES_PER_SOURCE + 1, 9], user);
  }
  assert.ok(found.some(({ key }) => key === 'own/1'));
});

test('a log that throws fails no request, and its lines count as lost', async (t) => {
  const ignore = (): void => undefined;
  const info = (message: string): void => assert.notEqual(message, 'audit');
  const { kv } = await start(t, { audit: 'all', log: { debug: ignore, info, warn: ignore, error: ignore } });
  await kv.set('a', '');
  await post(kv, 'maintenance/status', {});
  assert.equal((await kv.get('a'))?.text(), '');
  assert.match(await kv.metricsText(), /^kvorum_audit_lost_lines_total\S* 3$/m);
});

test('each write has a numbered line with its revision, also in a batch', async (t) => {
  const { kv, lines, take } = await start(t, { audit: 'writes' });
  const results = await Promise.all(['a', 'b', 'c'].map((key) => kv.set(key, 'value')));
  await Promise.all([kv.get('a'), kv.get('b'), kv.txn().get('a').commit(), kv.count()]);
  assert.deepEqual(
    (await lines.take(3)).map(({ seq, user, key, revision }) => [seq, user, key, revision]),
    results.map(({ revision }, at) => [at + 1, 'node:embedded', 'abc'[at], revision]),
  );
  await kv.delete('a');
  await assert.rejects(kv.set('b', '', { ifAbsent: true }));
  await assert.rejects(kv.increment('c'));
  await assert.rejects(Reflect.apply(kv.kv.put, kv, [null]), { code: 'INVALID_ARGUMENT' });
  const [removed, ...failed] = await take(3);
  assert.deepEqual(removed, { operation: 'delete', ...ok, key: 'a', deleted: 1 });
  assert.deepEqual(failed[0], { operation: 'put', ...ok, key: 'b', outcome: 'failed', error: 'CONDITION_FAILED' });
  assert.doesNotMatch(lines.text, /value/);
});

test('a transaction shows the branch that ran, and of many steps those that deleted most', async (t) => {
  const { kv, lines, take } = await start(t, { audit: 'writes', maxTxnOps: 1_000 });
  const put = (key: string) => ({ request_put: { key: base64(key) } });
  const compare = [{ key: base64('missing'), target: 'VERSION', result: 'GREATER', version: 0 }];
  await post(kv, 'kv/txn', {
    compare,
    success: [put('a')],
    failure: [put('b'), { request_txn: { success: [put('c')] } }],
  });
  const steps = ['b', 'c'].map((key) => ({ operation: 'put', key }));
  assert.deepEqual(await take(1), [{ operation: 'txn', ...ok, branch: 'failure', steps }]);
  const puts = Array.from({ length: 500 }, (_, at) => put(`k${at}`));
  await post(kv, 'kv/txn', {
    success: [...puts, { request_delete_range: { key: base64('b'), range_end: base64('d') } }],
  });
  const [line] = await lines.take(1);
  assert.deepEqual(line?.steps?.[0], { operation: 'delete', start: 'b', end: 'd', deleted: 2 });
  assert.deepEqual([line.steps.length, line.moreSteps], [STEPS_MAX, 501 - STEPS_MAX]);
});

test('auditPrefixes keeps other keys out, but not ranges that reach into them, or large deletes', async (t) => {
  const { kv, take } = await start(t, { audit: 'all', auditPrefixes: 'a/,b/' });
  await Promise.all([fill(kv, 'c/', 100), kv.set('a', ''), kv.set('a0', ''), kv.count({ prefix: 'c/' })]);
  await kv.txn().set('x', '').set('y', '').commit();
  await kv.txn().set('x', '').set('b/1', '').commit();
  await kv.get('a/');
  await kv.count();
  await kv.deletePrefix('c/');
  const found = await take(4);
  assert.deepEqual(found.slice(0, 3), [
    { operation: 'txn', ...ok, branch: 'success', steps: [{ operation: 'put', key: 'b/1' }] },
    { operation: 'get', ...ok, key: 'a/' },
    { operation: 'count', ...ok, prefix: '' },
  ]);
  assert.match(JSON.stringify(found.slice(3)), /^\[{"operation":"deletePrefix"[^{]*"prefix":"c\/"[^{]*$/);
});

test('a plain log gets the lines as fields, and the dashboard does not get them', async (t) => {
  const logged: unknown[] = [];
  const ignore = (): void => undefined;
  const info = (message: string, fields?: object) => void (message === 'audit' && logged.push(fields));
  const { kv } = await start(t, { audit: 'writes', log: { debug: ignore, info, warn: ignore, error: ignore } });
  const { revision } = await kv.set('private', '');
  const sender = { event: 'audit', seq: 1, user: 'node:embedded', api: 'embedded' };
  assert.deepEqual(logged, [{ ...sender, operation: 'put', ...ok, key: 'private', revision }]);
  assert.doesNotMatch(JSON.stringify(await kv.cluster.history()), /private|audit/);
});

test('every key becomes visible text, from which it can be restored', async (t) => {
  const shown = (text: string): string => shownBytes(Buffer.from(text));
  assert.equal(shown('grüße/{日本} 😀'), 'grüße/{日本} 😀');
  assert.equal(shown('a\n\u001b[2J\u007f\u009b\u2028\u202e"\\%'), 'a%0A%1B[2J%7F%C2%9B%E2%80%A8%E2%80%AE%22%5C%25');
  assert.equal(shown('x'.repeat(65_536)), `${'x'.repeat(SHOWN_BYTES_MAX)}%...`);
  const { kv, lines } = await start(t, { audit: 'writes' });
  const keys = Array.from({ length: 256 }, (_, byte) => Buffer.of(byte, 0xc3, byte, 0xed, 0xa0, byte, 0xf0));
  await Promise.all(keys.map((key) => kv.set(key, '')));
  const restored = (await lines.take(256)).map(({ key = '' }) => {
    assert.doesNotMatch(key, /[\p{C}\uFFFD]/u);
    const binary = Buffer.from(key).toString('latin1');
    return Buffer.from(
      binary.replace(/%(..)/g, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16))),
      'latin1',
    );
  });
  assert.deepEqual(restored, keys);
});

test('lines stay whole and in order, whatever their number, length and characters', async () => {
  const { clock, lines, log } = limited();
  const head = Buffer.from(',"user":"jörg","key":"');
  const revisions = [0, 9, 10, 99, 100, 2 ** 32, 10 ** 15, Number.MAX_SAFE_INTEGER];
  const wanted = Array.from({ length: 2_000 }, (_, at) => ({
    seq: at + 1,
    key: (at % 3 === 0 ? '日' : 'k').repeat(at % 500 === 499 ? 100_000 : at % 300),
    revision: revisions[at % revisions.length] ?? 0,
  }));
  for (const { key, revision } of wanted) log.writeKey(head, key, revision);
  clock.runDeferred();
  assert.deepEqual(
    (await lines.take()).map(({ seq, key, revision }) => ({ seq, key, revision })),
    wanted,
  );
});

function limited() {
  const [clock, lines] = [new ManualClock(), new AuditLines()];
  const log = new AuditLog({ clock, log: lines.log });
  const remove = (user: string, count: number, isWanted = false): void => {
    const line = newLine({ user, token: undefined, address: '10.0.0.1', api: 'grpc' }, 'deletePrefix', 'default');
    log.writeLarge({ ...line, count }, count, isWanted);
  };
  return { clock, lines, log, remove };
}

test('above the limit, the largest delete follows with the number of the others, and other users are not affected', async () => {
  const { clock, lines, log, remove } = limited();
  for (let count = 0; count < LARGE_LINES_PER_SOURCE + 1_000; count += 1) remove('app', count === 500 ? 9_999 : 100);
  remove('ann', 100);
  assert.equal((await lines.take()).at(LARGE_LINES_PER_SOURCE)?.user, 'ann');
  clock.advance(PERIOD_MS);
  remove('app', 101);
  const [last, next] = await lines.take();
  assert.deepEqual([last?.count, last?.omitted, log.lostLines], [9_999, 999, 999]);
  assert.deepEqual([next?.count, next?.seq], [101, LARGE_LINES_PER_SOURCE + 1_002]);
});

test('the rate is bounded for any number of users, and a stop writes what was held back', async () => {
  const { clock, lines, log, remove } = limited();
  for (let count = 0; count < 50_000; count += 1) remove(`user ${count % 500}`, 100);
  log.close();
  const found = await lines.take();
  assert.ok(found.length <= LARGE_LINES_MAX + 2 * (SOURCES_MAX + 1), `${found.length} lines`);
  assert.deepEqual([found.length + log.lostLines, clock.timerCount], [50_000, 0]);
});

test('the limit drops no line that the options ask for', async () => {
  const { clock, lines, log, remove } = limited();
  for (let count = 0; count < 1_000; count += 1) remove('app', 100, true);
  clock.runDeferred();
  const found = await lines.take();
  assert.deepEqual([found.length, log.lostLines], [1_000, 0]);
  assert.equal(found.filter(({ hasPriority }) => hasPriority).length, LARGE_LINES_PER_SOURCE);
});

test('each key of getMany has one line, and so has a list of several pages', async (t) => {
  const { kv, take } = await start(t, { audit: 'all', auditPrefixes: 'a/' });
  const keys = Array.from({ length: 20 }, (_, at) => `a/${at}`);
  await Promise.all(keys.map((key) => kv.set(key, 'x'.repeat(50_000))));
  await take(keys.length);
  await kv.getMany(['other', ...keys]);
  await kv.list({ prefix: 'a/' }).toArray();
  await kv.count();
  assert.deepEqual(await take(keys.length + 2), [
    ...keys.map((key) => ({ operation: 'get', ...ok, key })),
    { operation: 'list', ...ok, prefix: 'a/' },
    { operation: 'count', ...ok, prefix: '' },
  ]);
});
