// The sharded keyspace of a demo: its page, its keys, and its moves to a new node.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open, port, press, skip, useDemo } from './browser.mjs';

useDemo();

test('a key is located, edited and watched, and a new node gets its share', { skip }, async (t) => {
  const url = (path) => `http://127.0.0.1:${port}${path}`;
  const overview = await open(t);
  await overview.getByRole('link', { name: 'users', exact: true }).click();
  await overview.getByText('8 shards with 3 replicas each. 1 node may still fail.').waitFor();
  assert.equal(await overview.locator('.ring .shard').count(), 8);
  await fetch(url('/keyspaces/users?maxBytes=8MiB'), { method: 'POST' });
  await overview.getByText(/It uses .* of 8(\.0+)? MiB \(\d %\)\. When full, it refuses writes\./).waitFor();
  await fetch(url('/cluster/rebalance/pause'), { method: 'POST' });
  await press(overview, 'Add a node');
  await overview.getByRole('dialog').getByRole('button', { name: 'Add a node' }).click();

  const page = await open(t, { path: '#keyspaces?keyspace=users' });
  await page.getByRole('searchbox', { name: 'Key' }).fill('{foo}/a b');
  await page.getByText(/Slot 12182, in shard 7 \(slots 10240–12287\), on nodes 1, 2 and 3/).waitFor();
  await page.getByRole('link', { name: 'Open the key' }).click();
  await page.getByText('1,000 keys').waitFor();
  await page.getByRole('textbox', { name: 'Value' }).fill('mine');
  await press(page, 'Save');
  await page.getByText('1,001 keys').waitFor();
  const key = '/kv/%7Bfoo%7D/a%20b';
  assert.equal(await (await fetch(url(`/ks/users${key}`))).text(), 'mine');
  assert.equal((await fetch(url(key))).status, 404);
  await fetch(url('/ks/users/kv/a'), { method: 'PUT', body: 'first' });
  await page.getByRole('button', { name: 'a', exact: true }).waitFor();
  await Promise.all([page.waitForResponse(/&watch$/), press(page, 'Live changes')]);
  await fetch(url('/ks/users/kv/b'), { method: 'PUT', body: 'second' });
  await page.getByText('put b second').waitFor();
  await press(page, 'Live changes');
  await page.getByRole('combobox', { name: 'Keyspace' }).selectOption('default');
  await page.getByText('0 keys', { exact: true }).waitFor();
  await page.getByText('The keyspace default is empty').getByRole('link', { name: 'shop' }).waitFor();

  await overview.getByRole('heading', { name: '6 moves left' }).waitFor();
  await overview.getByRole('row', { name: '4 0 0 0 B 6 arriving' }).waitFor();
  await fetch(url('/cluster/rebalance/resume'), { method: 'POST' });
  await overview.getByRole('row', { name: /^4 6 \d [\d.]+ KiB ok$/ }).waitFor();

  await fetch(url('/cluster/rebalance/pause'), { method: 'POST' });
  await fetch(url('/keyspaces/users?shards=16'), { method: 'POST' });
  await overview.getByRole('heading', { name: '8 splits left' }).waitFor();
  assert.equal(await overview.locator('.ring .split').count(), 8);
});

test('the page of a cache shows its hits, misses and evictions as they change', { skip }, async (t) => {
  const send = (method, path, body) => fetch(`http://127.0.0.1:${port}${path}`, { method, body });
  await send('PUT', '/keyspaces/pages?maxBytes=2KiB&whenFull=evict-oldest');
  const page = await open(t, { path: '#keyspaces?keyspace=pages' });
  await page.getByText('When full, it evicts the keys with a ttl that were written longest ago.').waitFor();
  await page.getByText('Hits: 0. Misses: 0. Evictions: 0.').waitFor();
  for (const key of 'abcd') await send('PUT', `/ks/pages/kv/${key}?ttl=1h`, 'v'.repeat(600));
  for (const key of 'abcd') await send('GET', `/ks/pages/kv/${key}`);
  await page.getByText('Hits: 3 (75 % of reads). Misses: 1. Evictions: 1.').waitFor();
  await send('DELETE', '/keyspaces/pages');
});
