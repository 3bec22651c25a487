// One key on the Keys page: its views, its lifetime, its history, and reads that fail.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { runInNewContext } from 'node:vm';
import { snippetsOf } from '../../packages/dashboard/dist/snippets.js';
import { root } from '../../scripts/lib/root.mjs';
import { node, open, openKeys, press, skip, useNode } from './browser.mjs';

useNode();

test('snippets use TLS if the page does', () => {
  const snippets = snippetsOf('/kv/a', { protocol: 'https:', host: 'localhost:9000' });
  for (const text of Object.values(snippets)) assert.match(text, /[ ']https:\/\/localhost:9000/);
});

test('snippets have no characters that copying changes or that a terminal acts on', () => {
  for (const key of ['a\u00a0b', 'a\0b', '-a\u001b\u0015b', 'a\u009bb', 'a\u202eb']) {
    const snippets = snippetsOf(`/kv/${encodeURIComponent(key)}`, { protocol: 'http:', host: 'a:1' });
    assert.match(Object.values(snippets).join(), /^[ -~\n]+$/);
    assert.ok(snippets.CLI.includes(` ${Buffer.from(key).toString('base64')} -e `), snippets.CLI);
    assert.equal(runInNewContext(/\.get\((.+)\);/.exec(snippets.TypeScript)[1]), key);
  }
});

test('a value is shown as JSON and as hex without being changed; the copied commands work', { skip }, async (t) => {
  // A name that looks like an option.
  await node.set('-view/json', '{"a":[1]}');
  const page = await open(t, { path: '#keys?key=/kv/-view/json' });
  const value = page.getByRole('textbox', { name: 'Value' });
  await press(page, 'Format JSON');
  assert.equal(await value.inputValue(), '{\n  "a": [\n    1\n  ]\n}');
  assert.ok(await page.getByRole('button', { name: 'Save' }).isDisabled());
  await press(page, 'Hex');
  await page.getByText('000000  7b 22 61 22').waitFor();
  await page.getByText('In a shell or program').click();
  await page.context().grantPermissions(['clipboard-read']);
  const copy = async (name) => {
    await press(page, `Copy ${name}`);
    await page.getByRole('button', { name: 'Copied' }).waitFor();
    return page.evaluate(() => navigator.clipboard.readText());
  };
  const run = (command, ...args) => promisify(execFile)(command, args, { cwd: root });
  assert.match(await copy('curl'), /^curl http:\S+\/kv\/-view\/json$/);
  await page.getByRole('button', { name: 'Copy curl' }).waitFor();
  assert.equal((await run('sh', '-c', await copy('CLI'))).stdout.trim(), '{"a":[1]}');
  const program = await run(process.execPath, '--input-type=module', '--eval', await copy('TypeScript'));
  assert.equal(program.stdout, '{"a":[1]}\n');
  await press(page, 'Format JSON');
  await value.fill('no JSON');
  await press(page, 'Save');
  await page.getByText('version 2').waitFor();
  assert.equal(await value.inputValue(), 'no JSON');
});

test('a key gets the chosen expiry; an edit keeps it; an invalid TTL is explained', { skip }, async (t) => {
  await node.set('expires', 'one', { ttl: 3_600_000 });
  const lease = await node.lease({ ttl: 60_000 });
  const page = await open(t, { path: '#keys?key=/kv/expires' });
  const key = page.locator('.key');
  const choose = (label) => page.getByRole('combobox', { name: 'Expires' }).selectOption({ label });
  await key.getByText(/expires in 59 min$/).waitFor();
  await page.getByRole('textbox', { name: 'Value' }).fill('two');
  await press(page, 'Save');
  await key.getByText(/version 2, 3 B, expires in 59 min$/).waitFor();

  await choose('after a time');
  await page.getByRole('textbox', { name: 'Time' }).fill('30');
  await press(page, 'Save');
  await page.getByRole('alert').getByText('Enter a time with its unit').waitFor();
  await page.getByRole('textbox', { name: 'Time' }).fill('2h');
  await press(page, 'Save');
  await key.getByText(/version 3, 3 B, expires in 1 h 59 min$/).waitFor();

  await choose('with a lease');
  await page.getByRole('combobox', { name: 'Lease' }).fill('1');
  await press(page, 'Save');
  await page.getByRole('alert').getByText('There is no such lease').waitFor();
  await page.getByRole('combobox', { name: 'Lease' }).fill(String(lease.id));
  await press(page, 'Save');
  await key.getByText(`expires with lease ${lease.id} in`).waitFor();

  await choose('never');
  await press(page, 'Save');
  await key.getByText(/version 5, 3 B$/).waitFor();
  await lease.revoke();
  assert.equal((await node.get('expires')).text(), 'two');

  await choose('after a time');
  await page.getByRole('textbox', { name: 'Time' }).fill('1s');
  await press(page, 'Save');
  await key.getByText('This key does not exist').waitFor();
});

test('a value is read again after a failure; the history closes its old watch', { skip }, async (t) => {
  await node.set('again', 'one');
  const page = await openKeys(t, 'key=/kv/again');
  await page.getByText('version 1').waitFor();
  await page.route('**/kv/again?watch**', () => undefined);
  const isWatch = (request) => request.url().includes('/kv/again?watch');
  const watch = page.waitForRequest(isWatch);
  await page.getByText('History').click();
  await watch;
  const closed = page.waitForEvent('requestfailed', isWatch);
  await page.route('**/kv/again', (route) => route.abort(), { times: 1 });
  const failed = page.waitForEvent('requestfailed', (request) => !isWatch(request));
  await node.set('again', 'two');
  await failed;
  await page.getByText('version 2').waitFor();
  await closed;
});

test('a key whose first read fails is loaded later', { skip }, async (t) => {
  await node.set('late', 'one');
  const page = await openKeys(t, 'prefix=late');
  const json = { error: { code: 'UNAVAILABLE', message: 'no quorum' } };
  await page.route('**/kv/late', (route) => route.fulfill({ status: 503, json }));
  await press(page, 'late');
  await page.getByText('no quorum').waitFor();
  await page.unroute('**/kv/late');
  await page.getByText('version 1').waitFor();
  assert.equal(await page.getByText('no quorum').count(), 0);
});

test('a deleted key can be restored from its history', { skip }, async (t) => {
  await node.set('gone', 'one');
  await node.delete('gone');
  const page = await openKeys(t, 'key=/kv/gone');
  await page.getByText('History').click();
  // The next progress event would only come after ten seconds.
  await page.getByRole('button', { name: /^Edit this version/ }).click({ timeout: 8_000 });
  await press(page, 'Save');
  await page.getByText('version 1').waitFor();
  assert.equal((await node.get('gone')).text(), 'one');
});
