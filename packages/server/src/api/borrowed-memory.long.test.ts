import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, get } from 'node:http';
import { connect } from 'node:http2';
import { type TestContext, test } from 'node:test';
import { encodeWatchRequest } from '@kvorum/protocol/etcd/watch.js';
import { silentLog } from '../env/silent-log.js';
import { executeOf, type Server } from '../node/server.js';
import { actingAs, addUser, enable, startWithRights } from '../rights/testing/closed-node.js';
import { operations } from '../service/operations/operations.js';

const key = Buffer.from('k');
const ignore = () => undefined;

/** It counts on 1,706 watches and 320 connections, and can lend 24 MiB. Its values count as data, up to 25 MiB. */
async function smallNode(t: TestContext) {
  const warnings: string[] = [];
  const log = { ...silentLog, warn: (message: string) => void warnings.push(message) };
  const options = { clientAddress: '127.0.0.1:0', memoryBytes: '200MiB', drainTimeoutMs: 0, log };
  const { node, rights } = await startWithRights(t, options);
  return { node, rights, warnings, url: `http://${node.status().clientAddress}` };
}

async function fill(node: Server): Promise<void> {
  for (let number = 0; number < 24; number += 1) await node.put(`large/${number}`, Buffer.alloc(1024 * 1024));
}

test('watches borrow, and the largest user gives them back when keys need the memory', async (t) => {
  const { node, rights, warnings } = await smallNode(t);
  await enable(rights);
  const ended = { shop: [] as number[], blog: [] as number[] };
  const { promise: isBack, resolve } = withResolvers();
  const openAll = async (user: keyof typeof ended, count: number): Promise<void> => {
    const execute = actingAs(node, await addUser(rights, user, ['read', '']));
    for (let number = 0; number < count; number += 1) {
      const { batches } = await execute(operations.watch, { key });
      batches[Symbol.asyncIterator]()
        .next()
        .catch((error: { code: string }) => {
          if (error.code === 'UNAVAILABLE' && ended[user].push(number) === 1_000) resolve();
        });
    }
  };
  await openAll('shop', 3_000);
  await openAll('blog', 500);
  await fill(node);
  await isBack;
  assert.deepEqual([ended.shop[0], ended.blog], [2_999, []]);
  assert.ok(ended.shop.length <= 3_500 - 1_706);
  assert.equal(warnings.filter((line) => line.includes('to take back borrowed memory')).length, 1);
});

test('watches borrow before the first tick', async (t) => {
  const slowTicks = { heartbeatMs: 5_000, electionTimeoutMs: 50_000 };
  const { node } = await startWithRights(t, { memoryBytes: '200MiB', ...slowTicks });
  const open = () =>
    executeOf(node)(operations.watch, { key }, { keyspace: '', caller: 'local', timeoutMs: undefined });
  await assert.doesNotReject(Promise.all(Array.from({ length: 3_000 }, open)));
});

test("a stream of etcd's watches ends with UNAVAILABLE", async (t) => {
  const { node, url } = await smallNode(t);
  const session = connect(url).on('error', ignore);
  t.after(() => session.destroy());
  const headers = { ':method': 'POST', ':path': '/etcdserverpb.Watch/Watch', 'content-type': 'application/grpc' };
  const stream = session.request(headers);
  const create = encodeWatchRequest({ createRequest: { key } });
  for (let count = 0; count < 3_000; count += 1) stream.write(Buffer.of(0, 0, 0, 0, create.length, ...create));
  let unread = Buffer.alloc(0);
  let answers = 0;
  const { promise: areOpen, resolve } = withResolvers();
  stream.on('data', (chunk: Buffer) => {
    for (unread = Buffer.concat([unread, chunk]); unread.length >= 5 && unread.length >= 5 + unread.readUInt32BE(1);) {
      assert.ok(!unread.includes('too many'));
      unread = unread.subarray(5 + unread.readUInt32BE(1));
      answers += 1;
    }
    if (answers === 3_000) resolve();
  });
  await areOpen;
  const [[trailers]] = await Promise.all([once(stream, 'trailers'), fill(node)]);
  assert.equal(trailers['grpc-status'], '14');
});

test('connections borrow, and idle ones are closed first', async (t) => {
  const { node, url } = await smallNode(t);
  const agent = new Agent({ keepAlive: true, maxFreeSockets: 1_000 });
  t.after(() => agent.destroy());
  const closed = { idle: 0, busy: 0 };
  const { promise: isBack, resolve } = withResolvers();
  const open = async (kind: keyof typeof closed, path: string): Promise<void> => {
    const request = get(url + path, { agent: kind === 'idle' && agent }).on('error', ignore);
    t.after(() => request.destroy());
    request.on('socket', (socket) => socket.on('close', () => (closed[kind] += 1) === 200 && resolve()));
    const [answer] = await once(request, 'response');
    assert.equal(answer.on('error', ignore).resume().statusCode, 200);
  };
  await Promise.all(Array.from({ length: 600 }, () => open('idle', '/livez')));
  await Promise.all(Array.from({ length: 150 }, () => open('busy', '/kv/k?watch')));
  await fill(node);
  await isBack;
  assert.equal(closed.busy, 0);
});

function withResolvers() {
  let resolve: () => void = ignore;
  const promise = new Promise<void>((done) => (resolve = done));
  return { promise, resolve };
}
