import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shareToCompact } from './shortage.js';

for (const [name, missingBytes, historyBytes, ownShare, expected] of [
  ['stays if it frees nothing', 10, 100, 0, 0],
  ['stays if it frees little, and the shortage would go on', 100, 100, 0.1, 0],
  ['goes if it frees over a tenth of its replica', 200, 100, 0.11, 1],
  ['goes in part if all shards together have more than is missing', 40, 100, 0.01, 0.5],
  ['goes for a follower that has not got the deletes', 40, 0, 0.5, 1],
] as const) {
  test(`history ${name}`, () => assert.equal(shareToCompact({ missingBytes, historyBytes }, ownShare), expected));
}
