import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Operation } from '../workload/history.js';
import type { IncrementRequest } from '../workload/txn-words.js';
import type { WatchStep } from '../workload/watch-notes.js';
import { checkCounters } from './counters.js';
import { reportsOf, Script } from './testing/script.js';

const asked = (by: number, bounds: Pick<IncrementRequest, 'min' | 'max'> = {}): IncrementRequest => ({
  kind: 'increment',
  key: 'n',
  by,
  ...bounds,
});

function add(script: Script, by: number, revision: number, value: number): Operation {
  return script.record(asked(by), { kind: 'incremented', revision, value });
}

const unknown = { kind: 'unknown', code: 'TIMEOUT' } as const;
const outOfBounds = { kind: 'outOfBounds' } as const;

/** A watch that reported these values of the counter, by revision, up to revision 9. */
function batchOf(values: Readonly<Record<number, number>>): WatchStep {
  const events = Object.entries(values).map(([revision, value]) => ({
    revision: Number(revision),
    key: 'n',
    value: String(value),
    isExpired: false,
  }));
  return { kind: 'batch', revision: 9, events, receivedMs: 0 };
}

/** The violations when a watch reported these steps. */
function on(play: (script: Script) => void, ...steps: readonly WatchStep[]): string[] {
  const script = new Script();
  play(script);
  const watch = { prefix: '', fromRevision: 2, steps };
  return reportsOf((report) => checkCounters(script.operations, [watch], undefined, report));
}

test('counters: accepts acknowledged increments, and unknown ones that happened or did not', () => {
  const play = (script: Script): void => {
    add(script, 5, 2, 5);
    script.record(asked(7), unknown);
    script.record(asked(-100, { min: 0 }), outOfBounds);
    add(script, -3, 6, 9);
  };
  assert.deepEqual(on(play, batchOf({ 2: 5, 4: 12, 6: 9 })), []);
  assert.deepEqual(on(play, { kind: 'missed', compactRevision: 6 }, batchOf({ 6: 9 })), []);
});

test('counters: a watch of other keys does not show what happened', () => {
  const script = new Script();
  add(script, 5, 2, 5);
  script.record(asked(7), unknown);
  add(script, -3, 6, 9);
  const watch = { prefix: 'other', fromRevision: 2, steps: [batchOf({})] };
  assert.deepEqual(
    reportsOf((report) => checkCounters(script.operations, [watch], undefined, report)),
    [],
  );
});

test('counters: each increment counts once', () => {
  const twice = (script: Script): void => void add(script, 5, 3, 10);
  assert.deepEqual(on(twice, batchOf({ 2: 5, 3: 10 })), [
    'n went from 0 to 5 at revision 2, which no increment explains',
  ]);
  assert.deepEqual(on(twice, batchOf({ 3: 10 })), [
    'n went from 0 to 10 at revision 3, where operation 0 was to add 5',
  ]);
  const lost = (script: Script): void => {
    add(script, 5, 2, 5);
    add(script, 7, 3, 7);
  };
  assert.deepEqual(on(lost, batchOf({ 2: 5, 3: 7 })), [
    'n went from 5 to 7 at revision 3, where operation 1 was to add 7',
  ]);
  const unknownTwice = (script: Script): void => void script.record(asked(5), unknown);
  assert.deepEqual(on(unknownTwice, batchOf({ 2: 5, 3: 10 })), [
    'n went from 5 to 10 at revision 3, which no increment explains',
  ]);
  const tooEarly = (script: Script): void => {
    script.put('k', '1', 4);
    script.record(asked(5), unknown);
  };
  assert.deepEqual(on(tooEarly, batchOf({ 3: 5 })), ['n went from 0 to 5 at revision 3, which no increment explains']);
});

test('counters: limits hold, and nothing else is refused', () => {
  const beyond = (script: Script): void =>
    void script.record(asked(5, { max: 4 }), { kind: 'incremented', revision: 2, value: 5 });
  assert.deepEqual(on(beyond, batchOf({ 2: 5 })), ['n went from 0 to 5 at revision 2, where operation 0 was to add 5']);
  const refused = (script: Script): void => {
    add(script, 5, 2, 5);
    script.record(asked(-5, { min: 0 }), outOfBounds);
    add(script, -1, 3, 4);
  };
  assert.deepEqual(on(refused, batchOf({ 2: 5, 3: 4 })), ['operation 1 was refused, though n was within its bounds']);
  const atOnce = (script: Script): void => {
    add(script, 5, 2, 5);
    const first = script.ask(asked(-5, { min: 0 }));
    add(script, -1, 3, 4);
    script.answer(first, outOfBounds);
  };
  assert.deepEqual(on(atOnce, batchOf({ 2: 5, 3: 4 })), []);
});

test('counters: an unreported value explains a refusal only if an unknown increment came before its answer', () => {
  const play = (isBefore: boolean) => (script: Script) => {
    const lose = () => script.record(asked(-4), unknown);
    add(script, 5, 2, 5);
    if (isBefore) lose();
    script.record(asked(-5, { min: 0 }), outOfBounds);
    if (!isBefore) lose();
    add(script, 10, 4, 11);
  };
  assert.deepEqual(on(play(true)), []);
  assert.deepEqual(on(play(false)), ['operation 1 was refused, though n was within its bounds']);
});

test('counters: finds an answer and a watch with different values', () => {
  const play = (script: Script): void => void add(script, 5, 2, 5);
  assert.deepEqual(on(play, batchOf({ 2: 6 })), ['n is told to be 5 and 6 at revision 2']);
});
