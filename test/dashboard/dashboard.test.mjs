// The dashboard in a real browser, with a demo of three nodes. Skipped without Debian's Chromium.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { chromium } from 'playwright-core';
import { connect } from 'kvorum/client';
import { scrollKeys } from '../../bench/lib/scroll-keys.mjs';
import { signalGroup, startDemo } from '../../packages/cli/dist/testing/demo-process.js';
import { freePorts } from '../../packages/server/dist/testing/free-ports.js';
import { root } from '../../scripts/lib/root.mjs';

const executablePath = '/usr/bin/chromium';
const skip = existsSync(executablePath) ? false : 'Chromium is not installed';
const folder = mkdtempSync(join(tmpdir(), 'kvorum-dashboard-'));
/** Time for steps that wait for an election, a start or a join. */
const patienceMs = 30_000;

let demo;
let browser;
let port;
before(async () => {
  if (skip) return;
  [port] = await freePorts(12);
  const ports = ['--port', port, '--peer-port', port + 4, '--gossip-port', port + 8].map(String);
  demo = startDemo({ after: () => undefined }, ['--dir', join(folder, 'demo'), ...ports]);
  await demo.printed(/Dashboard: http:\S+\/ui\n/);
  browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
});
after(async () => {
  await browser?.close();
  if (demo !== undefined) signalGroup(demo.pid, 'SIGKILL');
  await demo?.ended;
  rmSync(folder, { recursive: true, force: true });
});

