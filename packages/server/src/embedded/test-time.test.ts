import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TestTime } from './test-time.js';

test('the clocks of a test node show the same time of day, although real time passes while they are created', (t) => {
  let realMs = 0;
  const now = t.mock.method(Date, 'now', () => (realMs += 1));
  const { node, program, upkeep } = new TestTime();
  now.mock.restore();
  assert.deepEqual([node.wallMs(), program.wallMs(), upkeep.wallMs()], [1, 1, 1]);
});
