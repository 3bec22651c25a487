import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { DashboardRelay } from './dashboard-relay.js';

test('the relay stays with a node until it is gone, and takes another port if its own is in use', async (t) => {
  const start = async (name: string, port: number): Promise<Server> => {
    const server = createServer((socket) => socket.once('data', (asked) => socket.end(`${name} ${String(asked)}`)));
    t.after(() => server.close());
    await once(server.listen(port, '127.0.0.1'), 'listening');
    return server;
  };
  const ports = await freePorts(2);
  const [first, second] = await Promise.all(ports.map((port, at) => start(`node ${at + 1}`, port)));
  assert.ok(first && second);
  const taken = (first.address() as AddressInfo).port;
  const relay = new DashboardRelay(() => ports);
  t.after(() => relay.close());
  const port = Number(new URL(await relay.listen(taken)).port);
  const ask = (): Promise<string> => text(connect(port, '127.0.0.1').end('hello')).catch(() => '');
  assert.equal(await ask(), 'node 1 hello');
  first.close();
  assert.equal(await ask(), 'node 2 hello');
  const again = await start('node 1', taken);
  assert.equal(await ask(), 'node 2 hello');
  second.close();
  again.close();
  assert.equal(await ask(), '');
});
