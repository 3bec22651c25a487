// The pages of queues with impatient users, a bad network, and more keys than the search reads.
// The last test turns rights on.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rightsOf } from '../../packages/client/dist/testing/guarded-node.js';
import { checkLooks, newPage, node, open, port, press, skip, useNode } from './browser.mjs';
import { jobs, keyspace } from './queue-page.mjs';

useNode();

const numbered = (length, start = '') => Array.from({ length }, (_, at) => start + at);
const button = (page, name) => page.getByRole('button', { name, exact: true }).first();
const outcome = (page, kind, hasText) => page.locator(`.outcome.${kind}`, { hasText });

async function addDead(queue, ids, options) {
  await queue.addMany(ids, { id: String, ...options });
  for (const _ of ids) await (await queue.take()).bury('no');
}

/** The queue `work` with three dead letters and three delayed jobs. */
async function openWork(t, state, width) {
  const queue = (await keyspace(t, 'shop')).queue('work');
  await addDead(queue, numbered(3, 'd'));
  await queue.addMany(numbered(3, 'l'), { id: String, delay: '1h' });
  const page = await newPage(t, { width });
  await page.clock.install();
  await page.goto(`http://127.0.0.1:${port}/ui/#queues?keyspace=shop&queue=work&state=${state}`);
  page.on('dialog', (dialog) => dialog.accept());
  await jobs(page).nth(2).waitFor();
  const stateOf = async () => ({ ...(await queue.counts()), isPaused: await queue.isPaused() });
  return { page, queue, stateOf, before: await stateOf() };
}

const isWrite = (request) => request.method() !== 'GET';
/** The next write goes to `handle`. */
function onNextWrite(page, handle) {
  let isFirst = true;
  return page.route(/\/txn|\/queues\//, (route) => {
    if (!isFirst || !isWrite(route.request())) return route.fallback();
    isFirst = false;
    return handle(route);
  });
}

const buttons = [
  { name: 'Retry', state: 'dead', title: 'Retry: d0 of', after: { dead: 2, waiting: 1 } },
  { name: 'Run now', state: 'delayed', title: 'Run now: l0 of', after: { delayed: 2, waiting: 1 } },
  { name: 'Delete', state: 'dead', title: 'Delete: d0 of', after: { dead: 2 } },
  { name: 'Delete', state: 'delayed', title: 'Delete: l0 of', after: { delayed: 2 } },
  { name: 'Pause', state: 'dead', title: 'Pause', after: { isPaused: true } },
  { name: 'Retry all', state: 'dead', title: 'Retry all of', after: { dead: 0, waiting: 3 } },
  { name: 'Clear', state: 'delayed', title: 'Clear the delayed jobs of', after: { delayed: 0 } },
];

for (const { name, state, title, after } of buttons) {
  test(`a double click on ${name} among ${state} jobs acts once`, { skip }, async (t) => {
    const { page, stateOf, before } = await openWork(t, state);
    const writes = [];
    page.on('request', (request) => isWrite(request) && writes.push(request.url()));
    await button(page, name).click({ trial: true });
    const { x, y } = await button(page, name).boundingBox();
    // Without a fixed time, the pause would jump ahead.
    const nowMs = Date.now();
    await page.clock.setFixedTime(nowMs);
    await page.clock.pauseAt(nowMs);
    await page.mouse.click(x + 9, y + 9);
    await outcome(page, 'done').waitFor();
    // Further clicks come 120, 250 and 300 ms after the first. Another job, or Resume, is under the pointer by then.
    for (const stepMs of [120, 130, 50]) {
      await page.clock.runFor(stepMs);
      if (name === 'Pause') await button(page, 'Resume').waitFor();
      else await jobs(page).nth(2).waitFor({ state: 'detached' });
      await page.mouse.click(x + 9, y + 9);
    }
    await page.clock.resume();
    await page.locator('.title button[aria-disabled=false]').first().waitFor();
    assert.deepEqual([writes.length, await stateOf()], [1, { ...before, ...after }]);
    assert.match((await page.locator('.outcome p').allTextContents()).join('|'), /^[^|]+ work in shop[^|]+$/);
  });

  test(`on a phone, a lost answer to ${name} among ${state} jobs is an unknown outcome`, { skip }, async (t) => {
    const { page, stateOf, before } = await openWork(t, state, 375);
    await onNextWrite(page, (route) => route.fetch().then(() => route.abort()));
    await button(page, name).click();
    const unknown = outcome(page, 'unknown', `It is not known whether “${title} work in shop” has worked`);
    const { y, height } = await unknown.boundingBox();
    assert.ok(y >= 0 && y + height <= 900);
    assert.deepEqual(await stateOf(), { ...before, ...after });
  });

  test(`${name} among ${state} jobs ends if its request hangs, and blocks no other`, { skip }, async (t) => {
    const { page, stateOf, before } = await openWork(t, state);
    const { promise: sent, resolve } = Promise.withResolvers();
    await onNextWrite(page, () => resolve());
    await button(page, name).click();
    await sent;
    const other = buttons.find((each) => each.name === (name === 'Pause' ? 'Retry' : 'Pause'));
    await button(page, other.name).click();
    await outcome(page, 'done').waitFor();
    await page.getByRole('link', { name: 'Keyspaces' }).click();
    await page.clock.fastForward(31_000);
    await outcome(page, 'unknown', `“${title} work in shop”`).waitFor();
    assert.deepEqual(await stateOf(), { ...before, ...other.after });
  });
}

