// When the page moves to another node, and when it stays. The other nodes exist only as answers of the test.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requireSoon } from '../lib/until.mjs';
import { newPage, node, press, skip, useNode } from './browser.mjs';
import { openThreeNodes } from './three-nodes.mjs';

useNode();

const SOON = { timeoutMs: 30_000 };
const SECOND = 'http://node2.test:2379';
const THIRD = 'http://node3.test:2379';

/** `fail` cuts the page off from its node. `probes` counts the questions to node 2. */
async function openCluster(t, path = '') {
  const { page, members } = await openThreeNodes(t);
  const seen = { probes: 0 };
  await page.route(/node[23]\.test/, (route) => {
    if (route.request().url() === `${SECOND}/livez`) seen.probes += 1;
    return route.fulfill({ body: 'another node' });
  });
  for (const [at, url] of [SECOND, THIRD].entries()) members[at + 1].clientAddress = new URL(url).host;
  await page.locator('.card').getByText('node3.test').waitFor();
  await page.evaluate((hash) => (location.hash = hash), path);
  const fail = () => page.route('**/cluster/live', (route) => route.abort());
  const requireStay = async () => {
    await page.getByRole('link', { name: 'Open another node' }).waitFor();
    const { probes } = seen;
    await requireSoon(() => seen.probes > probes, 'the next search', SOON);
    assert.equal(new URL(page.url()).host, node.clientAddress);
  };
  return { page, members, fail, requireStay };
}

test('the page does not move to a node that answers only while it stops, or that is leaving', { skip }, async (t) => {
  for (const how of ['stops', 'leaves']) {
    const { page, members, fail } = await openCluster(t);
    let asked = 0;
    await page.route(`${SECOND}/livez`, (route) => (how === 'stops' && asked++ > 0 ? route.abort() : route.fallback()));
    // Node 2 is found first.
    await page.route(`${THIRD}/livez`, (route) => route.abort(), { times: 1 });
    if (how === 'leaves') {
      members[1].state = 'leaving';
      await page.getByText('Its removal is pending').waitFor();
    }
    await fail();
    await page.waitForURL(/\.test/);
    assert.equal(new URL(page.url()).origin, THIRD, how);
  }
});

test('the page stays while New key has text, and moves once the dialog is closed', { skip }, async (t) => {
  const { page, fail, requireStay } = await openCluster(t, 'keys');
  await press(page, 'New key');
  await page.getByRole('dialog').getByLabel('Value').fill('typed');
  await fail();
  await requireStay();
  assert.equal(await page.getByRole('dialog').getByLabel('Value').inputValue(), 'typed');
  await press(page, 'Cancel');
  await page.waitForURL(/\.test:2379\/ui\/#keys/);
});

test('the page stays while an import runs and while it shows the outcome, and then moves', { skip }, async (t) => {
  const { page, fail, requireStay } = await openCluster(t, 'keys');
  const held = [];
  await page.route('**/*', (route) => (route.request().method() === 'GET' ? route.fallback() : void held.push(route)));
  await press(page, 'Import');
  const dialog = page.getByRole('dialog');
  const file = { name: 'keys.jsonl', mimeType: 'text/plain', buffer: Buffer.from('{"key":"a","value":"1"}\n') };
  await dialog.locator('[type=file]').setInputFiles(file);
  await dialog.getByRole('button', { name: 'Import' }).click();
  const write = await requireSoon(() => held[0], 'the first write', SOON);
  await fail();
  await requireStay();
  await write.abort();
  await dialog.getByRole('alert').waitFor();
  await requireStay();
  await page.keyboard.press('Escape');
  await page.waitForURL(/\.test:2379\/ui\/#keys/);
});

test('the page stays while a dialog without text shows an outcome', { skip }, async (t) => {
  const { page, fail, requireStay } = await openCluster(t);
  await page.route('**/cluster/remove?*', (route) => route.abort());
  await press(page, 'Remove node 3');
  await press(page, 'Remove');
  await page.getByRole('dialog').getByText('It is not known whether').waitFor();
  await fail();
  await requireStay();
  await press(page, 'Cancel');
  await page.waitForURL(/\.test/);
});

test('the new page says from where it has moved, and shows no other text of its address', { skip }, async (t) => {
  const page = await newPage(t);
  const saidAt = async (hash) => {
    await page.goto('about:blank');
    await page.goto(`http://${node.clientAddress}/ui/${hash}`);
    await page.locator('header').waitFor();
    return (await page.locator('.outcome').allTextContents()).join();
  };
  assert.match(await saidAt('#keys?moved=2-killed'), /^Node 2 was killed, so this page has moved from there to 127/);
  assert.equal(new URL(page.url()).hash, '#keys');
  assert.match(await saidAt('#?moved=2'), /^Node 2 did not answer, so/);
  await press(page, 'Dismiss');
  await page.locator('.outcome').waitFor({ state: 'detached' });
  for (const hash of ['#?moved=2-hacked', '#?moved=call+us']) assert.equal(await saidAt(hash), '');
});
