// The dashboard's charts, and the metrics that a cluster provides for them.
import assert from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { dataOf } from '../../packages/dashboard/dist/charts.js';
import { setTimeout as sleep } from 'node:timers/promises';
import { lmdbStoreKind } from '../../packages/server/dist/storage/stores/lmdb-revision-store.js';
import { StoreError } from '../../packages/server/dist/storage/revision-store.js';
import { startCluster } from '../../packages/server/dist/testing/cluster.js';
import { newPage, node, skip, useNode } from './browser.mjs';

useNode();

test('a chart of the first minutes has complete time labels, and shows events and lag', { skip }, async (t) => {
  const page = await newPage(t);
  // Choose a time range that contains no multiple of five minutes.
  const endMs = Math.floor(Date.now() / 300_000) * 300_000 - 30_000;
  const samples = Array.from({ length: 24 }, (_, at) => ({
    atMs: endMs - at * 10_000,
    requestsPerS: at,
    missingEntries: { 2: 77 },
  })).reverse();
  const lines = [{ atMs: endMs - 115_000, level: 'warn', message: 'in the middle', fields: {} }];
  const nodes = [
    { nodeId: 1, startedMs: 1, samples, lines },
    { nodeId: 2, startedMs: 0, samples: [], lines: [], error: 'unreachable' },
  ];
  await page.route('**/cluster/history*', (route) => route.fulfill({ json: { nodes } }));
  await page.addInitScript(() => {
    globalThis.times = [];
    CanvasRenderingContext2D.prototype.fillText = function (text, x) {
      const isWhole = x + this.measureText(text).width / 2 <= this.canvas.width;
      if (/^\d\d:\d\d/.test(text)) globalThis.times.push({ text, isWhole });
    };
  });
  await page.goto(`http://${node.clientAddress}/ui/#charts`);
  await page.waitForFunction(() => globalThis.times.length > 0);
  assert.deepEqual(await page.evaluate(() => globalThis.times.filter(({ isWhole }) => !isWhole)), []);
  const lag = page.locator('figure', { hasText: 'behind the leader' });
  await lag.locator('.u-over').hover();
  await lag.getByText('node 1: in the middle').waitFor();
  await lag.getByText('77').waitFor();
});

/** Opens the charts with the given metrics. They are served only once, so no later response redraws the charts. */
async function openCharts(t, figuresOfNodes, linesFrom = () => []) {
  const page = await newPage(t);
  await page.addInitScript(() => {
    const fillText = Reflect.get(CanvasRenderingContext2D.prototype, 'fillText');
    CanvasRenderingContext2D.prototype.fillText = function (text, x, y) {
      this.canvas.labels = new Set(this.canvas.labels).add(text);
      fillText.call(this, text, x, y);
    };
  });
  const times = [30_000, 20_000, 10_000].map((agoMs) => Date.now() - agoMs);
  const nodes = figuresOfNodes.map((figures, at) => {
    return {
      nodeId: at + 1,
      startedMs: 1,
      samples: times.map((atMs) => ({ atMs, ...figures })),
      lines: linesFrom(times[0]),
    };
  });
  await page.route('**/cluster/history', (route) => route.fulfill({ json: { nodes } }));
  await page.route('**/cluster/history?*', (route) => route.abort());
  await page.goto(`http://${node.clientAddress}/ui/#charts`);
  await page.locator('canvas').first().waitFor();
  return page;
}

test('disk use is charted for the nodes that report it', { skip }, async (t) => {
  const page = await openCharts(t, [{ memoryBytes: 1 }, { memoryBytes: 1, diskBytes: 48 * 2 ** 20 }]);
  const disk = page.locator('figure', { hasText: 'Disk use' });
  await disk.locator('.u-over').hover();
  await disk.getByText('48 MiB').waitFor();
  assert.equal(await disk.locator('.legend i').count(), 1);
  const without = await openCharts(t, [{ memoryBytes: 1 }]);
  assert.deepEqual(await without.locator('figcaption').allTextContents(), ['Memory']);
});

