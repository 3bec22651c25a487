import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { before, after, describe, test } from 'node:test';
import { runTestFiles } from './test-file.mjs';

describe('a test file', () => {
  let folder = '';
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'kvorum-test-file-'));
  });
  after(() => rmSync(folder, { recursive: true }));

  const outcomes = async (bodies, timeoutMs = 30_000) => {
    const paths = bodies.map((body, at) => {
      const path = join(folder, `${at}-${Buffer.from(body).length}.mjs`);
      writeFileSync(path, `import { describe, test } from 'node:test';\n${body}`);
      return path;
    });
    const results = [];
    await runTestFiles(paths, { timeoutMs, onFile: (result) => results.push(result) });
    assert.deepEqual(
      results.map(({ path }) => path),
      paths,
    );
    return results.map(({ tests, notes, output }) => ({
      tests: tests.map(({ name, state, reason }) => [name, state, reason].filter(Boolean).join(' ')),
      notes,
      output,
      errors: tests,
    }));
  };
  const outcome = async (body, timeoutMs) => (await outcomes([body], timeoutMs))[0];

  test('passes and skips with the reason', async () => {
    const { tests } = await outcome("test('good', () => {}); test('later', { skip: 'no strace' }, () => {});");
    assert.deepEqual(tests, ['good passed', 'later skipped no strace']);
  });

  test('failures in suites and subtests count once', async () => {
    const { tests, errors } = await outcome(`
      describe('s', () => test('bad', () => { throw new Error('boom'); }));
      test('outer', async (t) => { await t.test('inner', () => { throw new Error('boom'); }); });`);
    assert.deepEqual(tests, ['bad failed', 'inner failed']);
    assert.match(errors[0].error, /^Error: boom/);
  });

  test("notes of tests are kept, the runner's summary is not", async () => {
    const { tests, notes } = await outcome("test('good', (t) => t.diagnostic('took 3 s'));");
    assert.deepEqual([tests, notes], [['good passed'], ['took 3 s']]);
  });

  test('FC_SEED is the seed of properties', async (t) => {
    const { env } = process;
    t.after(() => Object.assign(process, { env }));
    process.env = { ...env, FC_SEED: '42' };
    const { notes } = await outcome(`import fc from ${JSON.stringify(import.meta.resolve('fast-check'))};
      test('a', (t) => t.diagnostic(String(fc.check(fc.property(fc.nat(), () => true)).seed)));`);
    assert.deepEqual(notes, ['42']);
  });

  test("a file that can't be loaded or ends its process counts as failed", async () => {
    const broken = await outcome("console.log('seen'); throw new Error('does not load');");
    assert.equal(broken.tests.at(-1)?.includes('failed'), true);
    assert.match(broken.output, /seen/);
    const dying = await outcome("test('good', () => {}); test('dies', () => process.exit(3));");
    assert.equal(dying.tests.at(-1), 'the file itself failed');
  });

  test('the results of files in one process are separate, and if one ends the process the others still run', async () => {
    const results = await outcomes([
      "console.log('first'); test('good', () => {});",
      "test('bad', () => { throw new Error('boom'); });",
      "describe('s', () => test('good', () => {}));",
      "test('stray', async () => { setImmediate(() => { throw new Error('boom'); }); await new Promise(() => {}); });",
      "test('rejects', async () => { void Promise.reject(new Error('boom')); await new Promise(() => {}); });",
      "test('dies', () => process.exit(3));",
      "import './nowhere.mjs';",
      "test('last', () => {});",
    ]);
    const itself = ['the file itself failed'];
    assert.deepEqual(
      results.map(({ tests }) => tests),
      [['good passed'], ['bad failed'], ['good passed'], itself, itself, itself, itself, ['last passed']],
    );
    assert.match(results[3].errors[0].error, /^Error: boom/);
    assert.match(results[0].output, /first/);
  });

  test('if files leave something running, the last of them fails', async () => {
    const [first, last] = await outcomes(
      ["setInterval(() => {}, 1_000); test('a', () => {});", "test('b', () => {});"],
      1_000,
    );
    assert.deepEqual([first.tests, last.tests], [['a passed'], ['b passed', 'the file itself failed']]);
  });

  test('a hanging file is killed', async () => {
    const { tests, errors } = await outcome("test('good', () => {}); setInterval(() => {}, 1_000);", 1_000);
    assert.deepEqual(tests.at(-1), 'the file itself failed');
    assert.match(errors.at(-1).error, /did not end within [1-3] s/);
  });
});
