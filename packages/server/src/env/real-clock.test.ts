import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { type TestContext, test } from 'node:test';
import { listenOn } from '@kvorum/grpc';
import { ACCEPT_MS_MAX, createRealClock, Turn } from './real-clock.js';

async function listen(t: TestContext) {
  const server = createServer();
  const listening = await listenOn(server, { host: '127.0.0.1', port: 0 }, {});
  t.after(() => listening.close());
  return { server, port: listening.port };
}

test('a busy loop accepts many connections for each turn', async (t) => {
  const { server, port } = await listen(t);
  let nowMs = 0;
  const turn = new Turn(() => nowMs);
  let accepted = 0;
  server.on('connection', (socket) => {
    accepted += 1;
    socket.destroy();
  });
  const closed = Array.from({ length: 50 }, () => once(connect(port, '127.0.0.1').resume(), 'close'));
  const seen = new Set<number>();
  for (; !seen.has(50); nowMs += 20) seen.add(await new Promise((resolve) => turn.defer(() => resolve(accepted))));
  assert.ok(seen.size < 25, [...seen].join());
  await Promise.all(closed);
});

for (const [connections, turnMs, waitMs] of [
  [0, 20, 0],
  [3, 20, 3],
  [1_000, 2, 2],
  [1_000, 200, ACCEPT_MS_MAX],
] as const) {
  test(`after a turn of ${turnMs} ms, with ${connections} connections of 1 ms each, work waits for ${waitMs} ms`, async (t) => {
    const { server } = await listen(t);
    let nowMs = -turnMs;
    const turn = new Turn(() => nowMs);
    await new Promise<void>((resolve) => turn.defer(resolve));
    nowMs = -1;
    const poll = (): void => {
      nowMs += 1;
      if (nowMs < connections) server.emit('connection');
      next = setImmediate(poll);
    };
    let next = setImmediate(poll);
    const ranMs = await new Promise((resolve) => turn.defer(() => resolve(nowMs)));
    clearImmediate(next);
    assert.equal(ranMs, waitMs);
  });
}

test('a timer beyond the 2^31 ms of setTimeout neither fires nor warns', async (t) => {
  const clock = createRealClock(new Turn());
  const warn = t.mock.method(process, 'emitWarning');
  const fire = t.mock.fn();
  const timers = [2 ** 31 - 1, 2 ** 31, 2 ** 32 + 1].map((delayMs) => clock.setTimer(delayMs, fire));
  await new Promise<void>((resolve) => clock.setTimer(3, resolve));
  for (const timer of timers) timer.cancel();
  assert.deepEqual([fire.mock.callCount(), warn.mock.callCount()], [0, 0]);
});
