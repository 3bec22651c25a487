// Checks that apply to every page of the dashboard, on a demo of three nodes.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { connect } from 'kvorum/client';
import { root } from '../../scripts/lib/root.mjs';
import { open, port, skip, useDemo } from './browser.mjs';

useDemo();

test('scripts and styles are at most 120 KB when compressed', () => {
  const files = readdirSync(join(root, 'lib/ui')).filter((name) => /\.(js|css)$/.test(name));
  const sizes = files.map((name) => gzipSync(readFileSync(join(root, 'lib/ui', name))).length);
  assert.ok(sizes.length >= 2);
  const bytes = sizes.reduce((sum, size) => sum + size);
  assert.ok(bytes <= 120_000, `${bytes} bytes`);
});

test('every page works with a screen reader and on a phone, and nothing is cut off', { skip }, async (t) => {
  const kv = await connect(`127.0.0.1:${port}`);
  t.after(() => kv.close());
  for (const name of ['key', 'folder/key']) await kv.set(name, '');
  const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
  for (const [path, width, colorScheme] of [
    ['', 375, 'dark'],
    ['', 1440, 'light'],
    ['#keys', 375, 'light'],
    ['#keys?key=/kv/none', 375, 'light'],
    ['#keys?view=folders', 375, 'dark'],
    ['#keyspaces?keyspace=users', 375, 'dark'],
    ['#keys?keyspace=shop&key=/kv/config/features', 1440, 'light'],
    ['#coordination?keyspace=shop', 375, 'dark'],
    ['#queues?keyspace=shop', 375, 'light'],
    ['#timeline', 1440, 'dark'],
    ['#charts', 375, 'light'],
  ]) {
    const page = await open(t, { path, width, colorScheme });
    await page.locator('h1:visible, h2:visible').first().waitFor();
    // Injected through the debugging protocol, because the page allows no external scripts.
    await page.evaluate(axe);
    const { violations } = await page.evaluate(() => globalThis.axe.run());
    const serious = violations.filter(({ impact }) => impact === 'serious' || impact === 'critical');
    const found = serious.map(({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html).join(' ')}`);
    assert.deepEqual(found, [], `${path} at ${width}`);
    const isCut = await page.evaluate(() => document.documentElement.scrollWidth > innerWidth);
    assert.ok(!isCut, `${path} is wider than ${width}`);
    await page.close();
  }
});

test('another page begins at its top', { skip }, async (t) => {
  const page = await open(t, { width: 375 });
  await page.locator('.picture').waitFor();
  await page.evaluate(() => (document.body.style.minHeight = '5000px'));
  for (const hash of ['keyspaces', 'keyspaces?keyspace=users']) {
    await page.evaluate(() => scrollTo(0, 1_000));
    await page.evaluate((to) => (location.hash = to), hash);
    await page.waitForFunction(() => scrollY === 0);
  }
});

test('a chart shows the values under the pointer', { skip }, async (t) => {
  const page = await open(t, { path: '#charts' });
  const chart = page.locator('figure').first();
  await chart.locator('.u-over').hover();
  await chart.getByText(/^\d\d:\d\d:\d\d$/).waitFor();
});