test('a button leaves a job that has taken over the id of the one that was shown', { skip }, async (t) => {
  const { page, queue } = await openWork(t, 'delayed');
  const replace = (id) => queue.add('new', { id, delay: '1h', replace: true });
  const addAgain = (id) => queue.remove(id).then(() => queue.add('new', { id, delay: '1h' }));
  const refuses = async (name, id, change, what = 'job') => {
    await onNextWrite(page, (route) => change(id).then(() => route.continue()));
    await jobs(page).filter({ hasText: id }).getByRole('button', { name }).click();
    await outcome(page, 'refused', `“${name}: ${id} of work in shop” failed: the ${what} has changed`).waitFor();
    const { state, value } = await queue.get(id);
    return [state, value];
  };
  assert.deepEqual(await refuses('Delete', 'l0', replace), ['delayed', 'new']);
  assert.deepEqual(await refuses('Delete', 'l1', addAgain), ['delayed', 'new']);
  assert.deepEqual(await refuses('Run now', 'l2', replace), ['delayed', 'new']);
  await addDead(queue, ['g0'], { group: 'ann' });
  await page.getByRole('link', { name: 'Dead letters' }).click();
  const dieAgain = (id) => queue.remove(id).then(() => addDead(queue, [id], { group: 'ann' }));
  assert.deepEqual(await refuses('Retry', 'g0', dieAgain, 'dead letter'), ['dead', 'g0']);
});

test('Delete removes a job that waits behind another of its group', { skip }, async (t) => {
  const { page, queue } = await openWork(t, 'delayed');
  await queue.addMany(['g0', 'g1'], { id: String, group: 'a:b' });
  await page.getByRole('link', { name: 'Waiting' }).click();
  await jobs(page).filter({ hasText: 'g1' }).getByRole('button', { name: 'Delete' }).click();
  await outcome(page, 'done', 'Deleted g1').waitFor();
  assert.equal((await queue.counts()).waiting, 1);
});

test('a click misses a row that somebody else has just moved under the pointer', { skip }, async (t) => {
  const { page, queue } = await openWork(t, 'dead');
  await button(page, 'Retry').click({ trial: true });
  const hit = await button(page, 'Retry').evaluateHandle((retry) => {
    const { x, y } = retry.getBoundingClientRect();
    const { promise, resolve } = Promise.withResolvers();
    const look = () => resolve(document.elementFromPoint(x + 9, y + 9).tagName);
    new MutationObserver(look).observe(retry.closest('ol'), { childList: true });
    return { promise };
  });
  await queue.retry('d0');
  assert.equal(await hit.evaluate(({ promise }) => promise), 'DIV');
  await button(page, 'Retry').click();
  await outcome(page, 'done', 'Retried d1').waitFor();
});

