import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requirePrivacy } from './gossip-key-routes.js';
import { startTestApi } from './testing/test-api.js';

const key = Buffer.alloc(32, 1).toString('base64');

test('a new gossip key is sent in the body, an existing one is named by its fingerprint', async (t) => {
  const api = await startTestApi(t);
  const { gossipKeys } = api.cluster;
  for (const [method, path, asked] of [
    ['GET', '', ['list']],
    ['PUT', '/install', ['install', key, { isForced: undefined }]],
    ['PUT', '/rotate?force', ['rotate', key, { isForced: true }]],
    ['PUT', '/use?key=0123456789ab', ['use', '0123456789ab', { isForced: undefined }]],
    ['PUT', '/remove?key=0123456789ab&force', ['remove', '0123456789ab', { isForced: true }]],
  ] as const) {
    const body = method === 'PUT' ? { body: `# new\n${key}\n${key.replace('A', 'B')}\n` } : {};
    const { status, text, headers } = await api.call(method, `/cluster/gossip-keys${path}`, body);
    assert.deepEqual([status, headers['cache-control']], [200, 'no-store'], path);
    assert.deepEqual(JSON.parse(text), JSON.parse(JSON.stringify(gossipKeys.report)));
    assert.deepEqual(gossipKeys.asked.at(-1), asked);
  }
});

test('a refused value is not repeated, because it may be a key', async (t) => {
  const api = await startTestApi(t);
  const path = `/cluster/gossip-keys/use?key=${encodeURIComponent(key)}`;
  const { status, text } = await api.call('PUT', path);
  assert.equal(status, 400);
  assert.match(text, /12 hex digits/);
  assert.ok(!text.includes(key.slice(0, 8)));
  assert.equal((await api.call('GET', '/cluster/gossip-keys/rotate')).headers.allow, 'PUT');
  const foreign = await api.call('PUT', '/cluster/gossip-keys/rotate', {
    headers: { 'sec-fetch-site': 'cross-site' },
  });
  assert.equal(foreign.status, 400);
  const half = await api.call('PUT', '/cluster/gossip-keys/install', { body: key.slice(0, 20) });
  assert.deepEqual([half.status, half.error['field']], [400, 'body']);
  assert.ok(!half.text.includes(key.slice(0, 8)));
  assert.deepEqual(api.cluster.gossipKeys.asked, []);
});

test('gossip keys are only accessible from the same machine, or over TLS', () => {
  for (const remoteAddress of ['127.0.0.1', '::ffff:127.0.0.1', '::1']) requirePrivacy({ remoteAddress });
  requirePrivacy({ remoteAddress: '10.0.0.1', encrypted: true });
  requirePrivacy({ remoteAddress: '10.0.0.1', localAddress: '10.0.0.1' });
  assert.throws(
    () => requirePrivacy({ remoteAddress: '10.0.0.2', localAddress: '10.0.0.1' }),
    /accepted only over TLS/,
  );
  for (const remoteAddress of ['10.0.0.1', '::ffff:10.0.0.1', 'fe80::1', undefined]) {
    assert.throws(() => requirePrivacy({ remoteAddress }), /accepted only over TLS/);
  }
});
