/** Real clients and nodes, with a NAT between them that forgets its connections. New connections work. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { behindNat } from './testing/nat.js';

describe('with default options, forgotten connections cost nothing but time', { concurrency: true }, () => {
  test('a read and a list', async (t) => {
    const { client, forget } = await behindNat(t, 1);
    forget();
    const [read, listed] = await Promise.all([client.get('k'), client.list().next()]);
    assert.deepEqual([read?.text(), listed.value?.text()], ['before', 'before']);
  });
});
