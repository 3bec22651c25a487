import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keysOf, nameAt } from './job-keys.js';

test('names of jobs keep their order and their id up to the last revision that they have digits for', () => {
  const revisions = [1, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 36 ** 9 - 2, 36 ** 9 - 1];
  const names = revisions.map((revision, at) => nameAt({ timeMs: 5, revision, chance: 0.9 - at / 10, index: 0 }, 'a'));
  assert.deepEqual([...names].sort(), names);
  for (const name of names) assert.equal(keysOf('queues/q/', name).id, 'a');
});
