// Test files that need many processes, or run into the time limit.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { outcome, outcomes } from './testing/outcomes.mjs';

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
    // The process must also start within this time.
    4_000,
  );
  assert.deepEqual([first.tests, last.tests], [['a passed'], ['b passed', 'the file itself failed']]);
});

test('a hanging file is killed', async () => {
  const { tests, errors } = await outcome("test('good', () => {}); setInterval(() => {}, 1_000);", 1_000);
  assert.deepEqual(tests.at(-1), 'the file itself failed');
  assert.match(errors.at(-1).error, /did not end within [1-3] s/);
});

test('a test that reports progress may take longer than the limit, and one that hangs is named', async () => {
  const { tests, errors } = await outcome(
    `import { noteProgress } from ${JSON.stringify(import.meta.resolve('./line-reporter.mjs'))};
    test('long', async () => {
      for (let steps = 0; steps < 65; steps++) await new Promise((resolve) => setTimeout(resolve, 100)).then(noteProgress);
    });
    test('stuck', () => new Promise(() => setInterval(() => {}, 1_000)));`,
    2_000,
  );
  assert.deepEqual(tests, ['long passed', 'the file itself failed']);
  assert.match(errors.at(-1).error, /it hung in "stuck"$/);
});
