import assert from 'node:assert/strict';
import { test } from 'node:test';
import { brotliCompressSync, deflateSync, gzipSync } from 'node:zlib';
import { startServer } from '../../node/start.js';
import { weightOf } from './request-headers.js';
import { callOn, openSession } from './testing/http2-call.js';
import { startTestApi } from './testing/test-api.js';

const keyWrites = ['PUT /kv/a', 'DELETE /kv/a'];
const otherWrites = [
  ...['POST /kv/a?increment', 'POST /txn', 'POST /compact?revision=2', 'GET /Set/a/new', 'GET /Delete/a'],
  ...['POST /leases?ttl=1s', 'POST /leases/7/keep-alive', 'DELETE /leases/7'],
  ...['PUT /cluster/settings?history=1s', 'PUT /cluster/remove?node=2', 'PUT /cluster/gossip-keys/install'],
];
const otherReads = ['/kv/?prefix=a', '/kv/a?watch', '/leases', '/backup', '/cluster/settings', '/readyz', '/ui/'];

test('a header that a route cannot honour is refused, and nothing is written', async (t) => {
  const api = await startTestApi(t, { demoRoutes: true });
  await api.call('PUT', '/kv/a', { body: '5' });
  const [writes, reads] = [[...keyWrites, ...otherWrites], otherReads.map((path) => `GET ${path}`)];
  for (const [name, value, status, requests] of [
    ['Content-Range', 'bytes 6-9/10', 400, writes],
    ['Transfer-Encoding', 'gzip, chunked', 400, writes],
    ['If-Match', '"2"', 400, [...otherWrites, ...reads]],
    ['If-Match', '*', 400, otherWrites],
    ['If-None-Match', '"1"', 400, otherWrites],
    ['If-None-Match', '*', 400, [...otherWrites, ...reads]],
  ] as const) {
    for (const request of requests) {
      const [method = '', path = ''] = request.split(' ');
      const { error, ...answer } = await api.call(method, path, { headers: { [name]: value } });
      assert.deepEqual(
        [answer.status, error['field'], error['mayHaveHappened']],
        [status, path.endsWith('increment') ? name.replace('None-', '') : name, false],
        `${request} with ${name}: ${value}`,
      );
    }
  }
  const { text, headers } = await api.call('GET', '/kv/a');
  assert.deepEqual([text, headers['x-kvorum-revision'], api.cluster.asked], ['5', '2', []]);
});

test('whatever the Content-Encoding, a value is stored as sent, and other routes read what they can', async (t) => {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  await node.ready();
  const send = async (request: string, coding: string, body: Uint8Array | string | null = null) => {
    const [method = '', path] = request.split(' ');
    const headers = { 'Content-Encoding': coding };
    const answer = await fetch(`http://${node.clientAddress}${path}`, { method, headers, body });
    const bytes = Buffer.from(await answer.arrayBuffer());
    return { status: answer.status, accepted: answer.headers.get('accept-encoding'), bytes };
  };
  for (const [coding, body, refusal] of [
    ['gzip', gzipSync('{}'), [415, 'identity']],
    ['deflate', deflateSync('{}'), [415, 'identity']],
    ['identity, BR', brotliCompressSync('{}'), [415, 'identity']],
    ['UTF-8', Buffer.from('not JSON'), [400, null]],
  ] as const) {
    assert.equal((await send('PUT /kv/a', coding, body)).status, 200);
    assert.deepEqual((await send('GET /kv/a', coding)).bytes, body);
    for (const [request, plain] of [
      ['DELETE /kv/a', null],
      ['POST /kv/n?increment', null],
      ['POST /txn', '{"then":[{"get":"a"}]}'],
      ['POST /v3/kv/range', '{"key":"YQ=="}'],
    ] as const)
      assert.equal((await send(request, coding, plain)).status, 200, `${request} with ${coding}`);
    for (const request of ['POST /txn', 'POST /auth/users', 'POST /restore?keyspace=b']) {
      const { status, accepted, bytes } = await send(request, coding, body);
      assert.deepEqual([status, accepted], refusal, `${request} with ${coding}`);
      assert.equal(JSON.parse(String(bytes)).error.code, status === 415 ? 'UNSUPPORTED_ENCODING' : 'INVALID_ARGUMENT');
    }
    assert.equal((await send('POST /v3/kv/range', coding, body)).status, 400);
  }
});

test('headers that change nothing are accepted', async (t) => {
  const api = await startTestApi(t);
  for (const [method, path, headers] of [
    ['PUT', '/kv/a', { 'Content-Encoding': 'Identity', 'Transfer-Encoding': 'chunked' }],
    ['GET', '/kv/a', { 'Content-Encoding': 'gzip' }],
    ['GET', '/kv/', { 'If-None-Match': '"1"', 'If-Match': '*' }],
  ] as const)
    assert.equal((await api.call(method, path, { headers })).status, 200, JSON.stringify(headers));
});

test('HTTP/2 refuses the same, and an unknown expectation', async (t) => {
  const session = openSession((await startTestApi(t)).port);
  t.after(() => session.close());
  for (const headers of [{ 'content-range': 'bytes 1-1/2' }, { expect: 'something' }])
    assert.equal((await callOn(session, 'PUT', '/kv/a', { headers, body: 'b' })).status, 400);
});

test('the weight of a coding: its own, else that of the wildcard', () => {
  for (const [header, weight] of [
    [undefined, undefined],
    ['', undefined],
    ['br, not-gzip', undefined],
    ['br, GZIP', 1],
    ['gzip;q=0', 0],
    ['gzip ; Q=0.000, br', 0],
    ['gzip;q=0.5', 0.5],
    ['gzip;q=nonsense', 0],
    ['*', 1],
    ['*, gzip;q=0', 0],
    ['*;q=0, gzip', 1],
  ] as const)
    assert.equal(weightOf(header, ['gzip', '*']), weight, header);
});
