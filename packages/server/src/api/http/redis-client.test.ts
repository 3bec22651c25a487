import assert from 'node:assert/strict';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { ignorePauses } from '@kvorum/grpc/internal/node/testing/ignore-pauses.js';
import { startTestApi } from './testing/test-api.js';

const KEYS = '*2\r\n$4\r\nKEYS\r\n$1\r\n*\r\n';
const replies = (count: number) => new RegExp(`^(-NOTREDIS this is kvorum[ -~]+\r\n){${count}}$`);

test('each command of a Redis client gets an error, until the node closes the connection', async (t) => {
  ignorePauses(t);
  const socket = await (await startTestApi(t)).open();
  socket.write(KEYS.repeat(2));
  await once(socket, 'readable');
  socket.write(KEYS);
  assert.match(await text(socket), replies(3));
});

test('a Redis client gets at most 100 errors, and other bad requests get one of HTTP', async (t) => {
  const api = await startTestApi(t);
  for (const [sent, expected] of [
    ['*', replies(1)],
    [KEYS.repeat(100), replies(100)],
    [KEYS.repeat(101), replies(100)],
    [`+${KEYS}`, /^HTTP\/1.1 400 /],
  ] as const)
    assert.match(await text((await api.open()).end(sent)), expected);
});
