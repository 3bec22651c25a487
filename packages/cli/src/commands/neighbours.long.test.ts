/** One user fills a limit of a real node. Others go on, and root cleans up with what `health` prints. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { overHttp1, overHttp2, start } from '../testing/neighbours.js';

test("connections without a user, and root's own, make room for new ones", async (t) => {
  const { url } = await start(t, { maxConnections: 4 });
  const silent = Array.from({ length: 40 }, () => connectTcp(Number(new URL(url).port), '127.0.0.1').resume());
  await Promise.all(silent.map((socket) => once(socket, 'connect')));
  for (let n = 0; n < 40; n += 1) assert.equal(await overHttp2(url, '/kv/', 'nobody'), 401);
  for (let n = 0; n < 40; n += 1) assert.equal(await overHttp1(url, '/kv/', 'root'), 200);
  assert.equal(await overHttp1(url, '/kv/', 'blog'), 200);
  await waitFor(() => silent.every(({ closed }) => closed) || undefined, 'the silent connections to close');
});
