// Who can run actions on the Overview page, and what its dialogs show. The node's fake runner only counts actions.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { answerStop } from '../../packages/server/dist/cluster/health/can-stop.js';
import { diagnose } from '../../packages/server/dist/cluster/health/diagnose.js';
import { nameOf } from '../../packages/server/dist/cluster/health/words.js';
import { fakeHealth } from '../../packages/server/dist/membership/testing/fake-cluster-service.js';
import { freePorts } from '../../packages/server/dist/testing/free-ports.js';
import { requireSoon } from '../lib/until.mjs';
import { newPage, node, press, skip, useNode } from './browser.mjs';
import { openThreeNodes } from './three-nodes.mjs';

let actions = 0;
const act = async () => void (actions += 1);
const opsAddress = `127.0.0.1:${(await freePorts(1))[0]}`;
useNode({ opsAddress, runner: { kind: 'kubernetes', stop: act, kill: act, add: act, retire: act } });

test('a page from another origin cannot change the cluster', { skip }, async (t) => {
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
        // Browsers send these without a CORS preflight.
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

const refusal = { status: 503, json: { error: { code: 'UNAVAILABLE', message: 'no quorum', mayHaveHappened: false } } };

/** Confirms the removal of node 3, and returns a function that makes it fail. */
async function beginRemoval(page) {
  const { promise: held, resolve: hold } = Promise.withResolvers();
  await page.route('**/cluster/retire?*', hold);
  await press(page, 'Remove node 3');
  await press(page, 'Remove');
  const route = await held;
  return () => route.fulfill(refusal);
}

const failureOn = (page) => page.getByRole('alert').getByText('“Remove node 3” failed: no quorum');

for (const [how, leave] of Object.entries({
  'its button': (page) => press(page, 'Close'),
  'the Escape key': (page) => page.keyboard.press('Escape'),
  'a change of the page': (page) => page.evaluate(() => (location.hash = 'timeline')),
})) {
  test(`an action that fails after ${how} has closed the dialog says why, until dismissed`, { skip }, async (t) => {
    const { page } = await openThreeNodes(t);
    const fail = await beginRemoval(page);
    await leave(page);
    await page.getByRole('dialog').waitFor({ state: 'hidden' });
    await page.evaluate(() => scrollTo(0, document.body.scrollHeight));
    await fail();
    assert.ok((await failureOn(page).boundingBox()).y >= 0, 'it is above the window');
    await page.getByRole('link', { name: 'Keys', exact: true }).click();
    await page.getByRole('searchbox').waitFor();
    assert.ok(await failureOn(page).isVisible());
    await press(page, 'Dismiss');
    await failureOn(page).waitFor({ state: 'hidden' });
  });
}

test('a page switches to another node only after its failure message is dismissed', { skip }, async (t) => {
  const { page, members } = await openThreeNodes(t);
  const fail = await beginRemoval(page);
  await press(page, 'Close');
  await fail();
  await failureOn(page).waitFor();
  members[0].clientAddress = node.clientAddress;
  members[1].clientAddress = opsAddress;
  await page.locator('.card').getByText(opsAddress).waitFor();
  await page.route(`http://${node.clientAddress}/cluster/live`, (route) => route.abort());
  await page.getByRole('link', { name: 'Open another node' }).waitFor();
  // Effects run after the next frame.
  await page.evaluate(async () => {
    for (let frame = 0; frame < 3; frame += 1) await new Promise(requestAnimationFrame);
  });
  assert.equal(new URL(page.url()).host, node.clientAddress);
  await press(page, 'Dismiss');
  await page.waitForURL(`http://${opsAddress}/ui/`);
});

test('a page behind a tunnel does not switch to another port of its machine', { skip }, async (t) => {
  const { page, members } = await openThreeNodes(t);
  const asked = [];
  await page.route('**/livez', (route) => {
    asked.push(new URL(route.request().url()).host);
    return route.abort();
  });
  members[1].clientAddress = opsAddress;
  members[2].clientAddress = 'node3.test:2379';
  await page.locator('.card').getByText('node3.test:2379').waitFor();
  await page.route(`http://${node.clientAddress}/cluster/live`, (route) => route.abort());
  await requireSoon(() => asked.length > 0, 'the page to look for another node', { timeoutMs: 30_000 });
  assert.deepEqual([...new Set(asked)], ['node3.test:2379']);
});

test('no node can be added without a leader, even from an open dialog', { skip }, async (t) => {
  const { page, members, health } = await openThreeNodes(t);
  await press(page, 'Add a node');
  const add = page.getByRole('dialog').getByRole('button', { name: 'Add a node' });
  await add.click({ trial: true });
  members[0].isLeader = false;
  health.status = 'down';
  await page.getByRole('dialog').getByText('The cluster has changed').waitFor();
  assert.ok(await add.evaluate(({ disabled }) => disabled));
  await press(page, 'Close');
  await page.getByRole('dialog').waitFor({ state: 'hidden' });
  assert.ok(await page.getByRole('button', { name: 'Add a node' }).isDisabled());
  assert.ok(await page.getByRole('button', { name: 'Remove node 3' }).isDisabled());
  await page.getByText('need a leader').first().waitFor();
  // The fake stream ends after each event, which hides the summary as outdated.
  await page
    .getByText('No leader: requests wait for an election. 3 of 3 voters answer.')
    .waitFor({ state: 'attached' });
  members[1].isLeader = true;
  await page.getByRole('button', { name: 'Add a node', disabled: false }).waitFor();
});

test('a removal that fails after its pod has stopped says why', { skip }, async (t) => {
  const { page, health } = await openThreeNodes(t);
  await page.route('**/cluster/retire?*', async (route) => {
    health.nodes[2] = fakeHealth(3, { error: 'connection refused' });
    await page.locator('.card.away').waitFor();
    await route.fulfill(refusal);
  });
  await page.getByRole('button', { name: 'Remove node 3' }).press('Enter');
  const remove = page.getByRole('dialog').getByRole('button', { name: 'Remove' });
  await remove.click();
  await page.getByRole('dialog').getByText('no quorum').waitFor();
  assert.ok(await remove.evaluate(({ disabled }) => disabled));
});

test('the dialog of Stop says what can-stop says, also when all nodes answer; that of Remove does not', {
  skip,
}, async (t) => {
  const { page } = await openThreeNodes(t);
  const voters = [1, 2, 3];
  const shard = { shard: 1, keyspace: 'default', voters, votersOutgoing: [], votersNext: voters, faults: new Map() };
  await page.route('**/cluster/can-stop?nodes=3', (route) => {
    const json = answerStop({ serving: [shard], loading: [] }, new Map(), [3], false);
    return route.fulfill({ status: json.canStop ? 200 : 409, json });
  });
  await press(page, 'Stop node 3');
  const dialog = page.getByRole('dialog');
  await dialog.getByText('You can stop node 3: every shard keeps a working majority.').waitFor();
  shard.brokenLinks = [[1, 2]];
  await dialog.getByText('no voter would reach a majority; nodes 1 and 2 have no connection').waitFor();
  shard.faults.set(2, 'hung');
  await dialog.getByText('1 of 3 voters would work, and 2 are needed; node 2 has a disk that hangs').waitFor();
  await press(page, 'Cancel');
  await press(page, 'Remove node 3');
  assert.doesNotMatch(await dialog.textContent(), /Asking|Until|stop node/);
  // A removal may be the repair, and the cluster refuses one that does harm.
  await dialog.getByRole('button', { name: 'Remove' }).click({ trial: true });
});

test('a node whose disk hangs says so on its card and in the diagram, until the disk answers', { skip }, async (t) => {
  const { page, members, health } = await openThreeNodes(t);
  const report = (hungId) => {
    const answers = members.map(({ nodeId, isLeader }) => {
      const problems = nodeId === hungId ? [{ code: 'DISK_HUNG', message: 'the disk hangs' }] : [];
      const log = { leader: 1, appliedIndex: 9, lastIndex: 9, isLogHung: nodeId === hungId };
      return [nodeId, { stats: { ...log, isReady: true, role: isLeader ? 'leader' : 'follower', problems } }];
    });
    const { nodes, problems } = diagnose({ members, wantedVoters: 3, removed: [] }, new Map(answers));
    Object.assign(health, { nodes, problems });
  };
  report(2);
  await page.locator('.card.away').getByRole('heading', { name: 'Node 2 disk hangs' }).waitFor();
  assert.deepEqual(await page.locator('.picture .role').allTextContents(), ['leader', 'disk hangs', 'follower']);
  report(undefined);
  await page.locator('.card:not(.away)').getByRole('heading', { name: 'Node 2 follower' }).waitFor();
});

test('on a phone, the labels in the diagram do not overlap', { skip }, async (t) => {
  const { page, health } = await openThreeNodes(t);
  await page.setViewportSize({ width: 375, height: 800 });
  health.nodes[2] = fakeHealth(3, { error: 'connection refused' });
  const link = await page.locator('.picture').getByText('no connection').boundingBox();
  const role = await page.locator('.picture .leader .role').boundingBox();
  assert.ok(link.y + link.height / 4 >= role.y + role.height, JSON.stringify({ link, role }));
});

test('the overview begins with the data and the load of the nodes that answer', { skip }, async (t) => {
  const { page, health } = await openThreeNodes(t);
  health.keyspaces = [{ ...health.keyspaces[0], keys: 1_234, bytes: 2_048 }];
  health.nodes[2] = fakeHealth(3, { error: 'connection refused' });
  const nodes = [1, 2, 3].map((nodeId) => {
    const sample = { atMs: Date.now(), requestsPerS: 10 * nodeId, requestP99Ms: nodeId, connections: 4 };
    return { nodeId, startedMs: nodeId === 3 ? 0 : 1, samples: [sample], lines: [] };
  });
  await page.route('**/cluster/history*', (route) => route.fulfill({ json: { nodes } }));
  await page.reload();
  await page.locator('.figures').getByText('30', { exact: true }).waitFor();
  assert.deepEqual(await page.locator('.figures dd').allTextContents(), ['1,234', '2 KiB', '30', '2 ms', '8']);
});

test('the rates do not fall to 0 while the load moves from a killed node to another', { skip }, async (t) => {
  const { page, health } = await openThreeNodes(t);
  const sampleOf = (requestsPerS) => ({ atMs: Date.now(), requestsPerS, requestP99Ms: 1 });
  let nodes = [];
  /** The samples of all nodes are from before the load. Each answer has a line, which shows that it has arrived. */
  const rateAt = async (message, rates, poll) => {
    const lines = [{ atMs: Date.now(), level: 'info', message, fields: {} }];
    nodes = rates.map((rate, at) =>
      rate === 'down'
        ? { nodeId: at + 1, startedMs: 0, samples: [], lines: [], error: 'connection refused' }
        : { nodeId: at + 1, startedMs: 1, samples: [sampleOf(0)], current: sampleOf(rate), lines },
    );
    await poll?.();
    await page.getByText(message).waitFor({ state: 'attached' });
    return page.locator('.figures div', { hasText: 'Requests per second' }).locator('dd').textContent();
  };
  await page.route('**/cluster/history*', (route) => route.fulfill({ json: { nodes } }));
  assert.equal(await rateAt('Under load', [25, 0, 0], () => page.reload()), '25');
  health.nodes[0] = fakeHealth(1, { error: 'connection refused' });
  assert.equal(await rateAt('Just killed', ['down', 0, 0]), '25');
  assert.equal(await rateAt('Load moved', ['down', 20, 0]), '20');
  assert.equal(await rateAt('Load ended', ['down', 0, 0], () => page.reload()), '0');
});

test('a card shows the address by which warnings name its node, and that for clients', { skip }, async (t) => {
  const { page, members } = await openThreeNodes(t);
  members[2].clientAddress = node.clientAddress;
  const card = page.locator('.card', { hasText: node.clientAddress });
  await card.waitFor({ state: 'attached' });
  const [, inWarnings] = /\((.*)\)/.exec(nameOf(members[2]));
  assert.deepEqual(await card.locator('dl div', { hasText: 'address' }).allTextContents(), [
    `Client address${node.clientAddress}`,
    `Peer address${inWarnings}`,
  ]);
});

test('the page on the ops port offers no unavailable features', { skip }, async (t) => {
  const page = await newPage(t);
  await page.goto(`http://${opsAddress}/ui/`);
  await page.getByText('read-only').waitFor();
  await page.locator('.badge.leader').waitFor();
  assert.deepEqual(await page.locator('button, nav a').allTextContents(), ['Overview (read-only)']);
  await page.evaluate(() => (location.hash = 'charts'));
  await page.reload();
  await page.locator('.badge.leader').waitFor();
});

test('the page on the ops port does not move to the client port of another node', { skip }, async (t) => {
  const { page, members } = await openThreeNodes(t, { address: opsAddress });
  let probes = 0;
  await page.route('**/livez', (route) => route.fulfill({ body: 'ok' }).then(() => (probes += 1)));
  members[1].clientAddress = 'node2.test:2379';
  await page.locator('.card').getByText('node2.test:2379').waitFor();
  await page.route('**/cluster/live', (route) => route.abort());
  await requireSoon(() => probes > 2, 'a second search', { timeoutMs: 30_000 });
  assert.equal(new URL(page.url()).host, opsAddress);
  assert.equal(await page.getByRole('link', { name: 'Open another node' }).count(), 0);
});

test('a card shows the round trips of its node, and stays short in a large cluster', { skip }, async (t) => {
  const { page, health } = await openThreeNodes(t);
  const row = page.locator('#node-1 dl div', { hasText: 'Round trips' }).locator('dd');
  health.nodes[0].roundTripsMs = { 2: 0.31234, 3: 150.26 };
  await row.waitFor();
  assert.equal(await row.innerText(), '0.31 ms to node 2\n150 ms to node 3');
  health.nodes[1].roundTripsMs = Object.fromEntries(Array.from({ length: 29 }, (_, at) => [at + 3, 1 + at]));
  await page.locator('#node-2').getByText('1 ms to 29 ms', { exact: true }).waitFor();
});
