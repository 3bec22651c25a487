import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PastHistory, RestoreNotes, WatchNote, WriteNote } from '../restores/notes.js';
import { checkHistories } from './histories.js';

const history = (backupRevision: number | undefined, keys: Record<string, number>): PastHistory => ({
  backupRevision,
  revisions: new Map(Object.entries(keys)),
});
/** Created, restored from revision 2, emptied. */
const histories = [
  history(undefined, { a: 2, b: 3, twice: 4 }),
  history(2, { a: 2, c: 1003, twice: 1004 }),
  history(undefined, { d: 2, e: 3 }),
];
const write = (key: string, outcome: WriteNote['outcome'], first: number, last = first): WriteNote => ({
  ...{ key, outcome, first, last },
  knowsHistory: true,
});
const watch = (keys: Record<string, number>, first: number, last = first): WatchNote => ({
  ...{ program: 'p', fromRevision: 2, first, last },
  events: Object.entries(keys).map(([key, revision]) => ({ key, revision })),
});
const token = (number: number, at: number) => ({ program: 'p', token: number, first: at, last: at });

const cases: readonly (readonly [string, Partial<RestoreNotes>, reports: readonly string[]])[] = [
  ['a write may be lost with its history', { writes: [write('a', 2, 0), write('b', 3, 0, 1)] }, []],
  [
    'an acknowledged write that its history lacks',
    { writes: [write('b', 3, 2)] },
    ['b was acknowledged at revision 3 in history 2, which does not have it there'],
  ],
  [
    'a refused write that happened',
    { writes: [write('c', 'refused', 1), write('b', 'unknown', 0), write('none', 'refused', 0)] },
    ['c failed without mayHaveHappened, but history 1 has it'],
  ],
  ['a write that was sent again', { writes: [write('twice', 1004, 0, 1)] }, ['twice was written in histories 0 and 1']],
  ['old clients may send again', { writes: [{ ...write('twice', 1004, 0, 1), knowsHistory: false }] }, []],
  ['watches of one history', { watches: [watch({ a: 2, b: 3 }, 0), watch({ d: 2 }, 0, 2), watch({}, 1)] }, []],
  [
    'a watch that continues in another history',
    { watches: [watch({ a: 2, e: 3 }, 0)] },
    ['a watch of p began in history 0 and reported e at revision 3, which is not the next change there'],
  ],
  [
    'a restore that loses a key',
    { histories: [history(undefined, { a: 2 }), history(2, {})] },
    ['history 1 was restored from revision 2, but lacks a of 2'],
  ],
  ['tokens begin again in an empty cluster', { tokens: [token(5, 0), token(1005, 1), token(4, 2)] }, []],
  [
    'a token that goes back after a restore',
    { tokens: [token(33, 0), token(3, 1)] },
    ['p got token 3 in history 1, after 33 in history 0'],
  ],
];

for (const [name, notes, expected] of cases) {
  test(name, () => {
    const reports: string[] = [];
    checkHistories({ histories, writes: [], watches: [], tokens: [], ...notes }, (message) => reports.push(message));
    assert.deepEqual(reports, expected);
  });
}