test('Retry all says how many it has retried before it failed', { skip }, async (t) => {
  const { page, queue } = await openWork(t, 'dead');
  await addDead(queue, numbered(300));
  const refusal = { status: 403, json: { error: { code: 'PERMISSION_DENIED', message: 'not now' } } };
  for (const [kind, fail] of [
    ['refused', (route) => route.fulfill(refusal)],
    ['unknown', (route) => route.abort()],
  ]) {
    const { dead } = await queue.counts();
    await page.route('**/txn', fail, { times: 1 });
    await page.route('**/txn', (route) => route.continue(), { times: 1 });
    await press(page, 'Retry all');
    const told =
      /midway\. It has retried (\d+) dead letters(, perhaps more)?\. The cause: (not now|\S+ does not answer)\.$/;
    const [, retried, more] = told.exec(await outcome(page, kind).locator('p').textContent());
    assert.equal(more !== undefined, kind === 'unknown');
    assert.equal((await queue.counts()).dead, dead - retried);
  }
});

test('after Retry by keyboard, the list has the focus, and Enter does nothing more', { skip }, async (t) => {
  const { page, queue } = await openWork(t, 'dead');
  await button(page, 'Retry').press('Enter');
  await jobs(page).nth(2).waitFor({ state: 'detached' });
  assert.equal(await page.locator(':focus').getAttribute('aria-label'), 'Jobs');
  for (const key of ['Enter', 'Tab']) await page.keyboard.press(key);
  assert.deepEqual([await page.locator(':focus').textContent(), (await queue.counts()).dead], ['d1', 2]);
});

test('a second Enter on Retry does nothing, while its row is still there', { skip }, async (t) => {
  const { page } = await openWork(t, 'dead');
  await button(page, 'Retry').focus();
  const nowMs = Date.now();
  await page.clock.setFixedTime(nowMs);
  await page.clock.pauseAt(nowMs);
  let writes = 0;
  await page.route('**/*', (route) => {
    // After the write, no read gets an answer.
    if (writes === 0 || isWrite(route.request())) void route.continue();
    writes += Number(isWrite(route.request()));
  });
  await page.keyboard.press('Enter');
  await outcome(page, 'done').waitFor();
  await page.keyboard.press('Enter');
  await page.clock.runFor(100);
  assert.deepEqual(
    [await page.locator('[aria-busy=true]').count(), await page.locator('.outcome.done').count(), writes],
    [0, 1, 1],
  );
});

test('a page that Clear has emptied gives way to the first', { skip }, async (t) => {
  const { page, queue } = await openWork(t, 'delayed');
  await queue.addMany(numbered(50), { delay: '1h' });
  for (const _ of [2, 3]) await press(page, 'Next');
  await page.getByText('Page 3').waitFor();
  await press(page, 'Clear');
  await page.getByText('None.', { exact: true }).waitFor();
  assert.equal(await page.locator('.pager').count(), 0);
});

