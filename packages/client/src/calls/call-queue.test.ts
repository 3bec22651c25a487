import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { Lane } from '../servers/endpoint.js';
import { SessionWindow } from '../session/session-window.js';
import { CallQueue } from './call-queue.js';
import { newOperation, type Operation, unsent, type WriteOperation } from './operation.js';

function write(): Operation {
  const request = { key: new Uint8Array(1), ...unsent };
  const method = { ...kvMethods.delete, toBatch: () => ({}), fromBatch: () => undefined };
  const ends = { resolve: () => undefined, reject: () => undefined };
  return newOperation<WriteOperation>({
    kind: 'write',
    lane: Lane.write,
    isOrdered: false,
    method,
    request,
    timeoutMs: 1,
    ...ends,
  });
}

test('a retry that needs a new session does not block writes that have one', () => {
  const session = { id: 2, idleMs: 1, window: new SessionWindow(2) };
  const queue = new CallQueue(10, { current: () => session });
  const [first, second, moved] = [write(), write(), write()];
  queue.push(first);
  queue.push(second);
  assert.deepEqual(queue.take(10), [first, second]);
  queue.pushAgain(moved);
  queue.pushAgain(first);
  queue.pushAgain(second);
  assert.deepEqual(queue.take(10), [first, second]);
  session.window.release(first.sequence);
  assert.deepEqual(queue.take(10), [moved]);
  assert.equal(moved.sequence, 3);
});

for (const [name, keys, batches] of [
  ['a transaction of up to 8 keys counts as one call', Array.from({ length: 300 }, () => 8), [256, 44]],
  ['each further key counts as a call', [128, 128, 21, 128, 128, 22], [3, 2, 1]],
  ['a transaction that is larger than a batch goes alone', [1, 300, 1], [1, 1, 1]],
] as const) {
  test(name, () => {
    const queue = new CallQueue(256, undefined);
    const span = { bytes: new Uint8Array(1), isPrefix: false };
    for (const length of keys) queue.push(Object.assign(write(), { spans: Array.from({ length }, () => span) }));
    assert.deepEqual([batches.map(() => queue.take(256).length), queue.weight], [batches, 0]);
  });
}

test('the weight of a queue includes retries, and no call that it has dropped', () => {
  const queue = new CallQueue(256, undefined);
  const [ended, retry] = [Object.assign(write(), { isSettled: true }), write()];
  queue.push(ended);
  queue.pushAgain(retry);
  assert.deepEqual([queue.weight, queue.take(256), queue.weight], [2, [retry], 0]);
});
