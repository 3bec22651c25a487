// The pages of queues, and the dead letters in the overview. Each test has its own keyspace.
// Longer than 400 lines because its tests share their helpers and one browser.
import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { test } from 'node:test';
import { checkLooks, node, open, press, skip, useNode } from './browser.mjs';
import { find, jobs, keyspace, link, show, untilFigure } from './queue-page.mjs';

useNode();

/** Lets a worker fail this many jobs. */
async function failJobs(queue, count, error, options) {
  const stop = new AbortController();
  let failed = 0;
  const onError = () => (failed += 1) === count && stop.abort();
  await queue.work((job) => Promise.reject(error(job)), { signal: stop.signal, onError, ...options });
}

const noQuorum = { status: 503, json: { error: { code: 'UNAVAILABLE', message: 'no quorum' } } };
const idsOf = (page) => jobs(page).getByRole('link').allTextContents();

test('a queue in a sharded keyspace shows its jobs by state, with whole errors', { skip }, async (t) => {
  const kv = await keyspace(t, 'shop', { shards: 4 });
  const queue = kv.queue('mails');
  const long = `the mail server said:\n${'550 mailbox unavailable; '.repeat(100)}THE END`;
  await queue.add({ to: 'nobody@example.org' }, { id: 'bounce', attempts: 1 });
  await queue.add({ to: 'bob@example.org' }, { id: 'again', backoff: '1h' });
  await failJobs(queue, 2, ({ id }) => new Error(id === 'bounce' ? long : 'connect ETIMEDOUT'));
  const [dead] = await kv.list({ prefix: 'queues/{mails}/dead/' }).toArray();
  await kv.json.set(dead.key, { ...dead.json(), time: new Date(2027, 0, 15, 2, 30).getTime() });
  await queue.add({ to: 'eve@example.org' }, { id: 'running' });
  const running = await queue.take();
  await queue.add('<img src=x>', { id: 'usual' });
  await queue.add({ to: 'ann' }, { id: 'urgent', priority: 9 });
  await queue.add(3, { id: 'later', delay: '1h' });
  await queue.repeat('at/night', 2n ** 53n + 1n, { cron: '30 2 * * *', timeZone: 'Europe/Berlin' });
  // A job of an hour ago, as a client without ids writes it.
  const name = (Date.now() - 3_630_000).toString(36).padStart(9, '0').padEnd(17, 'z');
  await kv.set(`queues/{invoices}/jobs/${name}`, '{"id":9007199254740993}');
  await kv.queue('invoices').pause();

  const page = await open(t, { path: '#queues?keyspace=shop' });
  await page.getByRole('row', { name: 'invoices (paused) 1 0 0 0 1 h' }).waitFor();
  await page.getByRole('row', { name: /^mails 2 2 1 1 \d+ s$/ }).waitFor();
  await checkLooks(page, 'queues');
  await link(page, 'invoices').click();
  await untilFigure(page, 'Oldest waiting', '1 h');
  await jobs(page).getByText('{"id":9007199254740993}').waitFor();
  await checkLooks(page, 'queue-paused');
  await page.goBack();
  await link(page, 'mails').click();
  assert.deepEqual(await show(page, 'Waiting', 'urgent'), [
    'urgent due TIME priority 9 Delete {"to":"ann"}',
    'usual due TIME Delete "<img src=x>"',
  ]);
  assert.deepEqual(await show(page, 'Delayed', 'again'), [
    'again due TIME failed TIME attempts made: 1 Run now Delete {"to":"bob@example.org"} Last error: connect ETIMEDOUT Stack',
    'later due TIME Run now Delete 3',
  ]);
  await checkLooks(page, 'queue-delayed');
  assert.deepEqual(await show(page, 'Active', 'running'), [
    `running running for SECONDS started TIME worker ${hostname()}, process ${process.pid} due TIME attempt 1 Cancel {"to":"eve@example.org"}`,
  ]);
  assert.deepEqual(await show(page, 'Repeating', 'at/night'), [
    'at/night 30 2 * * * (Europe/Berlin) next TIME 9007199254740993',
  ]);
  await show(page, 'Dead letters', 'bounce');
  await page.getByText('failed 2027-01-15 02:30:00').waitFor();
  for (const title of ['Whole error', 'Stack']) await page.getByText(title, { exact: true }).click();
  await page.locator('pre').nth(1).waitFor();
  assert.deepEqual(await page.locator('pre').allTextContents(), [long, (await queue.get('bounce')).stack]);
  await checkLooks(page, 'queue-dead');
  await running.done();
  await untilFigure(page, 'Active', '0');
  assert.equal(await page.locator('pre:visible').count(), 2, 'an update leaves an error open');

  await link(page, 'Overview').click();
  await page.getByRole('heading', { name: '1 dead letter' }).waitFor();
  await checkLooks(page, 'overview-dead-letters');
  await link(page, 'mails').click();
  await link(page, 'bounce').click();
  await page.getByRole('heading', { name: /^queues\/\{mails\}\/dead\/\w+:bounce$/ }).waitFor();
});

