import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeLines } from './keyspace-text.js';

const size = { keys: 0, bytes: 0, historyBytes: 0 };
const shards = Array.from({ length: 256 }, (_, at) => {
  const replicas = [at + 1];
  const members = { replicas, planned: replicas, leader: at + 1, corrupt: [], missing: at === 255 ? replicas : [] };
  return { id: at + 2, firstSlot: at * 64, endSlot: at * 64 + 64, ...members, hasMajority: at < 255, ...size };
});
const keyspace = { name: 'a', state: 'active', isSharded: true, wantedReplicas: 1, movesLeft: 0, ...size, shards };

test('describe shortens 256 shards on 256 nodes, and keeps the one that is down', () => {
  const lines = describeLines(keyspace, false).map((line) => line.replace(/ +/g, ' '));
  assert.equal(lines[0], 'keyspace a: partly down, 256 shards, set to 1 replica');
  assert.deepEqual(lines.slice(34, 36), [
    '257 16320-16383 256 no majority 0 0 bytes 0 bytes',
    'and 224 more; --all lists them',
  ]);
  assert.deepEqual(lines.slice(70), [
    'and 224 more; --all lists them',
    '',
    'Its shards do not split by size (--split-at off).',
    'There is no majority for slots 16320-16383.',
    'Replicas are missing on node 256. For advice: kvorum health',
  ]);
  assert.equal(describeLines(keyspace, true).length, lines.length + 2 * 223);
});
