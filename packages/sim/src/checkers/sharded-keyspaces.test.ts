import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkListedParts, checkWatchedParts } from './sharded-keyspaces.js';

const row = (key: string, modRevision: number) => ({ key, value: '', modRevision, createRevision: 2, version: 1 });
const [a, b, c] = [row('a', 2), row('b', 3), row('c', 4)];

test('a list has exactly the keys up to its revision', () => {
  for (const [rows, expected] of [
    [[a, b], []],
    [[a], ['a list at revision 3 lacks b of revision 3']],
    [[a, b, c], ['a list at revision 3 has c of revision 4']],
  ] as const) {
    const reports: string[] = [];
    checkListedParts([{ revision: 3, rows }], [a, b, c], (message) => reports.push(message));
    assert.deepEqual(reports, expected);
  }
});

test('a watch has each key between its start and its last event', () => {
  const events = [{ revision: 4, key: 'c', value: '', isExpired: false }];
  const steps = [{ kind: 'batch', revision: 4, events, receivedMs: 0 }] as const;
  const reports: string[] = [];
  const watches = [3, 4].map((fromRevision) => ({ prefix: '', fromRevision, steps }));
  checkWatchedParts(watches, [a, b, c, row('d', 5)], (message) => reports.push(message));
  assert.deepEqual(reports, ['a watch from revision 3 was not told of b at revision 3']);
});
