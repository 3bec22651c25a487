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

test('the dashboard runs in browsers, so it uses nothing that only Node.js 26 is sure to have', () => {
  const [script] = readdirSync(join(lib, 'ui')).filter((name) => name.endsWith('.js'));
  // Tags and messages have the word Temporal as text.
  const newer = /\.(getOrInsert\w*|(to|from)(Base64|Hex))\(|(?<!"|pass )\bTemporal\./g;
  assert.deepEqual(readFileSync(join(lib, 'ui', script), 'utf8').match(newer), null);
});

test('the cron library is bundled, with its licence', () => {
  assert.equal(code.includes('from "croner"'), false);
  assert.match(readFileSync(join(lib, 'licenses.txt'), 'utf8'), /^croner@[\d.]+\n\n.*MIT/);
});

test("Amazon's libraries are only in the file of their thread, and come with their licence", () => {
  const files = readdirSync(lib, { recursive: true }).filter((name) => /\.c?js$/.test(name));
  const withThem = files.filter((name) => /@aws-sdk|@smithy/.test(readFileSync(join(lib, name), 'utf8')));
  assert.deepEqual(withThem, ['s3-credentials-worker.js']);
  assert.deepEqual(code.match(/(from|import\()\s*"@(aws|smithy)/g), null);
  assert.match(readFileSync(join(lib, 'licenses.txt'), 'utf8'), /^@smithy\/core@[\d.]+$[^]*Apache License/m);
});

test('the lists of licences name each bundled package with its locked version', () => {
  const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'));
  const text = ['licenses.txt', 'ui/licenses.txt'].map((name) => readFileSync(join(lib, name), 'utf8')).join('\n');
  const listed = new Map([...text.matchAll(/^(\S+)@(\d\S+)$/gm)].map(([, name, version]) => [name, version]));
  for (const name of ['croner', 'commander', 'preact', 'uplot', '@aws-sdk/core', '@smithy/core'])
    assert.ok(listed.has(name), name);
  for (const [name, version] of listed) assert.equal(version, packages[`node_modules/${name}`].version, name);
});
