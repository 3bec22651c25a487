// The dashboard of a node whose rights are on.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rightsOf } from '../../packages/client/dist/testing/guarded-node.js';
import { checkLooks, node, open, press, skip, useNode } from './browser.mjs';

useNode();

const PASSWORD = 'a long password';

async function signIn(page, user, password = PASSWORD) {
  await page.getByLabel('User', { exact: true }).fill(user);
  await page.getByLabel('Password').fill(password);
  await press(page, 'Sign in');
}

const linksOf = (page) => page.getByRole('navigation', { name: 'Pages' }).getByRole('link').allTextContents();
const listed = (page) => page.getByRole('region', { name: 'List of keys' }).getByRole('button');

test('root signs in, and manages users, roles and tokens', { skip }, async (t) => {
  const page = await open(t, { path: '#users' });
  page.on('dialog', (dialog) => void dialog.accept());
  await page.getByText('Rights are off').waitFor();
  await rightsOf(t, node.clientAddress).enable();
  await page.getByRole('heading', { name: 'Sign in' }).waitFor();
  await signIn(page, 'root', 'wrong');
  await page
    .getByRole('alert')
    .getByText(/password/)
    .waitFor();
  await checkLooks(page, 'sign-in');
  await signIn(page, 'root', 'root-password');
  const [users, roles, tokens] = ['Users', 'Roles', 'Tokens'].map((name) => page.getByRole('region', { name }));
  await roles.getByLabel('Name').fill('shop');
  await press(page, 'Add role');
  await roles.getByText('shop', { exact: true }).click();
  await roles.getByLabel('Prefix', { exact: true }).fill('<b>shop/');
  await press(page, 'Grant');
  await page.getByRole('button', { name: 'Revoke read prefix <b>shop/ in default' }).waitFor();
  await users.getByLabel('Name').fill('eve');
  await users.getByLabel('Role').fill('shop');
  await press(page, 'Add user');
  await users.getByText('eve', { exact: true }).click();
  await tokens.getByLabel('Name').fill('ci');
  await tokens.getByLabel('User').fill('eve');
  await press(page, 'Create token');
  const token = await page.locator('.outcome code').textContent();
  await checkLooks(page, 'users');
  const headers = { authorization: `Bearer ${token}` };
  const status = async () => (await fetch(`http://${node.clientAddress}/kv/%3Cb%3Eshop/a`, { headers })).status;
  assert.equal(await status(), 404);
  for (const [name, expected] of [
    [/^Revoke read/, 403],
    [/^Revoke ci/, 401],
    ['Delete user', 401],
  ]) {
    await page.getByRole('button', { name }).click();
    await page.getByRole('button', { name }).waitFor({ state: 'detached' });
    assert.equal(await status(), expected);
  }
  await press(page, 'Sign out');
  await page.getByRole('heading', { name: 'Sign in' }).waitFor();
  assert.deepEqual([await page.context().cookies(), await linksOf(page)], [[], []]);
});

test('a user sees only their keys and actions, and signs in again when the token ends', { skip }, async (t) => {
  const rights = rightsOf(t, node.clientAddress);
  await rights.enable();
  await node.setMany({ 'app/a': '1', 'm/1': '2', 'm/5': '3', other: '4' });
  await node.set('m/2', 'leased', { lease: await node.lease({ ttl: '1h' }) });
  const grants = [
    { access: 'readwrite', prefix: 'app/' },
    { access: 'read', from: 'm/1', to: 'm/3' },
  ];
  await rights.addUser('ann', grants, PASSWORD);
  const page = await open(t);
  await signIn(page, 'ann');
  await listed(page).getByText('app/a').waitFor();
  assert.deepEqual(
    [await linksOf(page), await listed(page).allTextContents()],
    [['Keys', 'Queues', 'Coordination'], ['app/a']],
  );
  await page.getByLabel('Prefix').fill('o');
  await page.getByText('You may not list these keys').waitFor();
  await page.getByLabel('Grant').selectOption('from m/1 to m/3');
  await listed(page).getByText('m/2').click();
  await page.getByText(/expires with lease \d+$/).waitFor();
  assert.deepEqual(await listed(page).allTextContents(), ['m/1', 'm/2']);
  await node.set('m/21', '');
  await page.getByText('3 keys', { exact: true }).waitFor();
  assert.equal(await page.getByRole('button', { name: /^(Save|Delete)$/ }).count(), 0);
  await checkLooks(page, 'keys');
  await page.getByLabel('Grant').selectOption('prefix app/');
  await listed(page).getByText('app/a').click();
  await page.getByRole('heading', { name: 'app/a' }).waitFor();
  await page.getByLabel('Value').fill('a draft');
  for (const password of ['another', PASSWORD]) await rights.post('users/ann/password', { password });
  await page.getByText('Your sign-in has ended').waitFor();
  await signIn(page, 'ann');
  await press(page, 'Save');
  await page.getByText('version 2').waitFor();
  assert.equal((await node.get('app/a')).text(), 'a draft');

  await rights.post('roles/ann/grant', { ability: 'observe' });
  await page.getByRole('link', { name: 'Overview' }).click();
  await page.getByRole('heading', { name: 'Recent events' }).waitFor();
  await checkLooks(page, 'overview');
  assert.deepEqual(await linksOf(page), [
    'Overview',
    'Keys',
    'Queues',
    'Coordination',
    'Keyspaces',
    'Load',
    'Timeline',
    'Charts',
  ]);
  assert.equal(await page.locator('article button').count(), 0);

  await rights.post('roles/ann/grant', { access: 'read', prefix: 'queues/mail/' });
  for (const queue of [node.prefix('app/').queue('own'), node.queue('mail'), node.queue('secret')]) {
    await queue.add(1);
    await (await queue.take()).bury('failed');
  }
  await page.reload();
  await page.getByRole('heading', { name: '2 dead letters in the queues that you may read' }).waitFor();
  await page.getByRole('link', { name: 'Queues' }).click();
  const queues = page.getByRole('region', { name: 'Queues' }).locator('tbody tr');
  await queues.getByText('mail').waitFor();
  assert.deepEqual(await queues.allTextContents(), ['mail0001–']);
  await page.getByLabel('Prefix').fill('other/');
  await page.getByText('You may not read the queues with this prefix.').waitFor();
  await page.getByLabel('Prefix').fill('app/');
  await page.getByRole('row', { name: /^own/ }).getByRole('link', { name: '1' }).click();
  await press(page, 'Retry');
  await page.getByText('None.').waitFor();
  assert.equal((await node.prefix('app/').queue('own').counts()).waiting, 1);
  await page.getByRole('link', { name: 'Coordination' }).click();
  await page.getByRole('heading', { name: 'Leases' }).waitFor();
  assert.deepEqual(await page.locator('main h2').allTextContents(), ['Locks', 'Elections', 'Leases']);
  assert.deepEqual(await page.locator('p.danger').allTextContents(), []);
});

