import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRuntime } from '../base/runtime.js';
import { ManualClock } from '../base/testing/manual-clock.js';
import { Pings } from './pings.js';

test('answers are recognized when the ids of PINGs pass 2^32', async () => {
  const clock = new ManualClock();
  const output = { ping: (payload: Uint8Array) => void clock.setTimer(7, () => pings.onAck(payload, 0)) };
  const pings: Pings = new Pings(createRuntime(clock), output, 1_000, { firstId: 2 ** 32 - 1 });
  const roundTrips = Promise.all([pings.send(), pings.send(), pings.send()]);
  clock.advance(2_000);
  assert.deepEqual(await roundTrips, [7, 7, 7]);
});
