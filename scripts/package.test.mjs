import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from './lib/root.mjs';

const lib = join(root, 'lib');
const code = readdirSync(lib)
  .filter((name) => name.endsWith('.js'))
  .map((name) => readFileSync(join(lib, name), 'utf8'))
  .join('\n');

test('in the package, constants and classes are const, and variables are not', () => {
  const keywordOf = (name) => new RegExp(`^(\\w+) ${name} = `, 'm').exec(code)?.[1];
  assert.deepEqual(['TWO_POW_32', 'KeyIndex', 'isDedicated'].map(keywordOf), ['const', 'const', 'var']);
});

test('its code has only characters that V8 stores in one byte', () => {
  assert.deepEqual(code.match(/[\u0100-\uffff]/g), null);
});

test('the cron library is bundled, with its licence', () => {
  assert.equal(code.includes('from "croner"'), false);
  assert.match(readFileSync(join(lib, 'licenses.txt'), 'utf8'), /^croner\n\n.*MIT/);
});

test("Amazon's libraries are only in the file of their thread, and come with their licence", () => {
  const files = readdirSync(lib, { recursive: true }).filter((name) => /\.c?js$/.test(name));
  const withThem = files.filter((name) => /@aws-sdk|@smithy/.test(readFileSync(join(lib, name), 'utf8')));
  assert.deepEqual(withThem, ['s3-credentials-worker.js']);
  assert.deepEqual(code.match(/(from|import\()\s*"@(aws|smithy)/g), null);
  assert.match(readFileSync(join(lib, 'licenses.txt'), 'utf8'), /^@smithy\/core$[^]*Apache License/m);
});
