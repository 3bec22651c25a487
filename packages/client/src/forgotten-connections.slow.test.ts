/** Real clients and nodes, with a NAT between them that forgets its connections. New connections work. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect as dial, createServer, type Socket } from 'node:net';
import { describe, type TestContext, test } from 'node:test';
import { startNode } from '@kvorum/server';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { connect } from './connect.js';

/** Starts nodes that clients reach only through the NAT. */
async function behindNat(t: TestContext, size: number) {
  const ports = await freePorts(3 * size);
  const address = (kind: number, at: number): string => `127.0.0.1:${ports[kind * size + at]}`;
  const places = Array.from({ length: size }, (_, at) => at);
  const sockets: Socket[] = [];
  let forgotten = 0;
  for (const at of places) {
    const nat = createServer((near) => {
      const far = dial(ports[size + at] ?? 0, '127.0.0.1');
      const count = sockets.push(near, far);
      const carry = (from: Socket, to: Socket): void => {
        from.setNoDelay().on('data', (bytes) => count > forgotten && to.write(bytes));
        from.on('error', () => from.destroy()).on('close', () => count > forgotten && to.destroy());
      };
      carry(near, far);
      carry(far, near);
    });
    await once(nat.listen(ports[2 * size + at], '127.0.0.1'), 'listening');
    t.after(() => void nat.close());
  }
  const peers = Object.fromEntries(places.map((at) => [at + 1, address(0, at)]));
  const nodes = await Promise.all(
    places.map((at) => {
      const addresses = { clientAddress: address(1, at), advertiseClientAddress: address(2, at) };
      return startNode({ nodeId: at + 1, peers, storage: 'memory', ...addresses });
    }),
  );
  await Promise.all(nodes.map((node) => node.ready()));
  const client = await connect(address(2, 0));
  t.after(async () => {
    await client.close();
    for (const socket of sockets) socket.destroy();
    await Promise.all(nodes.map((node) => node.close()));
  });
  // So that there is a connection to each node.
  await client.set('k', 'before');
  for (let count = 0; count < 2 * size; count += 1) await client.get('k');
  const forget = (): void => {
    forgotten = sockets.length;
  };
  return { client, forget, connections: () => sockets.length / 2 };
}

describe('with default options, forgotten connections cost nothing but time', { concurrency: true }, () => {
  test('a write and its watch, on three nodes', async (t) => {
    const { client, forget } = await behindNat(t, 3);
    const watch = client.watch({ key: 'k' });
    await watch.started();
    forget();
    assert.equal((await client.set('k', 'after')).version, 2);
    assert.equal((await watch.next()).value?.events[0]?.kv?.text(), 'after');
  });

  test('a read and a list', async (t) => {
    const { client, forget } = await behindNat(t, 1);
    forget();
    const [read, listed] = await Promise.all([client.get('k'), client.list().next()]);
    assert.deepEqual([read?.text(), listed.value?.text()], ['before', 'before']);
  });

  test('busy writers, each write once', async (t) => {
    const { client, forget } = await behindNat(t, 1);
    const writers = Array.from({ length: 20 }, async (_, writer) => {
      for (let count = 0; count < 10; count += 1) {
        if (writer === 0 && count === 5) forget();
        await client.increment('count');
      }
    });
    await Promise.all(writers);
    assert.equal((await client.get('count'))?.text(), '200');
  });
});

// Alone, because the nodes of other tests would block this process during the second in which the lock can be renewed.
test('a lock outlives its ttl after its connection was forgotten', async (t) => {
  const { client, forget } = await behindNat(t, 1);
  const lock = await client.lock('report', { ttl: '3s' });
  await client.set('later', '', { ttl: '4s' });
  const watch = client.watch({ key: 'later' });
  await watch.started();
  forget();
  assert.equal((await watch.next()).value?.events[0]?.expired, true);
  assert.equal(lock.signal.reason, undefined);
});

test('opening and closing watches keeps the connection', async (t) => {
  const { client, connections } = await behindNat(t, 1);
  const loops = Array.from({ length: 50 }, async () => {
    for (let count = 0; count < 50; count += 1) {
      const watch = client.watch({ key: 'k' });
      await watch.started();
      await watch.close();
    }
  });
  await Promise.all(loops);
  assert.equal(connections(), 1);
});
