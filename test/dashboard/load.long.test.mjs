// The page of the busiest callers, prefixes and keys.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rightsOf } from '../../packages/client/dist/testing/guarded-node.js';
import { checkLooks, node, open, press, skip, useNode } from './browser.mjs';

useNode();

const PASSWORD = 'a long password';
const KEY = `orders/<b>${'long'.repeat(30)} ?#%`;

test('each user sees the callers, and only the keys that they may read', { skip }, async (t) => {
  const rights = rightsOf(t, node.clientAddress);
  await rights.enable();
  const shop = await rights.connect(await rights.addUser('shop', [{ access: 'readwrite', prefix: '' }]));
  for (const [user, grants, links] of [
    ['watcher', [], []],
    ['clerk', [{ access: 'read', prefix: 'orders/' }], ['orders/', KEY]],
  ]) {
    await rights.addUser(user, grants.concat({ ability: 'observe' }), PASSWORD);
    await Promise.all([shop.set(KEY, 'the order'), shop.set('secret/a', 'x'.repeat(5_000))]);
    const page = await open(t, { path: '#load' });
    await page.getByLabel('User', { exact: true }).fill(user);
    await page.getByLabel('Password').fill(PASSWORD);
    await press(page, 'Sign in');
    await page.getByRole('cell', { name: 'shop (token shop) at 127.0.0.1' }).waitFor();
    await page.getByText('that you may not read').nth(1).waitFor();
    assert.deepEqual(await page.getByRole('main').getByRole('link').allTextContents(), links);
    assert.doesNotMatch(await page.content(), /secret/);
    if (links.length === 0) continue;
    await checkLooks(page, 'load');
    await page.getByRole('link', { name: KEY }).click();
    await page.getByRole('heading', { name: KEY }).waitFor();
  }
});
