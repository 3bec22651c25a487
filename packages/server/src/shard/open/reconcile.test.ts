import assert from 'node:assert/strict';
import { test } from 'node:test';
import { reconcile } from './reconcile.js';

const log = (over: object = {}) => ({
  term: 3,
  vote: 2,
  commit: 4,
  logStart: { index: 2, term: 1 },
  terms: [1, 2, 3],
  ...over,
});

test('the log keeps its end if the store agrees with it', () => {
  assert.deepEqual(reconcile(log(), { index: 4, term: 2 }), {
    kind: 'start',
    term: 3,
    vote: 2,
    commit: 4,
    logStart: { index: 2, term: 1 },
    lastIndex: 5,
    mustRepairWal: false,
  });
});

test('a store at the log start keeps the whole log', () => {
  const start = reconcile(log(), { index: 2, term: 1 });
  assert.deepEqual(start.kind === 'start' && [start.logStart.index, start.lastIndex], [2, 5]);
});

test('a store ahead of the log, as after a snapshot, drops the entries but never term and vote', () => {
  assert.deepEqual(reconcile(log(), { index: 9, term: 3 }), {
    kind: 'start',
    term: 3,
    vote: 2,
    commit: 9,
    logStart: { index: 9, term: 3 },
    lastIndex: 9,
    mustRepairWal: true,
  });
});

test('a different term at the applied index drops the entries', () => {
  const start = reconcile(log({ commit: 3 }), { index: 4, term: 3 });
  assert.deepEqual(start.kind === 'start' && [start.logStart, start.lastIndex], [{ index: 4, term: 3 }, 4]);
});

test('a snapshot of a newer term raises the term without a vote', () => {
  const start = reconcile(log(), { index: 9, term: 7 });
  assert.deepEqual(start.kind === 'start' && [start.term, start.vote], [7, 0]);
});

test('a log that starts after the applied index is damaged', () => {
  assert.deepEqual(reconcile(log(), { index: 1, term: 1 }), {
    kind: 'damaged',
    reason: 'entry 2 is missing: the store ends before the log begins',
  });
});

test('a log that lost committed entries is damaged', () => {
  assert.deepEqual(reconcile(log({ commit: 6 }), { index: 4, term: 2 }), {
    kind: 'damaged',
    reason: 'entry 6 is missing: the end of the log is lost',
  });
});

test('committed entries are never dropped because the store contradicts them', () => {
  assert.deepEqual(reconcile(log({ commit: 5 }), { index: 4, term: 3 }), {
    kind: 'damaged',
    reason: 'the log and the store disagree about entry 4',
  });
});

test('an entry with a term above the hard state is damage', () => {
  assert.deepEqual(reconcile(log({ term: 1 }), { index: 4, term: 2 }), {
    kind: 'damaged',
    reason: 'the store is newer than the log (term 2, not 1)',
  });
});

test('a new replica starts from nothing', () => {
  const start = reconcile(
    { term: 0, vote: 0, commit: 0, logStart: { index: 0, term: 0 }, terms: [] },
    { index: 0, term: 0 },
  );
  assert.deepEqual(start.kind === 'start' && [start.logStart.index, start.mustRepairWal], [0, false]);
});
