/** Further cases of `transfers.long.test.ts`. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { encodeTxnRequest } from '@kvorum/protocol/etcd/kv.js';
import { encodeSetRequest } from '@kvorum/protocol/kvorum/v1/write.js';
import { callOn } from './http/testing/http2-call.js';
import {
  as,
  bodyOf,
  type Call,
  key,
  MIB,
  open,
  reads,
  requestRange,
  smallNode,
  testLargeAnswers,
  value,
} from './testing/small-node.js';

const puts: readonly Call[] = [
  ['gRPC', '/kvorum.v1.KV/Set', encodeSetRequest({ key, value })],
  ['PUT', '/kv/a', value],
];
for (const upload of puts) {
  test(`${upload[0]} ${upload[1]}: uploads wait, and their connection serves other calls`, {
    timeout: 60_000,
  }, async (t) => {
    const { node, session, status, untilUsed } = await smallNode(t);
    await callOn(session, 'GET', '/kv/b', { headers: as('shop') });
    const body = bodyOf(upload);
    const streams = Array.from({ length: 16 }, () => open(session, upload));
    for (const stream of streams) stream.write(body.subarray(0, -1));
    await untilUsed('uploads', 4);
    await buffer(open(session, ['PUT', '/kv/b', '']).end('small'));
    assert.equal(await status('PUT', 'blog'), 200);
    await untilUsed('uploads', 4);
    await Promise.all(streams.map((stream) => buffer(stream.end(body.subarray(-1)))));
    assert.equal((await node.kv.get(key)).kv?.version, 18);
    await untilUsed('uploads', 0);
  });
}

for (const [name, read] of Object.entries(reads)) if (name !== 'Get') testLargeAnswers(name, read);

test('a burst of answers above the whole part succeeds, and one above three parts is refused', {
  timeout: 60_000,
}, async (t) => {
  const { session, untilUsed } = await smallNode(t);
  const read = (count: number) => {
    const success = Array.from({ length: count }, () => ({ requestRange }));
    const txn: Call = ['gRPC', '/etcdserverpb.KV/Txn', encodeTxnRequest({ success })];
    return open(session, txn).end(bodyOf(txn));
  };
  const [refusal] = await once(read(25).resume(), 'response');
  assert.match(decodeURIComponent(refusal['grpc-message']), /needs more than 25165824 bytes of memory: set a lower/);
  for (const answer of await Promise.all([9, 9, 9].map((count) => buffer(read(count)))))
    assert.equal(Math.floor(answer.length / MIB), 9);
  await untilUsed('answers', 0);
});
