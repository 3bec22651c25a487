import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { KvorumError } from '@kvorum/protocol';
import { startTestApi } from './testing/test-api.js';

test('put, get and delete return revisions in headers', async (t) => {
  const api = await startTestApi(t);
  const created = await api.call('PUT', '/kv/a', { body: 'one' });
  assert.equal(created.status, 200);
  assert.equal(created.text, '');
  assert.equal(created.headers['x-kvorum-revision'], '2');
  assert.equal(created.headers['x-kvorum-create-revision'], '2');
  assert.equal(created.headers['x-kvorum-version'], '1');
  assert.equal(created.headers.etag, '"2"');

  const changed = await api.call('PUT', '/kv/a', { body: 'two' });
  assert.equal(changed.headers['x-kvorum-revision'], '3');
  assert.equal(changed.headers['x-kvorum-create-revision'], '2');
  assert.equal(changed.headers['x-kvorum-version'], '2');
  await api.call('PUT', '/kv/b', { body: 'x' });

  const got = await api.call('GET', '/kv/a');
  assert.equal(got.status, 200);
  assert.equal(got.text, 'two');
  assert.equal(got.headers['content-type'], 'application/octet-stream');
  assert.equal(got.headers['x-kvorum-revision'], '4');
  assert.equal(got.headers['x-kvorum-mod-revision'], '3');
  assert.equal(got.headers['x-kvorum-create-revision'], '2');
  assert.equal(got.headers['x-kvorum-version'], '2');
  assert.equal(got.headers.etag, '"3"');

  const deleted = await api.call('DELETE', '/kv/a');
  assert.equal(deleted.status, 200);
  assert.equal(deleted.headers['x-kvorum-deleted'], '1');
  assert.equal(deleted.headers['x-kvorum-revision'], '5');
  const again = await api.call('DELETE', '/kv/a');
  assert.equal(again.status, 200);
  assert.equal(again.headers['x-kvorum-deleted'], '0');
  assert.equal(again.headers['x-kvorum-revision'], '5');

  const missing = await api.call('GET', '/kv/a');
  assert.equal(missing.status, 404);
  assert.equal(missing.headers['x-kvorum-revision'], '5');
  assert.deepEqual(missing.error, { code: 'KEY_NOT_FOUND', message: 'key not found' });
});

test('HEAD returns the same as GET, without the body', async (t) => {
  const api = await startTestApi(t);
  await api.call('PUT', '/kv/a', { body: 'four' });
  const answer = await api.call('HEAD', '/kv/a');
  assert.equal(answer.status, 200);
  assert.equal(answer.headers['content-length'], '4');
  assert.equal(answer.headers['x-kvorum-version'], '1');
  assert.equal(answer.body.length, 0);
  assert.equal((await api.call('HEAD', '/kv/none')).status, 404);
});

test('an empty value is a valid value', async (t) => {
  const api = await startTestApi(t);
  assert.equal((await api.call('PUT', '/kv/e')).status, 200);
  const got = await api.call('GET', '/kv/e');
  assert.equal(got.status, 200);
  assert.equal(got.headers['content-length'], '0');
});

test('the options revision, serializable and timeout reach the service', async (t) => {
  const api = await startTestApi(t);
  const seen: unknown[] = [];
  await api.call('PUT', '/kv/a', { body: 'old' });
  await api.call('PUT', '/kv/a', { body: 'new' });
  assert.equal((await api.call('GET', '/kv/a?revision=2')).text, 'old');
  api.node.gate = (_operation, options) => {
    seen.push(options);
    return undefined;
  };
  await api.call('GET', '/kv/a?serializable&timeout=60000');
  await api.call('PUT', '/kv/a?timeout=1', { body: 'x' });
  await api.call('GET', '/kv/a?maxStaleness=500');
  assert.deepEqual(seen, [
    { consistency: 'serializable', revision: undefined, timeoutMs: 60000 },
    { timeoutMs: 1 },
    { consistency: 'maxStaleness', maxStalenessMs: 500, revision: undefined, timeoutMs: undefined },
  ]);
  const future = await api.call('GET', '/kv/a?revision=99');
  assert.equal(future.status, 400);
  assert.equal(future.error['code'], 'FUTURE_REVISION');
  assert.equal((await api.call('POST', '/compact?revision=3')).text, '{"compactRevision":3,"revision":4}\n');
  const compacted = await api.call('GET', '/kv/a?revision=2');
  assert.equal(compacted.status, 410);
  assert.equal(compacted.error['compactRevision'], 3);
});

