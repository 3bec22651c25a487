import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type BurstNotes, checkBursts, type Outcome } from './bursts.js';

/** @param stored the revision and version of each key */
function broken(
  outcomes: Record<string, Outcome>,
  messages: BurstNotes['messages'],
  stored: Record<string, [number, number]>,
): string[] {
  const checkers: string[] = [];
  const rows = Object.entries(stored).map(([key, [modRevision, version]]) => [key, { modRevision, version }] as const);
  checkBursts({ outcomes: new Map(Object.entries(outcomes)), messages }, new Map(rows), (name) => checkers.push(name));
  return checkers;
}

const sent = (...keys: string[]) => ({ keys, isRefused: false });
const refused = (...keys: string[]) => ({ keys, isRefused: true });

test('a write must not happen if its caller or each of its messages was refused', () => {
  assert.deepEqual(broken({ a: 'refused' }, [], { a: [2, 1] }), ['refused writes']);
  assert.deepEqual(broken({ a: 'unknown' }, [refused('a')], { a: [2, 1] }), ['refused writes']);
  assert.deepEqual(broken({ a: 'unknown', b: 'refused' }, [refused('a', 'b'), sent('a')], { a: [2, 1] }), []);
});

test('an acknowledged write is there, once', () => {
  assert.deepEqual(broken({ a: 2 }, [], {}), ['acknowledged writes']);
  assert.deepEqual(broken({ a: 3 }, [], { a: [3, 2] }), ['writes happen once']);
});

test('only a repeated write or one of another tag may leave the order of its batch', () => {
  const stored: Record<string, [number, number]> = { a: [3, 1], b: [2, 1], '{x}': [1, 1] };
  assert.deepEqual(broken({}, [refused('a'), sent('a', 'b')], stored), ['order of batches']);
  assert.deepEqual(broken({}, [sent('a', 'b'), sent('a')], stored), []);
  assert.deepEqual(broken({}, [sent('b', '{x}', 'a')], stored), []);
});
