import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseQuery, parseText } from './query.js';
import { startTestApi } from './testing/test-api.js';

test('a parameter arrives as the usual libraries have encoded it', () => {
  for (const id of ['New York', '+49 30', ' + ', 'a%2Bb', 'a&b=c', 'é 😀'])
    for (const query of [new URLSearchParams({ id }).toString(), `id=${encodeURIComponent(id)}`])
      assert.deepEqual(parseQuery(query, { id: parseText }), { id }, query);
});

test('+ is a space in a query, and a plus sign in a path', async (t) => {
  const api = await startTestApi(t);
  for (const path of ['/kv/a%20b', '/kv/a+b']) await api.call('PUT', path, { body: '' });
  for (const [query, key] of [
    ['prefix=a+', 'a b'],
    ['prefix=a%20', 'a b'],
    ['prefix=a%2B', 'a+b'],
    ['start=a+b&end=a+c', 'a b'],
  ]) {
    const rows = (await api.call('GET', `/kv/?${query}`)).text.trim().split('\n');
    assert.deepEqual(
      rows.map((row) => JSON.parse(row).key),
      [key],
      query,
    );
  }
});
