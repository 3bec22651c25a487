/** A real node with little memory for uploads and answers. */
import assert from 'node:assert/strict';
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { encodeRangeRequest } from '@kvorum/protocol/etcd/keys.js';
import { encodeTxnRequest } from '@kvorum/protocol/etcd/kv.js';
import { encodeBatchRequest } from '@kvorum/protocol/kvorum/v1/batch.js';
import { encodeGetRequest } from '@kvorum/protocol/kvorum/v1/read.js';
import { addUser, enable, startWithRights, tokenOf } from '../../rights/testing/closed-node.js';
import { temporaryDirectory } from '../../testing/temporary-directory.js';
import { ForeignClient } from '../grpc/testing/foreign-client.js';

export const MIB = 1024 * 1024;
export const [key, value] = [Buffer.from('a'), Buffer.alloc(MIB, 'x')];
export const as = (user: string) => ({ authorization: `Bearer ${tokenOf(user)}` });
export const ignore = () => undefined;

/** It has 8 MiB for uploads, as much for answers, and nothing to lend. */
export async function smallNode(t: TestContext) {
  const { node, rights } = await startWithRights(t, {
    clientAddress: '127.0.0.1:0',
    memoryBytes: '64MiB',
    storage: 'disk',
    dataDir: await temporaryDirectory(),
    drainTimeoutMs: 0,
    requestQueueBytes: 3 * MIB,
  });
  await enable(rights);
  for (const user of ['shop', 'blog']) await addUser(rights, user, ['readwrite', '']);
  await node.put(key, value);
  const url = new URL(`http://${node.status().clientAddress}/kv/a`);
  const [grpc, session] = [
    new ForeignClient(Number(url.port)),
    connect(url.origin, { maxSessionMemory: 100 }).on('error', ignore),
  ];
  t.after(() => {
    grpc.close();
    session.destroy();
  });
  return {
    node,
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
      const isReached = (bytes: number) => (mebibytes === 0 ? bytes === 0 : Math.floor(bytes / MIB) === mebibytes);
      while (!isReached(Number(pattern.exec(await node.metricsText())?.[1])))
        await pause(25, undefined, { signal: t.signal });
    },
  };
}

/** A request on a connection of HTTP/2. */
export function open(session: ClientHttp2Session, [method, path]: Call): ClientHttp2Stream {
  const headers =
    method === 'gRPC'
      ? { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' }
      : { ':method': method };
  return session.request({ ...headers, ':path': path, ...as('shop') }, { endStream: false }).on('error', ignore);
}

export function bodyOf([method, , message]: Call): Buffer {
  if (method !== 'gRPC') return Buffer.from(message);
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, Buffer.from(message)]);
}

export type Call = readonly [method: string, path: string, message: Uint8Array | string];

export const [other, rangeEnd] = [Buffer.from('other'), Buffer.from('b')];
export const requestRange = { key, rangeEnd };
export const reads: Readonly<Record<string, Call>> = {
  'HTTP get': ['GET', '/kv/a', ''],
  'HTTP transaction': ['POST', '/txn', '{"then":[{"set":"other","value":"1"},{"get":"a"}]}'],
  gateway: ['POST', '/v3/kv/range', '{"key":"YQ=="}'],
  Get: ['gRPC', '/kvorum.v1.KV/Get', encodeGetRequest({ key })],
  StreamBatch: [
    'gRPC',
    '/kvorum.v1.KV/StreamBatch',
    encodeBatchRequest({ operations: [{ set: { key: other } }, { get: { key } }, { get: { key } }] }),
  ],
  Range: ['gRPC', '/etcdserverpb.KV/Range', encodeRangeRequest(requestRange)],
  RangeStream: ['gRPC', '/etcdserverpb.KV/RangeStream', encodeRangeRequest(requestRange)],
  'Txn that reads': ['gRPC', '/etcdserverpb.KV/Txn', encodeTxnRequest({ success: [{ requestRange }] })],
  'Txn that writes': [
    'gRPC',
    '/etcdserverpb.KV/Txn',
    encodeTxnRequest({ success: [{ requestPut: { key: other } }, { requestRange }] }),
  ],
};

export function testLargeAnswers(name: string, read: Call): void {
  test(`${name}: large answers wait for the unread ones of their user, at their revision`, {
    timeout: 60_000,
  }, async (t) => {
    const { node, session, call, status, untilUsed } = await smallNode(t);
    const streams = Array.from({ length: 8 }, () => open(session, read).end(bodyOf(read)));
    await untilUsed('answers', 4);
    await buffer(open(session, ['PUT', '/kv/b', '']).end('small'));
    await call('Get', 'shop', { key: rangeEnd });
    assert.equal(await status('GET', 'blog'), 200);
    await node.kv.compact((await node.kv.delete(key)).revision);
    await untilUsed('answers', 4);
    for (const stream of [streams.shift(), streams.pop()]) stream?.destroy();
    for (const answer of await Promise.all(streams.map((stream) => buffer(stream))))
      assert.ok(answer.length >= MIB, answer.subarray(0, 200).toString());
    await untilUsed('answers', 0);
  });
}
