// An edit changes only what the user typed, and the open key is current or says that it is not.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rightsOf } from '../../packages/client/dist/testing/guarded-node.js';
import { checkLooks, node, openKeys, press, skip, useNode } from './browser.mjs';

useNode();

const valueOf = (page) => page.getByRole('textbox', { name: 'Value' });
const timeOf = (page) => page.getByRole('textbox', { name: 'Time' });
const expiryOf = (page) => page.getByRole('combobox', { name: 'Expires' });
const headerOf = async (key, name) =>
  (await fetch(`http://${node.clientAddress}/kv/${key}`)).headers.get(`X-Kvorum-${name}`);

async function edit(t, key, value, options) {
  await node.set(key, value, options);
  const page = await openKeys(t, `prefix=${key}&key=/kv/${key}`);
  await page.getByText('version 1').waitFor();
  return page;
}

async function save(page, button, version) {
  await press(page, button);
  await page.getByText(`version ${version},`).waitFor();
}

test('Format JSON and a typed character change nothing else', { skip }, async (t) => {
  const json = '{"b":19.90,"2":1e400,"1":12345678.123456789,"b":"\\u00e9","c":[]}';
  const page = await edit(t, 'json', json);
  await page.locator('.rows').getByText('19.90').waitFor();
  await press(page, 'Format JSON');
  assert.match(await valueOf(page).inputValue(), /^\{\n {2}"b": 19\.90,\n/);
  await valueOf(page).press('Control+End');
  await page.keyboard.type(' ');
  await save(page, 'Save', 2);
  assert.equal((await node.get('json')).text().replace(/\s/g, ''), json);
});

test('line ends stay outside of what was typed', { skip }, async (t) => {
  const page = await edit(t, 'lines', 'a\r\nb\nc\rd\n\r\ne');
  await valueOf(page).press('Control+Home');
  for (const key of ['ArrowDown', 'x', 'Enter', 'y', 'Control+End', 'ArrowUp', 'Backspace', 'z'])
    await page.keyboard.press(key);
  await save(page, 'Save', 2);
  assert.equal((await node.get('lines')).text(), 'a\r\nx\r\nyb\nc\rdz\r\ne');
});

test('a conflict shows a changed expiry, and Save mine does what the form says', { skip }, async (t) => {
  for (const [key, mine, theirs, shown, kind, ttlMs] of [
    ['gained', undefined, '20s', /now expires in \d+ s/, 'never', /^null$/],
    ['lost', '1h', undefined, /now never expires/, 'ttl', /^35\d{5}$/],
    ['shorter', '1h', '20s', /now expires in \d+ s/, 'ttl', /^35\d{5}$/],
  ]) {
    const page = await edit(t, key, 'old', { ttl: mine });
    await valueOf(page).fill('mine');
    await node.set(key, 'old', { ttl: theirs });
    await press(page, 'Save');
    await page.locator('.conflict').getByText(shown).waitFor();
    assert.equal(await expiryOf(page).inputValue(), kind);
    await save(page, 'Save mine', 3);
    assert.match(String(await headerOf(key, 'Ttl-Ms')), ttlMs);
  }
});

test('a key that expires during an edit gets no expiry that the user has not chosen', { skip }, async (t) => {
  const page = await edit(t, 'brief', 'old');
  await node.set('brief', 'old', { ttl: '4s' });
  await page.getByText('version 2').waitFor();
  await valueOf(page).fill('mine');
  await page.getByText('The key has changed or gone').waitFor();
  await press(page, 'Save');
  await page.getByText('This key has expired').waitFor();
  await press(page, 'Save mine');
  await page.getByText('Enter a time with its unit').waitFor();
  assert.equal(await node.get('brief'), undefined);
  await timeOf(page).fill('never');
  await save(page, 'Save mine', 1);
  assert.equal(await headerOf('brief', 'Ttl-Ms'), null);
});

test('a key whose lease ends during an edit is not saved without one', { skip }, async (t) => {
  const lease = await node.lease({ ttl: '1m' });
  const page = await edit(t, 'leased', 'old', { lease });
  await valueOf(page).fill('mine');
  await lease.revoke();
  for (const button of ['Save', 'Save mine']) await press(page, button);
  await page.getByText('There is no such lease').waitFor();
  for (const text of ['', '0']) {
    await page.getByRole('combobox', { name: 'Lease' }).fill(text);
    await press(page, 'Save mine');
    await page.getByText('Enter a lease ID').waitFor();
  }
  assert.equal(await node.get('leased'), undefined);
});

test('text typed during a save keeps the expiry that the save has set', { skip }, async (t) => {
  const page = await edit(t, 'typed', 'old');
  await expiryOf(page).selectOption('ttl');
  await timeOf(page).fill('1h');
  await page.route(
    /typed\?ttl/,
    (route) =>
      valueOf(page)
        .fill('more')
        .then(() => route.continue()),
    { times: 1 },
  );
  await press(page, 'Save');
  await page.getByText(/version 2, 3 B, expires in/).waitFor();
  assert.equal(await expiryOf(page).inputValue(), 'keep');
  await save(page, 'Save', 3);
  assert.match(await headerOf('typed', 'Ttl-Ms'), /^35\d{5}$/);
});

test('the history shows where versions differ, and asks before it replaces a draft', { skip }, async (t) => {
  const long = (word) => `${'start '.repeat(100)}${word}${' end'.repeat(100)}`;
  const page = await edit(t, 'long', long('first'));
  await node.set('long', long('second'));
  await page.getByText('version 2').waitFor();
  await page.getByText('History').click();
  await valueOf(page).fill('draft');
  await page.locator('.lines li', { hasText: 'second' }).waitFor();
  for (const [answer, expected] of [
    ['dismiss', 'draft'],
    ['accept', long('first')],
  ]) {
    page.once('dialog', (dialog) => void dialog[answer]());
    await page.locator('.lines li', { hasText: 'first' }).getByRole('button').click();
    assert.equal(await valueOf(page).inputValue(), expected);
  }
  await checkLooks(page, 'history');
});

test('live changes have times, label binary values, and show a space at the end of a name', { skip }, async (t) => {
  const page = await openKeys(t, 'prefix=live/');
  await Promise.all([page.waitForResponse(/&watch$/), press(page, 'Live changes')]);
  await node.set('live/a ', Uint8Array.of(0, 255));
  await page.getByText(/\d\d:\d\d:\d\d ?put "live\/a " base64:AP8=$/).waitFor();
  await page.getByText('keeps the latest 100').waitFor();
  await checkLooks(page, 'changes');
  await page.getByRole('link', { name: '"live/a "' }).click();
  await page.getByRole('heading', { name: '"live/a "' }).waitFor();
});

test('a value that cannot be read again is marked until it can', { skip }, async (t) => {
  const page = await edit(t, 'stale', 'old');
  await page.route('**/kv/stale', (route) => route.abort());
  const mark = page.locator('.key').getByText('This is not up to date');
  await mark.waitFor();
  await page.unroute('**/kv/stale');
  await mark.waitFor({ state: 'detached' });
});

test('a node’s copy of a key follows its changes and its deletion', { skip }, async (t) => {
  const page = await openKeys(t, 'copy=local&key=/kv/copy');
  await node.set('copy', 'old');
  await page.locator('.key pre').getByText('old').waitFor();
  await node.delete('copy');
  await page.getByText('It does not have this key').waitFor();
  assert.equal(await page.locator('.key pre').count(), 0);
});

// This test turns rights on, so it is the last.
test('a key whose right is revoked is hidden and no longer read; its draft waits', { skip }, async (t) => {
  await node.set('secret', 'old');
  const rights = rightsOf(t, node.clientAddress);
  await rights.enable();
  const grants = ['secret', 'other'].map((key) => ({ access: 'readwrite', key }));
  await rights.addUser('ann', grants, 'a long password');
  const page = await openKeys(t, 'key=/kv/secret');
  await page.getByLabel('User', { exact: true }).fill('ann');
  await page.getByLabel('Password').fill('a long password');
  await press(page, 'Sign in');
  await valueOf(page).fill('draft');
  await rights.post('roles/ann/revoke', grants[0]);
  await page.getByText('You may not read the key secret').waitFor();
  assert.equal(await valueOf(page).count(), 0);
  const urls = [];
  page.on('request', (request) => urls.push(request.url()));
  await page.waitForResponse('**/auth/me');
  await page.waitForResponse('**/auth/me');
  assert.doesNotMatch(urls.join(), /secret/);
  await rights.post('roles/ann/grant', grants[0]);
  assert.equal(await valueOf(page).inputValue(), 'draft');
});
