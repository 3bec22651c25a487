import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Majorities } from './majorities.js';

test('the newest voters count, and in a joint change the old ones too', () => {
  const majorities = new Majorities();
  majorities.applied(2, 9, { voters: [1, 2, 4], votersOutgoing: [1, 2, 3] });
  majorities.applied(2, 8, { voters: [1, 2, 3], votersOutgoing: [] });
  assert.equal(majorities.lost([1, 2]), undefined);
  assert.equal(majorities.lost([1, 3]), 'shard 2 has the voters 1 2 4, but the running nodes are 1 3');
  assert.equal(majorities.lost([1, 4]), 'shard 2 has the voters 1 2 3, but the running nodes are 1 4');
  majorities.applied(2, 10, { voters: [1, 4], votersOutgoing: [] });
  assert.equal(majorities.lost([1, 4]), undefined);
  assert.equal(majorities.lost([1, 2]), 'shard 2 has the voters 1 4, but the running nodes are 1 2');
});
