import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { neverIdle } from './never-idle.js';

test('bytes keep coming while the source pauses for ten minutes, and all arrive in order', async () => {
  const clock = new ManualClock();
  const bytes = Buffer.from(Array.from({ length: 2000 }, (_, at) => at % 251));
  async function* source(): AsyncGenerator<Uint8Array> {
    yield bytes.subarray(0, 70);
    await new Promise<void>((resolve) => clock.setTimer(600_000, resolve));
    yield bytes.subarray(70);
  }
  const pieces: Uint8Array[] = [];
  const reading = (async () => {
    for await (const piece of neverIdle(clock, source())) pieces.push(piece);
  })();
  for (let count = 1; count <= 30; count += 1) {
    await new Promise(setImmediate);
    assert.equal(pieces.length, count);
    clock.advance(20_000);
  }
  await reading;
  assert.deepEqual([Buffer.concat(pieces), clock.timerCount], [bytes, 0]);
});
