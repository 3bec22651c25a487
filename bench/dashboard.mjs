/**
 * The dashboard in Chromium: its first paint, scrolling through a million keys, and what an open page costs one of three
 * idle nodes.
 */
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { chromium } from 'playwright-core';
import { connect } from '../packages/client/dist/index.js';
import { cpuMicrosOf, startCluster } from './lib/node-processes.mjs';
import { figure, median } from './lib/report.mjs';
import { inScratch } from './lib/scratch.mjs';
import { scrollKeys } from './lib/scroll-keys.mjs';

const keys = 1_000_000;
/** A trace of all keys would not fit into Chromium's buffer. */
const keysPerTrace = 50_000;
const rounds = 3;
const measuredMs = 30_000;
/** Time for the cluster, or a newly opened page, to become idle. */
const settleMs = 10_000;

const executablePath = '/usr/bin/chromium';
if (!existsSync(executablePath)) {
  console.log('       not measured: Chromium is not installed');
  process.exit();
}
const browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
await withNodes(1, async (node) => {
  await fill(node);
  await measurePaint(node);
  await measureScrolling(node);
});
await withNodes(3, measureCost);
await browser.close();

function withNodes(size, measure) {
  return inScratch(async (folder) => {
    const cluster = await startCluster(folder, size);
    try {
      await cluster.leader();
      await measure(cluster.nodes[0]);
    } finally {
      await cluster.close();
    }
  });
}

function keyOf(at) {
  return String(at).padStart(8, '0');
}

async function fill({ port }) {
  const kv = await connect(`127.0.0.1:${port}`);
  for (let from = 0; from < keys; from += 1_000) {
    await Promise.all(Array.from({ length: 1_000 }, (_, at) => kv.set(keyOf(from + at), '')));
  }
  await kv.close();
}

/** Each page begins with an empty cache. */
async function measurePaint({ port }) {
  const times = [];
  for (let round = 0; round < rounds; round += 1) {
    const page = await browser.newPage();
    await page.goto(`http://127.0.0.1:${port}/ui/`);
    const paint = await page.waitForFunction(
      () => performance.getEntriesByName('first-contentful-paint')[0]?.startTime,
    );
    times.push(await paint.jsonValue());
    await page.close();
  }
  figure('first paint with content', median(times), 'ms', { most: 1_000 });
}

async function measureScrolling({ port }) {
  const page = await browser.newPage();
  await page.goto(`http://127.0.0.1:${port}/ui/#keys`);
  await page.getByText(keyOf(0)).waitFor();
  const longest = [];
  for (let end = keysPerTrace; end <= keys; end += keysPerTrace) {
    longest.push(await scrollKeys(page, { key: keyOf(end - 1), pixels: 20_000, timeoutMs: 120_000 }));
  }
  figure('scrolling through a million keys: CPU of the longest task', Math.max(...longest), 'ms', { most: 100 });
  await page.close();
}

async function measureCost(node) {
  /** In percent of a core. */
  const measure = async () => {
    await sleep(settleMs);
    const before = cpuMicrosOf(node.child.pid);
    await sleep(measuredMs);
    return (cpuMicrosOf(node.child.pid) - before) / (measuredMs * 10);
  };
  const costs = [];
  for (let round = 0; round < rounds; round += 1) {
    const without = await measure();
    const page = await browser.newPage();
    await page.goto(`http://127.0.0.1:${node.port}/ui/`);
    const open = await measure();
    await page.close();
    console.log(`       without the page ${without.toFixed(2)} %, with it ${open.toFixed(2)} %`);
    costs.push(open - without);
  }
  figure('an open dashboard: CPU of its node', median(costs), '% of a core', { most: 1 });
}
