/** Further cases of `paced-streams.long.test.ts`. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type ClientHttp2Stream, connect } from 'node:http2';
import { type TestContext, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { encodeWatchRequest as encodeEtcdWatch } from '@kvorum/protocol/etcd/watch.js';
import { encodeGetRequest, encodeListRequest } from '@kvorum/protocol/kvorum/v1/read.js';
import { encodeWatchRequest } from '@kvorum/protocol/kvorum/v1/watch.js';
import type { Server } from '../node/server.js';
import { actingAs } from '../rights/testing/closed-node.js';
import { operations } from '../service/operations/operations.js';
import { KEYS, MIB, prefix, smallNodes, write } from './testing/small-nodes.js';

const READERS = 16;
const ignore = () => undefined;

type Call = readonly [method: string, path: string, message?: Uint8Array | string];

function open(t: TestContext, node: Server, [method, path, message = '']: Call): ClientHttp2Stream {
  const session = connect(`http://${node.status().clientAddress}`).on('error', ignore);
  t.after(() => session.destroy());
  if (method !== 'gRPC')
    return session.request({ ':method': method, ':path': path }, { endStream: false }).end(message);
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
  return session.request(headers).end(Buffer.concat([head, Buffer.from(message)]));
}

/** The numbers of the values, until the stream ends or has brought `count`. */
async function numbersIn(stream: ClientHttp2Stream, count: number): Promise<number[]> {
  const marks = KEYS.flatMap((number) => [`<<${number}>>>`, btoa(`<<${number}>>>`)]);
  const pattern = new RegExp(marks.map((mark) => mark.replaceAll('+', '\\+')).join('|'), 'g');
  const numbers: number[] = [];
  let rest = '';
  for await (const chunk of stream.setEncoding('latin1')) {
    const text = rest + String(chunk);
    for (const { 0: mark, index } of text.matchAll(pattern))
      if (index + mark.length > rest.length) numbers.push(marks.indexOf(mark) >> 1);
    if (numbers.length >= count) break;
    rest = text.slice(-8);
  }
  return numbers;
}

async function untilUsed(t: TestContext, node: Server, isReached: (bytes: number) => boolean): Promise<number> {
  for (;;) {
    const bytes = Number(/memory_used_bytes\{part="answers"\} (\d+)/.exec(await node.metricsText())?.[1]);
    if (isReached(bytes)) return bytes;
    await pause(25, undefined, { signal: t.signal });
  }
}

/** Each kind of watch of the keys that begin with `text`. */
function watchesOf(text: string): readonly (readonly [keyspace: string, Call])[] {
  const [key, rangeEnd] = [Buffer.from(text), Buffer.from(`${text}~`)];
  const own = (keyspace: string) =>
    [keyspace, ['gRPC', '/kvorum.v1.KV/Watch', encodeWatchRequest({ keyspace, prefix: key })]] as const;
  const json = { create_request: { key: key.toString('base64'), range_end: rangeEnd.toString('base64') } };
  return [
    ...['', 'plain', 'sharded'].map(own),
    ['', ['GET', `/kv/?prefix=${text}&watch`]],
    ['sharded', ['GET', `/ks/sharded/kv/?prefix=${text}&watch`]],
    ['', ['gRPC', '/etcdserverpb.Watch/Watch', encodeEtcdWatch({ createRequest: { key, rangeEnd } })]],
    ['', ['POST', '/v3/watch', JSON.stringify(json)]],
  ];
}

