import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { type TestContext, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { encodeGetRequest } from '@kvorum/protocol/kvorum/v1/read.js';
import { addUser, enable, startWithRights, tokenOf } from '../rights/testing/closed-node.js';
import { ForeignClient } from './grpc/testing/foreign-client.js';
import { callOn, openSession } from './http/testing/http2-call.js';

const MIB = 1024 * 1024;
const [key, value] = [Buffer.from('a'), Buffer.alloc(MIB)];
const as = (user: string) => ({ authorization: `Bearer ${tokenOf(user)}` });
const ignore = () => undefined;

/** It has 8 MiB for uploads, and as much for answers. */
async function smallNode(t: TestContext) {
  const { node, rights } = await startWithRights(t, {
    clientAddress: '127.0.0.1:0',
    memoryBytes: '350MiB',
    drainTimeoutMs: 0,
  });
  await enable(rights);
  for (const user of ['shop', 'blog']) await addUser(rights, user, ['readwrite', '']);
  await node.put(key, value);
  const url = new URL(`http://${node.status().clientAddress}/kv/a`);
  const [grpc, session] = [new ForeignClient(Number(url.port)), openSession(Number(url.port))];
  t.after(() => {
    grpc.close();
    session.destroy();
  });
  return {
    url,
    session,
    call: (method: string, user: string, message: object) =>
      grpc.call('kvorum.v1.KV', method, message, { metadata: as(user) }),
    status: async (method: 'GET' | 'PUT', user: string) => {
      const answer = await fetch(url, { method, headers: as(user), ...(method === 'PUT' ? { body: value } : {}) });
      await answer.arrayBuffer();
      return answer.status;
    },
    untilUsed: async (part: string, mebibytes: number) => {
      const pattern = new RegExp(`memory_used_bytes\\{part="${part}"\\} (\\d+)`);
      const isReached = (bytes: number) => (mebibytes === 0 ? bytes === 0 : Math.round(bytes / MIB) === mebibytes);
      while (!isReached(Number(pattern.exec(await node.metricsText())?.[1])))
        await pause(25, undefined, { signal: t.signal });
    },
  };
}

test('slow uploads of one user wait for each other, and delay no reads and no other user', {
  timeout: 60_000,
}, async (t) => {
  const { url, call, status, untilUsed } = await smallNode(t);
  const uploads = Array.from({ length: 10 }, () =>
    request(url, { method: 'PUT', agent: false, headers: { ...as('shop'), 'content-length': MIB } }).on(
      'error',
      ignore,
    ),
  );
  for (const upload of uploads) upload.write(value.subarray(1));
  await untilUsed('uploads', 4);
  await call('Get', 'shop', { key });
  await call('Set', 'shop', { key, value });
  assert.equal(await status('PUT', 'blog'), 200);
  for (const upload of [uploads.shift(), uploads.pop()]) upload?.destroy();
  const answers = await Promise.all(uploads.map((upload) => once(upload.end('x'), 'response')));
  assert.deepEqual(new Set(answers.map(([answer]) => answer.resume().statusCode)), new Set([200]));
  await untilUsed('uploads', 0);
  await call('Set', 'shop', { key, value });
  await untilUsed('uploads', 0);
});

test('slow uploads over gRPC are refused beyond their share, until they end', { timeout: 60_000 }, async (t) => {
  const { session, call, untilUsed } = await smallNode(t);
  await callOn(session, 'GET', '/kv/b', { headers: as('shop') });
  await call('Get', 'shop', { key });
  const headers = {
    ':method': 'POST',
    ':path': '/kvorum.v1.KV/Set',
    'content-type': 'application/grpc',
    te: 'trailers',
  };
  for (let count = 0; count < 4; count += 1)
    session
      .request({ ...headers, ...as('shop') })
      .on('error', ignore)
      .write(Buffer.of(0, 0, 16, 0, 0));
  await untilUsed('uploads', 4);
  await assert.rejects(call('Set', 'shop', { key, value }), /too many large requests/);
  session.destroy();
  await untilUsed('uploads', 0);
});

for (const protocol of ['HTTP', 'gRPC']) {
  test(`unread answers over ${protocol} stop only the large answers of their user`, { timeout: 60_000 }, async (t) => {
    const { session, call, status, untilUsed } = await smallNode(t);
    const ofGrpc = {
      ':method': 'POST',
      ':path': '/kvorum.v1.KV/Get',
      'content-type': 'application/grpc',
      te: 'trailers',
    };
    const message = encodeGetRequest({ key });
    for (let count = 0; count < 10; count += 1) {
      const stream = session.request({ ...as('shop'), ...(protocol === 'HTTP' ? { ':path': '/kv/a' } : ofGrpc) });
      stream.on('error', ignore);
      if (protocol === 'gRPC') stream.end(Buffer.from([0, 0, 0, 0, message.length, ...message]));
    }
    await untilUsed('answers', 4);
    assert.deepEqual([await status('GET', 'shop'), await status('GET', 'blog')], [429, 200]);
    await assert.rejects(call('Get', 'shop', { key }), /too many large answers/);
    session.destroy();
    await untilUsed('answers', 0);
    await call('Get', 'shop', { key });
    await untilUsed('answers', 0);
  });
}

test('a small node allows fewer watches, and one with a long key counts as several', async (t) => {
  const { node } = await startWithRights(t, { memoryBytes: '64MiB' });
  await node.kv.watch({ key: Buffer.alloc(3 * 4_096) });
  for (let count = 4; count < 273; count += 1) await node.kv.watch({ key });
  await assert.rejects(node.kv.watch({ key }), /too many watches on this node; allowed: 273/);
});
