import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Answer } from '../workload/history.js';
import { reportsOf, Script } from './testing/script.js';
import { checkUpdates } from './updates.js';

const unknown = { kind: 'unknown', code: 'TIMEOUT' } as const;
const refused = { kind: 'refused', code: 'UNAVAILABLE' } as const;
const updatedTo = (revision: number, value: string): Answer => ({ kind: 'updated', revision, value });

/** What is reported when elements were appended to one key with these answers. */
function on(...updates: readonly (readonly [element: string, answer: Answer])[]): string[] {
  const script = new Script();
  for (const [element, answer] of updates) script.record({ kind: 'update', key: 'u', element: `${element},` }, answer);
  return reportsOf((report) => checkUpdates(script.operations, undefined, report));
}

test('updates: each element is appended once, unknown ones at most once', () => {
  assert.deepEqual(on(['1', updatedTo(2, '1,')], ['2', unknown], ['3', unknown], ['4', updatedTo(5, '1,3,4,')]), []);
  assert.deepEqual(on(['1', updatedTo(2, '1,')], ['2', updatedTo(3, '2,')]), [
    'u lost something at revision 3: 1, became 2,',
    'u misses what operation 0 appended',
  ]);
  assert.deepEqual(on(['1', updatedTo(3, '1,1,')]), ['u has an element twice: 1,1,']);
  assert.deepEqual(on(['1', refused], ['2', updatedTo(3, '1,2,')]), [
    'u has what operation 0 was told not to have appended',
  ]);
  assert.deepEqual(on(['2', updatedTo(3, '1,2,')]), ['u has what nobody appended: 1']);
  assert.deepEqual(on(['1', updatedTo(2, '1,')], ['2', updatedTo(3, '1,')]).slice(0, 1), [
    'operation 1 appended 2, and was told 1,',
  ]);
});
