/** Handwritten histories of recipes: a correct one, and one for each broken guarantee. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Holding, newRecipeNotes, type RecipeNotes } from '../recipes/recipe-notes.js';
import { checkRecipes } from './recipes.js';

const first: Holding = {
  name: 'lock',
  program: 'a',
  token: 5,
  ttlMs: 1_000,
  fromMs: 0,
  workMs: [100, 800],
  writes: [6, 8],
};
const next: Holding = { ...first, program: 'b', token: 9, fromMs: 1_500, workMs: [1_600], writes: [10] };

function said(notes: Partial<RecipeNotes>, isDrained = true, clockRate = 1): string[] {
  const messages: string[] = [];
  const all = { ...newRecipeNotes(), ...notes };
  const mostMs = (fromMs: number, toMs: number): number => clockRate * Math.max(0, toMs - fromMs);
  checkRecipes(all, { mostMs, isDrained }, (message) => messages.push(message));
  return messages;
}

test('recipes: accepts a correct history, and finds each broken guarantee', () => {
  assert.deepEqual(said({ holdings: [next, first], added: new Set(['1']), done: new Set(['1', '2']) }), []);
  // The same name in another kind of recipe is something else.
  assert.deepEqual(said({ holdings: [first, { ...next, name: 'election', token: 5, fromMs: 50 }] }), []);
  const broken: [Partial<RecipeNotes>, RegExp][] = [
    [{ holdings: [first, { ...next, token: 5 }] }, /has the token of b/],
    [{ holdings: [{ ...first, writes: [11] }, next] }, /wrote at revision 11, after b had it/],
    [{ holdings: [first, { ...next, fromMs: 700 }] }, /worked at 800, though b had it from 700 on/],
    [{ added: new Set(['1']) }, /job 1 was added and never done/],
    [{ attempts: [first, { ...next, fromMs: 700 }] }, /worked at 800, though b had it from 700 on/],
    [{ attempts: [first, next], lastAttempts: [first] }, /a ended job lock, though b had taken it over/],
    [{ bugs: ['INTERNAL'] }, /told INTERNAL/],
  ];
  for (const [notes, message] of broken) {
    const messages = said(notes);
    assert.equal(messages.length, 1);
    assert.match(messages[0] ?? '', message);
  }
  assert.deepEqual(said({ added: new Set(['1']) }, false), []);
  // The lease may have ended, by a fast clock.
  const late = { holdings: [{ ...first, workMs: [1_550] }, next] };
  assert.deepEqual([said(late).length, said(late, true, 1.5).length], [1, 0]);
});

test('recipes: a semaphore has no more holders than the lowest limit among them', () => {
  const together = (...limits: number[]): string[] =>
    said({ holdings: limits.map((limit, at) => ({ ...first, name: 's', token: at, limit, writes: [] })) });
  assert.deepEqual([together(2, 2), together(3, 5, 3)], [[], []]);
  assert.deepEqual(together(2, 2, 2), ['a with s 0, a with s 1, a with s 2 held it at once, despite the limit 2']);
  assert.deepEqual(together(1, 3), ['a with s 0, a with s 1 held it at once, despite the limit 1']);
  assert.deepEqual(said({ holdings: [first, next].map((holding) => ({ ...holding, limit: 1 })) }), []);
});
