/**
 * A program of the user `shop` that frees nothing, and goes on after every refusal. It has several threads, because
 * one cannot keep up with all its watches, and so that it does not delay the reads that the test judges.
 */
import { connect as connectSocket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { connect } from '../../packages/client/dist/index.js';
import { HttpClient } from '../lib/http-client.mjs';

/** For each node, far above what it can count on. They keep this program alive if a node allows everything. */
const SOCKETS_MAX = 4_000;
const WATCHES_MAX = 20_000;

const { ports, token, keysAfterMs, leakPort } = workerData;
const isWriter = leakPort === undefined;
const addresses = ports.map((port) => `127.0.0.1:${port}`);
const authorization = `Bearer ${token}`;
const counts = isWriter ? { keys: 0, leases: 0 } : { watches: 0, sockets: 0 };
const http = new HttpClient();
const mostOfValue = Buffer.alloc(1_300_000);
const ignore = () => undefined;

/** Runs `step` this many times at once, again and again. */
async function repeat(times, pauseMs, step) {
  for (let next = 0; ;) {
    const results = await Promise.allSettled(Array.from({ length: times }, async () => step(next++)));
    await sleep(results.some(({ status }) => status === 'rejected') ? 500 : pauseMs);
  }
}

function request(line, header = '') {
  if (counts.sockets >= SOCKETS_MAX) return undefined;
  const socket = connectSocket(leakPort, '127.0.0.1');
  counts.sockets += 1;
  socket.on('error', ignore).on('close', () => (counts.sockets -= 1));
  socket.setTimeout(70_000, () => socket.destroy());
  socket.write(`${line} HTTP/1.1\r\nHost: localhost\r\nAuthorization: ${authorization}\r\n${header}\r\n`);
  return socket;
}

async function leakClients() {
  const watcher = await connect(`127.0.0.1:${leakPort}`, { token });
  void repeat(100, 100, async (number) => {
    if (counts.watches >= WATCHES_MAX) return;
    const watch = watcher.watch({ key: `shop/watched/${number}` });
    watch[Symbol.asyncIterator]().next().catch(ignore);
    counts.watches += 1;
    if (await Promise.race([watch.started().then(() => true, ignore), sleep(5_000)])) return;
    counts.watches -= 1;
    await watch.close();
  });
  void repeat(10, 200, () => request('GET /kv/shop/none')?.resume());
  void repeat(1, 600, () => request('GET /kv/shop/large'));
  void repeat(1, 200, () => request('PUT /kv/shop/slow', 'Content-Length: 1400000\r\n')?.resume().write(mostOfValue));
}

async function leakKeys() {
  const writer = await connect(addresses, { token });
  await writer.set('shop/large', mostOfValue);
  await sleep(keysAfterMs);
  void repeat(200, 20, async (number) => {
    await writer.set(`shop/${number}`.padEnd(number % 2 === 0 ? 8_000 : 20, 'x'), '1');
    counts.keys += 1;
  });
  void repeat(20, 100, async () => {
    const { status } = await http.send(ports[0], {
      method: 'POST',
      path: '/leases?ttl=1h',
      headers: { authorization },
    });
    if (status < 300) counts.leases += 1;
  });
}

setInterval(() => parentPort.postMessage(counts), 1_000);
await (isWriter ? leakKeys() : leakClients());
