/** What an export writes comes back unchanged, and a part of it is never taken for the whole. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { emptyNode, testRoundTrip } from '../testing/round-trip.js';

testRoundTrip('jsonl');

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
