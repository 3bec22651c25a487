import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { type WatchedKeys, WatcherIndex } from './watcher-index.js';

test('the index finds the same watchers as a filter, also after some have left', async () => {
  const names = fc.string({ unit: fc.constantFrom('a', '\xff'), maxLength: 5 });
  const wishes = fc.array(fc.record({ name: names, isPrefix: fc.boolean(), leaves: fc.boolean() }));
  const property = fc.property(wishes, fc.array(names), (wished, keys) => {
    const watchers = wished.map((wish) => {
      const watched: WatchedKeys = wish.isPrefix
        ? { kind: 'prefix', prefix: wish.name }
        : { kind: 'key', key: wish.name };
      return { ...wish, keys: watched };
    });
    const index = new WatcherIndex<(typeof watchers)[number]>();
    for (const watcher of watchers) index.add(watcher);
    for (const watcher of watchers) if (watcher.leaves) index.delete(watcher);
    for (const key of keys) {
      const wanted = watchers.filter(
        ({ name, isPrefix, leaves }) => !leaves && (isPrefix ? key.startsWith(name) : key === name),
      );
      assert.deepEqual(new Set(index.match(Buffer.from(key, 'latin1'))), new Set(wanted));
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 500 });
});