test('If-Match and If-None-Match work as compare-and-set', async (t) => {
  const api = await startTestApi(t);
  const put = (headers: Record<string, string>) => api.call('PUT', '/kv/c', { body: 'v', headers });
  assert.equal((await put({ 'If-None-Match': '*' })).status, 200);
  const exists = await put({ 'If-None-Match': '*' });
  assert.equal(exists.status, 412);
  assert.equal(exists.error['code'], 'CONDITION_FAILED');
  assert.equal(exists.error['currentRevision'], 2);
  assert.equal((await put({ 'If-Match': '2' })).status, 200);
  assert.equal((await put({ 'If-Match': '2' })).status, 412);
  assert.equal((await put({ 'If-Match': '"3"' })).status, 200);
  assert.equal((await api.call('DELETE', '/kv/c', { headers: { 'If-Match': '"3"' } })).status, 412);
  assert.equal((await api.call('DELETE', '/kv/c', { headers: { 'If-Match': '"4"' } })).status, 200);
});

test('preconditions follow RFC 9110 for every method', async (t) => {
  const api = await startTestApi(t);
  // `#` stands for the key's modRevision. Each row: headers, then the statuses of GET, PUT and DELETE for it, and of PUT and DELETE for an absent one.
  const rows: readonly (readonly [headers: Record<string, string>, existing: string, absent: string])[] = [
    [{ 'If-Match': '*' }, '200 200 200', '412 412'],
    [{ 'If-Match': '"#"' }, '200 200 200', '412 412'],
    [{ 'If-Match': '#' }, '200 200 200', '412 412'],
    [{ 'If-Match': '"1", "#",' }, '200 200 200', '412 412'],
    [{ 'If-Match': '"1", "2"' }, '412 412 412', '412 412'],
    [{ 'If-Match': 'W/"#"' }, '412 412 412', '412 412'],
    [{ 'If-Match': '"of,another,server"' }, '412 412 412', '412 412'],
    [{ 'If-Match': '"0#"' }, '412 412 412', '412 412'],
    [{ 'If-None-Match': '*' }, '304 412 412', '200 200'],
    [{ 'If-None-Match': '"#"' }, '304 412 412', '200 200'],
    [{ 'If-None-Match': 'W/"#"' }, '304 412 412', '200 200'],
    [{ 'If-None-Match': '"1", W/"#"' }, '304 412 412', '200 200'],
    [{ 'If-None-Match': '"1", "2"' }, '200 200 200', '200 200'],
    [{ 'If-Match': '"#"', 'If-None-Match': '"#"' }, '304 412 412', '412 412'],
    [{ 'If-Match': '"2"', 'If-None-Match': '"#"' }, '412 412 412', '412 412'],
    [{ 'If-Match': '*', 'If-None-Match': '"2"' }, '200 200 200', '412 412'],
    // Keys have no dates and no ranges.
    [{ 'If-Modified-Since': 'Tue, 01 Jan 2999 00:00:00 GMT' }, '200 200 200', '200 200'],
    [{ 'If-Unmodified-Since': 'Sat, 01 Jan 2000 00:00:00 GMT' }, '200 200 200', '200 200'],
    [{ Range: 'bytes=0-0', 'If-Range': '"#"' }, '200 200 200', '200 200'],
  ];
  let keys = 0;
  const statusOf = async (method: string, templates: Record<string, string>, exists: boolean): Promise<number> => {
    keys += 1;
    const path = `/kv/${keys}`;
    const modRevision = exists ? (await api.call('PUT', path, { body: 'value' })).headers['x-kvorum-revision'] : '0';
    const headers = Object.fromEntries(
      Object.entries(templates).map(([name, value]) => [
        name,
        value.replaceAll('#', exists ? String(modRevision) : '999'),
      ]),
    );
    const answer = await api.call(method, path, { headers, ...(method === 'PUT' ? { body: 'new' } : {}) });
    if (answer.status === 412) assert.equal(answer.error['currentRevision'], Number(modRevision));
    const after = await api.call('GET', path);
    let expected = exists ? 'value' : undefined;
    if (answer.status === 200 && method !== 'GET') expected = method === 'PUT' ? 'new' : undefined;
    assert.equal(after.status === 200 ? after.text : undefined, expected, `${method} ${JSON.stringify(templates)}`);
    return answer.status;
  };
  for (const [headers, existing, absent] of rows) {
    const where = JSON.stringify(headers);
    const seen: number[] = [];
    for (const method of ['GET', 'PUT', 'DELETE']) seen.push(await statusOf(method, headers, true));
    assert.equal(seen.join(' '), existing, where);
    const missing = [await statusOf('PUT', headers, false), await statusOf('DELETE', headers, false)];
    assert.equal(missing.join(' '), absent, where);
    // A request that fails without preconditions does not check them.
    assert.equal(await statusOf('GET', headers, false), 404, where);
  }
});

