import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { type KeySpan, spanOf } from './key-span.js';
import { type OpenKey, OpenKeys } from './open-keys.js';

const text = fc.string({ unit: fc.constantFrom('a', 'b', 'c'), maxLength: 5, size: 'max' });
const nameOf = ({ bytes, isPrefix }: KeySpan): string => `${Buffer.from(bytes)}${isPrefix ? '*' : ''}`;

test('the table has each key and prefix once, until it is closed, and finds those that overlap a prefix', async () => {
  const changes = fc.array(fc.tuple(text, fc.boolean(), fc.nat(3)), { maxLength: 600, size: 'max' });
  const property = fc.property(changes, text, (all, prefix) => {
    const [table, model] = [new OpenKeys(), new Map<string, OpenKey>()];
    for (const [key, isPrefix, dice] of all) {
      const open = table.open(Buffer.from(key), isPrefix);
      assert.equal(model.get(nameOf(open)) ?? open, open);
      model.set(nameOf(open), open);
      // A table that is asked often gets an index.
      table.overlapping({ bytes: Buffer.from(prefix), isPrefix: true });
      if (dice > 0) continue;
      model.delete(nameOf(open));
      table.closeIfIdle(open);
      table.closeIfIdle(open);
    }
    const overlaps = (name: string) =>
      name.startsWith(prefix) || (name.endsWith('*') && prefix.startsWith(name.slice(0, -1)));
    const found = table.overlapping({ bytes: Buffer.from(prefix), isPrefix: true });
    assert.deepEqual([...new Set(found.map(nameOf))].sort(), [...model.keys()].filter(overlaps).sort());
    const ofKey = table.overlapping({ bytes: Buffer.from(prefix), isPrefix: false });
    const hasKey = (name: string) => name === prefix || (name.endsWith('*') && prefix.startsWith(name.slice(0, -1)));
    assert.deepEqual(ofKey.map(nameOf).sort(), [...model.keys()].filter(hasKey).sort());
  });
  await fc.assert(property);
});

test('a table that has shrunk still finds its keys', () => {
  const table = new OpenKeys();
  const keys = Array.from({ length: 20_000 }, (_, at) => table.open(Buffer.from(`key/${at}`), false));
  for (const key of keys.splice(100)) table.closeIfIdle(key);
  for (const key of keys) assert.equal(table.open(key.bytes, false), key);
  assert.equal(table.overlapping({ bytes: Buffer.from('key/'), isPrefix: true }).length, 100);
});

test('the span of a range has all its keys', async () => {
  const property = fc.property(text, text, text, (start, end, key) => {
    const { bytes } = spanOf({ start: Buffer.from(start), end: Buffer.from(end) });
    return key < start || (end !== '' && key >= end) || key.startsWith(Buffer.from(bytes).toString());
  });
  await fc.assert(property, { numRuns: 1_000 });
});