test('of many events, only a leader change crosses a chart, and the others keep their distance', {
  skip,
}, async (t) => {
  const page = await openCharts(t, [{ memoryBytes: 1_000 }], (firstMs) =>
    Array.from({ length: 200 }, (_, at) => ({
      atMs: firstMs + 5_000 + at * 20,
      level: at % 2 === 0 ? 'info' : 'warn',
      message: `line ${at}`,
      fields: at === 100 ? { event: 'roleChanged', leader: '1', term: '2' } : {},
    })),
  );
  // For each column of pixels, how many have the colour of marks.
  const drawn = await page.waitForFunction(() => {
    const canvas = document.querySelector('canvas');
    const { data, width } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height);
    const counts = new Array(width).fill(0);
    for (const [at, pixel] of new Uint32Array(data.buffer).entries()) if (pixel === 0xff8c8c8c) counts[at % width] += 1;
    return counts.some(Boolean) && counts;
  });
  const picture = (await drawn.jsonValue()).map((count) => (count > 10 ? '|' : count > 0 ? "'" : ' ')).join('');
  assert.match(picture, /^ +('{1,3} +)+\| +('{1,3} +)+$/);
});

test('charts show their current values, and no latency without requests', { skip }, async (t) => {
  const page = await openCharts(t, [
    { requestsPerS: 5, requestP99Ms: 7 },
    { requestsPerS: 0, requestP99Ms: 0 },
  ]);
  assert.deepEqual(await page.locator('figure .legend').allTextContents(), ['now 5 0', 'now 7 ms']);
});

test('a node keeps its colour when another is removed, and a removed one has no current value', { skip }, async (t) => {
  const page = await newPage(t);
  const samples = [20_000, 10_000].map((agoMs) => ({ atMs: Date.now() - agoMs, requestsPerS: 5 }));
  let ids;
  await page.route('**/cluster/history*', (route) =>
    route.fulfill({ json: { nodes: ids.map((nodeId) => ({ nodeId, startedMs: 1, samples, lines: [] })) } }),
  );
  const coloursOf = async (...nodeIds) => {
    ids = nodeIds;
    await page.goto('about:blank');
    await page.goto(`http://${node.clientAddress}/ui/#charts`);
    await page.locator('canvas').waitFor();
    return page.locator('figure .legend i').evaluateAll((all) => all.map(({ style }) => style.background));
  };
  const three = await coloursOf(1, 2, 3);
  assert.deepEqual(await coloursOf(2, 3), three.slice(1));
  assert.equal(new Set(await coloursOf(1, 2, 8)).size, 3);
  ids = [1, 2];
  await page.locator('figure .legend', { hasText: /^now 5 5$/ }).waitFor();
});

