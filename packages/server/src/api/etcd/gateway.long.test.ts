import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keyBytesMax } from '@kvorum/protocol';
import { TXN_BYTES_MAX } from '../http/limits.js';
import { gatewayPaths } from './gateway.js';
import { linesOf, post, refusal, send, startEtcdNode } from './testing/gateway-client.js';

test("the paths are those of etcd's gateway", () => {
  const folders = {
    '': 'watch',
    'kv/': 'range put deleterange txn compaction',
    'lease/': 'grant keepalive revoke timetolive leases',
    'kv/lease/': 'revoke timetolive leases',
    'lock/': 'lock unlock',
    'election/': 'campaign proclaim leader observe resign',
    'cluster/member/': 'add remove update list promote',
    'maintenance/': 'alarm status defragment hash hashkv snapshot transfer-leadership downgrade',
    'auth/': 'enable disable status authenticate',
    'auth/user/': 'add get list delete changepw grant revoke',
    'auth/role/': 'add get list delete grant revoke',
  };
  const expected = Object.entries(folders).flatMap(([folder, names]) => names.split(' ').map((name) => folder + name));
  assert.deepEqual([...gatewayPaths.keys()].sort(), expected.sort());
});

test("answers and errors have etcd's form, also where no method runs", async (t) => {
  const node = await startEtcdNode(t);
  const lease = '9223372036854775807';
  assert.deepEqual((await post(node, 'lease/grant', `{"TTL":60,"ID":${lease}}`)).body, { ID: lease, TTL: '60' });
  await post(node, '/v3beta/kv/put', { key: 'YQ', value: 'Yg', lease });
  const kv = { key: 'YQ==', create_revision: '2', mod_revision: '2', version: '1', value: 'Yg==', lease };
  assert.deepEqual((await post(node, 'kv/txn', { success: [{ request_range: { key: 'YQ' } }] })).body, {
    succeeded: true,
    responses: [{ response_range: { header: { revision: '2' }, kvs: [kv], count: '1' } }],
  });
  assert.deepEqual(await post(node, 'kv/put'), refusal(400, 3, 'key is not provided'));
  assert.deepEqual(await post(node, 'lease/revoke', { ID: 1 }), refusal(404, 5, 'requested lease not found'));
  assert.deepEqual(await post(node, 'kv/other'), { status: 404, body: { code: 5, message: 'Not Found' } });
  const message = 'malformed request: more than one JSON object';
  assert.deepEqual(await post(node, 'kv/range', '{}{}'), { status: 400, body: { code: 3, message } });
  assert.equal((await post(node, 'maintenance/alarm', ' '.repeat(TXN_BYTES_MAX))).status, 200);
  assert.deepEqual(await post(node, 'kv/put', ' '.repeat(TXN_BYTES_MAX + 1)), refusal(400, 3, 'request is too large'));
});

test('a large answer arrives whole', async (t) => {
  const node = await startEtcdNode(t);
  const keys = Array.from({ length: 500 }, (_, at) => `k${1000 + at}`);
  await Promise.all(keys.map((key) => node.kv.put(Buffer.from(key), Buffer.alloc(1000))));
  const { kvs, count } = JSON.parse(await (await send(node, 'kv/range', { key: 'AA', range_end: 'AA' })).text());
  assert.deepEqual([count, kvs.map(({ key }: { key: string }) => atob(key))], ['500', keys]);
});

