/** The adapter for Socket.IO under load, and when messages are really lost. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { setUp as mirrorRig } from '../testing/mirror-rig.js';
import { setUp as replacedNode } from '../testing/replaced-node.js';
import { numbered, startApp, startPair, untilError, untilJoined } from '../testing/socket-io-rig.js';
import { memoryNode } from '../testing/suite-node.js';

test('50,000 broadcasts of one turn arrive in order', async (t) => {
  const { a, b, bob } = await startPair(t, String((await memoryNode(t)).clientAddress));
  for (let at = 0; at < 50_000; at += 1) a.io.emit('n', at);
  assert.deepEqual(await bob.until(50_000), numbered(50_000));
  assert.deepEqual([a.errors, b.errors], [[], []]);
});

test('beyond 64 MiB of waiting messages, one error counts the dropped ones, and the others arrive', async (t) => {
  const { a, b } = await startPair(t, await memoryNode(t));
  const got: number[] = [];
  b.io.on('n', (at: number) => got.push(at));
  const text = 'x'.repeat(2 ** 20 - 200);
  for (let at = 0; at < 70; at += 1) a.io.serverSideEmit('n', at, text);
  await waitFor(() => got.length === 64, 'the messages that fit', { timeoutMs: 60_000 });
  a.io.serverSideEmit('n', 64, text);
  await untilError(b, /has missed messages/);
  assert.deepEqual(got, [...new Array(65).keys()]);
  assert.deepEqual(a.errors.map(String), [
    "Error: kvorum/socket.io: 6 of this server's messages may not have reached the others: 64 MiB of messages wait",
  ]);
});

test('a full quota is reported, and messages flow again when there is room', async (t) => {
  const node = await memoryNode(t);
  await node.cluster.keyspaces.create('small', { maxBytes: '64KiB' });
  const { a, bob } = await startPair(t, node.keyspace('small'), undefined, { retryFor: 1 });
  a.io.emit('lost', randomBytes(80_000));
  const { cause } = await untilError(a, /1 of this server's messages/);
  assert.equal(Reflect.get(cause ?? {}, 'code'), 'NO_SPACE');
  a.io.emit('later');
  assert.deepEqual(await bob.until(1), [['later']]);
});

for (const keyspace of ['default', 'sharded']) {
  test(`${keyspace}: a server that was cut off catches up, and reports what was compacted`, async (t) => {
    const { node, kv, reader, link } = await mirrorRig(t, keyspace);
    const { a, b, bob } = await startPair(t, kv, reader);
    const send = async (at: number): Promise<number> => {
      a.io.emit('n', at);
      const isStored = async () => (await kv.get('socket.io/messages'))?.version === at + 1;
      await waitFor(isStored, 'the write');
      return Number((await kv.get('socket.io/messages'))?.modRevision);
    };
    link.isDown = true;
    for (const at of [0, 1]) await send(at);
    link.isDown = false;
    assert.deepEqual(await bob.until(2), numbered(2));
    link.isDown = true;
    for (const at of [2, 3, 4]) await send(at);
    const store = node.keyspace(keyspace);
    const { cursor, revision } = await store.list({ prefix: Uint8Array.of(0) });
    await store.compact(cursor ?? revision);
    link.isDown = false;
    const { cause } = await untilError(b, /may miss messages/);
    assert.equal(Reflect.get(cause ?? {}, 'code'), 'COMPACTED');
    await send(5);
    await waitFor(() => bob.events.at(-1)?.[1] === 5, 'the message after the gap');
  });
}

test('a restore is reported, and the servers go on', async (t) => {
  const { address, replace } = await replacedNode(t, 'restored');
  const [a, b] = [await startApp(t, address), await startApp(t, address)];
  await untilJoined([a, b]);
  const bob = await b.visit();
  await replace();
  for (const app of [a, b]) await untilError(app, /may miss messages.*restored/);
  await untilJoined([a, b]);
  a.io.emit('n', 0);
  assert.deepEqual(await bob.until(1), numbered(1));
  await Promise.all([a.io.close(), b.io.close()]);
});
