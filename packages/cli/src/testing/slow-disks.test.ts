import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasOnlySlowDisks } from './slow-disks.js';

test('a slow disk hides no other problem from a test', () => {
  const rows: [lines: string[], expected: boolean][] = [
    [['Codes: SLOW_DISK', '', 'suggestion: make backups'], true],
    [['Codes: SLOW_DISK, NODE_DOWN'], false],
    [['Codes: NO_QUORUM, SLOW_DISK'], false],
    [['kvorum: connection refused'], false],
  ];
  for (const [lines, expected] of rows) assert.equal(hasOnlySlowDisks(lines.join('\n')), expected, lines.join('\n'));
});
