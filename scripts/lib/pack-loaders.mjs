// For `npm run pack-test`: programs and settings that load the package in every way that users have.

/** The entries that most applications use. */
const USUAL = [
  '',
  '/client',
  '/testing',
  '/keyv',
  '/express-session',
  '/express-rate-limit',
  '/unstorage',
  '/socket.io',
].map((path) => `kvorum${path}`);
/** Compiling the types of the other one takes long, so it is left to arethetypeswrong. */
const ENTRIES = [...USUAL, 'kvorum/grpc'];

/** CommonJS. `require` and `import` give the same objects if Node can require ES modules, and copies otherwise. */
export const BOTH_WAYS = `
const assert = require('node:assert/strict');
(async () => {
  for (const name of ${JSON.stringify(ENTRIES)}) {
    const [required, imported] = [require(name), await import(name)];
    assert.deepEqual(Object.keys(required).filter((key) => key !== '__esModule').sort(), Object.keys(imported), name);
    const functions = Object.keys(imported).filter((key) => typeof imported[key] === 'function');
    for (const key of functions) assert.equal(required[key] === imported[key], process.features.require_module === true, key);
  }
  const node = await require('kvorum').startNode({ dataDir: require('node:fs').mkdtempSync('data-'), clientAddress: '127.0.0.1:0' });
  assert.equal((await fetch('http://' + node.clientAddress + '/ui/')).status, 200);
  await node.set('a', '1');
  await assert.rejects(node.get(''), (await import('kvorum/client')).ClientError);
  await assert.rejects(node.kv.get(new Uint8Array()), require('kvorum').KvorumError);
  await node.close();
})();
`;

/** CommonJS, for an older Node.js. Each way to a client or a node fails with `refusal`. */
export const refused = (refusal) => `
const assert = require('node:assert/strict');
const isRefusal = (error) => error.message.startsWith('${refusal}');
for (const name of ${JSON.stringify(ENTRIES)}) require(name);
assert.throws(() => require('kvorum/client').createClient(), isRefusal);
assert.rejects(require('kvorum/client').connect(), isRefusal);
assert.rejects(require('kvorum').startNode({ dataDir: 'refused' }), isRefusal);
assert.rejects(require('kvorum/testing').testNode(), isRefusal);
`;

/** For Bun and Deno. */
export const otherRuntime = (address) => `
import assert from 'node:assert/strict';
import { connect } from 'kvorum/client';
import { testNode } from 'kvorum/testing';

await using client = await connect('${address}');
await using node = await testNode();
for (const kv of [client, node]) {
  await using lock = await kv.lock('a');
  const { revision } = await kv.json.set('user', { name: 'ann' }, { ttl: '1m' });
  assert.deepEqual(await kv.list({ prefix: 'user' }).map((row) => row.json()).toArray(), [{ name: 'ann' }]);
  for await (const event of kv.watch({ key: 'user', fromRevision: revision }).events()) {
    assert.equal(event.type, 'put');
    break;
  }
  await kv.queue('q').add('job');
  await (await kv.queue('q').take()).done();
}
await node.advance('2m');
assert.equal(await node.get('user'), undefined);
`;

/** A node on disk and its client under fake timers. A fake day must not end the lock. */
const REAL_NODE = `
test('a node and a client, with fake timers', async () => {
  runner.useFakeTimers();
  const options = { dataDir: 'data-' + Math.random(), clientAddress: '127.0.0.1:0' };
  for (const count of [1, 2]) {
    const node = await kvorum.startNode(options);
    const client = await connect(node.clientAddress);
    const lock = await client.lock('a');
    runner.advanceTimersByTime(86_400_000);
    await client.queue('q').add('job', { delay: 20 });
    await (await client.queue('q').take()).done();
    expect([(await client.increment('starts')).value, lock.signal.aborted]).toEqual([count, false]);
    await lock.release();
    await client.close();
    await node.close();
  }
  runner.useRealTimers();
});
`;