test('pause, resume, retry and delete do what the client does, and a failure says why', { skip }, async (t) => {
  const kv = await keyspace(t, 'actions', { shards: 2 });
  const queue = kv.queue('work');
  for (const id of ['a/<b>', 'b', 'c', 'd']) {
    await queue.add({ id, error: ',"error":"' }, { id, attempts: 1 });
    await (await queue.take()).bury('no');
  }
  const page = await open(t, { path: '#queues?keyspace=actions' });
  await link(page, '4').click();
  await press(page, 'Pause');
  await page.getByRole('heading', { name: 'work paused' }).waitFor();
  assert.equal(await queue.isPaused(), true);
  await press(page, 'Resume');
  await page.getByRole('heading', { name: 'work', exact: true }).waitFor();
  assert.equal(await queue.isPaused(), false);

  const pressFirst = (name) => jobs(page).first().getByRole('button', { name }).click();
  page.once('dialog', (dialog) => dialog.dismiss());
  await press(page, 'Retry all');
  page.on('dialog', (dialog) => dialog.accept());
  await pressFirst('Delete');
  await untilFigure(page, 'Dead letters', '3');
  await link(page, 'a/<b>').waitFor({ state: 'detached' });
  assert.deepEqual(
    (await kv.list().toArray()).filter((row) => row.keyText().includes('<b>')),
    [],
  );
  await pressFirst('Retry');
  await link(page, 'b').waitFor({ state: 'detached' });
  const retried = await queue.take();
  assert.deepEqual([retried.value, retried.attempt], [{ id: 'b', error: ',"error":"' }, 1]);
  await retried.done();

  // Somebody else is quicker, and the job fails again.
  const dieAgain = async (route) => {
    await queue.retry('c');
    await (await queue.take()).bury('another reason');
    await route.continue();
  };
  await page.route('**/txn', dieAgain, { times: 1 });
  await pressFirst('Delete');
  await page.getByText('“Delete: c of work in actions” failed: the dead letter has changed or is gone').waitFor();
  await page.route('**/txn', (route) => route.fulfill(noQuorum), { times: 1 });
  await press(page, 'Retry all');
  await page.getByRole('alert').getByText('“Retry all of work in actions” failed: no quorum').waitFor();
  await press(page, 'Retry all');
  await page.getByText('Retried 2 dead letters of work in actions.').waitFor();
  assert.deepEqual(await queue.counts(), { waiting: 2, delayed: 0, active: 0, dead: 0 });
});

