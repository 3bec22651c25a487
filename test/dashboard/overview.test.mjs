// Who can act in the overview, and what its dialogs show. The runner of the node only counts its actions.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { fakeHealth, fakeMember } from '../../packages/server/dist/membership/testing/fake-cluster-service.js';
import { freePorts } from '../../packages/server/dist/testing/free-ports.js';
import { newPage, node, skip, useNode } from './browser.mjs';

let actions = 0;
const act = async () => void (actions += 1);
const opsAddress = `127.0.0.1:${(await freePorts(1))[0]}`;
useNode({ opsAddress, runner: { kind: 'kubernetes', stop: act, kill: act, add: act, retire: act } });

test('a page of another origin cannot act', { skip }, async (t) => {
  const other = createServer((_, response) => response.end('another site')).listen(0, '127.0.0.1');
  t.after(() => other.close());
  await once(other, 'listening');
  const page = await newPage(t);
  const tryAt = async (address) => {
    await page.goto(address);
    await page.evaluate(async (target) => {
      const headers = { 'X-Kvorum-Dashboard': '1' };
      await Promise.allSettled([
        fetch(`${target}/cluster/add`, { method: 'PUT', headers }),
        fetch(`${target}/cluster/add`, { method: 'PUT' }),
        // Browsers send these without asking the node for permission.
        fetch(`${target}/cluster/add`, { mode: 'no-cors', headers }),
        fetch(`${target}/cluster/add`, { mode: 'no-cors', method: 'POST', headers }),
        fetch(`${target}/kv/counter?increment`, { mode: 'no-cors', method: 'POST' }),
      ]);
    }, `http://${node.clientAddress}`);
    return { actions, counter: (await node.get('counter'))?.text() };
  };
  for (const host of ['127.0.0.1', 'localhost']) {
    assert.deepEqual(await tryAt(`http://${host}:${other.address().port}/`), { actions: 0, counter: undefined });
  }
  assert.deepEqual(await tryAt(`http://${node.clientAddress}/ui/`), { actions: 1, counter: '1' });
});

test('a removal that fails after its pod has stopped says why', { skip }, async (t) => {
  const page = await newPage(t);
  const members = [1, 2, 3].map((nodeId) => fakeMember(nodeId, { isLeader: nodeId === 1, clientAddress: '' }));
  const health = { ...(await node.cluster.health()), nodes: [1, 2, 3].map((nodeId) => fakeHealth(nodeId)) };
  await page.route('**/cluster/live', (route) => {
    const body = `retry: 500\nevent: cluster\ndata: ${JSON.stringify({ members, health })}\n\n`;
    return route.fulfill({ contentType: 'text/event-stream', body });
  });
  await page.route('**/cluster/retire?*', async (route) => {
    health.nodes[2] = fakeHealth(3, { error: 'connection refused' });
    await page.locator('.card.away').waitFor();
    await route.fulfill({ status: 503, body: 'no quorum' });
  });
  await page.goto(`http://${node.clientAddress}/ui/`);
  await page.getByRole('button', { name: 'Remove node 3' }).press('Enter');
  const remove = page.getByRole('dialog').getByRole('button', { name: 'Remove' });
  await remove.click();
  await page.getByRole('dialog').getByText('no quorum').waitFor();
  assert.ok(await remove.isDisabled());
});

test('the page on the ops port offers nothing that it cannot do', { skip }, async (t) => {
  const page = await newPage(t);
  await page.goto(`http://${opsAddress}/ui/`);
  await page.getByText('read-only').waitFor();
  await page.locator('.badge.leader').waitFor();
  assert.deepEqual(await page.locator('button, nav a').allTextContents(), ['Overview (read-only)']);
});
