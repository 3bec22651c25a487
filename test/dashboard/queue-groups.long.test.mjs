// The filter by group on the page of a queue, and the age of the oldest job among many groups.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BACKLOG_GROUPS_MAX } from '../../packages/client/dist/recipes/queue/reading/backlog.js';
import { checkLooks, open, press, skip, useNode } from './browser.mjs';
import { jobs, keyspace, link, show, untilFigure } from './queue-page.mjs';

useNode();

const ANN = 'a&group=b+ #%:/<img src=x>';
/** Its name begins with that of the filter. */
const OTHER = `${ANN}2`;
const figures = (page) => page.locator('.figures dd').allTextContents();
const outcome = (page, hasText) => page.locator('.outcome.done', { hasText }).waitFor();

/** In two groups and without a group: two dead letters, a job in a backoff, and two waiting jobs. */
async function fill(queue) {
  const owners = Object.entries({ ann: ANN, other: OTHER, plain: undefined });
  const add = (ids, options) => queue.addMany(ids, { id: String, ...options });
  for (const [name, group] of owners) {
    await add([`${name}-dead1`, `${name}-dead2`, `${name}-delayed`], { group });
    for (const _ of [1, 2]) await (await queue.take()).bury('no');
    await (await queue.take()).retry({ delay: '1h' });
  }
  for (const [name, group] of owners) await add([`${name}-waiting1`, `${name}-waiting2`], { group });
}

test("a job's group links to a filter for the counts and lists, which is in the address", { skip }, async (t) => {
  const queue = (await keyspace(t, 'filter', { shards: 2 })).queue('hooks');
  await fill(queue);
  const page = await open(t, { path: '#queues?keyspace=filter&queue=hooks&state=dead' });
  await untilFigure(page, 'Dead letters', '6');
  await link(page, `group ${ANN}`).first().click();
  await untilFigure(page, 'Dead letters', '2');
  await page.reload();
  await untilFigure(page, 'Oldest waiting', /^\d+ s$/);
  await untilFigure(page, 'Dead letters', '2');
  assert.deepEqual((await figures(page)).slice(0, 4), ['2', '1', '0', '2']);
  assert.equal(await page.getByRole('searchbox', { name: 'Group' }).inputValue(), ANN);
  for (const [state, ids] of Object.entries({
    Waiting: ['ann-waiting1', 'ann-waiting2'],
    Delayed: ['ann-delayed'],
    'Dead letters': ['ann-dead1', 'ann-dead2'],
  })) {
    const shown = (await show(page, state, ids[0])).map((text) => text.split(' ')[0]);
    assert.deepEqual(shown, ids);
  }
  await page.getByText(/first job is delayed\. The workers may also be busy with other groups\.$/).waitFor();
  assert.equal(
    await page
      .locator('main img')
      .or(page.getByText(/^(Pause|Repeating)$/))
      .count(),
    0,
  );
  await checkLooks(page, 'queue-group');

  await queue.runNow('ann-delayed');
  const running = await Promise.all([1, 2, 3].map(() => queue.take()));
  assert.equal((await show(page, 'Active', 'ann-delayed')).length, 1);
  await page.getByRole('searchbox', { name: 'Group' }).fill('nobody');
  await press(page, 'Filter');
  await untilFigure(page, 'Dead letters', '0');
  await page.getByText('None.', { exact: true }).waitFor();
  await link(page, 'Show the whole queue').click();
  await jobs(page).nth(2).waitFor();
  await Promise.all(running.map((job) => job.done()));
});

test('with a filter, Clear and Retry all name the group, and leave all other jobs', { skip }, async (t) => {
  const queue = (await keyspace(t, 'many')).queue('hooks');
  await fill(queue);
  const others = async () => {
    const pages = await Promise.all(['waiting', 'delayed', 'dead'].map((state) => queue.list(state)));
    return pages
      .flatMap((page) => page.jobs)
      .flatMap(({ id, state, group }) => (group === ANN ? [] : `${id} ${state}`));
  };
  const before = await others();
  assert.equal(before.length, 10);
  const page = await open(t, { path: `#queues?keyspace=many&queue=hooks&group=${encodeURIComponent(ANN)}` });
  const questions = [];
  page.on('dialog', (dialog) => questions.push(dialog.message().split('? ')[0]) && dialog.accept());
  const name = `the group ${ANN} of hooks in many`;
  await press(page, 'Retry all');
  await outcome(page, `Retried 2 dead letters of ${name}.`);
  await untilFigure(page, 'Waiting', '4');
  await press(page, 'Clear');
  await outcome(page, `Deleted 4 waiting jobs of ${name}.`);
  await show(page, 'Delayed', 'ann-delayed');
  await press(page, 'Clear');
  await outcome(page, `Deleted 1 delayed job of ${name}.`);
  await queue.add(1, { id: 'last', group: ANN });
  const taken = await Promise.all([1, 2, 3].map(() => queue.take()));
  await Promise.all(taken.map((job) => (job.group === ANN ? job.bury('no') : job.retry({ delay: 0 }))));
  await show(page, 'Dead letters', 'last');
  await untilFigure(page, 'Dead letters', '1');
  await press(page, 'Clear');
  await outcome(page, `Deleted 1 dead letter of ${name}.`);
  assert.deepEqual(questions, [
    `Retry all dead letters (now 2) of ${name}`,
    `Delete all waiting jobs (now 4) of ${name} for good`,
    `Delete all delayed jobs (now 1) of ${name} for good`,
    `Delete all dead letters (now 1) of ${name} for good`,
  ]);
  assert.deepEqual(await others(), before);
});

test('Retry all leaves a dead letter of another group that has got the id meanwhile', { skip }, async (t) => {
  const queue = (await keyspace(t, 'race')).queue('hooks');
  const addDead = (group) => queue.add(1, { id: 'a', group }).then(async () => (await queue.take()).bury('no'));
  await addDead('ann');
  const page = await open(t, { path: '#queues?keyspace=race&queue=hooks&group=ann' });
  await page.route(/\/retry\?/, async (route) => {
    await queue.remove('a');
    await addDead('bob');
    await route.continue();
  });
  page.once('dialog', (dialog) => dialog.accept());
  await press(page, 'Retry all');
  await outcome(page, 'Retried 0 dead letters of the group ann');
  assert.equal((await queue.get('a')).state, 'dead');
});

test('the oldest waiting age says when not all groups were read', { skip }, async (t) => {
  const queue = (await keyspace(t, 'bound')).queue('hooks');
  const add = (from, length) =>
    Promise.all(Array.from({ length }, (_, at) => queue.add(1, { group: `g${from + at}` })));
  for (let from = 0; from <= BACKLOG_GROUPS_MAX; from += 1_000) await add(from, 1_000);
  const page = await open(t, { path: '#queues?keyspace=bound' });
  await page.getByRole('cell', { name: /^at least \d/ }).waitFor();
  await link(page, 'hooks').click();
  await untilFigure(page, 'Oldest waiting', /^at least \d/);
  await page.getByText('so a job may have waited longer').waitFor();
  await checkLooks(page, 'queue-many-groups');
  await link(page, 'group g0').click();
  await untilFigure(page, 'Oldest waiting', /^\d/);
  assert.equal(await page.getByText('so a job may have waited longer').count(), 0);
});