test('304 has the headers of the value and no body, and a read ignores invalid preconditions', async (t) => {
  const api = await startTestApi(t);
  await api.call('PUT', '/kv/a', { body: 'value' });
  for (const method of ['GET', 'HEAD']) {
    const same = await api.call(method, '/kv/a', { headers: { 'If-None-Match': '"2"' } });
    assert.deepEqual([same.status, same.text], [304, '']);
    assert.equal(same.headers.etag, '"2"');
    assert.equal(same.headers['cache-control'], 'no-store');
    assert.equal(same.headers['x-kvorum-revision'], '2');
    assert.equal(same.headers['content-length'], undefined);
    assert.equal(same.headers['content-type'], undefined);
    for (const name of ['If-None-Match', 'If-Match'])
      assert.equal((await api.call(method, '/kv/a', { headers: { [name]: 'abc' } })).status, 200);
  }
});

test('a write whose precondition needs a read never overwrites a newer value, and gives up in time', async (t) => {
  const api = await startTestApi(t);
  await api.call('PUT', '/kv/a', { body: 'first' });
  let others = 2;
  api.node.gate = (operation) => {
    if (operation !== 'put' || others === 0) return undefined;
    others -= 1;
    api.skippedMs += 4_000;
    return api.node.kv.put(Buffer.from('a'), Buffer.from('of another')).then(() => undefined);
  };
  const put = (timeoutMs: number) =>
    api.call('PUT', `/kv/a?timeout=${timeoutMs}`, { body: 'mine', headers: { 'If-Match': '*' } });
  assert.equal((await put(20_000)).headers['x-kvorum-revision'], '5', 'after both writes of others');
  others = Number.POSITIVE_INFINITY;
  const late = await put(20_000);
  assert.equal(late.status, 503);
  assert.equal(late.error['mayHaveHappened'], false);
});

const sameKey: readonly (readonly [target: string, key: string])[] = [
  ['/kv/a/b/c', 'a/b/c'],
  ['/kv//a//b/', '/a//b/'],
  ['/kv/../x/./y', '../x/./y'],
  ['/kv/.', '.'],
  ['/kv/a+b', 'a+b'],
  ['/kv/a%2Bb', 'a+b'],
  ['/kv/a%20b', 'a b'],
  ['/kv/%00%ff', '\x00\xff'],
  ['/kv/%3F%23', '?#'],
  ['/kv/a#b', 'a#b'],
  ['/kv/%2e%2E', '..'],
  ['/kv/caf%c3%a9', 'caf\xc3\xa9'],
  ['/kv/;=&@:!$', ';=&@:!$'],
];

