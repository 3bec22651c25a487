// Finding and cancelling a running job on the page of its queue, and what the page says about jobs that have ended.
// The last test turns rights on.
import assert from 'node:assert/strict';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { test } from 'node:test';
import { rightsOf } from '../../packages/client/dist/testing/guarded-node.js';
import { checkLooks, node, open, press, skip, useNode } from './browser.mjs';
import { find, jobs, keyspace, link, show, textsOf, untilFigure } from './queue-page.mjs';

const HTML = '<img src=x onerror=alert(1)>';
const HOST = `${HTML}/${'mailworker7d9f8b6c5d'.repeat(6)}.example.org`;
os.hostname = () => HOST;
syncBuiltinESMExports();
useNode();

const runs = `running for SECONDS started TIME worker ${HOST}, process ${process.pid} due TIME`;
const pressOf = (page, hasText, name) => jobs(page).filter({ hasText }).getByRole('button', { name }).click();
const outcome = (page, hasText) => page.locator('.outcome', { hasText }).waitFor();

test('active jobs show their worker and their time, the longest-running first', { skip }, async (t) => {
  const queue = (await keyspace(t, 'running', { shards: 2 })).queue('mails');
  await queue.add(1, { id: HTML });
  const first = await queue.take();
  const page = await open(t, { path: '#queues?keyspace=running&queue=mails' });
  await jobs(page).waitFor();
  // By its place in the queue, this job would come first.
  await queue.add(2, { id: 'urgent', priority: 9 });
  const second = await queue.take();
  await link(page, 'urgent').waitFor();
  assert.deepEqual(await textsOf(page), [
    `${HTML} ${runs} attempt 1 Cancel 1`,
    `urgent ${runs} priority 9 attempt 1 Cancel 2`,
  ]);
  assert.equal(await page.locator('main img').count(), 0);
  await checkLooks(page, 'queue-active');
  const { startedAtMs } = await queue.get(HTML);
  for (const [afterMs, text] of [
    [7_500_000, 'running for 2 h 5 min'],
    [-60_000, 'running for 0 s'],
  ]) {
    await page.clock.setFixedTime(startedAtMs + afterMs);
    await jobs(page).first().getByText(text).waitFor();
  }
  await Promise.all([first.done(), second.done()]);
});

test('Cancel asks first, stops one job, and shows it until its handler has ended', { skip }, async (t) => {
  const queue = (await keyspace(t, 'stop')).queue('mails', { timeout: '6s' });
  await queue.addMany([HTML, 'other'], { id: String });
  const [hung, other] = [await queue.take(), await queue.take()];
  const aborted = new Promise((resolve) => hung.signal.addEventListener('abort', () => resolve(hung.signal.reason)));
  const page = await open(t, { path: '#queues?keyspace=stop&queue=mails' });
  const questions = [];
  page.once('dialog', (dialog) => questions.push(dialog.message()) && dialog.dismiss());
  await pressOf(page, 'other', 'Cancel');
  assert.deepEqual(questions, [
    'Cancel the running job other of mails in stop? If you press OK, the job is deleted and does not run again. Its handler is told to stop through job.signal, but nothing that it has done is undone.',
  ]);
  page.once('dialog', (dialog) => dialog.accept());
  await pressOf(page, '"<img', 'Cancel');
  await outcome(page, `Cancelled ${HTML} of mails in stop.`);
  await page.getByText('cancelled, but').waitFor();
  const cancelled = `${HTML} cancelled, but its handler still runs ${runs} "${HTML}"`;
  assert.deepEqual(await textsOf(page), [cancelled, `other ${runs} attempt 1 Cancel "other"`]);
  await checkLooks(page, 'queue-cancelled');
  assert.deepEqual([(await aborted).code, other.signal.aborted], ['JOB_CANCELLED', false]);

  await find(page, HTML);
  await jobs(page).getByText('cancelled', { exact: true }).waitFor();
  await checkLooks(page, 'queue-found-cancelled');

  // The id passes to a new job.
  await queue.add('new', { id: HTML });
  const next = await queue.take();
  assert.deepEqual(await show(page, 'Active', 'cancelled, but its handler still runs'), [
    cancelled,
    `other ${runs} attempt 1 Cancel "other"`,
    `${HTML} ${runs} attempt 1 Cancel "new"`,
  ]);
  await hung.done();
  await page.getByText('cancelled, but').waitFor({ state: 'detached' });
  await untilFigure(page, 'Active', '2');
  await Promise.all([other.done(), next.done()]);
});

