/**
 * The programs of docs/patterns.md, as printed, with concurrent callers and killed processes. The pipeline has its own
 * file, snippets.pipeline.long.test.mjs.
 *
 * A process can die between any two of its writes. So where a program keeps several keys in agreement, the test checks
 * them at every revision. The tests run side by side, because some wait for a lease of ten seconds.
 *
 * Longer than 400 lines because the page becomes one module, and its tests share these ten seconds.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createConnection, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { after, describe, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { transformSync } from 'esbuild';
import { startNode } from 'kvorum';
import { connect } from 'kvorum/client';
import { root } from '../../scripts/lib/root.mjs';
import { requireSoon } from '../lib/until.mjs';
import { snippetsOf } from './snippets.mjs';

const folder = mkdtempSync(join(tmpdir(), 'kvorum-patterns-'));
after(() => rmSync(folder, { recursive: true }));

// The page becomes a module that takes `kv` and `console`, and returns all its functions.
const IMPORT = /^import .*\n/gm;
const source = snippetsOf('patterns')
  .map(({ code }) => code)
  .join('\n');
const names = [...source.matchAll(/^async function (\w+)/gm)].map(([, name]) => name).join(', ');
const wrapped = `${source.match(IMPORT).join('')}
  export function programsOf(kv, console) { ${source.replace(IMPORT, '')} return { ${names} }; }`;
const pageUrl = pathToFileURL(join(folder, 'patterns.mjs'));
writeFileSync(pageUrl, transformSync(wrapped, { loader: 'ts' }).code);
const { programsOf } = await import(pageUrl);

const times = (count, make) => Promise.all(Array.from({ length: count }, (_, index) => make(index)));
const soon = (probe, what) => requireSoon(probe, what, { timeoutMs: 60_000 });
const notCalled = () => assert.fail('this must not be called');

/** A node, a client for the test, and two applications with a client each. */
async function start(t) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  const clients = await times(3, () => connect(node.clientAddress));
  const stop = new AbortController();
  t.after(async () => {
    stop.abort();
    await Promise.all(clients.map((client) => client.close()));
    await node.close();
  });
  const [kv, ...others] = clients;
  const errors = [];
  const apps = others.map((client) => programsOf(client, { error: (error) => errors.push(error.code) }));
  return { kv, apps, errors, signal: stop.signal, startProcess: (code) => startProcess(t, node.clientAddress, code) };
}

/** Runs `code` in another process, up to its call of `report(value)`. That call never resolves. */
async function startProcess(t, address, code) {
  const program = `
    import { connect } from 'kvorum/client';
    import { programsOf } from ${JSON.stringify(pageUrl)};
    const { ${names} } = programsOf(await connect('${address}'), console);
    const { signal } = new AbortController();
    const report = (value = null) => new Promise(() => process.send(value));
    process.once('disconnect', () => process.exit(1));
    ${code}`;
  const stdio = ['ignore', 'inherit', 'inherit', 'ipc'];
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], { cwd: root, stdio });
  const exited = once(child, 'exit');
  const kill = async () => {
    child.kill('SIGKILL');
    await exited;
  };
  t.after(kill);
  const [reported] = await Promise.race([once(child, 'message'), exited.then(() => assert.fail('the process ended'))]);
  return { reported, kill };
}

