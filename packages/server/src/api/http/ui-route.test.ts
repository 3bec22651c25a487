import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startTestApi } from './testing/test-api.js';

test('/ and /ui lead to the dashboard with a redirect that browsers do not remember', async (t) => {
  const api = await startTestApi(t);
  for (const path of ['/', '/ui']) {
    const { status, headers } = await api.call('GET', path);
    assert.deepEqual([status, headers.location], [307, '/ui/'], path);
  }
});

test('the page is compressed only if the client prefers that', async (t) => {
  const api = await startTestApi(t);
  for (const [accepted, encoding] of [
    ['gzip, deflate, br', 'gzip'],
    ['*', 'gzip'],
    ['gzip;q=0', undefined],
    ['gzip;q=0.1, identity', undefined],
    ['br', undefined],
  ] as const) {
    const { status, headers } = await api.call('GET', '/ui/', { headers: { 'Accept-Encoding': accepted } });
    assert.deepEqual([status, headers['content-encoding']], [200, encoding], accepted);
  }
});
