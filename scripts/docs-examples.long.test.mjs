// The programs in the docs compile as printed, with the strictest settings that users have.
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from './lib/root.mjs';
import { run, tool } from './lib/run.mjs';

const FOREIGN_IMPORT = / from '(?!kvorum|node:|keyv'|unstorage')/;
/** Declarations that a part of a program may use without having them. */
const GIVEN = `
declare const kv: import('kvorum/client').Kv;
declare module 'keyv';
declare module 'unstorage';
`;
const COMPILER_OPTIONS = {
  target: 'esnext',
  module: 'nodenext',
  strict: true,
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  noEmit: true,
  typeRoots: [join(root, 'node_modules', '@types')],
  types: ['node'],
  paths: { kvorum: [join(root, 'lib', 'kvorum.d.ts')], 'kvorum/*': [join(root, 'lib', '*.d.ts')] },
};

test('examples in the documents compile strictly', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kvorum-examples-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const write = (name, text) => writeFileSync(join(folder, name), text);
  write('package.json', '{ "type": "module" }');
  write('given.d.ts', GIVEN);
  write('tsconfig.json', JSON.stringify({ compilerOptions: COMPILER_OPTIONS, include: ['*.ts'] }));
  const pages = readdirSync(join(root, 'docs')).filter((name) => name.endsWith('.md'));
  for (const page of ['README.md', ...pages.map((name) => `docs/${name}`)]) {
    const examples = readFileSync(join(root, page), 'utf8').matchAll(/^```(?:js|ts)\n(.*?)^```/gms);
    let at = 0;
    for (const [, code] of examples) {
      if (FOREIGN_IMPORT.test(code)) continue;
      write(`${page.replace(/\W/g, '-')}-${++at}.ts`, `${code}\nexport {};\n`);
    }
  }
  const { code, output } = await run(process.execPath, [tool('typescript', 'bin', 'tsc'), '-p', folder]);
  assert.equal(code, 0, output);
});

test('the tests in embedding.md pass', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kvorum-examples-'));
  t.after(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(root, join(folder, 'node_modules', 'kvorum'), 'junction');
  const passed = [];
  const [, section] = readFileSync(join(root, 'docs/embedding.md'), 'utf8').split('## Testing your code');
  for (const [, code] of section.matchAll(/^```js\n(.*?)^```/gms)) {
    writeFileSync(join(folder, 'example.mjs'), code);
    const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
    const result = await run(process.execPath, ['--test-reporter=tap', 'example.mjs'], { cwd: folder, env });
    assert.equal(result.code, 0, result.output);
    passed.push(/^# pass (\d+)/m.exec(result.output)?.[1]);
  }
  assert.deepEqual(passed, ['3']);
});
