// Tests `kvorum/socket.io` as it is packaged, with the real libraries and nodes that are processes.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { startNode } from 'kvorum';
import { createClient } from 'kvorum/client';
import { kvorumAdapter } from 'kvorum/socket.io';
import { Server } from 'socket.io';
import * as adapters from 'socket.io-adapter';
import { io as connect } from 'socket.io-client';
import { root } from '../scripts/lib/root.mjs';
import { snippetsOf } from '../test/docs/snippets.mjs';
import { Cluster } from '../test/lib/cluster.mjs';
import { requireSoon } from '../test/lib/until.mjs';

const WAIT = { timeoutMs: 60_000 };
const SENDERS = [0, 1, 2];

async function visit(t, port) {
  const socket = connect(`http://127.0.0.1:${port}`, {
    transports: ['websocket'],
    forceNew: true,
    reconnection: false,
  });
  t.after(() => socket.close());
  await once(socket, 'connect');
  return socket;
}

test('three servers deliver each broadcast once and in order, while the leader is killed twice', async (t) => {
  const cluster = new Cluster({ root: mkdtempSync(join(tmpdir(), 'kvorum-socket-io-')), onEnded: assert.fail });
  const [servers, clients, errors, received] = [[], [], [], []];
  t.after(async () => {
    await Promise.all(servers.map((io) => io.close()));
    await Promise.all(clients.map((kv) => kv.close()));
    await cluster.close();
  });
  await cluster.addStatic();
  assert.ok((await cluster.startMissing()) && (await cluster.leader(WAIT.timeoutMs)));
  // This client gives up on each write long before an election ends, so the adapter has to repeat it.
  const hasty = createClient(cluster.addresses, { timeoutMs: 300 });
  clients.push(hasty);
  for (const kv of [cluster.addresses, hasty, cluster.addresses]) {
    const http = createServer().listen(0, '127.0.0.1');
    const onError = ({ message }) => (kv === hasty && message.includes('out of reach')) || errors.push(message);
    servers.push(new Server(http, { adapter: kvorumAdapter(adapters, kv, { onError }) }));
    await once(http, 'listening');
    const bySender = SENDERS.map(() => []);
    (await visit(t, http.address().port)).on('n', (sender, at) => bySender[sender].push(at));
    received.push(...bySender);
  }
  await requireSoon(async () => (await servers[0].of('/').adapter.serverCount()) === 3, 'three servers', WAIT);

  let sent = 0;
  const sending = setInterval(() => {
    for (const sender of SENDERS) servers[sender].emit('n', sender, sent);
    sent += 1;
  }, 2);
  t.after(() => clearInterval(sending));
  const untilAllHave = (count) =>
    requireSoon(() => received.every(({ length }) => length >= count), `${count} broadcasts of each server`, WAIT);
  for (const _ of [1, 2]) {
    await untilAllHave(sent + 200);
    await cluster.kill([await cluster.leader(WAIT.timeoutMs)]);
    await untilAllHave(sent + 200);
    assert.ok(await cluster.startMissing());
  }
  clearInterval(sending);
  await untilAllHave(sent);
  await requireSoon(async () => (await servers[2].fetchSockets()).length === 3, 'the sockets of all servers', WAIT);
  t.diagnostic(`${sent} broadcasts of each server`);
  for (const numbers of received) assert.deepEqual(numbers, [...new Array(sent).keys()]);
  assert.deepEqual(errors, []);
});

test('two processes with the program of docs/recipes.md share a chat, and exit after io.close()', async (t) => {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const [{ code }] = snippetsOf('recipes').filter(({ heading }) => heading === 'Socket.IO');
  const listen = `const http = (await import('node:http')).createServer();
    io.attach(http.listen(0, '127.0.0.1', () => console.log(http.address().port)));
    process.stdin.resume().once('end', () => io.close());`;
  const program = code.replace('localhost:2379', node.clientAddress).replace('io.listen(8080);', listen);
  const start = async () => {
    const child = spawn(process.execPath, ['--input-type=module', '--eval', program], { cwd: root, env: {} });
    t.after(() => child.kill('SIGKILL'));
    const ended = Promise.all([once(child, 'exit'), child.stderr.setEncoding('utf8').toArray()]);
    const [port] = await Promise.race([
      once(createInterface({ input: child.stdout }), 'line'),
      ended.then(assert.fail),
    ]);
    return { socket: await visit(t, port), stop: () => child.stdin.end() && ended };
  };
  const [a, b] = [await start(), await start()];
  const servers = { prefix: 'socket.io/servers/' };
  await requireSoon(async () => (await node.count(servers)) === 2, 'both servers', WAIT);
  a.socket.emit('chat', 'hello');
  assert.deepEqual(await once(b.socket, 'chat'), ['hello']);
  for (const { stop } of [a, b]) assert.deepEqual(await stop(), [[0, null], []]);
  assert.equal(await node.count(servers), 0);
});
