import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mergedLines } from './merged-lines.js';

const line = (atMs: number, message: string, fields: Record<string, string> = {}) => ({
  ...{ atMs, level: 'info', message, fields },
});

test('identical lines from several nodes within ten seconds are merged; all other lines stay', () => {
  const merged = mergedLines([
    { nodeId: 3, lines: [line(1_000, 'suspected', { nodeId: '4' }), line(9_000, 'suspected', { nodeId: '5' })] },
    { nodeId: 1, lines: [line(2_000, 'suspected', { nodeId: '4' }), line(3_000, 'suspected', { nodeId: '4' })] },
    { nodeId: 2, lines: [line(13_001, 'suspected', { nodeId: '4' }), line(4_000, 'role changed', { shard: '0' })] },
  ]);
  assert.deepEqual(
    merged.map(({ atMs, who, fields }) => [atMs, who, fields['nodeId']]),
    [
      [13_001, 'node 2', '4'],
      [9_000, 'node 3', '5'],
      [3_000, 'node 1', '4'],
      [1_000, 'nodes 1, 3', '4'],
    ],
  );
});

test('the event of a line is taken from its fields, whatever the message says', () => {
  const [merged] = mergedLines([
    { nodeId: 1, lines: [line(1, 'new words', { event: 'roleChanged', role: 'leader' })] },
  ]);
  assert.deepEqual([merged?.event, merged?.fields], ['roleChanged', { role: 'leader' }]);
});

test('a merged line has its event, if there is one', () => {
  const merged = mergedLines([
    { nodeId: 1, lines: [line(1, 'role changed', { event: 'roleChanged', role: 'follower' }), line(3, 'suspected')] },
    { nodeId: 2, lines: [line(2, 'role changed', { event: 'roleChanged', role: 'follower' })] },
  ]);
  assert.deepEqual(
    merged.map(({ who, event }) => [who, event]),
    [
      ['node 1', undefined],
      ['nodes 1, 2', 'roleChanged'],
    ],
  );
});