test('the key is every byte between /kv/ and ?, without normalising', async (t) => {
  const api = await startTestApi(t);
  for (const [target, key] of sameKey) {
    const answer = await api.raw(
      `PUT ${target} HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: 1\r\n\r\nv`,
    );
    assert.match(answer, /^HTTP\/1.1 200 /, target);
    const { kv } = await api.node.kv.get(Buffer.from(key, 'latin1'));
    assert.ok(kv !== undefined, `${target} did not write ${JSON.stringify(key)}`);
  }
  const listed = await api.node.kv.count();
  assert.equal(listed.count, new Set(sameKey.map(([, key]) => key)).size);
});

test('an absolute target, as proxies send it, means the same key', async (t) => {
  const api = await startTestApi(t);
  await api.raw('PUT http://any.host:1/kv/abs HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: 1\r\n\r\nv');
  assert.equal((await api.call('GET', '/kv/abs')).text, 'v');
});

test('a key of any bytes can be written and read', async (t) => {
  const api = await startTestApi(t);
  const bytes = fc.uint8Array({ minLength: 1, maxLength: 200 });
  await fc.assert(
    fc.property(bytes, fc.uint8Array({ maxLength: 100 }), fc.boolean(), async (key, value, isUpper) => {
      const hex = Buffer.from(key).toString('hex');
      const escaped = (isUpper ? hex.toUpperCase() : hex).replaceAll(/../g, '%$&');
      assert.equal((await api.call('PUT', `/kv/${escaped}`, { body: value })).status, 200);
      assert.deepEqual(Buffer.from((await api.node.kv.get(key)).kv?.value ?? []), Buffer.from(value));
      const got = await api.call('GET', `/kv/${escaped}`);
      assert.deepEqual(got.body, Buffer.from(value));
    }),
    { numRuns: 60 },
  );
});

test('any target gets a response, never a crash', async (t) => {
  const api = await startTestApi(t, { demoRoutes: true });
  const pieces = fc.constantFrom(
    '/kv/',
    '%',
    '%4',
    '?',
    '&',
    '=',
    'limit',
    'cursor=',
    'AQ',
    '/',
    'revision=',
    '/Set/',
    '1',
  );
  await fc.assert(
    fc.property(fc.array(pieces, { maxLength: 12 }), async (parts) => {
      const answer = await api.call('GET', `/${parts.join('')}`);
      assert.ok([200, 307, 400, 404].includes(answer.status), `${parts.join('')} → ${answer.status}`);
    }),
    { numRuns: 100 },
  );
  assert.deepEqual(api.logged, []);
});

test('an error of the service keeps its code, status and information about the write', async (t) => {
  const api = await startTestApi(t);
  const rows = [
    [new KvorumError('TIMEOUT', 'no answer in time', { mayHaveHappened: true }), 503, true],
    [new KvorumError('UNAVAILABLE', 'no leader', { mayHaveHappened: false }), 503, false],
    [new KvorumError('NO_SPACE', 'disk full', { mayHaveHappened: false }), 507, false],
    [new KvorumError('TOO_MANY_REQUESTS', 'busy', { mayHaveHappened: false }), 429, false],
  ] as const;
  for (const [error, status, mayHaveHappened] of rows) {
    api.node.gate = () => Promise.reject(error);
    const answer = await api.call('PUT', '/kv/a', { body: 'v' });
    assert.equal(answer.status, status);
    assert.deepEqual(answer.error, { code: error.code, message: error.message, mayHaveHappened });
  }
});

test('an unexpected error returns INTERNAL without details, may have happened, and is logged', async (t) => {
  const api = await startTestApi(t);
  api.node.gate = () => Promise.reject(new TypeError('secret detail'));
  const answer = await api.call('PUT', '/kv/a', { body: 'v' });
  assert.equal(answer.status, 500);
  assert.equal(answer.error['code'], 'INTERNAL');
  assert.equal(answer.error['mayHaveHappened'], true);
  assert.doesNotMatch(answer.text, /secret/);
  assert.equal(api.logged.length, 1);
});