/** The tests of an application. They need the names of {@link JEST}. */
const TESTS = `
test('client, adapters and node share their classes', async () => {
  const node = await kvorum.startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  const client = await connect(node.clientAddress);
  await client.set('bytes', Buffer.from('long text '.repeat(20)));
  expect((await node.get('bytes')).value).toBeInstanceOf(Uint8Array);
  expect(await client.list().map((row) => row.keyText()).toArray()).toEqual(['bytes']);
  const keyv = new KeyvKvorum(node.clientAddress);
  await keyv.set('a', '1');
  expect(await keyv.get('a')).toBe('1');
  await keyv.disconnect();
  expect(kvorum.ClientError).toBe(ClientError);
  await expect(client.set('bytes', '', { ifAbsent: true })).rejects.toBeInstanceOf(ClientError);
  await expect(node.kv.get(new Uint8Array())).rejects.toBeInstanceOf(kvorum.KvorumError);
  expect(() => new KeyvKvorum(Promise.resolve(client))).toThrow(ClientError);
  await client.close();
  await node.close();
  await expect(connect(node.clientAddress, { connectTimeoutMs: 200 })).rejects.toThrow(/refused/i);
});

test.each(['useRealTimers', 'useFakeTimers'])('a test node, after %s', async (timers) => {
  runner[timers]();
  const kv = await testNode();
  const lock = await kv.lock('a');
  const done = [];
  const worker = kv.queue('q').work((job) => done.push(job.value));
  await kv.queue('q').add({ to: 'ann' }, { delay: '29d' });
  await kv.set('code', new Uint8Array([1]), { ttl: '1m' });
  await kv.advance('30d');
  expect([await kv.get('code'), done, lock.signal.aborted]).toEqual([undefined, [{ to: 'ann' }], false]);
  await expect(kv.advance('soon')).rejects.toBeInstanceOf(ClientError);
  await kv[Symbol.asyncDispose]();
  await worker;
  runner.useRealTimers();
});
${REAL_NODE}`;

export const JEST = `
for (const name of ${JSON.stringify(ENTRIES)}) require(name);
const kvorum = require('kvorum');
const { ClientError, connect } = require('kvorum/client');
const { KeyvKvorum } = require('kvorum/keyv');
const { testNode } = require('kvorum/testing');
const runner = jest;
${TESTS}`;

/** A second file, so that Jest loads the package twice; its timers are fake before that. */
export const JEST_FAKE_FROM_START = `
jest.useFakeTimers();
const [runner, kvorum, { connect }] = [jest, require('kvorum'), require('kvorum/client')];
test('a test node', async () => {
  const kv = await require('kvorum/testing').testNode();
  await kv.set('code', '1', { ttl: '1m' });
  await kv.advance('1m');
  expect(await kv.count()).toBe(0);
});
${REAL_NODE}`;

export const VITEST = `
import { createServer } from 'node:http';
import * as kvorum from 'kvorum';
import { ClientError, connect } from 'kvorum/client';
import { KeyvKvorum } from 'kvorum/keyv';
import { testNode } from 'kvorum/testing';
import { expect, test, vi as runner } from 'vitest';
${TESTS}
test.each([...Array(50).keys()])('a job that fetches fails twice, and then succeeds: run %i', async () => {
  let requests = 0;
  const server = createServer((_, response) => response.writeHead(++requests < 3 ? 503 : 200).end('sent'));
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  const kv = await testNode();
  const queue = kv.queue('q');
  const send = async ({ signal }) => {
    const response = await fetch('http://127.0.0.1:' + server.address().port, { signal });
    if (!response.ok) throw new Error('unavailable');
    return response.text();
  };
  const worker = queue.work(send, { timeLimit: '30s', keep: '1h', onError() {} });
  const id = await queue.add(1);
  await kv.advance('1m', { waitForJobs: '30s' });
  expect([requests, await queue.get(id)]).toEqual([3, undefined]);
  expect(await queue.result(id)).toBe('sent');
  await kv.close();
  await worker;
  server.close();
});`;

/** Compiles only if the types are found, and are not `any`. */
export const TYPED_ANYWHERE = `
${USUAL.map((name, at) => `export * as entry${at} from '${name}';`).join('\n')}
import { startNode } from 'kvorum';
import { connect, type Kv } from 'kvorum/client';
import { KeyvKvorum } from 'kvorum/keyv';
import { testNode } from 'kvorum/testing';
import kvorumDriver from 'kvorum/unstorage';

export async function main(): Promise<Kv[]> {
  const kv = await testNode();
  // @ts-expect-error
  await kv.advance(true);
  // @ts-expect-error
  kvorumDriver({ base: 'a', kv: 1 });
  kvorumDriver({ base: 'a', kv });
  new KeyvKvorum(kv);
  return [kv, await connect(), await startNode()];
}
`;

/** An ES module that gets its values from a CommonJS file: classes with private fields must be the same types. */
export const TYPED_MIXED = `
import type { Kv } from 'kvorum/client';
import { main } from './anywhere.cjs';
export const all: Kv[] = await main();
`;

/** By `moduleResolution`: the setting `module`, and the files. TypeScript 7 no longer has `node10`. */
export const RESOLUTIONS = [
  { compiler: 5, moduleResolution: 'node10', module: 'commonjs', files: ['anywhere.ts'] },
  { compiler: 5, moduleResolution: 'node16', module: 'node16', files: ['anywhere.cts', 'anywhere.mts', 'mixed.mts'] },
  { compiler: 5, moduleResolution: 'bundler', module: 'esnext', files: ['anywhere.ts'] },
  {
    compiler: 7,
    moduleResolution: 'nodenext',
    module: 'nodenext',
    files: ['anywhere.cts', 'anywhere.mts', 'mixed.mts'],
  },
  { compiler: 7, moduleResolution: 'bundler', module: 'preserve', files: ['anywhere.ts'] },
];
