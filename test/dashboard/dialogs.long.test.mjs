// A modal dialog does not block the browser's Back button, so the place can change behind it.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { node, open, press, skip, useNode } from './browser.mjs';

useNode();

const FOLDER = '#keys?prefix=a/';

/** Opens a dialog at `place`, with `before` as the previous entry of the browser's history. */
async function openDialog(page, before, place, button) {
  for (const hash of [before, place]) await page.evaluate((to) => location.assign(to), hash);
  await press(page, button);
  await page.getByRole('dialog').waitFor();
}

test('every dialog closes when the place changes, and Forward does not open it again', { skip }, async (t) => {
  await node.cluster.keyspaces.create('other');
  const page = await open(t, { path: '#timeline' });
  await page.route('**/cluster/runner', (route) => route.fulfill({ json: { runner: 'demo', actions: ['add'] } }));
  await page.reload();
  for (const [before, place, button] of [
    ['#keys?prefix=', FOLDER, 'Delete folder'],
    ['#keys?prefix=b/', FOLDER, 'Delete folder'],
    [`${FOLDER}&keyspace=other`, FOLDER, 'Delete folder'],
    [`${FOLDER}&keyspace=other`, FOLDER, 'Import'],
    [`${FOLDER}&keyspace=other`, FOLDER, 'New key'],
    ['#unknown-page', '#', 'Add a node'],
    ['#keyspaces?keyspace=other', '#keyspaces?keyspace=default', 'Add a node'],
  ]) {
    await openDialog(page, before, place, button);
    await page.goBack();
    await page.locator('dialog').waitFor({ state: 'detached' });
    await page.goForward();
    await page.getByRole('button', { name: button, exact: true }).waitFor();
    assert.equal(await page.locator('dialog').count(), 0, `${button} after ${before}`);
  }
});

test('a dialog that misses the change of place still acts on its own target', { skip }, async (t) => {
  await node.setMany({ 'a/1': '', 'a/2': '', 'b/1': '', c: '' });
  const page = await open(t, { path: '#keys' });
  await page.evaluate(() => (HTMLDialogElement.prototype.close = () => undefined));
  await openDialog(page, '#keys?prefix=', FOLDER, 'Delete folder');
  await page.goBack();
  await page.locator('.rows').getByText('b/1').waitFor();
  await page.getByRole('dialog', { name: 'Delete the folder a/?' }).getByRole('button', { name: 'Delete' }).click();
  await page.locator('dialog').waitFor({ state: 'detached' });
  assert.deepEqual([await node.count({ prefix: 'a/' }), await node.count()], [0, 2]);
});

test('only useDialog opens dialogs', () => {
  const folder = new URL('../../packages/dashboard/src/', import.meta.url);
  const opening = readdirSync(folder).filter((name) =>
    readFileSync(new URL(name, folder), 'utf8').includes('showModal'),
  );
  assert.deepEqual(opening, ['dialog.ts']);
});
