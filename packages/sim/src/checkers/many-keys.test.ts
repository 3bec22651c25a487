import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkManyKeys, type ManyWrite } from './many-keys.js';

type Row = readonly [value: number, version: number, modRevision: number];

const TORN = 'getMany saw write 1 of a, and another key from a time when write 2 was done';

const cases: readonly (readonly [ManyWrite['outcome'][], after: number, a: Row, b: Row, report?: string])[] = [
  [[5, 6], 0, [0, 0, 0], [0, 0, 0]],
  [[5, 6], 2, [2, 2, 6], [2, 2, 6]],
  // The second write has two commands, and the read comes between them.
  [[5, 7], 1, [1, 1, 5], [2, 2, 6]],
  [[5, 'unknown', 8], 2, [1, 1, 5], [3, 2, 7]],
  [[5, 6], 2, [1, 1, 5], [1, 1, 5], 'getMany saw write 1 of a, after write 2 had succeeded'],
  [[5, 'refused'], 2, [2, 2, 6], [1, 1, 5], 'getMany saw write 2 of a, which was refused or never made'],
  [[5, 6], 2, [2, 3, 6], [2, 2, 6], 'getMany saw write 2 of a as version 3, not 2 to 2'],
  [[5, 6], 2, [2, 1, 6], [2, 2, 6], 'getMany saw write 2 of a as version 1, not 2 to 2'],
  [[5, 6], 1, [1, 1, 5], [2, 2, 6], TORN],
  [[0, 0, 0], 1, [1, 1, 5], [3, 3, 7], TORN],
];

test('a read of many keys must have each write that has succeeded once, and show one moment', () => {
  for (const [outcomes, after, a, b, expected] of cases) {
    const writes = outcomes.map((outcome) => ({ keys: new Set(['a', 'b']), outcome }));
    const rows = [a, b].map(([value, version, modRevision], at) => ({
      key: 'ab'.charAt(at),
      value,
      version,
      modRevision,
    }));
    const reports: string[] = [];
    checkManyKeys(writes, [{ after, rows }], (message) => reports.push(message));
    assert.deepEqual(reports, expected === undefined ? [] : [expected], JSON.stringify([outcomes, after, a, b]));
  }
});
