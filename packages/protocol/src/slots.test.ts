import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { keyAfter, prefixEnd } from './key-range.js';
import { hasTag, slotOf, slotOfRange } from './slots.js';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

test('a key has the slot of its first tag, or of all its bytes', () => {
  assert.deepEqual(['123456789', 'foo', 'bar'].map(bytes).map(slotOf), [0x31c3, 12_182, 5_061]);
  const tags = { '{a}b': 'a', 'x{a}{b}': 'a', '{{a}}': '{a', '}{a}': 'a', '{}{a}': '', '{a': '', 'a}': '' };
  for (const [key, tag] of Object.entries(tags)) {
    assert.equal(hasTag(bytes(key)), tag !== '', key);
    if (tag !== '') assert.equal(slotOf(bytes(key)), slotOf(bytes(tag)), key);
  }
});

test('a range has a slot only if all its keys have it, as one key and a prefix with a tag do', async () => {
  const key = fc.string({ unit: fc.constantFrom('{', '}', 'a', '~', '|', '\0'), maxLength: 5 }).map(bytes);
  const property = fc.property(key, key, key, key, (head, from, to, other) => {
    const [start, end, inside] = [from, to, other].map((rest) => Buffer.concat([head, rest]));
    assert.ok(start !== undefined && end !== undefined && inside !== undefined);
    assert.equal(slotOfRange(start, keyAfter(start)), slotOf(start));
    assert.equal(slotOfRange(start, prefixEnd(start)), hasTag(start) ? slotOf(start) : undefined);
    const slot = slotOfRange(start, end);
    if (slot !== undefined && start.compare(inside) <= 0 && inside.compare(end) < 0) assert.equal(slotOf(inside), slot);
  });
  await fc.assert(property, { seed: 1, numRuns: 3_000 });
});
