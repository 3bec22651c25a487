import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { findMismatch, isSame, removedFields, withDefaults } from './config-shape.js';

test('missing fields take their default at any depth, and other fields are kept', () => {
  const cases: readonly (readonly [preset: unknown, stored: string, completed: string])[] = [
    [{ a: 1, b: { c: 2, d: 3 } }, '{"b":{"d":4}}', '{"a":1,"b":{"c":2,"d":4}}'],
    [{ a: 1 }, '{"z":{"y":[1]}}', '{"a":1,"z":{"y":[1]}}'],
    [{ a: true, b: 1, c: 'x' }, '{"a":false,"b":0,"c":""}', '{"a":false,"b":0,"c":""}'],
    [{ a: { b: 1 } }, '{"a":null}', '{"a":null}'],
    [[{ a: 1 }, { a: 2 }], '[{}]', '[{}]'],
    [{ constructor: 1, toString: { a: 1 } }, '{}', '{"constructor":1,"toString":{"a":1}}'],
    [{ a: 1 }, '{"__proto__":{"a":2,"isAdmin":true}}', '{"a":1,"__proto__":{"a":2,"isAdmin":true}}'],
  ];
  for (const [preset, stored, completed] of cases) {
    // This also compares prototypes.
    assert.deepEqual(withDefaults(JSON.parse(stored), preset), JSON.parse(completed));
  }
  assert.equal('isAdmin' in {}, false);
});

test('a mismatch names the place, and the types that the default has there', () => {
  const cases: readonly (readonly [preset: unknown, value: unknown, mismatch?: string])[] = [
    [1, 2],
    [1, '2', ': a number'],
    [1, null, ': a number'],
    [{}, [], ': a JSON object'],
    [[], {}, ': a JSON array'],
    [{ a: { b: true } }, { a: { b: 1 } }, '.a.b: a boolean'],
    [{ a: { b: true } }, { a: null }],
    [{ a: { b: true } }, { a: 1 }, '.a: a JSON object'],
    [[1], [2, null]],
    [
      { a: null, b: undefined },
      { a: [1], b: 2 },
    ],
    [[], [1, 'a', null]],
    [['a'], []],
    [['a'], ['b', 1], '[1]: a string'],
    [['a', 1], [2, 'b', true], '[2]: a string or a number'],
    [[[1], []], [[], [2, 'a']], '[1][1]: a number'],
    [[{ host: 'a', port: 1 }], [{ host: 'b', port: 2, more: 3 }]],
    [[{ host: 'a', port: 1 }], [{ host: 'b' }]],
    [[{ host: 'a' }, { host: 'b', port: 1 }], [{ host: 'c' }]],
    [[{ host: 'a' }, { host: 'b', port: 1 }], [{ host: 'c', port: '1' }], '[0].port: a number'],
  ];
  for (const [preset, value, expected] of cases) {
    const mismatch = findMismatch(value, [preset]);
    assert.equal(mismatch && `${mismatch.path}: ${mismatch.allowed}`, expected, JSON.stringify([preset, value]));
  }
});

test('values are the same if their content is, in any order of fields', () => {
  const makers: readonly ((n: number) => unknown)[] = [
    (n) => n,
    (n) => ({ a: [{ b: n }] }),
    (n) => ({ [n]: 1 }),
    (n) => Array.from({ length: n }),
    (n) => [n],
    (n) => new Set([n]),
    (n) => new Map([['a', n]]),
    (n) => new Date(n),
    (n) => new URL(`http://host/${n}`),
    (n) => new RegExp(`${n}`),
  ];
  const all = () => makers.flatMap((make) => [make(1), make(2)]);
  for (const [at, a] of all().entries()) {
    for (const [other, b] of all().entries()) assert.equal(isSame(a, b), at === other, `${at} and ${other}`);
  }
  assert.equal(isSame({ a: 1, b: 2 }, { b: 2, a: 1 }), true);
  assert.equal(isSame(new AbortController(), new AbortController()), false);
});

test('every default fits itself, and completing a value twice changes nothing', async () => {
  const json = fc.json().map((text): unknown => JSON.parse(text));
  await fc.assert(
    fc.property(json, json, (preset, value) => {
      assert.equal(findMismatch(preset, [preset]), undefined);
      assert.deepEqual(withDefaults(preset, preset), preset);
      const completed = withDefaults(value, preset);
      assert.deepEqual(withDefaults(completed, preset), completed);
    }),
    { seed: 28, numRuns: 500 },
  );
});

test('with its removed fields, every value is read back as it was set', async () => {
  const name = fc.constantFrom('a', 'b', 'constructor', '__proto__');
  const nested = (depth: number): fc.Arbitrary<unknown> =>
    depth === 0 ? fc.constantFrom(1, true, null, []) : fc.dictionary(name, fc.oneof(nested(0), nested(depth - 1)));
  const json = nested(3).map((value): unknown => JSON.parse(JSON.stringify(value)));
  await fc.assert(
    fc.property(json, json, json, (preset, before, value) => {
      const removed = removedFields(value, preset, removedFields(before, preset));
      assert.deepEqual(withDefaults(value, preset, removed), value);
      assert.equal(removedFields(preset, preset, removed), undefined);
    }),
    { seed: 7, numRuns: 500 },
  );
});