test('progress stays text, and Run now and Clear change only their jobs', { skip }, async (t) => {
  const kv = await keyspace(t, 'steer', { shards: 2 });
  const [queue, other] = [kv.prefix('é &?/').queue('up/loads?'), kv.queue('up/loads?')];
  await other.add(1);
  await queue.addMany(['broken.png', 'cat.png', 'dog.png'], { id: String });
  await (await queue.take()).bury('no image');
  const running = await queue.take();
  await queue.addMany(['a&b+ #.png', 'later.png'], { id: String, delay: '1h' });
  const page = await open(t, { path: '#queues?keyspace=steer' });
  await link(page, 'é &?/').click();
  await page
    .getByRole('row', { name: /^up\/loads\? 1 2 1 1 / })
    .getByRole('link')
    .first()
    .click();
  await show(page, 'Active', 'cat.png');
  for (const progress of [0, { percent: 40, step: '<img src=x>' }]) {
    running.progress(progress);
    await page.getByText(`Progress: ${JSON.stringify(progress)}`).waitFor();
  }
  assert.deepEqual(await page.locator('main img, .states button, .jobs button').allTextContents(), ['Cancel']);
  await checkLooks(page, 'queue-progress');
  await show(page, 'Delayed', 'a&b+ #.png');
  page.once('dialog', (dialog) => dialog.dismiss());
  await press(page, 'Clear');
  await jobs(page).first().getByRole('button', { name: 'Run now' }).click();
  await page.getByText('The job a&b+ #.png of up/loads? below é &?/ in steer is due now.').waitFor();
  await untilFigure(page, 'Waiting', '2');
  const questions = [];
  page.on('dialog', (dialog) => questions.push(dialog.message()) && dialog.accept());
  for (const [state, first, deleted] of [
    ['Waiting', 'dog.png', '2 waiting jobs'],
    ['Delayed', 'later.png', '1 delayed job'],
    ['Dead letters', 'broken.png', '1 dead letter'],
  ]) {
    await show(page, state, first);
    await press(page, 'Clear');
    await page.getByText(`Deleted ${deleted} of up/loads? below é &?/ in steer.`).waitFor();
  }
  assert.equal(
    questions[0],
    'Delete all waiting jobs (now 2) of up/loads? below é &?/ in steer for good? That includes those that arrive until you confirm.',
  );
  assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 0, active: 1, dead: 0 });
  assert.equal((await other.counts()).waiting, 1);
  await running.done();
});

test('a job is found by its id, and followed up to its result', { skip }, async (t) => {
  const queue = (await keyspace(t, 'find', { shards: 2 })).prefix('app/').queue('uploads');
  const id = 'a/b?c&d+ #<img src=x>';
  const result = { text: '<img src=x> '.repeat(30) };
  await queue.add('cat.png', { id, delay: '1h' });
  const page = await open(t, { path: '#queues?keyspace=find&prefix=app/&queue={uploads}' });
  await find(page, 'a');
  await page.getByText('No job has the id a.').waitFor();
  await find(page, id);
  await jobs(page).getByText('delayed').waitFor();
  await checkLooks(page, 'queue-found');
  await press(page, 'Run now');
  const stop = new AbortController();
  const run = async (job) => {
    stop.abort();
    await job.progress(40);
    await page.getByText('Progress: 40').waitFor();
    return result;
  };
  await queue.work(run, { keep: '1h', signal: stop.signal });
  await jobs(page).getByText('done').waitFor();
  await page.reload();
  await page.getByText('Whole result').click();
  assert.equal(await page.locator('pre').textContent(), JSON.stringify(result));
  assert.equal(await page.locator('main img').count(), 0);
  await checkLooks(page, 'queue-result');
});