const listOf = (options: object): Call => ['gRPC', '/kvorum.v1.KV/List', encodeListRequest({ prefix, ...options })];
const reads: readonly (readonly [name: string, Call, readonly number[]])[] = [
  ['List', listOf({}), KEYS],
  ['List, reverse with a limit', listOf({ reverse: true, limit: 4 }), [5, 4, 3, 2]],
  ['List of another node', listOf({ keyspace: 'plain' }), KEYS],
  ['List of shards with a limit', listOf({ keyspace: 'sharded', limit: 5 }), [0, 1, 2, 3, 4]],
  ['List of api.KV', ['gRPC', '/api.KV/List', ''], KEYS],
  ['HTTP list', ['GET', '/kv/?prefix=k'], KEYS],
  ['HTTP list of shards, reverse', ['GET', '/ks/sharded/kv/?prefix=k&reverse'], KEYS.toReversed()],
  [
    'Get of another node',
    ['gRPC', '/kvorum.v1.KV/Get', encodeGetRequest({ keyspace: 'plain', key: Buffer.from('k2') })],
    [2],
  ],
];

test('large changes and rows wait for the readers before them, and each comes once', {
  timeout: 240_000,
}, async (t) => {
  const node = await smallNodes(t);
  const isFull = (bytes: number) => bytes >= 5 * MIB;
  for (const [keyspace, call] of watchesOf('k')) {
    await t.test(`${call[0]} ${call[1]} ${keyspace}`, async (t) => {
      const streams = Array.from({ length: READERS }, () => open(t, node, call));
      await Promise.all(streams.map((stream) => once(stream, 'readable')));
      await write(node, keyspace);
      assert.ok((await untilUsed(t, node, isFull)) <= 9 * MIB);
      streams.pop()?.destroy();
      for (const numbers of await Promise.all(streams.map((stream) => numbersIn(stream, KEYS.length))))
        assert.deepEqual(keyspace === 'sharded' ? numbers.sort((a, b) => a - b) : numbers, KEYS);
      await untilUsed(t, node, (bytes) => bytes === 0);
    });
  }
  for (const [name, call, expected] of reads) {
    await t.test(name, async (t) => {
      const streams = Array.from({ length: READERS }, () => open(t, node, call));
      assert.ok((await untilUsed(t, node, isFull)) <= 9 * MIB);
      streams.pop()?.destroy();
      const all = await Promise.all(streams.map((stream) => numbersIn(stream, Number.POSITIVE_INFINITY)));
      for (const numbers of all) assert.deepEqual(numbers, expected);
      await untilUsed(t, node, (bytes) => bytes === 0);
    });
  }
});

test('a watch that is only forwarded counts on the node of its client', async (t) => {
  const execute = actingAs(await smallNodes(t), 'local', 'plain');
  const open = () => execute(operations.watch, { key: prefix, fromRevision: 1 });
  const first = await open();
  for (let count = 1; count < 546 / 1.5; count += 1) await open();
  await assert.rejects(open(), /too many watches on this node; allowed: 546/);
  first.close();
  await open();
});

test('an idle watch does not keep its last change', { timeout: 240_000 }, async (t) => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const node = await smallNodes(t);
  const heldBytes = (): number => {
    // Buffers are freed one collection later.
    collect();
    collect();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    return heapUsed + arrayBuffers;
  };
  const keys = Array.from({ length: 40 }, (_, at) => `k${10 + at}`);
  const value = Buffer.alloc(MIB, 'x');
  const put = (keyspace: string, key: string) =>
    actingAs(node, 'local', keyspace)(operations.put, { key: Buffer.from(key), value, options: {} });
  // It fills the caches of both nodes.
  for (const key of keys) await put('', key);
  for (const [kind, [keyspace, [method, path]]] of watchesOf('').entries()) {
    await t.test(`${method} ${path} ${keyspace}`, async (t) => {
      const before = heldBytes();
      for (const key of keys) {
        const stream = open(t, node, watchesOf(key)[kind]?.[1] ?? assert.fail());
        await once(stream, 'data');
        let left = MIB;
        const isRead = new Promise((done) => stream.on('data', (chunk) => (left -= chunk.length) < 0 && done(left)));
        await Promise.all([put(keyspace, key), isRead]);
      }
      const keptMiB = (heldBytes() - before) / MIB;
      assert.ok(keptMiB < 0.75 * keys.length, `${keptMiB} MiB`);
    });
  }
});
