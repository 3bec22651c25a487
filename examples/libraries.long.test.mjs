// Tests the examples for better-auth and rate-limiter-flexible with the real libraries, as docs/frameworks.md sets them up.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { startNode } from 'kvorum';
import { createClient } from 'kvorum/client';
import { snippetsOf } from '../test/docs/snippets.mjs';
import { installApplication } from '../test/lib/application.mjs';
import { requireSoon } from '../test/lib/until.mjs';

const { application, skip } = await installApplication('better-auth@1', 'rate-limiter-flexible@11');
for (const name of ['better-auth', 'rate-limiter-flexible'])
  cpSync(join(import.meta.dirname, name), application, { recursive: true });

const times = (count, make) => Promise.all(Array.from({ length: count }, (_, index) => make(index)));
const load = (file) => import(pathToFileURL(join(application, file)));
const snippet = (name, { clientAddress }) =>
  snippetsOf('frameworks')
    .find(({ heading }) => heading === name)
    .code.replace('localhost:2379', clientAddress);

async function start(t) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  return node;
}

/** Starts two processes that answer HTTP with `listener`, which `code` declares. Resolves with their URLs. */
function serveTwice(t, code) {
  const file = join(application, `${crypto.randomUUID()}.mjs`);
  const listen = `(await import('node:http')).createServer(listener).listen(0, '127.0.0.1', function () {
    process.send('http://127.0.0.1:' + this.address().port);
  });`;
  writeFileSync(file, `${code};\n${listen}`);
  return times(2, async () => {
    const child = spawn(process.execPath, [file], { env: {}, stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
    t.after(() => child.kill('SIGKILL'));
    const ended = once(child, 'exit').then(() => assert.fail('the process has ended'));
    return (await Promise.race([once(child, 'message'), ended]))[0];
  });
}

/** What an application already gives better-auth: a database for its users that both processes use, and a secret. */
const authOptions = (database) => `
  database: new (await import('node:sqlite')).DatabaseSync(${JSON.stringify(database)}, { timeout: 10_000 }),
  baseURL: 'http://127.0.0.1',
  secret: '${crypto.randomUUID()}',
  emailAndPassword: { enabled: true },
  plugins: [(await import('better-auth/plugins')).oneTimeToken()],
  rateLimit: { enabled: true, max: 1000, customRules: { '/sign-in/email': false, '/ok': { window: 600, max: 20 } } },`;

test('better-auth in two processes', { skip }, async (t) => {
  const node = await start(t);
  const code = snippet('better-auth', node).replace('betterAuth({', `$& ${authOptions(join(application, 'users.db'))}`);
  writeFileSync(join(application, 'migrate.mjs'), `${code}await (await auth.$context).runMigrations();`);
  await load('migrate.mjs');
  const urls = await serveTwice(t, `${code} const listener = (await import('better-auth/node')).toNodeHandler(auth)`);
  const call = (at, path, cookie = '', body) =>
    fetch(`${urls[at % 2]}/api/auth/${path}`, {
      headers: {
        cookie,
        origin: 'http://127.0.0.1',
        'content-type': 'application/json',
        'x-forwarded-for': '192.0.2.1',
      },
      ...(body && { method: 'POST', body: JSON.stringify(body) }),
    });
  const ann = { name: 'Ann', email: 'ann@example.org', password: 'a long password' };
  const enter = async (at, path) => (await call(at, path, '', ann)).headers.get('set-cookie').split(';')[0];
  const namesOf = (cookie) => times(2, async (at) => (await (await call(at, 'get-session', cookie)).json())?.user.name);
  const passed = (answers) => answers.filter(({ ok }) => ok).length;

  await t.test('a session lasts a week, has no token in its key, and ends at both with a sign-out at one', async () => {
    const cookie = await enter(0, 'sign-up/email');
    assert.deepEqual(await namesOf(cookie), ['Ann', 'Ann']);
    const rows = await node.list().toArray();
    for (const row of rows) assert.match(row.keyText(), /^better-auth\/[\da-f]{64}$/);
    const { ttlMs } = await node.get(rows.find((row) => row.text().includes('"session"')).key);
    assert.equal(Math.round(ttlMs / 3_600_000), 7 * 24);
    assert.equal((await call(1, 'sign-out', cookie, {})).status, 200);
    assert.deepEqual(await namesOf(cookie), [undefined, undefined]);
  });

  await t.test('revoking all sessions ends those of the other process', async () => {
    const cookies = [await enter(0, 'sign-in/email'), await enter(1, 'sign-in/email')];
    assert.equal((await call(1, 'revoke-sessions', cookies[1], {})).status, 200);
    for (const cookie of cookies) assert.deepEqual(await namesOf(cookie), [undefined, undefined]);
  });

  await t.test('one of many callers can use a one-time token, and a very long one is only wrong', async () => {
    const { token } = await (await call(0, 'one-time-token/generate', await enter(0, 'sign-in/email'))).json();
    assert.equal(passed(await times(30, (at) => call(at, 'one-time-token/verify', '', { token }))), 1);
    assert.equal((await call(0, 'one-time-token/verify', '', { token: 'x'.repeat(100_000) })).status, 400);
  });

  await t.test('concurrent requests pass exactly the limit', async () => {
    const statuses = await times(100, async (at) => (await call(at, 'ok')).status);
    assert.deepEqual(statuses.sort(), [...Array(20).fill(200), ...Array(80).fill(429)]);
  });
});

test("better-auth's storage counts in seconds, and works in a sharded keyspace", { skip }, async (t) => {
  const node = await start(t);
  await node.cluster.keyspaces.create('sharded', { shards: 4 });
  const kv = node.keyspace('sharded');
  const storage = (await load('kvorum-storage.mjs')).kvorumStorage(kv);
  const minutesLeft = async () => {
    const [{ key }] = await kv.list().toArray();
    const { ttlMs } = await kv.get(key);
    return ttlMs && Math.round(ttlMs / 60_000);
  };
  assert.deepEqual([await storage.increment('a', 600), await storage.increment('a', 6_000)], [1, 2]);
  assert.equal(await minutesLeft(), 10);
  await storage.set('a', 'for ever');
  assert.equal(await minutesLeft(), undefined);
  const taken = [await storage.getAndDelete('a'), await storage.getAndDelete('a'), await storage.get('a')];
  assert.deepEqual(taken, ['for ever', null, null]);
  await assert.rejects(storage.set('a', 'x'.repeat(2_000_000)), { code: 'REQUEST_TOO_LARGE' });
});

test('rate-limiter-flexible: concurrent calls in two processes pass exactly the limit', { skip }, async (t) => {
  const listener = `const listener = (_, response) => limiter.consume('ann').then(
    ({ remainingPoints }) => response.end('left ' + remainingPoints),
    (refusal) => response.end(refusal instanceof Error ? String(refusal) : 'refused'))`;
  const urls = await serveTwice(t, snippet('rate-limiter-flexible', await start(t)) + listener);
  const answers = await times(200, async (at) => (await fetch(urls[at % 2])).text());
  assert.deepEqual(answers.sort(), [...[0, 1, 2, 3, 4].map((left) => `left ${left}`), ...Array(195).fill('refused')]);
});

/** Each call, and the points that are then consumed and left, and the minutes until they are free. */
const CALLS = [
  [['get'], null],
  [['consume', 0], '0, 3 left, 0 min, first'],
  [['consume', '2'], '2, 1 left, 10 min, first'],
  [['consume', 0], '2, 1 left, 10 min'],
  [['reward', 1], '1, 2 left, 10 min'],
  [['penalty', 2], '3, 0 left, 10 min'],
  [['consume'], 'refused: 4, 0 left, 60 min'],
  [['consume'], 'refused: 5, 0 left, 60 min'],
  [['set', 0, 120], '0, 0 left, 2 min'],
  [['consume'], '1, 2 left, 2 min, first'],
  [['block', 0], '4, 0 left, for ever'],
  [['get'], '4, 0 left, for ever'],
  [['delete'], true],
  [['delete'], false],
  [['consume', 1, { customDuration: 0 }], '1, 2 left, for ever, first'],
  [['consume', 0.5], 'refused: INVALID_ARGUMENT'],
];

function shown(result) {
  if (result?.consumedPoints === undefined) return result?.code ?? result;
  const { consumedPoints, remainingPoints, msBeforeNext, isFirstInDuration } = result;
  const time = msBeforeNext === -1 ? 'for ever' : `${Math.round(msBeforeNext / 60_000)} min`;
  return `${consumedPoints}, ${remainingPoints} left, ${time}${isFirstInDuration ? ', first' : ''}`;
}

test('rate-limiter-flexible: all calls work, also with a very long key in a sharded keyspace', { skip }, async (t) => {
  const node = await start(t);
  await node.cluster.keyspaces.create('sharded', { shards: 4 });
  const { RateLimiterKvorum } = await load('rate-limiter-kvorum.mjs');
  for (const [storeClient, key, keyPrefix] of [
    [node, 7, ''],
    [node.keyspace('sharded'), '{'.repeat(100_000), 'long'],
  ]) {
    const limiter = new RateLimiterKvorum({ storeClient, keyPrefix, points: 3, duration: 600, blockDuration: 3_600 });
    const seen = [];
    for (const [[name, ...args]] of CALLS) {
      seen.push([[name, ...args], await limiter[name](key, ...args).then(shown, (why) => `refused: ${shown(why)}`)]);
    }
    assert.deepEqual(seen, CALLS);
  }
  const brief = new RateLimiterKvorum({ storeClient: node, points: 1, duration: 0.05 });
  await brief.consume('ann');
  await requireSoon(async () => (await brief.get('ann')) === null, 'the end of the duration', { timeoutMs: 30_000 });
  assert.equal((await brief.consume('ann')).isFirstInDuration, true);
});

test('rate-limiter-flexible: without a node, a call fails or goes to the insurance', { skip }, async (t) => {
  const node = await start(t);
  const storeClient = createClient(node.clientAddress, { timeoutMs: 200 });
  t.after(() => storeClient.close());
  await node.close();
  const { RateLimiterKvorum } = await load('rate-limiter-kvorum.mjs');
  const { RateLimiterMemory } = await load('node_modules/rate-limiter-flexible/index.js');
  const options = { storeClient, points: 3, duration: 60 };
  await assert.rejects(new RateLimiterKvorum(options).consume('ann'), { name: 'ClientError' });
  const insured = new RateLimiterKvorum({ ...options, insuranceLimiter: new RateLimiterMemory(options) });
  assert.equal((await insured.consume('ann')).remainingPoints, 2);
});