test('Delete cancels one job after a question, unless a worker was quicker', { skip }, async (t) => {
  const queue = (await keyspace(t, 'cancel', { shards: 2 })).queue('reminders');
  await queue.addMany(['taken', 'a&b+ #', 'stays'], { id: String });
  const page = await open(t, { path: '#queues?keyspace=cancel&queue={reminders}' });
  const remove = (hasText) => jobs(page).filter({ hasText }).getByRole('button', { name: 'Delete' }).click();
  page.once('dialog', (dialog) => dialog.dismiss());
  await remove('stays');
  page.on('dialog', (dialog) => dialog.accept());
  await remove('a&b+ #');
  await page.getByText('Deleted a&b+ # of reminders in cancel.').waitFor();
  await page.route(/id=taken/, (route) => queue.take().then(() => route.continue()));
  await remove('taken');
  await page.getByRole('alert').getByText('a worker holds the job "taken"').waitFor();
  assert.deepEqual(await queue.counts(), { waiting: 1, delayed: 0, active: 1, dead: 0 });
  await page.route(/id=stays/, async (route) => {
    await queue.take();
    await queue.add('second', { id: 'stays', replace: true });
    await route.continue();
  });
  await remove('stays');
  await page.getByRole('alert').getByText('a worker holds the job "stays"').waitFor();
  assert.deepEqual(await queue.counts(), { waiting: 1, delayed: 0, active: 2, dead: 0 });
});

test('a queue opens on a state that has jobs, and stays there', { skip }, async (t) => {
  const kv = await keyspace(t, 'opens');
  for (const name of ['Active', 'Dead letters']) await kv.queue(name).add(1);
  await kv.queue('Active').take();
  await (await kv.queue('Dead letters').take()).bury('no');
  await kv.queue('Repeating').repeat('daily', 1, { every: '1d' });
  await kv.queue('Waiting').pause();
  await kv.queue('Delayed').add(1, { delay: '1h' });
  const page = await open(t);
  const tab = page.locator('.states [aria-current]');
  for (const name of ['Active', 'Dead letters', 'Repeating', 'Waiting', 'Delayed']) {
    await page.evaluate(() => (location.hash = 'queues?keyspace=opens'));
    await link(page.getByRole('region', { name: 'Queues', exact: true }), name).click();
    assert.equal(await tab.textContent(), name);
  }
  await press(page, 'Run now');
  await untilFigure(page, 'Waiting', '1');
  assert.equal(await tab.textContent(), 'Delayed');
});

test('odd names, ids, values and errors stay text, and nested queues are apart', { skip }, async (t) => {
  const kv = (await keyspace(t, 'odd')).prefix('é &?/');
  const html = '<img src=x onerror=alert(1)>';
  const names = [html, '..', 'a', 'a/dead', 'a/jobs', 'a?b#c&state=dead%2F+', 'two  spaces', '😀w'.repeat(90), 'x\ny'];
  for (const name of names) {
    await kv.queue(name).addMany([html, 2], { id: (value) => `${value === html ? 1 : 2}${name}` });
    await (await kv.queue(name).take()).bury(html + name);
  }
  const page = await open(t, { path: '#queues?keyspace=odd' });
  await link(page, 'é &?/').click();
  const queues = page.getByRole('region', { name: 'Queues' }).locator('tbody tr');
  await queues.nth(names.length - 1).waitFor();
  await checkLooks(page, 'queues-odd');
  for (const [at, name] of names.toSorted().entries()) {
    const shown = (text) => (/\n| {2}/.test(text) ? JSON.stringify(text).replace('  ', '\\u{20} ') : text);
    await queues.nth(at).waitFor();
    assert.deepEqual((await queues.nth(at).locator('td').allTextContents()).slice(0, 5), [
      shown(name),
      '1',
      '0',
      '0',
      '1',
    ]);
    await queues.nth(at).locator('a.danger').click();
    await jobs(page).waitFor();
    const texts = await jobs(page).locator('a, code, p').allTextContents();
    assert.deepEqual(texts, [shown(`1${name}`), JSON.stringify(html), html + name]);
    assert.equal(await page.locator('main img').count(), 0);
    if (name.length > 100) await checkLooks(page, 'queue-odd');
    await press(page, 'Pause');
    await page.getByRole('button', { name: 'Resume' }).waitFor();
    assert.equal(await kv.queue(name).isPaused(), true);
    await press(page, 'Resume');
    await page.getByRole('button', { name: 'Pause' }).waitFor();
    await page.goBack();
  }
  await link(page, 'Overview').click();
  await page.getByRole('heading', { name: `${names.length} dead letters` }).waitFor();
  await page.getByText('and 1 more queue').waitFor();
});

