import assert from 'node:assert/strict';
import { test } from 'node:test';
import { packRows, unpackRows } from '../../service/list-pages.js';
import { pageFields, rowJson } from './ndjson.js';

test('the rows of a page have the same JSON as single rows', () => {
  const texts = ['plain', '', 'a "quote", a \\ and \n\0\x7f', 'größer', 'x'.repeat(9_000), 'y'.repeat(20_000)];
  texts.push(...Array.from({ length: 128 }, (_, code) => `a${String.fromCharCode(code)}`));
  const values = [...texts.map((text) => Buffer.from(text)), Buffer.of(0xff, 0xfe)];
  const rows = values.flatMap((key) =>
    values.map((value) => ({ key, value, createRevision: 1, modRevision: 300, version: 2 })),
  );
  const field = pageFields();
  assert.deepEqual(
    unpackRows(packRows(rows, undefined)).map((row) => rowJson(row, false, field)),
    rows.map((row) => rowJson(row, false)),
  );
});
