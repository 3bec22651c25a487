import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodePut, encodeSetFeatureLevel, encodeSplit } from './command.js';
import { buildBatch } from './entry-codec.js';
import { decodeMeta, encodeMeta, INITIAL_META } from './meta.js';
import { EMPTY_STORE } from './ports.js';
import { createStateMachine } from './state-machine.js';

const members = Uint8Array.of(7);

function shardAt(level: number) {
  const machine = createStateMachine({ store: EMPTY_STORE });
  const apply = (command: Uint8Array, shardTimeMs = 0) =>
    machine.apply(buildBatch({ shardTimeMs, wallClockMs: 0 }, [command]), machine.appliedIndex + 1, 1);
  machine.applyConfChange(members, 1, 1, members);
  apply(encodeSetFeatureLevel(level));
  return { machine, apply };
}

test('the seal of a split has no effect under other members, or below its level', () => {
  for (const [level, confState] of [
    [5, Uint8Array.of(8)],
    [4, members],
  ] as const) {
    const { machine, apply } = shardAt(level);
    apply(encodeSplit([3, 4], confState));
    assert.deepEqual([machine.isSealed, machine.children], [false, undefined]);
  }
});

test('after the seal, commands are refused, and children and time stay', () => {
  const { machine, apply } = shardAt(5);
  apply(encodeSplit([3, 4], members), 10);
  for (const command of [encodePut(members, members), encodeSplit([5, 6], members)])
    assert.deepEqual(apply(command, 20), {
      status: 'done',
      outcomes: [{ kind: 'sealed', revision: 1, isSplit: true }],
    });
  assert.deepEqual([machine.meta.children, machine.shardTimeMs], [[3, 4], 10]);
});

test('the meta row keeps the children, with and without a quota', () => {
  const meta = { ...INITIAL_META, featureLevel: 5, isSealed: true, children: [3, 4], confState: members } as const;
  for (const one of [meta, { ...meta, quota: { maxBytes: 9, whenFull: 'evict' } } as const])
    assert.deepEqual(decodeMeta(encodeMeta(one)), one);
});
