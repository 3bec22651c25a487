/**
 * Nodes within a program, through the package `kvorum`. Their results are compared with a client's in
 * `client/src/kv-interface.long.test.ts`.
 */
import assert from 'node:assert/strict';
import { Socket } from 'node:dgram';
import { rename } from 'node:fs/promises';
import { Server } from 'node:net';
import { test } from 'node:test';
import { connect } from '@kvorum/client';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { freePorts } from '../testing/free-ports.js';
import { startNode } from './node.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';

test('calls to a node that stopped by itself return the reason, and to a closed one that it is closed', async () => {
  const parent = await temporaryDirectory();
  const dataDir = `${parent}/data`;
  const lost = await startNode({ dataDir, clientAddress: 'off' });
  const watch = lost.watch();
  await lost.set('a', '1');
  // In one step, because a directory in use cannot always be removed.
  await rename(dataDir, `${parent}/elsewhere`);
  // Whether this one was written depends on when the loss is noticed.
  await lost.set('a', '2').catch(() => undefined);
  await assert.rejects(lost.closed, /is gone/);
  const why = { code: 'CANCELLED', message: /^the node has stopped: .* is gone/ };
  await assert.rejects(lost.get('a'), why);
  await assert.rejects(lost.list().next(), why);
  await assert.rejects(async () => {
    for await (const _ of watch);
  }, why);
  await lost.close().catch(() => undefined);

  const closed = await startNode({ storage: 'memory', clientAddress: 'off' });
  await closed.close();
  await closed.close();
  await assert.rejects(closed.put('a', '1'), {
    code: 'CANCELLED',
    message: 'close() was called on this embedded node',
  });
});

test('every timeoutMs of a node may be text', async (t) => {
  const node = await startNode({ storage: 'memory', clientAddress: 'off' });
  t.after(() => node.close());
  const key = Buffer.from('k');
  const calls = [
    (timeoutMs: string) => node.ready(timeoutMs),
    (timeoutMs: string) => node.set(key, key, { timeoutMs }),
    (timeoutMs: string) => node.kv.get(key, { timeoutMs }),
    (timeoutMs: string) => node.kv.batch([{ kind: 'delete', key }], { timeoutMs }),
    (timeoutMs: string) => node.cluster.health(timeoutMs),
    (timeoutMs: string) => node.cluster.transferLeader(node.status().nodeId, timeoutMs),
  ];
  for (const call of calls) {
    await call('5s');
    await assert.rejects(call('soon'), { code: 'INVALID_ARGUMENT', message: /^timeoutMs is "soon"; allowed: .*'5s'$/ });
  }
});

test('a second node for a directory of this process is told so, during and after the start of the first', async () => {
  const options = { dataDir: await temporaryDirectory(), clientAddress: 'off' };
  const refusal = { code: 'DATA_DIR_LOCKED', message: /^this process has a node .*globalThis/ };
  const starting = startNode(options);
  await assert.rejects(startNode(options), refusal);
  const first = await starting;
  await assert.rejects(startNode({ ...options, dataDir: `${options.dataDir}/.` }), refusal);
  await first.close();
  await (await startNode(options)).close();
});

test('a node on disk writes, closes and starts again under fake timers', async (t) => {
  const options = { dataDir: await temporaryDirectory(), clientAddress: 'off' };
  t.mock.timers.enable();
  for (const starts of [1, 2]) {
    const node = await startNode(options);
    t.after(() => node.close());
    assert.equal((await node.increment('starts')).value, starts);
    await node.close();
  }
});

test('a node opens no port unless it is asked to', async (t) => {
  const dataDir = await temporaryDirectory();
  const listen = t.mock.method(Server.prototype, 'listen');
  const bind = t.mock.method(Socket.prototype, 'bind');
  for (const [options, ports] of [
    [{ dataDir }, 0],
    [{ dataDir, clientAddress: undefined }, 0],
    [{ storage: 'memory' }, 0],
    [{ storage: 'memory', clientAddress: '127.0.0.1:0' }, 1],
  ] as const) {
    listen.mock.resetCalls();
    const node = await startNode(options);
    await node.set('a', '1');
    await node.close();
    // The lock of a directory listens at a path.
    const onPorts = listen.mock.calls.filter(({ arguments: [at] }) => typeof at === 'number' || 'port' in Object(at));
    assert.deepEqual([onPorts.length, bind.mock.callCount()], [ports, 0], JSON.stringify(options));
  }
});

test('a cluster without client ports shards its keys, is healthy, and advertises only the port that exists', async (t) => {
  const ports = await freePorts(3);
  const peers = Object.fromEntries(ports.map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  const nodes = await Promise.all(
    [{ clientAddress: '127.0.0.1:0' }, {}, {}].map((own, at) =>
      startNode({ nodeId: at + 1, peers, storage: 'memory', ...own }),
    ),
  );
  t.after(() => Promise.all(nodes.map((node) => node.close())));
  const [open, closed] = nodes;
  assert.ok(open?.clientAddress !== undefined && closed !== undefined);
  await Promise.all(nodes.map((node) => node.ready()));
  await closed.cluster.keyspaces.create('wide', { shards: 4 });
  await closed.keyspace('wide').setMany({ a: '1', b: '2', c: '3' });
  const client = await connect(open.clientAddress);
  t.after(() => client.close());
  assert.equal(await client.keyspace('wide').count(), 3);
  assert.deepEqual(
    (await client.servers()).map(({ address }) => address),
    [open.clientAddress],
  );
  await waitFor(async () => (await closed.cluster.health()).status === 'ok', 'a healthy cluster');
});
