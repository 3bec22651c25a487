import assert from 'node:assert/strict';
import { test } from 'node:test';
import { payloadBytes } from './entry.js';
import type { Message, MessageType } from './message.js';
import { elect, messageFrom, startHarness } from './testing/node-harness.js';
import { PROBE_BYTES_MAX } from './tracker/progress.js';

/** A leader that probes node 3, which lacks entry 2 with this many bytes. */
function probing(bytes: number) {
  const harness = startHarness([1, 2, 3]);
  const { node } = harness;
  elect(harness, 2);
  harness.settle();
  for (const from of [2, 3]) node.step(messageFrom(from, 'MsgAppResp', { term: 1, index: 1 }));
  node.propose([new Uint8Array(bytes)]);
  // `settle` would format all these bytes as text.
  harness.take();
  harness.sync();
  harness.take();
  node.reportUnreachable(3);
  /** The size of each new MsgApp to node 3. */
  const sent = () => harness.take().flatMap(({ to, entries }) => (to === 3 ? payloadBytes(entries) : []));
  const answer = (type: MessageType, fields: Partial<Message> = {}) => {
    node.step(messageFrom(3, type, { term: 1, ...fields }));
    return sent();
  };
  return { node, sent, answer };
}

test('however many older answers arrive before that to a probe, its data is not sent again and again', () => {
  for (const type of ['MsgHeartbeatResp', 'MsgNoReplica'] as const) {
    for (const [bytes, copies] of [
      [1_000_000, 1],
      [PROBE_BYTES_MAX, 1],
      [PROBE_BYTES_MAX - 1, 2],
    ] as const) {
      const { answer } = probing(bytes);
      const sizes = Array.from({ length: 50 }, () => answer(type));
      assert.deepEqual(
        sizes,
        sizes.map((_, at) => [at < copies ? bytes : 0]),
        `${type}, ${bytes} bytes`,
      );
    }
  }
});

test('if a large probe was lost, the answer to an empty one brings its data', () => {
  const { node, answer } = probing(1_000_000);
  assert.deepEqual([answer('MsgHeartbeatResp'), answer('MsgHeartbeatResp')], [[1_000_000], [0]]);
  assert.deepEqual([answer('MsgAppResp', { index: 1 }), answer('MsgAppResp', { index: 1 })], [[1_000_000], []]);
  node.reportUnreachable(3);
  assert.deepEqual(answer('MsgHeartbeatResp'), [1_000_000]);
});

test('an empty probe waits for an answer, too', () => {
  const { node, sent, answer } = probing(1_000_000);
  answer('MsgHeartbeatResp');
  answer('MsgHeartbeatResp');
  node.propose([Uint8Array.of(1)]);
  assert.deepEqual(sent(), []);
});
