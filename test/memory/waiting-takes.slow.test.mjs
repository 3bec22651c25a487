// Workers over HTTP wait at a real node with little memory, and then hang up.
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from 'kvorum/client';
import { Cluster } from '../lib/cluster.mjs';
import { SCRIPT } from '../lib/node-process.mjs';
import { requireSoon } from '../lib/until.mjs';

const TAKES = 1_000;
const WAIT = { timeoutMs: 30_000, pollMs: 100 };
const OPTIONS = { skip: process.platform !== 'linux' && 'needs Linux' };

test('1,000 waiting takes fit on a node of 512 MiB, and leave no lease, key or lost attempt', OPTIONS, async (t) => {
  const cluster = new Cluster({ root: mkdtempSync(join(tmpdir(), 'kvorum-takes-')), onEnded: assert.fail });
  t.after(() => cluster.close());
  const command = [process.execPath, '--max-old-space-size=256', SCRIPT];
  const flags = ['--memory-bytes', '512MiB'];
  const [node] = await cluster.addStatic({ size: 1, flags, optionsOf: () => ({ command }) });
  assert.ok((await cluster.startMissing()) && (await cluster.leader(WAIT.timeoutMs)));
  const kv = await connect(node.address);
  t.after(() => kv.close());
  const call = async (path, method) => (await fetch(`http://${node.address}${path}`, { method })).text();
  const untilOpen = (count, isOver) =>
    requireSoon(
      async () => isOver?.() || (await call('/metrics')).includes(`\nkvorum_http_open_requests ${count + 1}\n`),
      `${count} open takes`,
      WAIT,
    );
  const keys = () => Array.fromAsync(kv.list({ prefix: '' }), ({ key }) => key);

  await kv.queue('delayed').add(1, { id: 'a', delay: '1h' });
  await kv.queue('limited').addMany([1, 2]);
  const { receipt } = JSON.parse(await call('/queues/limited/take?rate=1/1h', 'POST'));
  await call(`/queues/limited/done?receipt=${receipt}`, 'POST');
  const before = await keys();
  for (const pathOf of [
    () => 'empty/take?',
    () => 'delayed/take?',
    (n) => `${n}/take?`,
    () => 'limited/take?rate=1/1h&',
  ]) {
    const ends = [];
    const takes = Array.from({ length: TAKES }, (_, n) =>
      request(`http://${node.address}/queues/${pathOf(n)}wait=60s`, { method: 'POST', agent: false })
        .on('response', ({ statusCode }) => ends.push(statusCode))
        .on('error', ({ code }) => ends.push(code))
        .end(),
    );
    await untilOpen(TAKES, () => ends.length > 0);
    assert.deepEqual(await keys(), before);
    assert.deepEqual(ends, []);
    for (const take of takes) take.destroy();
    await untilOpen(0);
    await requireSoon(async () => JSON.parse(await call('/leases')).leases.length === 0, 'no lease', WAIT);
    assert.deepEqual(await keys(), before);
  }
  await kv.queue('delayed').runNow('a');
  for (const name of ['delayed', 'limited'])
    assert.equal(JSON.parse(await call(`/queues/${name}/take`, 'POST')).attempt, 1);
  const peakMiB = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${node.pid}/status`, 'utf8'))[1] / 1024;
  assert.ok(peakMiB < 512, `the node has used ${peakMiB} MiB`);
});