test('a stream takes several requests, sends lines at once, and ends with its client or its node', async (t) => {
  const node = await startEtcdNode(t);
  const next = async (lines: AsyncGenerator<string>): Promise<unknown> =>
    JSON.parse(String((await lines.next()).value), (name, value) => (name === 'header' ? undefined : value));
  const renewals = linesOf(await send(node, 'lease/keepalive', '{"ID":1}\n{"ID":2}'));
  assert.deepEqual([await next(renewals), await next(renewals)], [{ result: { ID: '1' } }, { result: { ID: '2' } }]);
  assert.equal((await renewals.next()).done, true);

  const leaving = new AbortController();
  const watch = { create_request: { key: 'YQ' } };
  await send(node, 'watch', watch, { signal: leaving.signal });
  const lines = linesOf(await send(node, 'watch', watch));
  assert.deepEqual(await next(lines), { result: { created: true } });
  await post(node, 'kv/put', { key: 'YQ' });
  const kv = { key: 'YQ==', create_revision: '2', mod_revision: '2', version: '1' };
  assert.deepEqual(await next(lines), { result: { events: [{ kv }] } });
  leaving.abort();
  while (!(await node.metricsText()).includes('kvorum_grpc_open_calls 1\n')) await post(node, 'maintenance/status');
  const closed = node.close();
  assert.deepEqual(await next(lines), { error: { code: 14, message: 'etcdserver: server stopped' } });
  assert.equal((await lines.next()).done, true);
  await closed;
});

test("only progress that nobody asked for has an empty list of events; other answers have etcd's fields", async (t) => {
  const node = await startEtcdNode(t);
  const watch = async (...requests: object[]) => {
    const lines = linesOf(await send(node, 'watch', requests.map((request) => JSON.stringify(request)).join('')));
    return async () => {
      const { header, ...fields } = JSON.parse((await lines.next()).value).result;
      return [header.revision, fields];
    };
  };
  const key = 'YQ';
  const cases = [
    [await watch({ create_request: { key } }), { events: [] }],
    [await watch({ create_request: { key, watch_id: 7 } }), { watch_id: '7', events: [] }],
    [await watch({ create_request: { key, progress_notify: true } }), {}],
  ] as const;
  for (const [next] of cases) await next();
  await node.kv.batch([1, 2, 3].map(() => ({ kind: 'put', key: Buffer.from('busy'), value: Buffer.of() })));
  await node.cluster.changeSettings({ history: '1s' });
  for (const [next, fields] of cases) assert.deepEqual(await next(), ['4', fields]);

  for (const [request, fields] of [
    [{ progress_request: {} }, { watch_id: '-1' }],
    [{ cancel_request: {} }, { canceled: true }],
  ] as const) {
    const next = await watch({ create_request: { key } }, request);
    assert.deepEqual(await next(), ['4', { created: true }]);
    assert.deepEqual(await next(), ['4', fields]);
  }
});

test('answers and events of many chunks arrive whole, and a page can follow the longest key', async (t) => {
  const node = await startEtcdNode(t);
  const value = Buffer.alloc(400_000, 7);
  const keys = [1, 2, 3].map((byte) => Buffer.alloc(keyBytesMax, byte));
  await node.kv.batch(keys.map((key) => ({ kind: 'put', key, value })));
  const rows = keys.map((key, at) => ({
    key: key.toString('base64'),
    create_revision: String(2 + at),
    mod_revision: String(2 + at),
    version: '1',
    value: value.toString('base64'),
  }));
  const all = { key: 'AA==', range_end: 'AA==' };
  assert.deepEqual((await post(node, 'kv/range', all)).body, { count: '3', kvs: rows });
  const afterFirst = Buffer.concat([Buffer.alloc(keyBytesMax, 1), Buffer.of(0)]).toString('base64');
  assert.deepEqual((await post(node, 'kv/range', { ...all, key: afterFirst })).body, {
    count: '2',
    kvs: rows.slice(1),
  });
  await post(node, 'kv/deleterange', all);
  const lines = linesOf(await send(node, 'watch', { create_request: { ...all, start_revision: 5, prev_kv: true } }));
  await lines.next();
  assert.deepEqual(
    JSON.parse((await lines.next()).value).result.events,
    rows.map((row) => ({ type: 'DELETE', kv: { key: row.key, mod_revision: '5' }, prev_kv: row })),
  );
  await lines.return(undefined);
});
