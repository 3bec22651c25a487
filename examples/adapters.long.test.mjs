// Tests the adapters with the real libraries, and their examples, in a folder outside the repository with the packed kvorum.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Redis } from 'ioredis';
import { startNode } from 'kvorum';
import { run, tool } from '../scripts/lib/run.mjs';
import { isOfAdapter, snippetsOf } from '../test/docs/snippets.mjs';
import { installApplication } from '../test/lib/application.mjs';

/** Each adapter is assigned to the type that its library declares. */
const TYPED = `
import fastifySession, { type SessionStore } from '@fastify/session';
import session from 'express-session';
import { Keyv, type KeyvStorageAdapter } from 'keyv';
import { connect } from 'kvorum/client';
import { kvorumStore } from 'kvorum/express-session';
import { KeyvKvorum } from 'kvorum/keyv';
import kvorumDriver from 'kvorum/unstorage';
import { createStorage, type Driver } from 'unstorage';

const client = await connect(process.argv[2]);
const adapter: KeyvStorageAdapter = new KeyvKvorum(client);
const driver: Driver = kvorumDriver({ kv: client, base: 'unstorage' });
const store: session.Store = kvorumStore(session, client);
const forFastify: SessionStore = kvorumStore(fastifySession, client);
const keyv = new Keyv({ store: adapter, namespace: 'a' });
const storage = createStorage({ driver });
await keyv.set('b', { c: [1] });
await storage.setItem('b', { c: [2] });
for (const options of [{ namespace: 'other' }, {}]) {
  try {
    new Keyv({ store: adapter, ...options });
  } catch (error) {
    console.log(String(error).split(',')[0]);
  }
}
const cookie = new session.Cookie();
await new Promise((resolve) => store.set('b', { cookie }, resolve));
const kept = await new Promise<boolean>((resolve) => store.get('b', (_, found) => resolve(found?.cookie.path === '/')));
console.log(JSON.stringify([await keyv.get('b'), await storage.getItem('b'), kept]));
await client.close();
`;
/** The manual promises these, too. */
const OLDER_KEYV = [4, 5];
const olderKeyv = (major) => `
import Keyv from 'keyv${major}';
import { KeyvKvorum } from 'kvorum/keyv';

const keyv = new Keyv({ store: new KeyvKvorum(process.argv[2]), namespace: 'v${major}' });
await keyv.set('a', { b: 1 }, 60_000);
await keyv.set('c', 2);
const seen = [await keyv.get(['a', 'c']), await keyv.delete('c'), await keyv.has('c')];
for await (const entry of keyv.iterator()) seen.push(entry);
console.log(JSON.stringify(seen));
await keyv.disconnect();
`;
const TSCONFIG = {
  compilerOptions: { target: 'esnext', module: 'nodenext', strict: true, skipLibCheck: true, types: ['node'] },
  files: ['typed.ts'],
};

const folder = dirname(fileURLToPath(import.meta.url));
const { application, skip } = await installApplication(
  'express@5',
  'express-session@1',
  'express-rate-limit@8',
  'keyv@6',
  ...OLDER_KEYV.map((major) => `keyv${major}@npm:keyv@${major}`),
  'unstorage@1',
  '@types/express-session@1',
  'fastify@5',
  ...['cookie@11', 'session@11', 'rate-limit@11'].map((name) => `@fastify/${name}`),
  ...['core@12', 'common@12', 'platform-express@12', 'throttler@6'].map((name) => `@nestjs/${name}`),
);

async function start(t) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  return node;
}

function copyOf(name) {
  cpSync(join(folder, name), join(application, name), { recursive: true });
  return join(application, name);
}

const main = (name) => join(copyOf(name), 'main.mjs');

/** Starts a web server that prints its address first. */
async function serve(t, file, { clientAddress }) {
  const env = { ...process.env, KVORUM_ENDPOINTS: clientAddress };
  const child = spawn(process.execPath, [file, '0', clientAddress], { env, stdio: ['ignore', 'pipe', 'inherit'] });
  t.after(() => child.kill('SIGKILL'));
  const exited = once(child, 'exit');
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const nextLine = async () => (await lines.next()).value;
  return { url: await nextLine(), nextLine, stop: () => child.kill('SIGTERM') && exited };
}