test('a user with one queue sees only that, and changes it only with the right to', { skip }, async (t) => {
  const rights = rightsOf(t, node.clientAddress);
  await rights.enable();
  await node.cluster.keyspaces.create('jobs', { shards: 2 });
  const [own, other] = ['mail', 'mail2'].map((name) => node.keyspace('jobs').queue(name));
  for (const queue of [own, other]) {
    await queue.addMany(['first', 'second']);
    await (await queue.take()).bury('it failed');
  }
  const grant = { keyspace: 'jobs', prefix: 'queues/{mail}/' };
  await rights.addUser('joe', [{ access: 'read', ...grant }], PASSWORD);
  const page = await open(t, { path: '#queues' });
  await signIn(page, 'joe');
  const denied = [];
  page.on('response', (response) => response.status() === 403 && denied.push(response.url()));
  await page.getByRole('row', { name: /^mail 1 0 0 1 / }).waitFor();
  assert.equal(await page.locator('tbody tr').count(), 1);
  await page.locator('a.danger').click();
  await page.getByText('it failed').waitFor();
  await page.locator('.figures dd').getByText(/ s$/).waitFor();
  const buttons = () => page.locator('main button').allTextContents();
  assert.deepEqual(await buttons(), ['Find', 'Filter']);
  await page.getByLabel('Job id').fill((await own.list('waiting')).jobs[0].id);
  await press(page, 'Find');
  await page.getByText('"second"').waitFor();
  assert.deepEqual([await buttons(), denied], [['Find', 'Filter'], []]);
  await page.evaluate(() => (location.hash = location.hash.replace('mail', 'mail2')));
  await page.getByText('You may not read this queue.').waitFor();

  await rights.post('roles/joe/grant', { access: 'readwrite', ...grant });
  await page.goBack();
  await page.reload();
  page.once('dialog', (dialog) => dialog.accept());
  await press(page, 'Retry all');
  await page.getByText('Retried 1 dead letter of mail in jobs.').waitFor();
  // The page still shows the button, so it is the node that refuses.
  const revoke = async (route) => {
    await rights.post('roles/joe/revoke', { access: 'write', ...grant });
    await route.continue();
  };
  await page.route('**/txn', revoke);
  await press(page, 'Pause');
  await page
    .getByRole('alert')
    .getByText(/^“Pause mail in jobs” failed: .*joe/)
    .waitFor();
  assert.deepEqual([await own.isPaused(), (await other.counts()).dead], [false, 1]);
});

test('anonymous starts at its keyspace, and can sign in with a token', { skip }, async (t) => {
  const rights = rightsOf(t, node.clientAddress);
  await rights.enable();
  await node.cluster.keyspaces.create('shop', { shards: 2 });
  await node.keyspace('shop').setMany({ open: '1', closed: '2' });
  await rights.post('roles/anonymous/grant', { access: 'read', keyspace: 'shop', key: 'open' });
  const { token } = await rights.addUser('bob', [{ access: 'read', keyspace: 'shop', prefix: '' }]);
  const page = await open(t);
  await page.getByText('1 key', { exact: true }).waitFor();
  assert.equal(await page.getByRole('button', { name: 'New key' }).count(), 0);
  await page.getByRole('link', { name: 'Sign in' }).click();
  await press(page, 'Use a token');
  await page.getByLabel('Token').fill(token);
  await press(page, 'Sign in');
  await page.getByText('2 keys', { exact: true }).waitFor();
  await press(page, 'Sign out');
  await listed(page).getByText('closed').waitFor({ state: 'detached' });
  await listed(page).getByText('open').waitFor();
});
