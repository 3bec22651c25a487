// Debian's Chromium, and a node or a demo for it to open. A test file calls one of the `use…` functions once.
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before } from 'node:test';
import { chromium } from 'playwright-core';
import { startNode } from 'kvorum';
import { signalGroup, startDemo } from '../../packages/cli/dist/testing/demo-process.js';
import { freePorts } from '../../packages/server/dist/testing/free-ports.js';

const executablePath = '/usr/bin/chromium';
export const skip = existsSync(executablePath) ? false : 'Chromium is not installed';

/** Set by `useNode`. */
export let node;
/** The client port of the first node. The other nodes of a demo have the next ones. */
export let port;
/** Set by `useDemo`: the address that it prints. */
export let dashboardUrl;
let browser;

/** Starts one node in this process. */
export function useNode(options = {}) {
  const start = async () => {
    node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0', ...options });
    port = Number(node.clientAddress.split(':')[1]);
    await node.ready();
  };
  useBrowser(start, () => node?.close());
}

/** Starts `kvorum demo` with three nodes. */
export function useDemo() {
  const folder = mkdtempSync(join(tmpdir(), 'kvorum-dashboard-'));
  let demo;
  const start = async () => {
    [port] = await freePorts(12);
    const ports = ['--port', port, '--peer-port', port + 4, '--gossip-port', port + 8].map(String);
    demo = startDemo({ after: () => undefined }, ['--dir', join(folder, 'demo'), ...ports]);
    [, dashboardUrl] = await demo.printed(/Dashboard: (http:\S+\/ui)\n/);
    await demo.printed(/keyspace users is ready/);
  };
  useBrowser(start, async () => {
    if (demo !== undefined) signalGroup(demo.pid, 'SIGKILL');
    await demo?.ended;
    rmSync(folder, { recursive: true, force: true });
  });
}

export function useBrowser(start, stop) {
  before(async () => {
    if (skip) return;
    await start();
    browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
  });
  after(async () => {
    await browser?.close();
    await stop();
  });
}

/** Opens an empty window. Any error in it fails the test. */
export async function newPage(t, { width = 1280, colorScheme = 'light', ...options } = {}) {
  const context = await browser.newContext({
    viewport: { width, height: 900 },
    colorScheme,
    reducedMotion: 'reduce',
    ...options,
  });
  const page = await context.newPage();
  const errors = [];
  page.on('pageerror', (error) => errors.push(error.message));
  t.after(async () => {
    await context.close();
    assert.deepEqual(errors, []);
  });
  return page;
}

/** Opens the dashboard in a new window. `node` counts from 0. */
export async function open(t, { node: at = 0, path = '', ...looks } = {}) {
  const page = await newPage(t, looks);
  await page.goto(`http://127.0.0.1:${port + at}/ui/${path}`);
  return page;
}

/**
 * Checks the page for screen readers and for its width: on a phone and on a desk, light and dark. Saves screenshots
 * if the variable SCREENSHOTS names a folder.
 */
export async function checkLooks(page, name) {
  await page.evaluate(readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8'));
  for (const width of [375, 1280]) {
    for (const colorScheme of ['dark', 'light']) {
      await page.setViewportSize({ width, height: 900 });
      await page.emulateMedia({ colorScheme });
      const look = `${name}-${width}-${colorScheme}`;
      const folder = process.env.SCREENSHOTS;
      if (folder) await page.screenshot({ path: join(folder, `${look}.png`), fullPage: true });
      const { violations } = await page.evaluate(() => globalThis.axe.run());
      const serious = violations.filter(({ impact }) => impact === 'serious' || impact === 'critical');
      assert.deepEqual(
        serious.map(({ id, nodes }) => `${id}: ${nodes[0].html}`),
        [],
        look,
      );
      assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${look} is too wide`);
    }
  }
}

export const openKeys = (t, query) => open(t, { path: `#keys?${query}` });
export const press = (page, name) => page.getByRole('button', { name, exact: true }).click();

/** Clicks twice at one place, this far apart by the page's clock, which must be installed. */
export async function clickTwice(page, button, apartMs) {
  await button.click({ trial: true });
  const { x, y } = await button.boundingBox();
  // Without a fixed time, the pause would jump ahead.
  const nowMs = await page.evaluate(() => Date.now());
  await page.clock.setFixedTime(nowMs);
  await page.clock.pauseAt(nowMs);
  await page.mouse.click(x + 9, y + 9);
  await page.clock.runFor(apartMs);
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await page.clock.setSystemTime(nowMs + apartMs);
  await page.clock.resume();
}

/** Loads the page again, because the fake clock could not clear the timers that it has set before. */
export async function installClock(page) {
  await page.clock.install();
  await page.reload();
}
