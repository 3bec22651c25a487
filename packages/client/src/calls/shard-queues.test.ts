import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Lane } from '../servers/endpoint.js';
import type { Servers } from '../servers/servers.js';
import { VirtualClock } from '../testing/virtual-clock.js';
import type { KeyOrder } from './key-order.js';
import type { Operation } from './operation.js';
import { ShardQueues } from './shard-queues.js';

/** One server, whose earlier answers took these times; 0 is a failure. `send` queues writes, and returns the messages that may leave. */
async function after(answersMs: readonly number[], operationsMax = 256) {
  const clock = new VirtualClock();
  const [shard, endpoint] = [{ slots: { firstSlot: 0 } }, { failuresInRow: 0 }];
  const servers = {
    shards: { ofSlot: () => shard },
    pickFor: (_: object, __: number, hasRoom: (each: object) => boolean) => (hasRoom(endpoint) ? endpoint : undefined),
  } as unknown as Servers;
  const wakes: number[] = [];
  const onRoom = () => void wakes.push(clock.nowMs());
  const queues = new ShardQueues({
    clock,
    servers,
    operationsMax,
    order: {} as KeyOrder,
    sessionsOf: () => undefined,
    onRoom,
  });
  const send = (writes: number) => {
    for (let at = 0; at < writes; at += 1) {
      const write = { kind: 'write', request: { key: Uint8Array.of(at) } } as Operation;
      const calls = queues.callsOf(write);
      assert.ok(calls);
      calls.queues[Lane.write].push(write);
      queues.markWaiting(calls, Lane.write);
    }
    return queues.take(Lane.write, 4);
  };
  for (const ms of answersMs) {
    const batches = send(1);
    await clock.advance(ms);
    endpoint.failuresInRow = ms === 0 ? 1 : 0;
    for (const batch of batches) queues.answered(batch, []);
  }
  return { clock, queues, send, wakes };
}

for (const [server, answersMs, inFlight, operationsMax] of [
  ['an idle server', [1, 1], 1, 256],
  ['a distant server', [30, 40], 1, 256],
  ['a distant server after a quick failure', [30, 0, 30], 1, 256],
  ['a slow disk', [11, 21], 1, 256],
  ['a server that is no longer busy', [1, 5, 2], 1, 256],
  ['a busy server with a large message', [1, 5], 16, 256],
  ['a busy server, without batching,', [1, 5], 1, 1],
] as const) {
  test(`a write to ${server} does not wait for the one before`, async () => {
    const { send } = await after(answersMs, operationsMax);
    assert.deepEqual([send(inFlight).length, send(1).length], [1, 1]);
  });
}

test('writes to a busy server wait for its small message, and then leave together', async () => {
  const { queues, send } = await after([1, 5]);
  const first = send(15);
  assert.deepEqual([...send(1), ...send(2)], []);
  for (const batch of first) queues.answered(batch, []);
  assert.deepEqual(
    send(0).map(({ operations }) => operations.length),
    [3],
  );
});

for (const [lastMs, heldMs] of [
  [5, 10],
  [400, 50],
] as const) {
  test(`after an answer in ${lastMs} ms, a stalled message holds up others for ${heldMs} ms`, async () => {
    const { clock, send, wakes } = await after([1, lastMs]);
    send(1);
    await clock.advance(heldMs - 1);
    assert.deepEqual(send(1), []);
    await clock.advance(1);
    assert.deepEqual([wakes.length, send(0).length], [1, 1]);
  });
}