test('a cancelled job is still listed when the history no longer has its value', { skip }, async (t) => {
  const kv = await keyspace(t, 'compacted');
  const queue = kv.queue('mails');
  await queue.add(1, { id: 'hung' });
  const hung = await queue.take();
  await queue.remove('hung', { force: true });
  // The lists of an open page would delay the compaction.
  const { revision } = await kv.set('last', '');
  await fetch(`http://${node.clientAddress}/ks/compacted/compact?revision=${revision}`, { method: 'POST' });
  const page = await open(t, { path: '#queues?keyspace=compacted&queue=mails' });
  assert.deepEqual(await show(page, 'Active', 'hung'), [`hung cancelled, but its handler still runs ${runs}`]);
  await hung.done();
});

for (const group of [undefined, 'ann']) {
  const kind = group ? 'in a group' : 'without a group';
  test(`${kind}, Cancel leaves a later job with the id, and Delete a job that was taken`, { skip }, async (t) => {
    const queue = (await keyspace(t, 'races')).queue('mails');
    await queue.add('old', { id: 'a', group });
    let running = await queue.take();
    const page = await open(t, { path: '#queues?keyspace=races&queue=mails' });
    const whileAsking = (change) => page.once('dialog', (dialog) => change().then(() => dialog.accept()));
    whileAsking(async () => {
      await running.done();
      await queue.add('new', { id: 'a', group });
      running = await queue.take();
    });
    await pressOf(page, '"old"', 'Cancel');
    await outcome(page, '“Cancel: a of mails in races” failed: the job has changed or is gone');
    const { state, value } = await queue.get('a');
    assert.deepEqual([state, value], ['active', 'new']);
    await running.done();

    await queue.add('waits', { id: 'b', group });
    await show(page, 'Waiting', 'b');
    whileAsking(async () => (running = await queue.take()));
    await pressOf(page, '"waits"', 'Delete');
    await outcome(page, 'failed: a worker holds the job "b" by now. To stop it, press Cancel under Active.');
    assert.equal((await queue.get('b')).state, 'active');
    await running.done();
  });
}

test('a done job shows its result with all digits, or why it has none', { skip }, async (t) => {
  const kv = await keyspace(t, 'done');
  const queue = kv.queue('charges');
  const results = { exact: { cents: 2n ** 53n + 1n }, nothing: undefined, large: 'x'.repeat(3_000_000) };
  await queue.addMany(Object.keys(results), { id: String });
  const stop = new AbortController();
  const run = ({ id }) => (id === 'large' && stop.abort(), results[id]);
  await queue.work(run, { keep: '1h', signal: stop.signal, onError: () => undefined });
  const dropped = await queue.result('large').catch((error) => error);
  assert.equal(dropped.code, 'RESULT_DROPPED');
  const page = await open(t, { path: '#queues?keyspace=done&queue=charges' });
  for (const [id, text] of [
    ['exact', 'exact done Result: {"cents":9007199254740993}'],
    ['nothing', 'nothing done Result: none'],
    ['large', `large done No result: ${dropped.message}`],
  ]) {
    await find(page, ` ${id}`);
    await jobs(page).getByText(id, { exact: true }).waitFor();
    assert.deepEqual(await textsOf(page), [text]);
  }
  await checkLooks(page, 'queue-dropped');
  for (const id of ['unknown', 'x'.repeat(2_000)]) {
    await find(page, id);
    await page.getByText(`No job has the id ${id}.`).waitFor();
  }
});

