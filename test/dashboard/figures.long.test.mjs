// A figure is right, or is marked as unknown or incomplete.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { connect } from 'kvorum/client';
import { script } from '../../packages/cli/dist/testing/demo-process.js';
import { checkLooks, newPage, open, port, skip, useDemo } from './browser.mjs';

useDemo();

const url = (path) => `http://127.0.0.1:${port}${path}`;
async function send(method, path, body) {
  const response = await fetch(url(path), { method, body, headers: { 'X-Kvorum-Dashboard': '1' } });
  const text = await response.text();
  assert.ok(response.ok, text);
  return text;
}
const figure = (page, name) => page.locator('.figures div', { hasText: name }).locator('dd');

test('each operation of a batch counts as a request', { skip }, async (t) => {
  const kv = await connect(`127.0.0.1:${port}`);
  t.after(() => kv.close());
  const page = await open(t);
  // The client sends them as a few batches. The demo's own samples are too few to reach this rate.
  let writes = Promise.resolve([]);
  const write = () => (writes = Promise.all(Array.from({ length: 2_000 }, (_, at) => kv.set(`batch/${at}`, 'v'))));
  const timer = setInterval(write, 1_000);
  try {
    await figure(page, 'Requests per second')
      .filter({ hasText: /^[12],\d{3}\b/ })
      .waitFor();
  } finally {
    clearInterval(timer);
    await writes;
  }
});

test('a full keyspace says what to do, and the timeline has its changes', { skip }, async (t) => {
  const name = 'akeyspacewithanamethatiswiderthanthescreenofaphone';
  await send('PUT', `/keyspaces/${name}`);
  await send('PUT', `/ks/${name}/kv/a`, 'v'.repeat(3_000));
  await send('POST', `/keyspaces/${name}?maxBytes=1KiB`);
  const page = await open(t, { path: '#keyspaces', width: 375 });
  const state = await page.getByRole('cell', { name: 'full', exact: true }).boundingBox();
  assert.ok(state.x + state.width <= 375);
  await page.getByText('kvorum keyspace create NAME --shards 16').waitFor();
  await checkLooks(page, 'full-list');
  await page.getByRole('link', { name }).click();
  await page.getByRole('heading', { name: `Keyspace ${name} full` }).waitFor();
  await page.getByText(`Raise the quota (kvorum keyspace alter ${name} --max-bytes SIZE)`).waitFor();
  await page.getByText('Commands').click();
  await page.getByText(`kvorum keyspace drop ${name}`).waitFor();
  await checkLooks(page, 'full');
  await send('DELETE', `/keyspaces/${name}`);
  await page.getByRole('link', { name: 'Timeline' }).click();
  for (const line of [`Created keyspace ${name}`, `Changed keyspace ${name} (maxBytes: `, `Dropped keyspace ${name}`])
    await page.getByText(line).waitFor();
});

test('the timeline says that it loads, that the filter hides all, and that it was cut', { skip }, async (t) => {
  const page = await newPage(t);
  const asked = new Promise((resolve) => page.route('**/cluster/history', resolve));
  await page.goto(url('/ui/#timeline'));
  await page.getByRole('checkbox').waitFor();
  await page.getByText('Loading …').waitFor();
  const lines = [{ atMs: Date.now(), level: 'info', message: 'split a shard', fields: {} }];
  const nodes = [{ nodeId: 2, startedMs: 1, droppedMs: Date.now(), samples: [], lines }];
  await page.route('**/cluster/history?*', (route) => route.fulfill({ json: { nodes } }));
  await (await asked).fulfill({ json: { nodes } });
  await page.getByText(/^Events before .* may be missing: node 2 had no room for all of them\.$/).waitFor();
  await page.getByRole('checkbox').check();
  await page.getByText('The filter hides all events.').waitFor();
});

test('the size of a shard whose only replica is stopped is unknown', { skip }, async (t) => {
  await send('PUT', '/keyspaces/single?replicas=1&shards=8');
  for (let at = 0; at < 40; at += 1) await send('PUT', `/ks/single/kv/${at}`, 'v');
  await send('PUT', '/cluster/kill?node=3');
  const page = await open(t);
  await figure(page, 'Keys').filter({ hasText: 'at least' }).waitFor();
  await checkLooks(page, 'incomplete-overview');
  await page
    .getByRole('row', { name: /^single .* at least \d+ at least / })
    .getByRole('link')
    .click();
  await page
    .getByRole('row', { name: /unknown unknown unknown no majority$/ })
    .first()
    .waitFor();
  await checkLooks(page, 'incomplete');
  await page.getByRole('link', { name: 'Timeline' }).click();
  await page.getByText('There is no answer from node 3, so events may be missing.').waitFor();
  await checkLooks(page, 'incomplete-timeline');
  const kvorum = async (...words) =>
    (await promisify(execFile)(process.execPath, [script, 'keyspace', ...words, '-e', `127.0.0.1:${port}`])).stdout;
  assert.match(await kvorum('list'), /^single +partly down .* at least \d+ +at least /m);
  assert.match(await kvorum('describe', 'single'), /no majority +unknown +unknown +unknown$/m);
});
