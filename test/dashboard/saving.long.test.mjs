// Save, Save mine and Delete act once, on what the user saw, and say how they ended.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requireSoon } from '../lib/until.mjs';
import { checkLooks, clickTwice, installClock, node, open, press, skip, useNode } from './browser.mjs';

useNode();

const valueOf = (page) => page.getByRole('textbox', { name: 'Value' });
const stored = async (key) => (await node.get(key))?.text();
const isWrite = (request) => request.method() !== 'GET';
const urlOf = (key) => new RegExp(`/kv/${key}(\\?ttl|$)`);

/** Brings the editor of a new key to where this button is due. */
async function prepare(page, key, button) {
  await node.set(key, 'old');
  await page.evaluate((hash) => location.assign(hash), `#keys?prefix=${key}&key=/kv/${key}`);
  await page.getByRole('heading', { name: key }).waitFor();
  if (button !== 'Delete') await valueOf(page).fill('mine');
  if (button === 'Save mine') {
    await node.set(key, 'theirs');
    await press(page, 'Save');
  }
  const found = page.getByRole('button', { name: button, exact: true });
  await found.click({ trial: true });
  return found;
}

async function openPage(t, looks) {
  const page = await open(t, { path: '#keys', ...looks });
  page.on('dialog', (dialog) => void dialog.accept());
  return page;
}

/** Holds back the next write. Returns the function that lets it go. */
async function holdWrite(page, key) {
  const { promise: isHeld, resolve: letGo } = Promise.withResolvers();
  await page.route(urlOf(key), async (route) => {
    if (isWrite(route.request())) await isHeld;
    await route.continue();
  });
  return letGo;
}

for (const [button, result] of [
  ['Save', 'mine'],
  ['Save mine', 'mine'],
  ['Delete', undefined],
]) {
  const id = button.replace(' ', '');

  test(`a double click on ${button} writes once`, { skip }, async (t) => {
    const page = await openPage(t);
    await installClock(page);
    for (const apartMs of [120, 250, 300]) {
      const key = `double-${id}-${apartMs}`;
      const due = await prepare(page, key, button);
      let writes = 0;
      page.on('request', (request) => (writes += Number(isWrite(request))));
      const letGo = await holdWrite(page, key);
      // The second click comes before the answer, or after it.
      if (apartMs > 120) letGo();
      await clickTwice(page, due, apartMs);
      if (result) await valueOf(page).fill('mine, and more');
      letGo();
      await page.getByText(result ? /version [23], 4 B/ : `Deleted ${key}.`).waitFor();
      assert.deepEqual([writes, await stored(key)], [1, result]);
      if (!result) continue;
      await press(page, 'Save');
      await page.getByText('14 B').last().waitFor();
      assert.equal(await stored(key), 'mine, and more');
    }
    assert.equal(await page.locator('.conflict, .outcome:not(.done)').count(), 0);
  });

  test(`on a phone, ${button} has an unknown outcome if its answer is lost or never comes`, { skip }, async (t) => {
    const page = await openPage(t, { width: 375 });
    await installClock(page);
    const lose = (route) => route.fetch().then(() => route.abort());
    const hang = () => page.clock.fastForward(30_000);
    for (const [fault, expected] of [
      [lose, result],
      [hang, button === 'Save mine' ? 'theirs' : 'old'],
    ]) {
      const key = `${fault.name}-${id}`;
      const found = await prepare(page, key, button);
      await page.route(urlOf(key), (route) => (isWrite(route.request()) ? fault(route) : route.continue()));
      await found.click();
      const outcome = page.locator('.outcome.unknown', { hasText: key });
      await outcome.waitFor();
      assert.ok(await isOnScreen(outcome));
      assert.equal(await stored(key), expected);
      await press(page, 'Dismiss');
    }
  });
}

function isOnScreen(locator) {
  return locator.evaluate((element) => {
    const { top, bottom } = element.getBoundingClientRect();
    return top > -1 && bottom < innerHeight + 1;
  });
}

test('after a lost answer, the next Save knows the user’s own value', { skip }, async (t) => {
  const page = await openPage(t);
  for (const [key, next, version] of [
    ['own-same', 'mine', 2],
    ['own-more', 'mine, and more', 3],
  ]) {
    await prepare(page, key, 'Save');
    // The page learns of the write only through its next save.
    await page.route(urlOf(key), (route) =>
      isWrite(route.request()) ? route.fetch().then(() => route.abort()) : undefined,
    );
    await press(page, 'Save');
    await page.locator('.outcome.unknown').waitFor();
    await valueOf(page).fill(next);
    let hasSaved = false;
    await page.route(urlOf(key), async (route) => {
      hasSaved ||= isWrite(route.request());
      if (hasSaved) await route.continue();
    });
    await press(page, 'Save');
    await page.getByText(`version ${version},`).waitFor();
    assert.deepEqual([await stored(key), (await node.get(key)).version], [next, version]);
    assert.equal(await page.locator('.conflict, .outcome').count(), 0);
  }
});

