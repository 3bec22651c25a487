// The Keys page with odd names, large values and many keys.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scrollKeys } from './scroll-keys.mjs';
import { node, open, press, skip, useNode } from './browser.mjs';

const TASK_MS_MAX = 100;
const ROUNDS_MAX = 4;

useNode();

/** A virtual machine can count its own pauses as CPU time. They are random, while a slow page is slow in each round. */
async function requireSmoothScrolling(t, page) {
  for (let round = 1; ; round += 1) {
    const longestMs = await scrollKeys(page, { key: 'many/09999', pixels: 3_000, timeoutMs: 60_000 });
    t.diagnostic(`longest task while 10,000 keys were scrolled: ${Math.round(longestMs)} ms`);
    if (longestMs < TASK_MS_MAX) return;
    assert.ok(round < ROUNDS_MAX, `the page was blocked in all ${round} rounds, in the last for ${longestMs} ms`);
    await page.reload();
    await press(page, 'many/00000');
  }
}

test('special characters in keys and values are shown as text; many keys scroll smoothly', { skip }, async (t) => {
  const page = await open(t, { path: '#keys' });
  const odd = ['<img src=x onerror=alert(1)>', 'line\nbreak', '../..', 'a?b#c%20'];
  for (const key of odd) await node.set(`odd/${key}`, `<script>throw new Error("${'x'.repeat(1_000_000)}")</script>`);
  await node.set(new Uint8Array([0x61, 0xff]), new Uint8Array([0, 255]));
  const names = Array.from({ length: 10_000 }, (_, at) => `many/${String(at).padStart(5, '0')}`);
  while (names.length > 0) await Promise.all(names.splice(0, 500).map((name) => node.set(name, '')));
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
  await requireSmoothScrolling(t, page);
  // With the keyboard alone: to the last key, then to its value.
  await page.getByRole('region', { name: 'List of keys' }).focus();
  for (const key of ['Home', 'End', 'Enter']) await page.keyboard.press(key);
  await page.getByRole('heading', { name: 'many/09999' }).waitFor();
  await page.keyboard.press('Tab');
  assert.ok(await page.evaluate(() => document.activeElement?.matches('textarea')));
});

test('the measurement of scrolling includes work after an await', { skip }, async (t) => {
  const page = await open(t, { path: '#keys?prefix=blocked/' });
  await page.getByText('0 keys', { exact: true }).waitFor();
  await page.exposeFunction('addKey', async () => void (await node.set('blocked/last', '')));
  await page.evaluate(() => {
    const block = async () => {
      await (await fetch('/version')).json();
      // Counts only the steps of the clock in which this thread has run.
      for (let usedMs = 0, before = performance.now(); usedMs < 300;) {
        const now = performance.now();
        usedMs += Math.min(now - before, 0.2);
        before = now;
      }
      await globalThis.addKey();
    };
    let blocked;
    Object.defineProperty(document.querySelector('.rows'), 'scrollTop', {
      get: () => 0,
      set() {
        blocked ??= block();
      },
    });
  });
  const longestMs = await scrollKeys(page, { key: 'blocked/last', pixels: 1, timeoutMs: 60_000 });
  assert.ok(longestMs > TASK_MS_MAX, `${longestMs} ms`);
});
