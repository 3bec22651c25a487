import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred } from '../base/deferred.js';
import { VirtualClock } from '../testing/virtual-clock.js';
import type { WriteOperation } from './operation.js';
import { StartingWatches } from './starting-watches.js';

const NEVER = 10_000;
const rows: [name: string, startsMs: number[], key: string, timeoutMs: number, heldMs: number | undefined][] = [
  ['until its watches have started', [300, 100], 'a/k', 5_000, 300],
  ['for at most a second', [NEVER], 'a/k', 60_000, 1_000],
  ['for at most a quarter of its time limit', [NEVER], 'a/k', 400, 100],
  ['not for a watch of other keys', [NEVER], 'b/k', 5_000, undefined],
];

for (const [name, startsMs, key, timeoutMs, heldMs] of rows) {
  test(`a write waits ${name}`, async () => {
    const clock = new VirtualClock();
    const watches = new StartingWatches(clock);
    for (const ms of startsMs) {
      const started = new Deferred<void>();
      clock.schedule(ms, started.resolve);
      watches.add({ bytes: Buffer.from('a/'), isPrefix: true }, started.promise);
    }
    const write = { request: { key: Buffer.from(key) }, timeoutMs } as unknown as WriteOperation;
    const resumedMs: number[] = [];
    const hold = (): boolean => watches.hold(write, () => resumedMs.push(clock.nowMs()));
    assert.equal(hold(), heldMs !== undefined);
    await clock.advance(1_000);
    // A watch that cannot start holds up no further writes.
    assert.equal(hold(), false);
    await clock.advance(NEVER);
    assert.deepEqual([resumedMs, clock.timers], [heldMs === undefined ? [] : [heldMs], 0]);
  });
}