test('a queue opens by its shown name, and finds pasted ids, with all digits', { skip }, async (t) => {
  const kv = await keyspace(t, 'sharded', { shards: 2 });
  const queue = kv.queue('mails');
  await queue.addMany(['a', 'b', 'b ', '漢'.repeat(80)], { id: (value) => value.slice(0, 2) });
  const running = await queue.take();
  await running.progress(1);
  const [progress] = await kv.list({ prefix: 'queues/{mails}/progress/' }).toArray();
  await kv.set(progress.key, '[9007199254740993,19.90]');
  const page = await open(t, { path: '#queues?keyspace=sharded&queue=mails&state=active' });
  await page.getByText('Progress: [9007199254740993,19.90]').waitFor();
  for (const [typed, value] of [
    [' a ', /^"a"$/],
    ['b ', /^"b "$/],
    ['漢漢', /^"漢+…$/],
  ]) {
    await page.getByLabel('Job id').fill(typed);
    await press(page, 'Find');
    await jobs(page).locator('code', { hasText: value }).waitFor();
  }
  await running.done();
  await keyspace(t, 'empty');
  await page.evaluate(() => (location.hash = 'queues?keyspace=empty&queue=mails'));
  await press(page, 'Pause');
  await outcome(page, 'done').waitFor();
  assert.equal(await node.keyspace('empty').queue('mails').isPaused(), true);
});

test('the field for the prefix keeps every letter', { skip }, async (t) => {
  for (const [name, delay] of [
    ['queues', 70],
    ['coordination', 0],
  ]) {
    const page = await open(t, { path: `#${name}` });
    // The field is set to the page's state when a list arrives. So that state must not wait for the browser's event.
    await page.evaluate(() =>
      addEventListener('hashchange', (event) => event.isTrusted && event.stopImmediatePropagation(), true),
    );
    await page.getByLabel('Prefix').pressSequentially('acme/prod é&?/', { delay });
    await node.prefix('acme/prod é&?/').queue('typed').pause();
    await node.set('acme/prod é&?/locks/typed/1', '');
    await page.getByRole('cell', { name: /^typed/ }).waitFor();
    assert.equal(await page.getByLabel('Prefix').inputValue(), 'acme/prod é&?/');
  }
  for (const { key } of await node.list().toArray()) await node.delete(key);
});

test('the search passes large folders, says when it has skipped keys, and is repeated', { skip }, async (t) => {
  const kv = await keyspace(t, 'acme');
  const fill = (length, start) => kv.setMany(numbered(length, start).map((key) => [key, '']));
  await fill(500, 'acme/orders/');
  await addDead(kv.prefix('acme/prod/').queue('mails'), ['a', 'b']);
  const [overview, queues, locks] = [await newPage(t), await newPage(t), await newPage(t)];
  await overview.clock.install();
  const url = `http://127.0.0.1:${port}/ui/`;
  await overview.goto(url);
  await queues.goto(`${url}#queues?keyspace=acme`);
  await locks.goto(`${url}#coordination?keyspace=acme`);
  await overview.getByRole('heading', { name: '2 dead letters', exact: true }).waitFor();
  await queues.getByRole('link', { name: 'acme/prod/' }).waitFor();
  assert.equal(await queues.getByText('incomplete').count(), 0);

  await fill(20_000, 'acme/orders/');
  await addDead(kv.prefix('acme/test/').queue('mails'), ['a']);
  const lock = await kv.prefix('acme/test/').lock('report');
  let requests = 0;
  overview.on('request', (request) => (requests += request.url().includes('/kv/')));
  await overview.clock.fastForward(60_000);
  await overview.getByRole('heading', { name: 'At least 3 dead letters' }).waitFor();
  assert.ok(requests < 40, `${requests} requests`);
  await overview.getByText('The search for queues was incomplete in the keyspace acme').waitFor();
  for (const page of [queues, locks]) {
    await page.getByRole('link', { name: 'acme/test/' }).waitFor();
    await page.getByText('The search for prefixes was incomplete').waitFor();
  }
  await checkLooks(queues, 'queues-incomplete');
  await checkLooks(overview, 'overview-incomplete');
  await lock.release();
});

test('the search passes a folder of many large folders', { skip }, async (t) => {
  const kv = await keyspace(t, 'deep');
  const folders = numbered(50, 'users/').flatMap((user) => numbered(400, `${user}/posts/`));
  await kv.setMany(folders.map((key) => [key, '']));
  for (const prefix of ['users/', 'web/prod/']) await kv.prefix(prefix).queue('mails').add(1);
  const page = await open(t, { path: '#queues?keyspace=deep' });
  await page.getByText('The search for prefixes was incomplete').waitFor();
  assert.deepEqual(await page.locator('.prefixes a').allTextContents(), ['users/', 'web/prod/']);
});

test('Clear says how many it has deleted before it failed', { skip }, async (t) => {
  const rights = rightsOf(t, node.clientAddress);
  await rights.enable();
  const queue = node.queue('work');
  await queue.addMany(numbered(300), { id: String });
  const grant = { access: 'readwrite', prefix: 'queues/work/' };
  await rights.addUser('ann', [grant], 'a long password');
  const page = await open(t, { path: '#queues?queue=work' });
  await page.getByLabel('User', { exact: true }).fill('ann');
  await page.getByLabel('Password').fill('a long password');
  await press(page, 'Sign in');
  // The user loses the right to one key of the last job.
  await onNextWrite(page, async (route) => {
    await rights.post('roles/ann/grant', { ...grant, access: 'read' });
    await rights.post('roles/ann/grant', { access: 'write', from: 'queues/work/', to: 'queues/work/ids/299' });
    await rights.post('roles/ann/grant', { access: 'write', from: 'queues/work/ids/3', to: 'queues/work0' });
    await route.continue();
  });
  page.once('dialog', (dialog) => dialog.accept());
  await press(page, 'Clear');
  const text = await outcome(page, 'unknown').textContent();
  const deleted = 300 - (await queue.counts()).waiting;
  assert.match(text, new RegExp(`midway. It has deleted ${deleted} waiting jobs, perhaps more. The cause: .*ann`));
  assert.doesNotMatch(text, /repeat the call/);
});
