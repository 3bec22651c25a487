/** A node that is slow is not unreachable. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { test } from 'node:test';
import { startMemoryNode } from '../testing/memory-node.js';
import { run } from '../testing/run.js';

const LATENCY_MS = 1500;

test('a command waits for a node that needs more than a second for each connection', async (t) => {
  const port = Number((await startMemoryNode(t)).split(':')[1]);
  const slow = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    setTimeout(() => pipeline(socket, connect(port, '127.0.0.1'), socket, () => socket.destroy()), LATENCY_MS);
  });
  await once(slow.listen(0, '127.0.0.1'), 'listening');
  t.after(() => void slow.close());
  const put = ['put', 'k', 'v', '-e', `127.0.0.1:${(slow.address() as AddressInfo).port}`];
  const ran = await Promise.all(
    [[], ['--timeout', '30s'], ['--timeout', '300ms']].map((flags) => run([...put, ...flags])),
  );
  assert.deepEqual(
    ran.map(({ code }) => code),
    [0, 0, 7],
    ran.map(({ err }) => err).join(''),
  );
});
