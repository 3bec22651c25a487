import assert from 'node:assert/strict';
import { createHook } from 'node:async_hooks';
import { test } from 'node:test';
import { createProcessProbe } from './process-probe.js';

test('event-loop delays are reported once', (t) => {
  const probe = createProcessProbe();
  t.after(() => probe.close());
  const reported = () => {
    const { loopDelayP50Seconds, loopDelayP99Seconds, loopDelayMaxSeconds } = probe.read();
    return [loopDelayP50Seconds, loopDelayP99Seconds, loopDelayMaxSeconds].map((seconds) => seconds.toFixed(2));
  };
  // A timer may also be slightly early.
  for (const ms of [-0.5, 20, 20, 20, 400]) probe.delayed(ms);
  assert.deepEqual(reported(), ['0.02', '0.40', '0.40']);
  assert.deepEqual(reported(), ['0.00', '0.00', '0.00']);
});

test('measuring starts no timer or histogram of delays, which would wake an idle process', () => {
  // Counting turns of the loop would also count what other tests in this process have caused.
  const started: string[] = [];
  const hook = createHook({ init: (_id, type) => void started.push(type) }).enable();
  const probe = createProcessProbe();
  probe.read();
  hook.disable();
  probe.close();
  assert.deepEqual(started, []);
});
