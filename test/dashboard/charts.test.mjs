// The charts of the dashboard, and the figures that a cluster has for them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { startCluster } from '../../packages/server/dist/testing/cluster.js';
import { newPage, node, skip, useNode } from './browser.mjs';

useNode();

test('a chart of the first minutes has whole times on its axis, and shows events and lag', { skip }, async (t) => {
  const page = await newPage(t);
  // Without a multiple of five minutes.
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

test('the history of a cluster has its compactions, and how far a stopped node is behind', async (t) => {
  // The leader must stay: a new one would not know what the stopped node has.
  const cluster = await startCluster(3, { heartbeatMs: 200, electionTimeoutMs: 3_000 });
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
