import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBody } from '../../membership/calls/peer-calls.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { RoomChanges } from './room-changes.js';

/** Node 1 of four. */
function setup() {
  const world = { leaders: [1, 2, 2, 3], nowMs: 0, failure: undefined as string | undefined };
  const called: number[] = [];
  const changed: number[] = [];
  const changes = new RoomChanges({
    nodeId: 1,
    leaders: () => world.leaders,
    onChange: (nodeId) => changed.push(nodeId),
    fail: assert.ifError,
    call: async (nodeId, call) => {
      called.push(nodeId);
      if (world.failure !== undefined) throw new PeerCallError(world.failure, 'failed', true);
      return call.answer.decode(encodeBody({}));
    },
  });
  /** Two ticks with these states. Returns who was called, and who has changed. */
  const tick = async (states: Readonly<Record<number, string>> = {}) => {
    for (let ticks = 0; ticks < 2; ticks += 1) {
      changes.tick(new Map([1, 2, 3, 4].map((nodeId) => [nodeId, states[nodeId] ?? ''])), world.nowMs);
      await new Promise(setImmediate);
    }
    return [called.splice(0), changed.splice(0)];
  };
  return { world, changes, tick };
}

test('a node tells each leader of each change once, and nobody while it has room', async () => {
  const { world, tick } = setup();
  assert.deepEqual(await tick(), [[], []]);
  assert.deepEqual(await tick({ 1: 'full' }), [[2, 3], [1]]);
  world.leaders = [2, 4];
  assert.deepEqual(await tick({ 1: 'full' }), [[4], []]);
  assert.deepEqual(await tick(), [[2, 4, 3], [1]]);
  assert.deepEqual(await tick(), [[], []]);
});

test('a call that fails is tried again after growing pauses', async () => {
  const { world, tick } = setup();
  Object.assign(world, { leaders: [2], failure: 'TIMEOUT' });
  const triesMs: number[] = [];
  for (; world.nowMs < 60_000; world.nowMs += 250) {
    const [called] = await tick({ 1: 'full' });
    if (called?.length === 1) triesMs.push(world.nowMs);
  }
  assert.deepEqual(triesMs, [0, 250, 1_250, 5_250, 21_250]);
});

test('pauses end when a node of the cluster calls, or is seen to change', async () => {
  const { changes, tick } = setup();
  await tick();
  const [, answer] = changes.call();
  for (const nodeId of [2, 2, 99]) await answer(encodeBody({ nodeId }));
  assert.deepEqual(await tick({ 3: 'away' }), [[], [2, 3]]);
  assert.deepEqual(await tick(), [[], [3]]);
});
