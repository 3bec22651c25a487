/** Exports from a real node, and imports into it. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import { parse } from 'csv-parse/sync';
import * as fc from 'fast-check';
import { run } from './run.js';

const PARTS = [
  ...Array.from('=+-@",;|\t\r\n\0 \ufeff\u00a0\u2028\x1b\x85\\#{[é😀a7'),
  'key',
  '\n\nvalue,key\n',
  'Total',
  'base64:',
];
const bytes = fc.oneof(
  fc.uint8Array().map((array) => Buffer.from(array)),
  fc.string({ unit: 'binary' }).map((text) => Buffer.from(text)),
  fc.array(fc.constantFrom(...PARTS), { maxLength: 5 }).map((parts) => Buffer.from(parts.join(''))),
);
const anyRows = fc.uniqueArray(
  fc.record({
    key: bytes.filter((key) => key.length > 0),
    value: bytes,
    ttl: fc.option(fc.integer({ min: 3_600_000, max: 3e12 }), { nil: undefined }),
  }),
  { selector: ({ key }) => key.toString('hex'), minLength: 1, maxLength: 60, size: 'max' },
);

export async function emptyNode(t: TestContext) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  return {
    node,
    kvorum: (line: string, stdin = '') => run([...line.split(' '), '-e', node.clientAddress ?? ''], { stdin }),
  };
}

export function testRoundTrip(format: string): void {
  test(`${format}: any keys, values and times of expiry survive`, async (t) => {
    const { node, kvorum } = await emptyNode(t);
    const property = fc.property(anyRows, async (rows) => {
      const clear = async () => Promise.all((await node.list().toArray()).map(({ key }) => node.delete(key)));
      const startedMs = Date.now();
      await clear();
      await Promise.all(rows.map(({ key, value, ttl }) => node.set(key, value, { ttl: ttl && `${ttl}ms` })));
      const { out } = await kvorum(`export --format ${format}`);
      if (format === 'csv') for (const cell of parse(out).flat()) assert.doesNotMatch(cell, /^\s*([=+@]|-(?![\d.]+$))/);
      await clear();
      assert.deepEqual([(await kvorum('import -', out)).err, await node.count()], ['', rows.length]);
      for (const { key, value, ttl = 0 } of rows) {
        const found = (await node.get(key)) ?? assert.fail('a key is missing');
        assert.deepEqual(Buffer.from(found.value), value);
        assert.ok(Math.abs((found.ttlMs ?? 0) - ttl) < Date.now() - startedMs + 5000);
      }
    });
    await fc.assert(property, { numRuns: 15 });
  });
}
