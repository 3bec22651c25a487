import assert from 'node:assert/strict';
import { test } from 'node:test';
import { areSafeForBatchFile } from './start-program.js';

test('a batch file gets no arguments that cmd.exe would cut, change or run', () => {
  const safe = [[], [''], ['a&b', '|', '<>^'], ['say "hi" & go'], ['a&b', '5"']];
  const unsafe = [['%OS%'], ['5%'], ['a\nb'], ['a\r'], ['"&b'], ['{"a":"b|c"}'], ['"^"'], ['5"', '>b'], ['"', '"<b']];
  assert.deepEqual([...safe, ...unsafe].filter(areSafeForBatchFile), safe);
});
