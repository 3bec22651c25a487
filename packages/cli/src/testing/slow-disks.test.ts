import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasOnlySlowDisks } from './slow-disks.js';

const DEGRADED = 'The cluster works, but needs attention. It keeps working if one more voter fails.';
const SLOW = '- slow disk on node 1 (10.0.0.1:2380): 1% of its log syncs take 104 ms or more';
const AWAY = '- node 3 (10.0.0.3:2380) does not answer (connection refused)';

test('a slow disk hides no other problem from a test', () => {
  const rows: [lines: string[], expected: boolean][] = [
    [[DEGRADED, SLOW], true],
    [[DEGRADED, SLOW, SLOW, 'suggestion: make backups'], true],
    [[DEGRADED, SLOW, AWAY], false],
    [[DEGRADED, AWAY, SLOW], false],
    [[DEGRADED], false],
    [['The cluster is down.', SLOW], false],
    [['kvorum: connection refused'], false],
  ];
  for (const [lines, expected] of rows) assert.equal(hasOnlySlowDisks(lines.join('\n')), expected, lines.join('\n'));
});