test('after a lost answer, the page finds its own write, and still notices another’s', { skip }, async (t) => {
  const page = await openPage(t);
  await prepare(page, 'found', 'Save');
  await page.route(/found\?ttl/, (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await press(page, 'Save');
  await page.getByText('version 2').waitFor();
  assert.equal(await page.getByRole('button', { name: 'Discard changes' }).count(), 0);
  await valueOf(page).fill('never sent');
  await page.route(/found\?ttl/, (route) => route.abort(), { times: 1 });
  await press(page, 'Save');
  await node.set('found', 'theirs');
  await page.getByText('The key has changed or gone').waitFor();
  await press(page, 'Save');
  await page.locator('.conflict').getByText('−theirs').waitFor();
});

test('an action that ends after Back is reported, and leaves the open key alone', { skip }, async (t) => {
  const page = await openPage(t);
  for (const [key, button, outcome] of [
    ['away-saved', 'Save', 'Saved away-saved.'],
    ['away-deleted', 'Delete', 'Deleted away-deleted.'],
    ['away-conflict', 'Save', '“Save away-conflict” failed: The key has changed'],
  ]) {
    await prepare(page, 'other', 'Delete');
    const found = await prepare(page, key, button);
    const letGo = await holdWrite(page, key);
    await found.click();
    await page.goBack();
    await page.getByRole('heading', { name: 'other' }).waitFor();
    if (key === 'away-conflict') await node.set(key, 'theirs');
    letGo();
    await page.getByText(outcome).waitFor();
    assert.match(page.url(), /other$/);
  }
  await page.goForward();
  await press(page, 'Save mine');
  await page.getByText('version 3').waitFor();
  assert.equal(await stored('away-conflict'), 'mine');
});

test('on a phone, a conflict comes into view, with only the lines that differ', { skip }, async (t) => {
  const lines = Array.from({ length: 100 }, (_, at) => `line ${at}`);
  const page = await openPage(t, { width: 375 });
  await page.setViewportSize({ width: 375, height: 600 });
  await prepare(page, 'phone', 'Save');
  await valueOf(page).fill(lines.with(90, 'mine').join('\n'));
  await node.set('phone', lines.with(40, 'theirs').join('\n'), { ttl: '1h' });
  await page.getByText('In a shell or program').click();
  await page.getByRole('button', { name: 'Save' }).evaluate((button) => button.scrollIntoView());
  await press(page, 'Save');
  assert.ok(await isOnScreen(page.getByText('Somebody else has changed')));
  assert.match(
    await page.locator('.diff').textContent(),
    /^… 38 unchanged lines\n line 38\n line 39\n−theirs\n\+line 40\n.*… 45 unchanged lines.*−line 90\n\+mine\n/s,
  );
  await page.getByRole('combobox', { name: 'Expires' }).selectOption('ttl');
  await page.getByRole('button', { name: 'Save mine' }).evaluate((button) => button.scrollIntoView(false));
  await press(page, 'Save mine');
  await requireSoon(() => isOnScreen(page.getByText('Enter a time')), 'the problem', { timeoutMs: 10_000 });
  await checkLooks(page, 'conflict');
});

test('a counter that never rests can be overwritten and deleted anyway', { skip }, async (t) => {
  const page = await open(t, { path: '#keys?key=/kv/counter' });
  await node.increment('counter');
  await page.route(urlOf('counter'), async (route) => {
    if (isWrite(route.request())) await node.increment('counter');
    await route.continue();
  });
  await page.getByText('version 1').waitFor();
  await valueOf(page).fill('0');
  for (const button of ['Save', 'Save mine', 'Save over any version']) await press(page, button);
  await page.getByText('version 5').waitFor();
  assert.equal(await stored('counter'), '0');
  page.once('dialog', (dialog) => void dialog.dismiss());
  await press(page, 'Delete');
  const questions = [];
  page.on('dialog', (dialog) => void (questions.push(dialog.message()), dialog.accept()));
  await press(page, 'Delete');
  await page.locator('.outcome.refused').getByText('The key has changed since it was shown').waitFor();
  assert.equal(await stored('counter'), '1');
  await press(page, 'Delete anyway');
  await page.getByText('Deleted counter.').waitFor();
  assert.equal(await stored('counter'), undefined);
  assert.deepEqual(questions, ['Delete counter?', 'Delete counter, whatever its value is by now?']);
});

test('a counter that never rests can get an expiry, and keeps its value', { skip }, async (t) => {
  await node.increment('busy');
  const page = await open(t, { path: '#keys?key=/kv/busy' });
  await page.route('**/kv/busy?*', async (route) => {
    if (isWrite(route.request())) await node.increment('busy');
    await route.continue();
  });
  await page.getByRole('combobox', { name: 'Expires' }).selectOption('ttl');
  await page.locator('.key form input').fill('1h');
  for (const button of ['Save', 'Save mine', 'Save only the expiry']) await press(page, button);
  await page.getByText(/expires in (1 h|59|60)/).waitFor();
  assert.deepEqual([await stored('busy'), await valueOf(page).inputValue()], ['4', '4']);
});
