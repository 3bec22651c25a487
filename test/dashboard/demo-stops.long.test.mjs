// The dashboard of a demo while its nodes are removed and stopped, down to the last.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requireSoon } from '../lib/until.mjs';
import { open, port, press, skip, useDemo } from './browser.mjs';

useDemo();

/** `at` counts from 0. */
const ask = (at, action) =>
  fetch(`http://127.0.0.1:${port + at}/cluster/${action}`, { method: 'PUT', headers: { 'X-Kvorum-Dashboard': '1' } });

async function confirm(page, button, label = button) {
  await press(page, button);
  await page.getByRole('dialog').getByRole('button', { name: label }).click();
}

test('a second tab is told to wait while a node is added, and the advice has the grace time of the demo', {
  skip,
}, async (t) => {
  const tabs = [await open(t), await open(t)];
  for (const tab of tabs) await press(tab, 'Add a node');
  const buttons = tabs.map((tab) => tab.getByRole('dialog').getByRole('button', { name: 'Add a node' }));
  for (const button of buttons) await button.click({ trial: true });
  await Promise.all(buttons.map((button) => button.click()));
  const said = await Promise.all(tabs.map((tab) => tab.locator('.outcome p, dialog [role=alert]').textContent()));
  assert.deepEqual(said.sort(), ['A node was added.', 'another node is being added; wait until it has joined.']);
  await ask(0, 'kill?node=3');
  await tabs[0].getByText('becomes a voter in its place after deadNodeGraceMs (30 seconds)').waitFor();
  await ask(0, 'start?node=3');
});

test('the page of a node that removes itself shows no error of that node, and moves on', { skip }, async (t) => {
  const page = await open(t, { node: 3 });
  const texts = new Set();
  await page.exposeFunction('see', (text) => texts.add(text));
  await page.locator('.health.ok').waitFor({ timeout: 60_000 });
  await page.evaluate(() => {
    const see = () => globalThis.see(document.body.textContent);
    new MutationObserver(see).observe(document.body, { subtree: true, childList: true, characterData: true });
  });
  await confirm(page, 'Remove node 4', 'Remove');
  await page.waitForURL((url) => url.port !== String(port + 3), { timeout: 90_000 });
  const hasSaid = (pattern) => [...texts].some((text) => pattern.test(text));
  assert.deepEqual([/Node 4 was removed/, /after an error/, /Node 4 joining/].map(hasSaid), [true, false, false]);
});

test('the load says that deleted keys count as lost, and stops when its keyspace is dropped', { skip }, async (t) => {
  const send = async (method, path) => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { method });
    const text = await response.text();
    assert.ok(response.ok, text);
    return text;
  };
  const page = await open(t);
  assert.match(await page.getByRole('link', { name: 'queue', exact: true }).getAttribute('href'), /^#queues/);
  await press(page, 'Start load');
  await page
    .locator('.demo .figures div', { hasText: 'Read back' })
    .getByText(/^[1-9]/)
    .waitFor();
  const [first] = (await send('GET', '/ks/users/kv/?prefix=load/')).split('\n');
  await send('DELETE', `/ks/users/kv/${JSON.parse(first).key}`);
  await page.getByText('that somebody has deleted or changed also count as lost').waitFor();
  const refused = page.waitForResponse((response) => response.status() === 404 && response.url().includes('/load/'));
  await Promise.all([refused, send('DELETE', '/keyspaces/users')]);
  await page.locator('.demo').waitFor({ state: 'detached' });
  await send('PUT', '/keyspaces/users?shards=8');
  await page.getByRole('button', { name: 'Start load' }).waitFor();
});

test('the longest pause stays after Stop load, also after a double click', { skip }, async (t) => {
  const page = await open(t);
  const pause = page.locator('.demo .figures div', { hasText: 'Longest pause' }).locator('dd');
  await page.route('**/ks/users/kv/load/**', (route) => route.abort());
  await press(page, 'Start load');
  await pause.getByText(/^[2-9][\d.]* s$/).waitFor();
  await page.getByRole('button', { name: 'Stop load' }).dblclick({ delay: 125 });
  await page.getByRole('button', { name: 'Start load' }).click({ trial: true });
  assert.match(await pause.textContent(), /^([2-9]|\d\d)[\d.]* s$/);
});

test('if two nodes stop together, the page finds the third; after that, it says how to start them', {
  skip,
}, async (t) => {
  const page = await open(t);
  await page.locator('.badge.leader').waitFor();
  const visited = [];
  page.on('request', (request) => request.isNavigationRequest() && visited.push(Number(new URL(request.url()).port)));
  await Promise.all([1, 2].map((node) => ask(2, `stop?node=${node}`)));
  await requireSoon(() => visited.length > 0, 'another node', { timeoutMs: 30_000 });
  await page.locator('main:not(.outdated) .card.away').nth(1).waitFor();
  await ask(2, 'stop?node=3');
  await page.getByText('If all nodes are stopped: kvorum demo start. If the demo has ended: kvorum demo').waitFor();
  assert.deepEqual(visited, [port + 2]);
});