test('adapters with their libraries', { skip }, async (t) => {
  const node = await start(t);
  const address = node.clientAddress;

  await t.test('the adapters match the types of the libraries, and work', async () => {
    writeFileSync(join(application, 'typed.ts'), TYPED);
    writeFileSync(join(application, 'tsconfig.json'), JSON.stringify(TSCONFIG));
    const compiled = await run(process.execPath, [tool('typescript', 'bin', 'tsc'), '-p', application]);
    assert.equal(compiled.output, '');
    const { output } = await run(process.execPath, [join(application, 'typed.js'), address]);
    const refusal = 'ClientError: another Keyv uses this store with the namespace a';
    assert.equal(output, `${refusal}\n${refusal}\n[{"c":[1]},{"c":[2]},true]\n`);
  });

  for (const major of OLDER_KEYV) {
    await t.test(`Keyv ${major} works, too`, async () => {
      writeFileSync(join(application, 'older.mjs'), olderKeyv(major));
      const { output } = await run(process.execPath, [join(application, 'older.mjs'), address]);
      assert.equal(output, '[[{"b":1},2],true,false,["a",{"b":1}]]\n');
      const [{ key }] = await node.list({ prefix: `keyv/v${major}` }).toArray();
      assert.ok((await node.get(key)).ttlMs <= 60_000);
    });
  }

  await t.test('the adapters of docs/recipes.md run as pasted, without environment variables', async () => {
    const listen = ".listen(0, '127.0.0.1', function () { console.log(`http://127.0.0.1:${this.address().port}`); })";
    const answers = [];
    for (const { heading, code } of snippetsOf('recipes').filter(isOfAdapter)) {
      const file = join(application, `snippet-${heading}.mjs`);
      writeFileSync(file, code.replace('localhost:2379', address).replace('.listen(8080)', listen));
      const child = spawn(process.execPath, [file], { env: {}, stdio: ['ignore', 'pipe', 'inherit'] });
      t.after(() => child.kill('SIGKILL'));
      const { value: line } = await createInterface({ input: child.stdout })[Symbol.asyncIterator]().next();
      answers.push(code.includes('.listen(') ? await (await fetch(line)).text() : line);
    }
    assert.deepEqual(answers, ['{ age: 41 }', '1', 'hello', '{ age: 41 }']);
  });

  await t.test('cache: the second process has the result of the first', async () => {
    const answers = [];
    for (const _ of [1, 2]) answers.push((await run(process.execPath, [main('cache'), 'Rome', address])).output);
    const [degrees] = /^\d+/.exec(answers[0]) ?? assert.fail(answers[0]);
    const sources = ['the slow service', 'the cache'];
    assert.deepEqual(
      answers,
      sources.map((source) => `${degrees} degrees in Rome, says ${source}\n`),
    );
  });

  await t.test('express sessions: two processes share sessions', async () => {
    const urls = [];
    for (const _ of [1, 2]) urls.push((await serve(t, main('express-sessions'), node)).url);
    const first = await fetch(urls[0]);
    const [cookie] = first.headers.get('set-cookie').split(';');
    const answers = [await first.text()];
    for (const path of [urls[1], urls[0], `${urls[1]}/logout`, urls[0]]) {
      answers.push(await (await fetch(path, { headers: { cookie } })).text());
    }
    assert.deepEqual(answers, ['visit 1\n', 'visit 2\n', 'visit 3\n', 'bye\n', 'visit 1\n']);
    const { output } = await run(process.execPath, [main('express-sessions'), new URL(urls[0]).port, address]);
    assert.match(output, /EADDRINUSE/);
  });

  await t.test('express sessions: a sign-out that fails is an error', async () => {
    const file = main('express-sessions');
    const failing = `session.Session.prototype.destroy = (done) => done('the store has failed, as this test wants');`;
    writeFileSync(file, readFileSync(file, 'utf8') + failing);
    assert.equal((await fetch(`${(await serve(t, file, node)).url}/logout`)).status, 500);
  });
});

function assertLimited({ status, headers }, secondsMax = 60) {
  const seconds = Number(headers.get('retry-after'));
  assert.ok(
    status === 429 && seconds > secondsMax - 60 && seconds <= secondsMax,
    `${status}, retry after ${seconds} s`,
  );
}