/** A node and two applications. One reaches it through a proxy that can be cut, and logs to `errors`. */
async function startBehindProxy(t) {
  const sockets = new Set();
  let isCut = false;
  const proxy = createServer((socket) => {
    if (isCut) return socket.destroy();
    const [host, port] = node.clientAddress.split(':');
    sockets.add(socket);
    pipeline(socket, createConnection(Number(port), host), socket, () => sockets.delete(socket));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${proxy.address().port}`;
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0', advertiseClientAddress: address });
  const kv = await connect(address, { timeoutMs: '5s', connectTimeoutMs: '30s' });
  const stop = new AbortController();
  t.after(async () => {
    stop.abort();
    await kv.close();
    proxy.close();
    await node.close();
  });
  const errors = [];
  return {
    direct: programsOf(node, console),
    proxied: programsOf(kv, { error: (error) => errors.push(error) }),
    errors,
    signal: stop.signal,
    cut: () => {
      isCut = true;
      for (const socket of sockets) socket.destroy();
    },
    repair: () => (isCut = false),
  };
}

/** The keys below a prefix, without it, and their values. */
async function textsOf(kv, prefix, revision) {
  const rows = await kv.list({ prefix, revision }).toArray();
  return Object.fromEntries(rows.map((row) => [row.keyText().slice(prefix.length), row.text()]));
}

async function atEveryRevision(kv, check) {
  const { revision: last } = await kv.set('end', '');
  for (let revision = 1; revision <= last; revision++) await check(revision);
}

/** A callback that stops halfway: `called` resolves when it has begun, and `finish` gives it its result. */
function heldCallback() {
  const events = new EventEmitter();
  const run = async () => {
    const finished = once(events, 'finish');
    events.emit('call');
    return (await finished)[0];
  };
  return { run, called: once(events, 'call'), finish: (result) => events.emit('finish', result) };
}

async function take(messages, count) {
  const taken = [];
  while (taken.length < count) taken.push((await messages.next()).value);
  return taken;
}

describe('the patterns', { concurrency: true, timeout: 120_000 }, () => {
  test('concurrent requests with one idempotency key get one order, which never exists without the key', async (t) => {
    const { kv, apps } = await start(t);
    const orders = await times(40, (index) => apps[index % 2].placeOrder('ann', 'k', 'tea'));
    const order = { id: orders[0].id, user: 'ann', item: 'tea' };
    assert.deepEqual(orders, Array(40).fill(order));
    assert.deepEqual(await textsOf(kv, 'orders/'), { [order.id]: JSON.stringify(order) });
    await atEveryRevision(kv, async (revision) => {
      const [requests, stored] = [await textsOf(kv, 'requests/', revision), await textsOf(kv, 'orders/', revision)];
      assert.deepEqual(Object.values(requests), Object.values(stored));
    });
  });

  test('an idempotency key belongs to one user and one item', async (t) => {
    const { kv, apps } = await start(t);
    await apps[0].placeOrder('ann', 'k', 'tea');
    await assert.rejects(apps[1].placeOrder('ann', 'k', 'milk'), { message: 'this key belongs to another order' });
    for (const missing of [undefined, '']) await assert.rejects(apps[1].placeOrder('ann', missing, 'tea'), /needs an/);
    assert.equal((await apps[1].placeOrder('bob', 'k', 'tea')).user, 'bob');
    assert.equal(await kv.count({ prefix: 'orders/' }), 2);
  });

  test('a repeated request gets the order of a process that died before it answered', async (t) => {
    const { kv, apps, startProcess } = await start(t);
    const { reported, kill } = await startProcess(`await report(await placeOrder('ann', 'k', 'tea'));`);
    await kill();
    assert.deepEqual(await apps[0].placeOrder('ann', 'k', 'tea'), reported);
    assert.equal(await kv.count({ prefix: 'orders/' }), 1);
  });

  test('one of many users gets an address, and frees it with the next', async (t) => {
    const { kv, apps } = await start(t);
    const results = await times(20, (index) => apps[index % 2].setEmail(`user${index}`, 'a@x'));
    assert.equal(results.filter(Boolean).length, 1);
    const winner = `user${results.indexOf(true)}`;
    assert.deepEqual(await textsOf(kv, 'users/'), { [winner]: '{"email":"a@x"}' });
    assert.equal(await apps[0].setEmail(winner, 'b@x'), true);
    assert.equal(await apps[1].setEmail('ann', 'a@x'), true);
    await assert.rejects(apps[1].setEmail('ann', undefined), /missing/);
    assert.deepEqual(await textsOf(kv, 'emails/'), { 'a@x': 'ann', 'b@x': winner });
  });

  test("concurrent changes of one user's address all succeed, and keep the other fields", async (t) => {
    const { kv, apps } = await start(t);
    await kv.json.set('users/ann', { name: 'Ann' });
    const results = await times(12, (index) => apps[index % 2].setEmail('ann', `${index % 4}@x`));
    assert.deepEqual(results, Array(12).fill(true));
    const { name, email } = (await kv.json.get('users/ann')).value;
    assert.equal(name, 'Ann');
    assert.deepEqual(await textsOf(kv, 'emails/'), { [email]: 'ann' });
  });

  test('users and their index agree at every revision, also when a process dies among its changes', async (t) => {
    const { kv, apps, startProcess } = await start(t);
    const { kill } = await startProcess(`
      for (let count = 0; ; count++) {
        await setEmail('user' + (count % 3), (count % 5) + '@x');
        if (count === 5) report();
      }`);
    await times(30, (index) => apps[index % 2].setEmail(`user${index % 3}`, `${index % 5}@x`));
    await kill();
    await atEveryRevision(kv, async (revision) => {
      const users = Object.entries(await textsOf(kv, 'users/', revision));
      const index = Object.entries(await textsOf(kv, 'emails/', revision));
      assert.deepEqual(index.sort(), users.map(([user, text]) => [JSON.parse(text).email, user]).sort());
    });
  });

  test('all subscribers get every message of concurrent publishers once, in one order', async (t) => {
    const { apps, signal } = await start(t);
    await apps[0].publish('news', 'too early');
    const subscriptions = await times(2, (index) => apps[index].subscribe('news', signal));
    await apps[0].publish('newsletter', 'another channel');
    const sent = await times(100, (index) => `message ${index % 50}`);
    await Promise.all(sent.map((message, index) => apps[index % 2].publish('news', message)));
    await apps[0].publish('news', 'last');
    const [first, second] = await times(2, (index) => take(subscriptions[index], 101));
    assert.deepEqual(first, second);
    assert.equal(first.pop(), 'last');
    assert.deepEqual(first.sort(), sent.sort());
  });

  test('a subscription has begun when it resolves, skips the expiry of its key, and ends with its signal', async (t) => {
    const { kv, apps } = await start(t);
    const stop = new AbortController();
    const messages = await apps[0].subscribe('news', stop.signal);
    await kv.set('channels/news', 'a', { ttl: 1 });
    await soon(async () => (await kv.get('channels/news')) === undefined, 'the expiry');
    await apps[1].publish('news', 'b');
    assert.deepEqual(await take(messages, 2), ['a', 'b']);
    stop.abort();
    await assert.rejects(messages.next(), { code: 'CANCELLED' });
  });

  test('a subscriber gets what was published while it had no connection', async (t) => {
    const { direct, proxied, signal, cut, repair } = await startBehindProxy(t);
    const messages = await proxied.subscribe('news', signal);
    cut();
    for (const message of ['a', 'b']) await direct.publish('news', message);
    repair();
    assert.deepEqual(await take(messages, 2), ['a', 'b']);
  });

  test('a dead subscriber misses messages until it subscribes again, and others miss none', async (t) => {
    const { apps, signal, startProcess } = await start(t);
    const other = await apps[0].subscribe('news', signal);
    const { reported, kill } = await startProcess(`
      const messages = await subscribe('news', signal);
      await publish('news', 'a');
      await report((await messages.next()).value);`);
    await kill();
    await apps[0].publish('news', 'b');
    const again = await apps[1].subscribe('news', signal);
    await apps[0].publish('news', 'c');
    assert.deepEqual([reported, ...(await take(again, 1))], ['a', 'c']);
    assert.deepEqual(await take(other, 3), ['a', 'b', 'c']);
  });

  test('a user is online until the last connection ends', async (t) => {
    const { kv, apps, signal } = await start(t);
    const stops = [new AbortController(), new AbortController()];
    const stays = stops.map((stop, index) => apps[index].stayOnline('anna', AbortSignal.any([signal, stop.signal])));
    await soon(async () => (await kv.count({ prefix: 'online/' })) === 2, 'both connections');
    assert.equal(await apps[0].isOnline('ann'), false);
    stops[1].abort();
    await stays[1];
    assert.equal(await apps[1].isOnline('anna'), true);
    stops[0].abort();
    await stays[0];
    assert.equal(await apps[1].isOnline('anna'), false);
  });

  test('a connection that ends at once leaves no key and no lease', async (t) => {
    const { kv, apps } = await start(t);
    const stop = new AbortController();
    const stay = apps[0].stayOnline('ann', stop.signal);
    stop.abort();
    await stay;
    assert.deepEqual([await apps[1].isOnline('ann'), await kv.leases()], [false, []]);
  });

  test('the users of a dead process go offline, unless they have another connection', async (t) => {
    const { kv, apps, signal, startProcess } = await start(t);
    const stop = new AbortController();
    const stay = apps[0].stayOnline('bob', AbortSignal.any([signal, stop.signal]));
    const { kill } = await startProcess(`stayOnline('ann', signal); stayOnline('bob', signal); await report();`);
    const hasKeys = (count) => async () => (await kv.count({ prefix: 'online/' })) === count;
    await soon(hasKeys(3), 'all connections');
    await kill();
    await soon(hasKeys(1), 'the end of the leases');
    assert.deepEqual([await apps[1].isOnline('ann'), await apps[1].isOnline('bob')], [false, true]);
    stop.abort();
    await stay;
  });

  test('a user is online again after an outage that has ended the lease and failed a call', async (t) => {
    const { direct, proxied, errors, signal, cut, repair } = await startBehindProxy(t);
    const stop = new AbortController();
    const stay = proxied.stayOnline('ann', AbortSignal.any([signal, stop.signal]));
    const { isOnline } = direct;
    await soon(() => isOnline('ann'), 'the first lease');
    cut();
    // The first error is that of the revocation, and the second that of a new lease.
    await soon(async () => errors.length >= 2 && !(await isOnline('ann')), 'the end of the lease');
    repair();
    await soon(() => isOnline('ann'), 'a new lease');
    stop.abort();
    await stay;
  });

  test('concurrent callers load a missing value once, and leave only that value', async (t) => {
    const { kv, apps } = await start(t);
    let loads = 0;
    const values = await times(100, (index) => apps[index % 2].cached('page', async () => `load ${++loads}`));
    assert.deepEqual(values, Array(100).fill('load 1'));
    assert.equal(await apps[0].cached('page', notCalled), 'load 1');
    await soon(async () => (await kv.count()) === 1, 'the end of the locks');
  });

  test('callers share a load that fails, which stores nothing, and the next caller loads', async (t) => {
    const { apps } = await start(t);
    let loads = 0;
    const load = () => Promise.reject(new Error(`load ${++loads} has failed`));
    const errors = await times(1_000, () => apps[0].cached('page', load).catch(({ message }) => message));
    // A caller whose read ends after the failure starts another load.
    assert.ok(loads <= 3 && errors[0] === 'load 1 has failed', `${loads} loads`);
    assert.equal(await apps[1].cached('page', async () => ''), '');
    assert.equal(await apps[0].cached('page', notCalled), '');
  });

  test('callers get a value that is too large to store', async (t) => {
    const { apps, errors } = await start(t);
    const large = 'x'.repeat(2_000_000);
    assert.equal(await apps[0].cached('page', async () => large), large);
    assert.deepEqual(errors, ['REQUEST_TOO_LARGE']);
  });

  test('callers get a value whose load has ended in an outage', async (t) => {
    const { proxied, errors, cut } = await startBehindProxy(t);
    const load = heldCallback();
    const value = proxied.cached('page', load.run);
    await load.called;
    cut();
    load.finish('loaded');
    assert.equal(await value, 'loaded');
    assert.ok(errors.length > 0);
  });

  test('a load does not hold up a name that begins with its own', async (t) => {
    const { apps } = await start(t);
    assert.equal(await apps[0].cached('a', () => apps[1].cached('a/b', async () => 'inner')), 'inner');
    assert.equal(await apps[0].cached('c/d', () => apps[1].cached('c', async () => 'outer')), 'outer');
  });

  test('one waiting caller loads when the loading process has died', async (t) => {
    const { apps, startProcess } = await start(t);
    const { kill } = await startProcess(`await cached('page', report);`);
    let loads = 0;
    const values = times(10, (index) => apps[index % 2].cached('page', async () => `load ${++loads}`));
    await kill();
    assert.deepEqual(await values, Array(10).fill('load 1'));
  });

  test('a load that has lost its lock does not overwrite a newer value', async (t) => {
    const { kv, apps, errors } = await start(t);
    const load = heldCallback();
    const slow = apps[0].cached('page', load.run);
    await load.called;
    await kv.deletePrefix('locks/');
    assert.equal(await apps[1].cached('page', async () => 'new'), 'new');
    load.finish('old');
    assert.deepEqual([await slow, errors], ['old', ['CONDITION_FAILED']]);
    assert.equal(await apps[0].cached('page', notCalled), 'new');
  });

  test('a value that was loading during an invalidation does not stay', async (t) => {
    const { kv, apps } = await start(t);
    const load = heldCallback();
    const slow = apps[0].cached('page', load.run);
    await load.called;
    let hasEnded = false;
    const invalidated = apps[1].invalidate('page').then(() => (hasEnded = true));
    await soon(async () => hasEnded || (await kv.count({ prefix: 'locks/' })) === 2, 'the invalidation');
    load.finish('old');
    await Promise.all([slow, invalidated]);
    assert.equal(await apps[0].cached('page', async () => 'new'), 'new');
  });

  test("signing out ends all of one user's sessions with one write, which outlives its process", async (t) => {
    const { kv, apps, startProcess } = await start(t);
    const signIn = (user, index) => apps[index % 2].signIn(user, async () => true);
    const usersOf = (tokens) => Promise.all(tokens.map(apps[0].userOf));
    const tokens = await Promise.all(['ann', 'ann', 'ann', 'anna'].map(signIn));
    assert.deepEqual(await usersOf(tokens), ['ann', 'ann', 'ann', 'anna']);
    assert.equal(await kv.count({ prefix: `sessions/${tokens[0]}` }), 0);
    const before = await kv.list().revision();
    const { kill } = await startProcess(`await signOutEverywhere('ann'); await report();`);
    await kill();
    assert.equal(await kv.list().revision(), before + 1);
    tokens.push(await signIn('ann', 1));
    assert.deepEqual(await usersOf(tokens), [undefined, undefined, undefined, 'anna', 'ann']);
    await times(2, (index) => apps[index].signOutEverywhere('ann'));
    assert.deepEqual(await usersOf(tokens), [undefined, undefined, undefined, 'anna', undefined]);
  });

  test('a wrong password, an unknown token and a sign-in that began before a sign-out give no user', async (t) => {
    const { apps } = await start(t);
    assert.equal(await apps[0].signIn('ann', async () => false), undefined);
    for (const token of ['unknown', undefined, null]) assert.equal(await apps[0].userOf(token), undefined);
    await assert.rejects(apps[0].signOutEverywhere(undefined), /missing/);
    const check = heldCallback();
    const token = apps[0].signIn('ann', check.run);
    await check.called;
    await apps[1].signOutEverywhere('ann');
    check.finish(true);
    assert.equal(await apps[0].userOf(await token), undefined);
  });
});
