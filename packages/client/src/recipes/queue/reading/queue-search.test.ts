import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { searchQueues } from './queue-search.js';

/** Searches dead letters, of which each queue has the given number. `looked` counts the keys that a node would read. */
async function search(letters: Record<string, number>, pageKeys: number) {
  const keys = Object.entries(letters)
    .flatMap(([name, length]) => Array.from({ length }, (_, id) => `queues/${name}/dead/${id}`))
    .sort();
  let looked = 0;
  const list = async (start: Uint8Array, limit: number) => {
    const from = Buffer.from(start).toString();
    const page = keys.filter((key) => key >= from).slice(0, limit);
    looked += page.length;
    return page.map((key) => Buffer.from(key));
  };
  const isFlat = async (prefix: Uint8Array) => {
    const folder = Buffer.from(prefix).toString();
    const inside = keys.filter((key) => key.startsWith(folder));
    looked += inside.length;
    return inside.every((key) => !key.includes('/', folder.length));
  };
  const names = new Set<string>();
  for await (const page of searchQueues({ folder: Buffer.from('queues/'), pageKeys, list, isFlat }))
    for (const name of page) names.add(name);
  return { names: [...names].sort(), looked };
}

test('it finds each queue, also among the dead letters of another', async () => {
  const name = fc.constantFrom('a', 'mail', 'mail/dead', 'mail/dead/5', 'mail/dead/5/dead', 'mail/x', 'z');
  const letters = fc.dictionary(name, fc.constantFrom(1, 2, 7, 1_200));
  const property = fc.property(letters, fc.integer({ min: 1, max: 8 }), async (counts, pageKeys) =>
    assert.deepEqual((await search(counts, pageKeys)).names, Object.keys(counts).sort()),
  );
  await fc.assert(property, { seed: 1 });
});

test('a key is read at most twice, also in a folder that cannot be skipped', async () => {
  for (const mail of [2_000, 20_000]) {
    const { names, looked } = await search({ mail, 'mail/dead': 1 }, 100);
    assert.deepEqual(names, ['mail', 'mail/dead']);
    assert.ok(looked <= 2 * (mail + 1), `${looked} reads of ${mail + 1} keys`);
  }
});
