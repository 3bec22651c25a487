// The Keys page of the dashboard while others write, and a page without an answer: one node in this process, and a real
// browser. The tests with a browser are skipped without Debian's Chromium.
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { chromium } from 'playwright-core';
import { startNode } from 'kvorum';
import { merged } from '../../packages/dashboard/dist/entries.js';
import { snippetsOf } from '../../packages/dashboard/dist/snippets.js';

const executablePath = '/usr/bin/chromium';
const skip = existsSync(executablePath) ? false : 'Chromium is not installed';

let node;
let browser;
before(async () => {
  if (skip) return;
  node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  await node.ready();
  browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
});
after(async () => {
  await browser?.close();
  await node?.close();
});

async function open(t, query) {
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 } });
  const page = await context.newPage();
  const errors = [];
  page.on('pageerror', (error) => errors.push(error.message));
  t.after(async () => {
    await context.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(`http://${node.clientAddress}/ui/#keys?${query}`);
  return page;
}

const press = (page, name) => page.getByRole('button', { name, exact: true }).click();
const rows = (page) => page.locator('.rows button').allTextContents();

test('what was read again replaces that part of the list alone', () => {
  const entries = (names) => [...names].map((at) => ({ at }));
  const known = { entries: entries('bdfhj'), next: 'k' };
  assert.deepEqual(merged(known, 'd', { entries: entries('eg'), next: 'h' }), { entries: entries('beghj'), next: 'k' });
  assert.deepEqual(merged(known, 'a', { entries: entries('a'), next: undefined }), {
    entries: entries('a'),
    next: undefined,
  });
  assert.deepEqual(merged(known, 'k', { entries: entries('kl'), next: 'm' }), {
    entries: entries('bdfhjkl'),
    next: 'm',
  });
});

test('what is copied from a page with TLS uses TLS', () => {
  const snippets = snippetsOf('/kv/a', { protocol: 'https:', host: 'localhost:9000' });
  for (const text of Object.values(snippets)) assert.match(text, /[ ']https:\/\/localhost:9000/);
});

test('folders: with the keyboard, by their names, and without reading what is in them', { skip }, async (t) => {
  const odd = ['a', 'a-b', 'a/b/c', 'a/b/d', 'a/e', 'é/1', '<b>/1', 'line\nbreak/1', '../1', '%2f&#/1'];
  for (const name of odd) await node.set(`tree/${name}`, '');
  // What is after `tree/` is no text.
  await node.set(Buffer.from('tree/\xff/1', 'latin1'), '');
  const many = Array.from({ length: 3_000 }, (_, at) => `tree/many/${at}`);
  while (many.length > 0) await Promise.all(many.splice(0, 500).map((name) => node.set(name, '')));

  const page = await open(t, 'prefix=tree/');
  await page.getByRole('button', { name: 'tree/a', exact: true }).waitFor();
  let readBytes = 0;
  page.on('response', async (response) => {
    if (response.url().includes('&start=')) readBytes += (await response.body().catch(() => '')).length;
  });
  await press(page, 'Folders');
  await page.getByRole('button', { name: 'many/', exact: true }).waitFor();
  assert.deepEqual(await rows(page), [
    ...['%2f&#/', '../', '<b>/', 'a', 'a-b', 'a/', '"line\\nbreak/"', 'many/', 'é/', 'base64:dHJlZS//LzE='],
  ]);
  assert.ok(readBytes < 20_000, `${readBytes} bytes were read`);
  for (const [name, inside] of [
    ['%2f&#/', '1'],
    ['../', '1'],
    ['"line\\nbreak/"', '1'],
  ]) {
    await press(page, name);
    await page.getByRole('button', { name: inside, exact: true }).waitFor();
    await page.getByRole('navigation', { name: 'Folders' }).getByRole('link', { name: 'tree/' }).click();
  }

  await page.getByRole('button', { name: 'a-b', exact: true }).waitFor();
  await page.getByRole('region', { name: 'List of keys' }).focus();
  for (let row = 0; row < 6; row += 1) await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'b/', exact: true }).waitFor();
  for (const key of ['End', 'Enter']) await page.keyboard.press(key);
  await page.getByRole('heading', { name: 'tree/a/e' }).waitFor();
  await page.reload();
  await page.getByRole('button', { name: 'b/', exact: true }).waitFor();
  assert.deepEqual(await rows(page), ['b/', 'e']);
  await page.goBack();
  await page.goBack();
  await page.getByRole('button', { name: 'a-b', exact: true }).waitFor();
});

test('what others write appears, but nothing replaces what is being edited', { skip }, async (t) => {
  await node.set('live/a', 'one');
  await node.set('live/b', Uint8Array.of(0, 255));
  const page = await open(t, 'prefix=live/&key=/kv/live/a');
  const value = page.getByRole('textbox', { name: 'Value' });
  const row = (name) => page.locator('.rows li').filter({ hasText: name });
  await row('live/b').waitFor();
  await page.getByText('version 1').waitFor();
  await page.getByText('History').click();
  await node.set('live/a', 'two');
  await node.set('live/aa', '');
  await page.getByText('version 2').waitFor();
  assert.equal(await value.inputValue(), 'two');
  await page
    .getByRole('button', { name: /^Edit this version/ })
    .nth(1)
    .waitFor();
  await row('live/aa').getByText('new').waitFor();
  await row('live/a').getByText('changed').waitFor();

  await value.fill('typed');
  await node.set('live/a', 'three');
  await node.delete('live/aa');
  await row('live/aa').waitFor({ state: 'detached' });
  assert.equal(await value.inputValue(), 'typed');
  await press(page, 'Save');
  await page.getByRole('alert').getByText('Somebody else has changed this key').waitFor();

  await press(page, 'live/b');
  await page.getByText('000000  00 ff').waitFor();
  await node.set('live/b', 'text');
  await page.getByText('version 2').waitFor();
  await page.getByText('History').click();
  await page
    .getByRole('button', { name: /^Edit this version/ })
    .last()
    .click();
  await page.getByText('000000  00 ff').waitFor();
  await press(page, 'Save');
  await page.getByText('version 3').waitFor();
  assert.deepEqual([...(await node.get('live/b')).value], [0, 255]);
});

test('while thousands of keys change, the list is read once a second', { skip }, async (t) => {
  await node.set('busy/0', '');
  const page = await open(t, 'prefix=busy/');
  await page.getByRole('button', { name: 'busy/0', exact: true }).waitFor();
  let reads = 0;
  page.on('request', (request) => (reads += Number(request.url().includes('&start='))));
  const beganMs = performance.now();
  let written = 0;
  while (performance.now() - beganMs < 3_000) {
    await Promise.all(Array.from({ length: 200 }, () => node.set(`busy/${(written += 1) % 5_000}`, '')));
  }
  const seconds = (performance.now() - beganMs) / 1_000;
  t.diagnostic(`${reads} reads during ${written} writes in ${seconds.toFixed(1)} s`);
  assert.ok(reads >= 1 && reads <= seconds + 1, `${reads} reads in ${seconds} s`);
});

test('a value is read again after a failure; the history ends its old watch', { skip }, async (t) => {
  await node.set('again', 'one');
  const page = await open(t, 'key=/kv/again');
  await page.getByText('version 1').waitFor();
  await page.route('**/kv/again?watch**', () => undefined);
  const isWatch = (request) => request.url().includes('/kv/again?watch');
  const watch = page.waitForRequest(isWatch);
  await page.getByText('History').click();
  await watch;
  const closed = page.waitForEvent('requestfailed', isWatch);
  await page.route('**/kv/again', (route) => route.abort(), { times: 1 });
  const failed = page.waitForEvent('requestfailed', (request) => !isWatch(request));
  await node.set('again', 'two');
  await failed;
  await page.getByText('version 2').waitFor();
  await closed;
});

test('a key whose first read fails is loaded later', { skip }, async (t) => {
  await node.set('late', 'one');
  const page = await open(t, 'prefix=late');
  await page.route('**/kv/late', (route) => route.fulfill({ status: 503, body: 'no quorum' }));
  await press(page, 'late');
  await page.getByText('no quorum').waitFor();
  await page.unroute('**/kv/late');
  await page.getByText('version 1').waitFor();
  assert.equal(await page.getByText('no quorum').count(), 0);
});

test('a saved value is no draft any more, even if it cannot be read', { skip }, async (t) => {
  const page = await open(t, 'key=/kv/unread');
  const value = page.getByRole('textbox', { name: 'Value' });
  await value.fill('mine');
  // The PUT has a query.
  await page.route('**/kv/unread', (route) => route.abort());
  await press(page, 'Save');
  await page.getByText('version 1').waitFor();
  await node.set('unread', 'theirs');
  await page.unroute('**/kv/unread');
  await page.getByText('version 2').waitFor();
  assert.equal(await value.inputValue(), 'theirs');
});

test('what is typed during a save does not replace a newer version unseen', { skip }, async (t) => {
  const page = await open(t, 'key=/kv/race');
  const value = page.getByRole('textbox', { name: 'Value' });
  await value.fill('mine');
  const answerLate = async (route) => {
    const response = await route.fetch();
    await node.set('race', 'theirs');
    await value.fill('mine, and more');
    await route.fulfill({ response });
  };
  await page.route(/kv\/race\?ttl/, answerLate, { times: 1 });
  await press(page, 'Save');
  await page.getByText(/version \d/).waitFor();
  await press(page, 'Save');
  await page.getByRole('alert').getByText('−theirs').waitFor();
});

test('a deleted value is found in the history of its name, and stored again', { skip }, async (t) => {
  await node.set('gone', 'one');
  await node.delete('gone');
  const page = await open(t, 'key=/kv/gone');
  await page.getByText('History').click();
  // The next sign of progress would come after ten seconds.
  await page.getByRole('button', { name: /^Edit this version/ }).click({ timeout: 8_000 });
  await press(page, 'Save');
  await page.getByText('version 1').waitFor();
  assert.equal((await node.get('gone')).text(), 'one');
});

test('a page whose node has stopped says so at once, and nothing about the health of the cluster', {
  skip,
}, async (t) => {
  const page = await open(t, '');
  await page.getByRole('link', { name: 'Overview' }).click();
  await page.locator('.health').waitFor();
  await node.close();
  const stoppedMs = performance.now();
  await page.getByText('Below is the last known state.').waitFor();
  assert.ok(performance.now() - stoppedMs < 3_000);
  assert.equal(await page.locator('.health').isVisible(), false);
});