test('large jobs are not read whole, a large letter only once, and both are retried', { skip }, async (t) => {
  const queue = (await keyspace(t, 'large')).queue('files');
  const values = ['"'.repeat(400_000), 'x'.repeat(1_400_000)];
  await queue.addMany(values);
  for (const _ of values) await (await queue.take()).bury('too large');
  await queue.add('y'.repeat(1_400_000));
  const page = await open(t, { path: '#queues?keyspace=large&queue=files' });
  await jobs(page)
    .getByText(/^"y+…$/)
    .waitFor();
  await link(page, 'Dead letters').click();
  await jobs(page)
    .getByText(/^"x+…$/)
    .waitFor();
  await queue.pause();
  await page.getByRole('button', { name: 'Resume' }).waitFor();
  await press(page, 'Resume');
  await page.getByRole('button', { name: 'Pause' }).waitFor();
  const { bytes } = await trafficOf(page);
  assert.ok(bytes < 2_000_000, `${bytes} bytes`);
  page.once('dialog', (dialog) => dialog.accept());
  await press(page, 'Retry all');
  await page.getByText('Retried 2 dead letters of files in large.').waitFor();
  const { jobs: waiting } = await queue.list('waiting', { limit: 2 });
  assert.ok(waiting.length === 2 && waiting.every(({ value }, at) => value === values[at]));
});

/** The reads of keys since the page was loaded, or since the last call. */
function trafficOf(page) {
  return page.evaluate(() => {
    const reads = performance.getEntriesByType('resource').filter(({ name }) => name.includes('/kv/'));
    performance.clearResourceTimings();
    performance.setResourceTimingBufferSize(100_000);
    return { requests: reads.length, bytes: reads.reduce((sum, read) => sum + read.decodedBodySize, 0) };
  });
}

test('100,000 waiting jobs and 3,000 dead letters come in pages, for few requests', { skip }, async (t) => {
  const queue = (await keyspace(t, 'busy', { shards: 2 })).queue('orders', { attempts: 1 });
  const numbers = (length, from = 0) => Array.from({ length }, (_, at) => from + at);
  await queue.addMany(numbers(3_000), { id: String });
  await failJobs(queue, 3_000, () => new Error('the shop is closed'), { concurrency: 200 });
  const ids = await queue.addMany(numbers(100_000));
  const page = await open(t, { path: '#keyspaces' });
  const cheaply = async (what, run) => {
    await trafficOf(page);
    await run();
    const { requests, bytes } = await trafficOf(page);
    t.diagnostic(`${what}: ${requests} requests, ${bytes} bytes`);
    assert.ok(requests > 0 && requests < 150 && bytes < 600_000, `${what}: ${requests} requests, ${bytes} bytes`);
  };
  await cheaply('overview', async () => {
    await link(page, 'Overview').click();
    await page.getByRole('heading', { name: '3,000 dead letters' }).waitFor();
  });
  await cheaply('list of queues', async () => {
    await page.evaluate(() => (location.hash = 'queues?keyspace=busy'));
    await page.getByRole('row', { name: /^orders 100,000 0 0 3,000 \d/ }).waitFor();
  });
  for (const [state, all] of [
    ['Waiting', ids],
    ['Dead letters', numbers(60).map(String)],
  ]) {
    if (state === 'Waiting') await link(page, 'orders').click();
    for (const [move, from] of [
      [() => link(page, state).click(), 0],
      [() => press(page, 'Next'), 20],
      [() => press(page, 'Next'), 40],
      [() => press(page, 'Previous'), 20],
    ]) {
      await move();
      await jobs(page).first().getByRole('link', { name: all[from], exact: true }).waitFor();
      assert.deepEqual(await idsOf(page), all.slice(from, from + 20));
    }
    await cheaply(state, async () => {
      await press(page, 'Next');
      await link(page, all[40]).waitFor();
    });
  }
  await checkLooks(page, 'queue-large');
  page.once('dialog', (dialog) => dialog.accept());
  await press(page, 'Retry all');
  await page.getByText('Retried 3,000 dead letters of orders in busy.').waitFor({ timeout: 90_000 });
  await untilFigure(page, 'Waiting', '103,000');
});

test('active jobs are told from delayed ones between them, and many queues come in pages', { skip }, async (t) => {
  const kv = await keyspace(t, 'mixed');
  const queue = kv.queue('mixed');
  await queue.addMany(Array.from({ length: 600 }, (_, at) => at));
  const taken = await Promise.all(Array.from({ length: 600 }, () => queue.take()));
  const isHeld = ({ value }) => value % 50 === 0 || value >= 350;
  await Promise.all(taken.filter((job) => !isHeld(job)).map((job) => job.retry({ delay: '1h' })));
  for (let at = 10; at < 32; at += 1) await kv.queue(`q${at}`).add(at);
  const page = await open(t, { path: '#queues?keyspace=mixed' });
  await page.getByRole('row', { name: 'mixed 0 343 257 0 –' }).waitFor();
  await press(page, 'Next');
  await link(page, 'q31').waitFor();
  assert.deepEqual(await page.locator('td:first-child').allTextContents(), ['q29', 'q30', 'q31']);
  await Promise.all(taken.filter(isHeld).map((job) => job.done()));
});

test('the overview names a keyspace whose dead letters it cannot count', { skip }, async (t) => {
  await (await keyspace(t, 'away')).queue('work').add(1);
  const page = await open(t);
  await page.getByRole('heading', { name: 'No dead letters', exact: true }).waitFor();
  const { promise: seen, resolve } = Promise.withResolvers();
  await page.route('**/ks/away/kv/**', (route) => seen.then(() => route.fulfill(noQuorum)));
  await page.reload();
  await page.getByText('Searching for dead letters').waitFor();
  resolve();
  await page.getByRole('heading', { name: 'An unknown number of dead letters' }).waitFor();
  await page.getByText('Not all are counted in the keyspace away: no quorum').waitFor();
});

test('jobs show their group, a retry goes to its end, and an import keeps it', { skip }, async (t) => {
  const kv = await keyspace(t, 'tenants');
  const queue = kv.queue('hooks');
  await queue.addMany(['a', 'b', 'c', 'd', 'e'], { group: 'ann', id: String });
  for (const _ of 'abc') await (await queue.take()).bury('no');
  const page = await open(t, { path: '#queues?keyspace=tenants' });
  await link(page, 'hooks').click();
  assert.deepEqual(await show(page, 'Waiting', 'd'), [
    'd group ann due TIME Delete "d"',
    'e group ann due TIME Delete "e"',
  ]);
  await show(page, 'Dead letters', 'a');
  await jobs(page).last().getByRole('button', { name: 'Retry' }).click();
  await untilFigure(page, 'Waiting', '3');
  page.once('dialog', (dialog) => dialog.accept());
  await page.getByRole('button', { name: /^Retry all/ }).click();
  await untilFigure(page, 'Waiting', '5');

  const lines = (await kv.list().toArray()).map((row) => JSON.stringify({ key: row.keyText(), value: row.text() }));
  const copy = (await keyspace(t, 'copy')).queue('hooks');
  const keys = await open(t, { path: '#keys?keyspace=copy' });
  await press(keys, 'Import');
  const dialog = keys.getByRole('dialog');
  await dialog
    .getByLabel('A file')
    .setInputFiles({ name: 'keys.jsonl', mimeType: 'text/plain', buffer: Buffer.from(lines.join('\n')) });
  await dialog.getByRole('button', { name: 'Import' }).click();
  await keys.getByText(`Imported ${lines.length} keys into`).waitFor();
  assert.equal(await node.keyspace('copy').count(), lines.length);
  for (const id of 'decab') {
    const job = await copy.take({ wait: 0 });
    assert.deepEqual([job.id, await copy.take({ wait: 0 })], [id, undefined]);
    await job.done();
  }
});
