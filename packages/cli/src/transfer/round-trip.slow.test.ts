/** What an export writes comes back unchanged, and a part of it is never taken for the whole. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { parse } from 'csv-parse/sync';
import fc from 'fast-check';
import { run } from '../testing/run.js';
import { exportFormats } from './export-formats.js';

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

async function emptyNode(t: TestContext) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  return {
    node,
    kvorum: (line: string, stdin = '') => run([...line.split(' '), '-e', node.clientAddress ?? ''], { stdin }),
  };
}

for (const format of Object.keys(exportFormats)) {
  test(`${format}: any keys, values and times of expiry survive`, async (t) => {
    const { node, kvorum } = await emptyNode(t);
    const property = fc.asyncProperty(anyRows, async (rows) => {
      const clear = async () => Promise.all((await node.list().toArray()).map(({ key }) => node.delete(key)));
      const startedMs = Date.now();
      await clear();
      await Promise.all(rows.map(({ key, value, ttl }) => node.set(key, value, { ttl })));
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

  test(`${format}: a cut anywhere after the first line is refused or noted`, async (t) => {
    const { node, kvorum } = await emptyNode(t);
    assert.equal(
      (await kvorum(`import - --format ${format}`, (await kvorum(`export --format ${format}`)).out)).err,
      '',
    );
    await node.setMany({ a: '1', b: '"', c: '=' });
    const { out } = await kvorum(`export --format ${format}`);
    for (let end = out.indexOf('\n'); end < out.length - 1; end += 1) {
      const { code, err } = await kvorum('import -', out.slice(0, end));
      assert.ok(code === 2 || err.includes('the export is incomplete'), out.slice(0, end));
    }
    assert.equal((await kvorum('import -', out.replaceAll('\n', '\r\n'))).err, '');
  });
}

test('exports that were filtered, sorted or joined are imported', async (t) => {
  const { node, kvorum } = await emptyNode(t);
  await node.setMany({ a: '1', b: '2', c: '3' });
  const lines = (await kvorum('export')).out.split('\n');
  assert.deepEqual(lines, [
    '{"key":"a","value":"1"}     ',
    '{"key":"b","value":"2"}',
    '{"key":"c","value":"3"}       ',
    '',
  ]);
  for (const [order, isNoted] of [
    ['1', false],
    ['12', false],
    ['210', false],
    ['012012', false],
    ['01012', true],
  ] as const) {
    const { code, err } = await kvorum(
      'import - --keep-last',
      order
        .split('')
        .map((at) => lines[Number(at)])
        .join('\n'),
    );
    assert.deepEqual([code, err !== ''], [0, isNoted], order);
  }
});

test('a file for a spreadsheet has text where that is safe', async (t) => {
  const { node, kvorum } = await emptyNode(t);
  await node.setMany({ '=a': '-5', b: 'é, "x"', c: 'x;=1', d: Uint8Array.of(0xf8) });
  const file = join(await temporaryDirectory(), 'keys.csv');
  assert.match((await kvorum(`export -o ${file}`)).err, /^note: .* has JSON Lines; .* --format csv\n$/);
  assert.equal((await kvorum(`export -o ${file} --force --format csv`)).err, '');
  assert.deepEqual((await readFile(file, 'utf8')).split('\n'), [
    '\ufeffkey,value,keyBase64,valueBase64,"expiresAt"',
    ',-5,PWE=,,',
    'b,"é, ""x""",,,',
    'c,,,eDs9MQ==,',
    'd,,,base64:+A==,""',
    '',
  ]);
  assert.equal((await kvorum(`import ${file}`)).out, 'imported 4 keys: 0 created, 4 overwritten\n');
});

test('jobs are written after all other keys of their queue', async (t) => {
  const { node, kvorum } = await emptyNode(t);
  await node.queue('mail').addMany([1, 2, 3], { delay: '7d' });
  await kvorum('import - --prefix new', (await kvorum('export')).out);
  const rows = (await node.list({ prefix: 'new' }).toArray()).sort((a, b) => a.modRevision - b.modRevision);
  assert.deepEqual(
    rows.slice(-3).map((row) => row.keyText().split('/')[2]),
    ['jobs', 'jobs', 'jobs'],
  );
  assert.equal((await node.prefix('new').queue('mail').counts()).delayed, 3);
});