/** Opens the dashboard of a node in a new window. Any error in it fails the test. */
async function open(t, { node = 0, path = '', width = 1280, colorScheme = 'light' } = {}) {
  const context = await browser.newContext({ viewport: { width, height: 900 }, colorScheme, reducedMotion: 'reduce' });
  const page = await context.newPage();
  page.setDefaultTimeout(patienceMs);
  const errors = [];
  page.on('pageerror', (error) => errors.push(error.message));
  t.after(async () => {
    await context.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(`http://127.0.0.1:${port + node}/ui/${path}`);
  return page;
}

const card = (page, node) => page.locator('article').filter({ hasText: `Node ${node} ` });
const press = (page, name) => page.getByRole('button', { name, exact: true }).click();

async function termOf(node) {
  const { shards } = await (await fetch(`http://127.0.0.1:${port + node - 1}/health`)).json();
  return shards.find(({ keyspace }) => keyspace === 'default').term;
}

async function act(page, name, node) {
  await press(page, `${name} node ${node}`);
  await page.getByRole('dialog').getByRole('button', { name }).click();
}

test('scripts and styles have at most 120 KB when compressed', () => {
  const files = readdirSync(join(root, 'lib/ui')).filter((name) => /\.(js|css)$/.test(name));
  const sizes = files.map((name) => gzipSync(readFileSync(join(root, 'lib/ui', name))).length);
  assert.ok(sizes.length >= 2);
  const bytes = sizes.reduce((sum, size) => sum + size);
  assert.ok(bytes <= 120_000, `${bytes} bytes`);
});

test('the leader is killed, restarted, and becomes leader again', { skip }, async (t) => {
  const page = await open(t);
  const title = await page.locator('h2', { has: page.locator('.badge.leader') }).textContent();
  const leader = Number(/Node (\d)/.exec(title)?.[1]);
  // Not the node that serves this page: the next test covers that.
  const other = (leader % 3) + 1;
  await page.goto(`http://127.0.0.1:${port + other - 1}/ui/`);
  const termBefore = await termOf(other);
  await press(page, `Kill node ${leader}`);
  const said = await page.getByRole('dialog').textContent();
  assert.match(said, /ends at once, as in a crash\. Another node is elected leader\. 2 of 3 voters are left/);
  await page.getByRole('dialog').getByRole('button', { name: 'Kill' }).click();
  const killedMs = performance.now();
  await card(page, leader).getByText('not answering').first().waitFor();
  await page.locator('.badge.leader').waitFor();
  assert.ok(performance.now() - killedMs < 5_000, `${performance.now() - killedMs} ms until another one led`);
  await page.getByRole('link', { name: 'Timeline' }).click();
  await page.waitForFunction((term) => {
    const elections = [...document.body.innerText.matchAll(/role changed\s+role: leader, leader: \d, term: (\d+)/g)];
    return elections.some((found) => Number(found[1]) > term);
  }, termBefore);
  await page.getByRole('link', { name: 'Overview' }).click();

  // Stopping another node would stop all writes, so this must be confirmed.
  const last = [1, 2, 3].find((node) => node !== leader && node !== other);
  await press(page, `Stop node ${last}`);
  const dialog = page.getByRole('dialog');
  assert.match(await dialog.textContent(), /1 of 3 voters is left, and 2 are needed: the cluster stops working/);
  assert.ok(await dialog.getByRole('button', { name: 'Stop' }).isDisabled());
  await dialog.getByRole('textbox').fill(`node ${last}`);
  assert.ok(await dialog.getByRole('button', { name: 'Stop' }).isEnabled());
  await dialog.getByRole('button', { name: 'Cancel' }).click();

  await act(page, 'Start', leader);
  await card(page, leader).getByText('follower').waitFor();
  await act(page, 'Make leader', leader);
  await card(page, leader).locator('.badge.leader').waitFor();
});

test('a page continues at another node when its own is killed; a fourth node joins', { skip }, async (t) => {
  const page = await open(t);
  await act(page, 'Kill', 1);
  await page.waitForURL((address) => address.port !== String(port));
  await act(page, 'Start', 1);
  await card(page, 1).getByText('follower').waitFor();
  await press(page, 'Add a node');
  await page.getByRole('dialog').getByRole('button', { name: 'Add a node' }).click();
  await card(page, 4).waitFor();
});

test('on Kubernetes, the dialog says that the pod comes back, and Remove sends retire', { skip }, async (t) => {
  const page = await open(t);
  const actions = ['stop', 'kill', 'add', 'retire'];
  await page.route('**/cluster/runner', (route) => route.fulfill({ json: { runner: 'kubernetes', actions } }));
  const retired = new Promise((resolve) => {
    void page.route('**/cluster/retire?*', async (route) => {
      resolve([route.request().method(), new URL(route.request().url()).search]);
      await route.fulfill({ json: {} });
    });
  });
  await page.reload();
  await press(page, 'Kill node 2');
  assert.match(await page.getByRole('dialog').textContent(), /as in a crash\. Kubernetes starts its pod again\./);
  await page.getByRole('dialog').getByRole('button', { name: 'Cancel' }).click();
  await act(page, 'Remove', 3);
  assert.deepEqual(await retired, ['PUT', '?node=3']);
});

test('a key is written in one page, changed by two people, read by a program, and restored', { skip }, async (t) => {
  const path = `#keys?${new URLSearchParams({ key: '/kv/shop/name' })}`;
  const [ann, bob] = [await open(t, { path }), await open(t, { path, node: 1 })];
  const value = (page) => page.getByRole('textbox', { name: 'Value' });
  await value(ann).fill('first\nsecond');
  await press(ann, 'Save');
  await ann.getByText('version 1').waitFor();
  await bob.reload();
  await value(bob).fill('first\nchanged by bob');
  await value(ann).fill('first\nchanged by ann');
  await press(bob, 'Save');
  await bob.getByText('version 2').waitFor();
  await press(ann, 'Save');
  const diff = await ann.getByRole('alert').locator('pre').textContent();
  assert.equal(diff, ' first\n−changed by bob\n+changed by ann\n');
  await press(ann, 'Save mine');
  await ann.getByText('version 3').waitFor();
  const kv = await connect(`127.0.0.1:${port + 2}`);
  t.after(() => kv.close());
  assert.equal((await kv.get('shop/name')).text(), 'first\nchanged by ann');
  await ann.getByText('History').click();
  await ann
    .getByRole('button', { name: /^Edit this version/ })
    .last()
    .click();
  assert.equal(await value(ann).inputValue(), 'first\nsecond');
});

test('the list of keys waits for the cluster, and the header shows when no node answers', { skip }, async (t) => {
  const kv = await connect(`127.0.0.1:${port + 1}`);
  t.after(() => kv.close());
  await kv.set('back/again', '');
  const page = await open(t, { path: '#timeline' });
  let answer;
  const isHeld = new Promise((resolve) => (answer = resolve));
  await page.route('**/kv/?**', (route) => isHeld.then(() => route.fulfill({ status: 503, body: 'no quorum' })));
  await page.goto(`http://127.0.0.1:${port}/ui/#keys?prefix=back/`);
  await page.getByText('Loading …').waitFor();
  answer();
  await page.getByText('no quorum').waitFor();
  await page.unroute('**/kv/?**');
  await page.getByText('1 key', { exact: true }).waitFor();
  await page.route('**/cluster/live', (route) => route.abort());
  await page.reload();
  await page.getByRole('banner').getByText('no answer').waitFor();
});

test('a value is shown as JSON and as bytes without a change; the copied commands work', { skip }, async (t) => {
  const kv = await connect(`127.0.0.1:${port + 1}`);
  t.after(() => kv.close());
  // A name that looks like an option.
  await kv.set('-view/json', '{"a":[1]}');
  const page = await open(t, { path: '#keys?key=/kv/-view/json' });
  const value = page.getByRole('textbox', { name: 'Value' });
  await press(page, 'Format JSON');
  assert.equal(await value.inputValue(), '{\n  "a": [\n    1\n  ]\n}');
  assert.ok(await page.getByRole('button', { name: 'Save' }).isDisabled());
  await press(page, 'Hex');
  await page.getByText('000000  7b 22 61 22').waitFor();
  await page.getByText('In a shell or program').click();
  await page.context().grantPermissions(['clipboard-read']);
  const copy = async (name) => {
    await press(page, `Copy ${name}`);
    await page.getByRole('button', { name: 'Copied' }).waitFor();
    return page.evaluate(() => navigator.clipboard.readText());
  };
  const run = (command, ...args) => promisify(execFile)(command, args, { cwd: root });
  assert.match(await copy('curl'), /^curl http:\S+\/kv\/-view\/json$/);
  await page.getByRole('button', { name: 'Copy curl' }).waitFor();
  assert.equal((await run('sh', '-c', await copy('CLI'))).stdout.trim(), '{"a":[1]}');
  const program = await run(process.execPath, '--input-type=module', '--eval', await copy('TypeScript'));
  assert.equal(program.stdout, '{"a":[1]}\n');
  await press(page, 'Format JSON');
  await value.fill('no JSON');
  await press(page, 'Save');
  await page.getByText('version 2').waitFor();
  assert.equal(await value.inputValue(), 'no JSON');
});

test('live changes: the newest hundred of many', { skip }, async (t) => {
  const kv = await connect(`127.0.0.1:${port + 1}`);
  t.after(() => kv.close());
  const page = await open(t, { path: '#keys?prefix=live/' });
  const watch = page.waitForResponse(/&watch$/);
  await press(page, 'Live changes');
  await watch;
  await Promise.all(Array.from({ length: 500 }, (_, at) => kv.set(`live/${at}`, '')));
  await kv.set('live/last', 'value');
  const lines = page.locator('.lines li');
  await lines.first().getByText('put live/last value').waitFor();
  assert.equal(await lines.count(), 100);
});

test('a key expires as somebody has chosen; an edit keeps that; a wrong time is explained', { skip }, async (t) => {
  const kv = await connect(`127.0.0.1:${port + 1}`);
  t.after(() => kv.close());
  await kv.set('expires', 'one', { ttl: 3_600_000 });
  const lease = await kv.lease({ ttl: 60_000 });
  const page = await open(t, { path: '#keys?key=/kv/expires' });
  const key = page.locator('.key');
  const choose = (label) => page.getByRole('combobox', { name: 'Expires' }).selectOption({ label });
  await key.getByText(/expires in 59 min$/).waitFor();
  await page.getByRole('textbox', { name: 'Value' }).fill('two');
  await press(page, 'Save');
  await key.getByText(/version 2, 3 B, expires in 59 min$/).waitFor();

  await choose('after a time');
  await page.getByRole('textbox', { name: 'Time' }).fill('30');
  await press(page, 'Save');
  await page.getByRole('alert').getByText('Enter a time with its unit').waitFor();
  await page.getByRole('textbox', { name: 'Time' }).fill('2h');
  await press(page, 'Save');
  await key.getByText(/version 3, 3 B, expires in 1 h 59 min$/).waitFor();

  await choose('with a lease');
  await page.getByRole('combobox', { name: 'Lease' }).fill('1');
  await press(page, 'Save');
  await page.getByRole('alert').getByText('There is no such lease').waitFor();
  await page.getByRole('combobox', { name: 'Lease' }).fill(String(lease.id));
  await press(page, 'Save');
  await key.getByText(`expires with lease ${lease.id} in`).waitFor();

  await choose('never');
  await press(page, 'Save');
  await key.getByText(/version 5, 3 B$/).waitFor();
  await lease.revoke();
  assert.equal((await kv.get('expires')).text(), 'two');

  await choose('after a time');
  await page.getByRole('textbox', { name: 'Time' }).fill('1s');
  await press(page, 'Save');
  await key.getByText('There is no such key yet').waitFor();
});

test('what was typed stays while another key is open', { skip }, async (t) => {
  const kv = await connect(`127.0.0.1:${port + 1}`);
  t.after(() => kv.close());
  for (const name of ['draft/a', 'draft/b']) await kv.set(name, name);
  const page = await open(t, { path: '#keys?prefix=draft/' });
  const value = page.getByRole('textbox', { name: 'Value' });
  await press(page, 'draft/a');
  await value.fill('typed');
  await press(page, 'draft/b');
  await page.getByRole('heading', { name: 'draft/b' }).waitFor();
  await kv.set('draft/a', 'theirs');
  await page.goBack();
  await page.getByRole('heading', { name: 'draft/a' }).waitFor();
  assert.equal(await value.inputValue(), 'typed');
  await press(page, 'Save');
  await page.getByRole('alert').getByText('Somebody else has changed this key').waitFor();
  await press(page, 'Take theirs');
  await page.getByText('version 2').waitFor();
  assert.equal(await value.inputValue(), 'theirs');
});

test('a value that was saved after another key was opened is no draft any more', { skip }, async (t) => {
  const kv = await connect(`127.0.0.1:${port + 1}`);
  t.after(() => kv.close());
  for (const name of ['slow/a', 'slow/b']) await kv.set(name, name);
  const page = await open(t, { path: '#keys?prefix=slow/' });
  const value = page.getByRole('textbox', { name: 'Value' });
  let letGo;
  const isHeld = new Promise((resolve) => (letGo = resolve));
  await page.route(/kv\/slow\/a/, async (route) => {
    if (route.request().method() === 'PUT') await isHeld;
    await route.continue();
  });
  await press(page, 'slow/a');
  await value.fill('typed');
  const saved = page.waitForResponse((response) => response.request().method() === 'PUT');
  await press(page, 'Save');
  await press(page, 'slow/b');
  await page.getByRole('heading', { name: 'slow/b' }).waitFor();
  letGo();
  await saved;
  await kv.set('slow/a', 'theirs');
  await press(page, 'slow/a');
  await page.getByText('version 3').waitFor();
  assert.equal(await value.inputValue(), 'theirs');
});

test('every page works with a screen reader and on a phone, and nothing is cut off', { skip }, async (t) => {
  const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
  for (const [path, width, colorScheme] of [
    ['', 375, 'dark'],
    ['', 1440, 'light'],
    ['#keys', 375, 'light'],
    ['#keys?key=/kv/none', 375, 'light'],
    ['#keys?view=folders', 375, 'dark'],
    ['#timeline', 1440, 'dark'],
    ['#charts', 375, 'light'],
  ]) {
    const page = await open(t, { path, width, colorScheme });
    await page.locator('h1:visible, h2:visible').first().waitFor();
    // Injected like by a debugger, because the page allows no external scripts.
    await page.evaluate(axe);
    const { violations } = await page.evaluate(() => globalThis.axe.run());
    const serious = violations.filter(({ impact }) => impact === 'serious' || impact === 'critical');
    const found = serious.map(({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html).join(' ')}`);
    assert.deepEqual(found, [], `${path} at ${width}`);
    const isCut = await page.evaluate(() => document.documentElement.scrollWidth > innerWidth);
    assert.ok(!isCut, `${path} is wider than ${width}`);
  }
});

test('a chart shows the figures under the pointer', { skip }, async (t) => {
  const page = await open(t, { path: '#charts' });
  const chart = page.locator('figure').first();
  await chart.locator('.u-over').hover();
  await chart.getByText(/^\d\d:\d\d:\d\d$/).waitFor();
});

test('special characters in keys and values are shown as text; many keys scroll smoothly', { skip }, async (t) => {
  const page = await open(t, { path: '#keys' });
  const kv = await connect(`127.0.0.1:${port + 1}`);
  t.after(() => kv.close());
  const odd = ['<img src=x onerror=alert(1)>', 'line\nbreak', '../..', 'a?b#c%20'];
  for (const key of odd) await kv.set(`odd/${key}`, `<script>throw new Error("${'x'.repeat(1_000_000)}")</script>`);
  await kv.set(new Uint8Array([0x61, 0xff]), new Uint8Array([0, 255]));
  const names = Array.from({ length: 10_000 }, (_, at) => `many/${String(at).padStart(5, '0')}`);
  while (names.length > 0) await Promise.all(names.splice(0, 500).map((name) => kv.set(name, '')));
  await page.reload();
  await press(page, 'base64:Yf8=');
  await page.getByText('000000  00 ff').waitFor();
  await page.getByRole('searchbox').fill('odd/');
  await press(page, 'odd/../..');
  await page.getByText(/^npx --no kvorum get odd\/\.\.\/\.\. -e /).waitFor();
  for (const name of ['odd/<img src=x onerror=alert(1)>', '"odd/line\\nbreak"', 'odd/a?b#c%20']) {
    await press(page, name);
    await page.locator('.key').getByText('977 KiB').waitFor();
  }
  await page.getByRole('searchbox').fill('many/');
  await press(page, 'many/00000');
  const longestMs = await scrollKeys(page, { key: 'many/09999', pixels: 3_000, timeoutMs: 2 * patienceMs });
  t.diagnostic(`longest task while 10,000 keys were scrolled: ${Math.round(longestMs)} ms`);
  assert.ok(longestMs < 100, `the page was blocked for ${longestMs} ms`);
  // With the keyboard alone: to the last key, then to its value.
  await page.getByRole('region', { name: 'List of keys' }).focus();
  for (const key of ['Home', 'End', 'Enter']) await page.keyboard.press(key);
  await page.getByRole('heading', { name: 'many/09999' }).waitFor();
  await page.keyboard.press('Tab');
  assert.ok(await page.evaluate(() => document.activeElement?.matches('textarea')));
});
