/** A Socket.IO server on kvorum or Redis. It sends the bursts that `../socket-io.mjs` asks for. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createAdapter } from '@socket.io/redis-adapter';
import { Redis } from 'ioredis';
import { kvorumAdapter } from 'kvorum/socket.io';
import { Server } from 'socket.io';
import * as adapters from 'socket.io-adapter';
import { requireSoon } from '../../test/lib/until.mjs';

const { kvorum, redis } = JSON.parse(process.argv[2]);
const adapter = redis
  ? createAdapter(new Redis(redis), new Redis(redis))
  : kvorumAdapter(adapters, kvorum, { onError: assert.fail });
const http = createServer().listen(0, '127.0.0.1');
const io = new Server(http, { adapter });
const text = 'x'.repeat(100);
let next = 0;

io.on('message', ({ at, isLast }) => {
  assert.equal(at, next);
  next = isLast ? 0 : next + 1;
  if (isLast) process.send('last');
});
process.on('message', ({ method, messages }) => {
  for (let at = 0; at < messages; at += 1) io[method]('message', { at, text, isLast: at === messages - 1 });
});
process.once('disconnect', () => process.exit());
await once(http, 'listening');
await requireSoon(async () => (await io.of('/').adapter.serverCount()) === 3, 'three servers', { timeoutMs: 30_000 });
process.send(http.address().port);