test('charts say what they lack', { skip }, async (t) => {
  const page = await newPage(t);
  const samples = [20_000, 10_000].map((agoMs) => ({ atMs: Date.now() - agoMs, requestsPerS: 5 }));
  const nodes = [
    { nodeId: 1, startedMs: 1, samples: [{ ...samples[0], missingEntries: { 2: 0 } }, samples[1]], lines: [] },
    { nodeId: 2, startedMs: 0, samples: [], lines: [], error: 'unreachable' },
    { nodeId: 3, startedMs: Date.now() - 30_000, samples, lines: [] },
  ];
  await page.route('**/cluster/history*', (route) => route.fulfill({ json: { nodes } }));
  await page.goto(`http://${node.clientAddress}/ui/#charts`);
  await page.getByText(/node 1\s+node 2 \(does not answer\) node 3 \(no data before its start at \d\d:/).waitFor();
  const lag = page.locator('figure', { hasText: 'behind the leader' }).locator('.legend');
  assert.equal(await lag.textContent(), 'no leader');
});

test('axes show round byte sizes, integer entry counts, and unclipped time labels', { skip }, async (t) => {
  const page = await openCharts(t, [{ requestP99Ms: 1_400, behindEntries: 0, diskBytes: 40_000_000 }]);
  await page.waitForFunction(
    () => [...document.querySelectorAll('canvas')].filter(({ labels }) => labels).length === 3,
  );
  const labels = await page
    .locator('canvas')
    .evaluateAll((all) => all.map((canvas) => [...canvas.labels].filter((text) => !text.includes(':'))));
  assert.deepEqual(labels, [
    ['0 ms', '500 ms', '1 s', '1.5 s'],
    ['0', '1'],
    ['0 B', '16 MiB', '32 MiB'],
  ]);
});

test('chart axes follow a theme change without waiting for new data', { skip }, async (t) => {
  const page = await openCharts(t, [{ memoryBytes: 1_000 }]);
  // The labels of the left axis are within these 50 pixels.
  const hasLabelsLikeText = () => {
    const text = getComputedStyle(document.body).color.match(/\d+/g).map(Number);
    const canvas = document.querySelector('canvas');
    const { data } = canvas.getContext('2d').getImageData(0, 0, 50, canvas.height);
    const pixels = Array.from({ length: data.length / 4 }, (_, at) => data.subarray(at * 4, at * 4 + 4));
    const drawn = pixels.filter(([, , , alpha]) => alpha > 128);
    return drawn.length > 0 && drawn.every((pixel) => text.every((part, at) => Math.abs(part - pixel[at]) < 8));
  };
  const colours = new Set();
  for (const colorScheme of ['light', 'dark', 'light']) {
    await page.emulateMedia({ colorScheme });
    await page.waitForFunction(hasLabelsLikeText);
    colours.add(await page.evaluate(() => getComputedStyle(document.body).color));
  }
  assert.equal(colours.size, 2);
});

/** Few elections on a busy machine, and requests that outlast one. */
const calm = { heartbeatMs: 200, electionTimeoutMs: 3_000, requestTimeoutMs: 30_000 };

function bytesIn(folder) {
  const files = readdirSync(folder, { recursive: true }).map((name) =>
    statSync(join(folder, name), { throwIfNoEntry: false }),
  );
  return files.reduce((sum, file) => sum + (file?.isFile() ? file.size : 0), 0);
}

test('a node reports the size of its files as disk use, and none if a store has failed', async (t) => {
  const storesOfSecond = [];
  const open = async (path) => {
    const store = await lmdbStoreKind.open(path);
    storesOfSecond.push(store);
    return store;
  };
  const cluster = await startCluster(2, calm, (id) => (id === 2 ? { storeKind: { ...lmdbStoreKind, open } } : {}));
  t.after(() => cluster.close());
  for (const store of storesOfSecond) {
    store.sizeBytes = () => {
      throw new StoreError('STORE_CLOSED', 'the store is closed');
    };
  }
  const writer = cluster.nodes.get(1);
  await writer.ready();
  const valueBytes = 500_000;
  for (let count = 0; count < 10; count += 1) await writer.put(`key ${count}`, new Uint8Array(valueBytes));
  const isMeasured = (nodes) => {
    const [first, second] = nodes.map(({ samples }) => samples.at(-1));
    const bytes = bytesIn(cluster.dataDir(1));
    // Each value is in the log and in the store.
    const isRight = bytes > 20 * valueBytes && Math.abs(first?.diskBytes - bytes) < valueBytes;
    return isRight && second !== undefined && second.diskBytes === undefined;
  };
  const signal = AbortSignal.timeout(60_000);
  while (!isMeasured(await writer.cluster.history())) await sleep(500, undefined, { signal });
  assert.deepEqual(cluster.nodes.get(2).status().warnings, []);
});

test('the cluster history includes compactions and the lag of a stopped node', async (t) => {
  // The leader must not change: a new one would not know how far the stopped node's log goes.
  const cluster = await startCluster(3, calm);
  t.after(() => cluster.close());
  const leader = await cluster.leader();
  const [stopped, follower] = await cluster.followers();
  const { nodeId } = stopped.status();
  await leader.kv.compact((await stopped.put('key', '')).revision);
  await cluster.stop(nodeId);
  for (let count = 0; count < 20; count += 1) await leader.put('key', '');
  const isTold = ({ samples, lines }) =>
    samples.at(-1)?.missingEntries?.[nodeId] >= 20 && lines.some(({ message }) => message.endsWith('(compaction)'));
  const signal = AbortSignal.timeout(40_000);
  while (!(await follower.cluster.history()).some(isTold)) await sleep(500, undefined, { signal });
});

test('a line has a gap for the whole time in which its node was down, or had no requests', () => {
  const nodeWith = (nodeId, seconds) => ({
    nodeId,
    samples: seconds.map((at) => ({
      atMs: at * 1_000,
      memoryBytes: 7,
      requestP99Ms: 7,
      requestsPerS: at === 115 ? 0 : 1,
    })),
  });
  const nodes = [nodeWith(1, [100, 110, 140]), nodeWith(2, [105, 115, 125, 135])];
  assert.deepEqual(dataOf({ name: 'memoryBytes' }, nodes)[1], [7, undefined, 7, null, null, null, 7]);
  assert.deepEqual(dataOf({ name: 'requestP99Ms' }, nodes)[2], [null, 7, null, null, 7, 7, undefined]);
});
