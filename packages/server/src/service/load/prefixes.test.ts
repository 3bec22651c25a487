import assert from 'node:assert/strict';
import { test } from 'node:test';
import { prefixEnd } from '@kvorum/protocol';
import * as fc from 'fast-check';
import { addNamed, type Counts, noCounts } from './counters.js';
import { choosePrefixes, keysIn, nameOf, prefixesOf, readName } from './prefixes.js';

function rowsOf(keys: readonly string[]): Record<string, number> {
  const sums = new Map<string, Counts>();
  for (const prefix of keys.flatMap(prefixesOf))
    addNamed(sums, nameOf(0, 'default', prefix), { ...noCounts(), work: 1 });
  return Object.fromEntries([...choosePrefixes(sums)].map(([name, { work }]) => [readName(name).text, work]));
}

test('a prefix is the folder of an application, without ids', () => {
  for (const [key, prefix] of [
    ['session/Zk9x', 'session/'],
    ['queues/emails/jobs/0001', 'queues/emails/'],
    ['queues/{emails}/jobs/0001', 'queues/{emails}/'],
    ['/registry/pods/default/web-1', '/registry/pods/'],
    ['user:7:cart', 'user:'],
    ['user/ann@example.org/cart', 'user/'],
    ['orders/550e8400-e29b-41d4-a716-446655440000/items', 'orders/'],
    ['api/v2/users', 'api/v2/'],
    ['keyv::my cache:a', 'keyv::my cache:'],
    ['shop2024/k8s-prod-01/a', 'shop2024/k8s-prod-01/'],
    ['17/cart', ''],
    ['counter', ''],
    ['///', ''],
  ] as const)
    assert.deepEqual(rowsOf([key]), { [prefix]: 1 }, key);
});

test('ids that are words are found by their number, and a busy one keeps its row', () => {
  const words = Array.from({ length: 80 }, (_, at) => String.fromCharCode(97 + (at % 20), 97 + Math.floor(at / 20)));
  const carts = words.map((word) => `user:${word}:cart`);
  assert.deepEqual(rowsOf([...carts, 'config/a']), { 'user:': 80, 'config/': 1 });
  assert.deepEqual(rowsOf([...carts, ...Array<string>(5).fill('user:bot:cart')]), { 'user:': 80, 'user:bot:': 5 });
  assert.deepEqual(rowsOf(words.map((word) => `${word}/cart`)), { '': 80 });
  assert.deepEqual(rowsOf(['queues/a/x', 'queues/b/x']), { 'queues/a/': 1, 'queues/b/': 1 });
});

test('each call is in exactly one row', async () => {
  await fc.assert(
    fc.property(fc.array(fc.string({ unit: fc.constantFrom('a', 'b', '1', '/', ':', ' ') })), (keys) => {
      assert.equal(
        Object.values(rowsOf(keys)).reduce((sum, work) => sum + work, 0),
        keys.length,
      );
    }),
  );
});

test('a range counts for the longest prefix that has all of it', async () => {
  const of = (start: string, end?: string) =>
    keysIn({ start: Buffer.from(start), end: end ? Buffer.from(end) : undefined });
  assert.deepEqual(of('a/b', 'a/b\0'), { text: 'a/b', isOne: true });
  assert.deepEqual(
    [of('a/b/', 'a/b0'), of('a/b/page2', 'a/b0'), of('a/b/', 'a/x/'), of('a/')].map(({ text }) => text),
    ['a/b/', 'a/b/', 'a/', ''],
  );
  const key = fc.uint8Array({ max: 2, maxLength: 4 });
  await fc.assert(
    fc.property(key, key, (start, end) => {
      const last = prefixEnd(Buffer.from(keysIn({ start, end }).text));
      assert.ok(last === undefined || Buffer.compare(end, last) <= 0);
    }),
  );
});
