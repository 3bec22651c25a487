import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { ManualClock } from '../env/testing/manual-clock.js';
import { encodeBody } from '../membership/calls/peer-calls.js';
import { REPLICAS_PER_NODE_MAX } from '../registry/placement.js';
import type { Replica } from '../shard/replica.js';
import { TimeMarks } from '../shard/time/time-marks.js';
import { createMarkFetcher } from './mark-fetcher.js';

test('replicas that all lack marks ask each node one by one, and a silent node delays no other', async () => {
  const clock = new ManualClock();
  const running = [0, 0, 0, 0];
  let [most, answers] = [0, 0];
  const fetchMarks = createMarkFetcher({
    clock,
    fail: assert.ifError,
    call: async (nodeId, call) => {
      running[nodeId] = (running[nodeId] ?? 0) + 1;
      most = Math.max(most, ...running);
      await (nodeId === 2 ? new Promise(() => undefined) : Promise.resolve());
      running[nodeId] -= 1;
      answers += 1;
      return call.answer.decode(encodeBody({ historyId: 7, marks: [[2, 0, 9]] }));
    },
  });
  const raw = { id: 1, confState: () => ({ voters: [1, 2, 3], votersOutgoing: [] }) };
  const state = { historyId: 7, currentRevision: 5, compactRevision: 0, keyTimeMs: 1000 };
  const all = Array.from({ length: REPLICAS_PER_NODE_MAX }, () => new TimeMarks(state, undefined));
  const stops = all.map((marks, shard) => fetchMarks({ shard, raw, time: { marks } } as unknown as Replica));
  clock.advance(0);
  stops.at(-1)?.();
  await turn();
  assert.deepEqual([most, answers], [1, all.length - 1]);
  assert.deepEqual(
    all.filter(({ hasGap }) => hasGap),
    all.slice(-1),
  );
});