test('fastify: two processes share sessions and rate limits', { skip }, async (t) => {
  const node = await start(t);
  const [a, b] = [await serve(t, main('fastify'), node), await serve(t, main('fastify'), node)];
  const visit = async (url, headers) => {
    const answer = await fetch(url, { headers });
    headers.cookie = answer.headers.get('set-cookie')?.split(';')[0] ?? headers.cookie;
    return (await answer.text()).trim();
  };
  const ann = {};
  for (const [at, { url }] of [a, b, a, b].entries()) assert.equal(await visit(url, ann), `visit ${at + 1}`);
  const [{ key }] = await node.list({ prefix: 'session/' }).toArray();
  const { ttlMs } = await node.get(key);
  assert.ok(ttlMs > 3_000_000 && ttlMs <= 3_600_000, String(ttlMs));
  const beforeLogin = { ...ann };
  assert.equal(await visit(`${a.url}/login`, ann), 'welcome');
  assert.deepEqual([await visit(b.url, beforeLogin), await visit(b.url, ann)], ['visit 1', 'visit 5']);
  assert.deepEqual([await visit(`${a.url}/logout`, { ...ann }), await visit(b.url, ann)], ['bye', 'visit 1']);
  for (const { url } of [b, a]) assert.equal(await visit(`${url}/login`, {}), 'welcome');
  assertLimited(await fetch(`${b.url}/login`));
  assertLimited(await fetch(`${a.url}/login`), 120);
  assert.equal((await fetch(`${b.url}/login`)).status, 403);
  assert.equal((await fetch(a.url)).headers.get('x-ratelimit-remaining'), '91');
  assert.deepEqual(await a.stop(), [0, null]);
});

test('fastify: limiters with different windows count apart, and can read and refund', { skip }, async (t) => {
  const file = main('fastify');
  const route = `
    const limiters = [60_000, 3_600_000].map((timeWindow) => app.createRateLimit({ max: 5, timeWindow }));
    app.post('/:at', { config: { rateLimit: false } }, (request) => limiters[request.params.at](request, request.body));`;
  writeFileSync(file, readFileSync(file, 'utf8').replace(/^app\.get/m, `${route}\n$&`));
  const { url } = await serve(t, file, await start(t));
  const ask = async (at, options = {}) => {
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(options) };
    const { remaining, ttl } = await (await fetch(`${url}/${at}`, request)).json();
    return `${remaining} for ${Math.ceil(ttl / 60_000)} min`;
  };
  const [read, refund] = [{ increment: false }, { refund: true }];
  assert.deepEqual([await ask(0, refund), await ask(0, read)], ['5 for 0 min', '5 for 0 min']);
  assert.deepEqual([await ask(0), await ask(1), await ask(1, read)], ['4 for 1 min', '4 for 60 min', '4 for 60 min']);
  assert.deepEqual([await ask(1, refund), await ask(1, refund)], ['5 for 60 min', '5 for 60 min']);
});

test("nestjs: a job ends before its process, and the next process has the throttler's count", { skip }, async (t) => {
  const node = await start(t);
  const project = copyOf('nestjs');
  assert.equal((await run(process.execPath, [tool('typescript', 'bin', 'tsc'), '-p', project])).output, '');
  const post = ({ url }) => fetch(`${url}/emails/ann`, { method: 'POST' });
  const first = await serve(t, join(project, 'dist', 'main.js'), node);
  assert.equal((await post(first)).status, 201);
  assert.equal(await first.nextLine(), 'sending to ann');
  await first.stop();
  assert.equal(await first.nextLine(), 'sent to ann');
  assert.deepEqual(await node.queue('emails').counts(), { waiting: 0, delayed: 0, active: 0, dead: 0 });
  const second = await serve(t, join(project, 'dist', 'main.js'), node);
  for (const left of ['1', '0']) assert.equal((await post(second)).headers.get('x-ratelimit-remaining'), left);
  assertLimited(await post(second), 600);
  await second.stop();
});

test('ioredis shows that kvorum is not Redis, with both versions of the protocol', async (t) => {
  const node = await start(t);
  for (const protocol of [2, 3]) {
    const redis = new Redis(`redis://${node.clientAddress}`, { protocol }).on('error', () => undefined);
    await assert.rejects(
      redis.get('a').finally(() => redis.disconnect()),
      /NOTREDIS this is kvorum/,
    );
  }
});
