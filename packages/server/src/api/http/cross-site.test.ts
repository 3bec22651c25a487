import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startTestApi } from './testing/test-api.js';

const WRITES = [
  ['POST', '/compact?revision=1'],
  ['GET', '/Set/a/b'],
  ['GET', '/Delete/a'],
  ['PUT', '/kv/a'],
  ['DELETE', '/kv/a'],
  ['POST', '/kv/a?increment'],
  ['POST', '/txn'],
  ['POST', '/leases?ttl=1s'],
  ['POST', '/leases/7/keep-alive'],
  ['DELETE', '/leases/7'],
  ['PUT', '/cluster/remove?node=2'],
] as const;

test('a request that a page of another site caused changes nothing', async (t) => {
  const api = await startTestApi(t, { demoRoutes: true });
  for (const site of ['cross-site', 'same-site']) {
    const headers = { 'Sec-Fetch-Site': site };
    for (const [method, path] of WRITES) {
      const { status, text } = await api.call(method, path, { headers });
      assert.deepEqual([status, /cross-site writes/.test(text)], [400, true], `${method} ${path}`);
    }
    assert.equal((await api.call('GET', '/Get/a', { headers })).status, 404);
  }
  assert.deepEqual(api.cluster.asked, []);
  for (const site of ['none', 'same-origin']) {
    const { status } = await api.call('GET', '/Set/a/b', { headers: { 'Sec-Fetch-Site': site } });
    assert.equal(status, 200);
  }
});

test('over http, where browsers do not mark requests between sites, a page of another site cannot post', async (t) => {
  const api = await startTestApi(t, { hostNames: { own: ['kvorum'], trusted: ['db.example'] } });
  for (const [host, origin, isAnswered] of [
    ['10.0.0.1:2379', 'http://10.0.0.1:2379', true],
    ['10.0.0.1', 'http://db.example', true],
    ['kvorum:2379', 'http://KVORUM:2379', true],
    ['10.0.0.1:2379', 'http://10.0.0.1:8080', false],
    ['10.0.0.1:2379', 'http://10.0.0.2:2379', false],
    ['10.0.0.1:2379', 'https://shop.example', false],
    ['kvorum:2379', 'http://kvorum:8080', false],
    ['10.0.0.1:2379', 'null', false],
  ] as const) {
    const { status, text } = await api.call('POST', '/compact?revision=1', { headers: { host, origin } });
    // Compacting the same revision again also fails, but with another error.
    assert.deepEqual(
      [status === 400, /cross-site writes/.test(text)],
      [!isAnswered, !isAnswered],
      `${host} ${origin} ${text}`,
    );
  }
});

test('without browserHosts, a browser neither reads nor writes at another host name', async (t) => {
  const api = await startTestApi(t, { demoRoutes: true });
  await api.call('PUT', '/kv/a', { body: 'before' });
  const headers = { host: 'kv.example', 'user-agent': 'Mozilla/5.0 (X11)' };
  for (const [method, path] of WRITES) {
    const { status, error } = await api.call(method, path, { headers });
    assert.deepEqual([status, error['field']], [400, 'Host'], `${method} ${path}`);
  }
  for (const path of ['/kv/a', '/kv/?prefix=', '/Get/a', '/kv/?watch&from=1', '/backup'])
    assert.match((await api.call('GET', path, { headers })).text, /browsers are not allowed to read/, path);
});

test('a foreign host name is refused for a write before the route is looked up', async (t) => {
  const headers = { host: 'kv.example', 'user-agent': 'Mozilla/5.0 (X11)' };
  for (const trusted of [[], ['db.example']]) {
    const api = await startTestApi(t, { hostNames: { own: [], trusted } });
    for (const [method, path] of [
      ['PUT', '/kv/a'],
      ['PUT', '/unknown'],
      ['POST', '/kv/a'],
    ] as const) {
      const { status, text } = await api.call(method, path, { headers });
      assert.deepEqual([status, /not allowed to change/.test(text)], [400, true], `${method} ${path}`);
    }
  }
});

test('with browserHosts, a browser gets nothing at another host name, but programs do', async (t) => {
  const api = await startTestApi(t, { demoRoutes: true, hostNames: { own: [], trusted: ['db.example'] } });
  const host = 'rebound.example:2379';
  const browser = { 'user-agent': 'Mozilla/5.0 (X11)' };
  for (const [headers, isAnswered] of [
    [{ host, origin: `http://${host}` }, false],
    [{ host, 'sec-fetch-site': 'same-origin' }, false],
    [{ host, ...browser }, false],
    [{ host }, true],
    [{ host, 'user-agent': 'curl/8' }, true],
    [{ host, 'user-agent': 'Mozilla/5.0 (Windows NT 10.0; en-US) PowerShell/7.5.0' }, true],
    [{ host: 'db.example', origin: 'http://db.example' }, true],
    [{ host: '[::1]:2379', origin: 'http://[::1]:2379' }, true],
    [{ host: 'a.LOCALHOST:80', origin: 'http://a.localhost' }, true],
    [{ host: '10.0.0.1', origin: 'http://10.0.0.1' }, true],
    // Any machine in the local network can answer for these names.
    [{ host: 'printer:2379', ...browser }, false],
    [{ host: 'printer.local', ...browser }, false],
  ] as const) {
    await api.call('PUT', '/kv/b', { body: 'before' });
    const status = isAnswered ? 200 : 400;
    const note = JSON.stringify(headers);
    assert.equal((await api.call('PUT', '/kv/b', { headers, body: 'after' })).status, status, note);
    assert.equal((await api.call('GET', '/kv/b')).text, isAnswered ? 'after' : 'before', note);
    for (const path of ['/kv/b', '/kv/?prefix=', '/cluster/members', '/Get/b'])
      assert.equal((await api.call('GET', path, { headers })).status, status, `${path} ${note}`);
  }
  // Users behind an Ingress see this error instead of the dashboard.
  const page = await api.call('GET', '/ui/', { headers: { host: 'kv.example', ...browser } });
  assert.deepEqual([page.status, page.error['field']], [400, 'Host']);
  assert.match(String(page.error['message']), /"kv\.example"; if the name is yours, add it to the option browserHosts/);
  for (const path of ['/livez', '/metrics'])
    assert.equal((await api.call('GET', path, { headers: { host, ...browser } })).status, 200, path);
});
