import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LOG_AGAIN_MS, LogLimiter } from './log-limiter.js';

test('outsiders can cause only a limited number of log lines per minute', () => {
  let nowMs = 5;
  const limiter = new LogLimiter({ nowMs: () => nowMs });
  const countOf = (things: number): number =>
    Array.from({ length: things }, (_, at) => limiter.isDue(`stranger ${at}`)).filter(Boolean).length;
  assert.equal(countOf(1000), 1000);
  nowMs += LOG_AGAIN_MS / 2;
  assert.equal(countOf(5000), 24);
  nowMs += LOG_AGAIN_MS / 2;
  assert.equal(countOf(5000), 1000, 'the first thousand are due again');
  nowMs += LOG_AGAIN_MS;
  assert.equal(countOf(10), 10);
});