test('a dead letter shows its former id, and a job in a backoff its stack', { skip }, async (t) => {
  const queue = (await keyspace(t, 'former')).queue('mails');
  await queue.add('old', { id: HTML });
  await (await queue.take()).bury('no');
  await queue.add('new', { id: HTML, backoff: '1h' });
  const [stop, error] = [new AbortController(), new Error(HTML)];
  await queue.work(() => Promise.reject(error), { signal: stop.signal, onError: () => stop.abort() });
  const page = await open(t, { path: '#queues?keyspace=former&queue=mails' });
  await page.getByText('Stack', { exact: true }).click();
  assert.equal(await page.locator('pre').textContent(), error.stack);
  const [{ id }] = await queue.deadLetters();
  assert.deepEqual(await show(page, 'Dead letters', id), [`${id} former id ${HTML} failed TIME Retry Delete "old" no`]);
  await checkLooks(page, 'queue-former-id');
});

test('the page says when jobs wait and none is active, unless the queue is paused', { skip }, async (t) => {
  const queue = (await keyspace(t, 'idle')).queue('mails');
  await queue.add(1);
  const page = await open(t, { path: '#queues?keyspace=idle&queue=mails' });
  const notice = page.getByText('Jobs are waiting, but none is active.');
  const advice =
    'Jobs are waiting, but none is active. Check that a worker runs for this queue, and that its rate is not used up.';
  // The notice moves the rows, so a click at that moment must miss their buttons.
  await jobs(page).getByRole('button').click({ trial: true });
  const pointerEvents = await page.evaluateHandle(() => {
    const { promise, resolve } = Promise.withResolvers();
    const look = () => resolve(getComputedStyle(document.querySelector('.jobs .buttons')).pointerEvents);
    new MutationObserver(look).observe(document.querySelector('.queues'), { childList: true });
    return { promise };
  });
  assert.equal(await notice.textContent(), advice);
  await queue.pause();
  await notice.waitFor({ state: 'detached' });
  assert.equal(await pointerEvents.evaluate(({ promise }) => promise), 'none');
  await queue.add(2, { delay: '1h' });
  await queue.resume();
  assert.equal(await notice.textContent(), `${advice} The jobs of a group also wait while its first job is delayed.`);
  await checkLooks(page, 'queue-idle');
  await queue.add(3);
  const running = await queue.take();
  await untilFigure(page, 'Active', '1');
  assert.equal(await notice.count(), 0);
  await running.done();
});

test("only a user who may write the queue can cancel a job, also another user's", { skip }, async (t) => {
  const rights = rightsOf(t, node.clientAddress);
  await rights.enable();
  const queue = node.queue('work');
  await queue.add(1, { id: 'hung' });
  const running = await queue.take();
  const grant = { access: 'read', prefix: 'queues/work/' };
  await rights.addUser('ann', [grant], 'a long password');
  const page = await open(t, { path: '#queues?queue=work' });
  await page.getByLabel('User', { exact: true }).fill('ann');
  await page.getByLabel('Password').fill('a long password');
  await press(page, 'Sign in');
  assert.deepEqual(await show(page, 'Active', 'hung'), [`hung ${runs} attempt 1 1`]);
  await rights.post('roles/ann/grant', { ...grant, access: 'readwrite' });
  await page.reload();
  page.once('dialog', (dialog) => dialog.accept());
  await press(page, 'Cancel');
  await page.getByText('cancelled, but').waitFor();
  await rights.post('roles/ann/revoke', { ...grant, access: 'write' });
  await find(page, 'hung');
  await jobs(page).getByText('cancelled', { exact: true }).waitFor();
  await running.done();
});
