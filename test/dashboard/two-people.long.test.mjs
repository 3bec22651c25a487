// Two people edit one key, at different nodes of a demo.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from 'kvorum/client';
import { open, port, press, skip, useDemo } from './browser.mjs';

useDemo();

test('a key is written in one page, changed by two people, read by a program, and restored', { skip }, async (t) => {
  const path = `#keys?${new URLSearchParams({ key: '/kv/shop/name' })}`;
  const [ann, bob] = [await open(t, { path }), await open(t, { path, node: 1 })];
  const value = (page) => page.getByRole('textbox', { name: 'Value' });
  await value(ann).fill('first\nsecond');
  await press(ann, 'Save');
  await ann.getByText('version 1').waitFor();
  await bob.reload();
  await value(bob).fill('first\nchanged by bob');
  await value(ann).fill('first\nchanged by ann');
  await press(bob, 'Save');
  await bob.getByText('version 2').waitFor();
  await press(ann, 'Save');
  const diff = await ann.getByRole('alert').locator('pre').textContent();
  assert.equal(diff, ' first\n−changed by bob\n+changed by ann\n');
  await press(ann, 'Save mine');
  await ann.getByText('version 3').waitFor();
  const kv = await connect(`127.0.0.1:${port + 2}`);
  t.after(() => kv.close());
  assert.equal((await kv.get('shop/name')).text(), 'first\nchanged by ann');
  await ann.getByText('History').click();
  await ann
    .getByRole('button', { name: /^Edit this version/ })
    .last()
    .click();
  assert.equal(await value(ann).inputValue(), 'first\nsecond');
});
